// A modal form, and the message that reports its result.
import { messageOf } from "./api.js";
import { html, patch, reload } from "./dom.js";
import { button, icon, notice } from "./parts.js";

/** @typedef {import("./dom.js").Child} Child */

/**
 * Opens a form. It closes when `submit` succeeds; an error is shown in it, and the input stays.
 * With `isOnlyNotice` there is nothing to cancel.
 * @param {{title: string, action: string, isDestructive?: boolean, isOnlyNotice?: boolean,
 *   content: Child[], submit: () => Promise<void>, closed?: () => unknown}} options
 * @returns {HTMLButtonElement} the button that submits it
 */
export function openDialog(options) {
  const { title, action, isDestructive, isOnlyNotice, content, submit, closed } = options;
  const failure = html("div", { role: "alert" });
  const confirm = html("button", { class: isDestructive ? "danger" : "primary" }, action);
  const cancel = button("Cancel", () => dialog.close(), { autofocus: isDestructive });
  const fields = html("fieldset", {}, ...content, failure,
    html("div", { class: "actions" }, !isOnlyNotice && cancel, confirm));
  /** @param {Event} event */
  const onsubmit = async (event) => {
    event.preventDefault();
    fields.disabled = true;
    try {
      await submit();
      dialog.close();
    } catch (error) {
      patch(failure, notice("bad", messageOf(error)));
    }
    fields.disabled = false;
    reload();
  };
  /** @type {HTMLDialogElement} */
  const dialog = html("dialog", {
    "aria-label": title,
    onclose: () => {
      dialog.remove();
      closed?.();
    },
    // Closing would hide the outcome of a write that is under way.
    oncancel: (event) => (fields.disabled || isOnlyNotice) && event.preventDefault(),
  }, html("form", { onsubmit }, html("h2", {}, title), fields));
  document.body.append(dialog);
  dialog.showModal();
  return confirm;
}

/** @param {string} text @param {Child} input */
export function labelled(text, input) {
  return html("label", {}, html("span", {}, text), input);
}

/** @param {string} name @param {string} label @param {string[][]} options */
export function select(name, label, options) {
  return html("select", { name, "aria-label": label },
    options.map(([value, text]) => html("option", { value }, text)));
}

export function hideResult() {
  document.getElementById("toast")?.replaceChildren();
}

/**
 * The message stays until it is closed or replaced.
 * @param {string} text @param {() => void} [undo]
 */
export function showResult(text, undo) {
  document.getElementById("toast")?.replaceChildren(html("div", {},
    icon("good"), html("span", {}, text),
    undo && button("Undo", undo), button("Close", hideResult)));
}
