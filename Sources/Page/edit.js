// Creates, changes and deletes a key. Every write has the condition that the key is still as the
// user saw it, so the page never overwrites the change of another client.
import { addressOfKey } from "./address.js";
import { hasCode, pathIn, request } from "./api.js";
import { fromHex, fromText, shown, toBase64, toHex, toPlainText, typed } from "./bytes.js";
import { labelled, openDialog, showResult } from "./dialog.js";
import { html } from "./dom.js";
import { note } from "./parts.js";
import { openUndo } from "./undo.js";

/** @typedef {import("./api.js").Space} Space */
/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {{value: Bytes, version?: string, etag?: string, expires_at?: string}} Entry */

/** @param {Space} space @param {Entry} entry */
function unchanged(space, entry) {
  return space === "kv" ? { if_version: entry.version } : { if_etag: entry.etag };
}

/** @param {Promise<{version: string}>} response @param {string} ifChanged */
async function conditional(response, ifChanged) {
  try {
    return (await response).version;
  } catch (error) {
    throw hasCode(error, "precondition_failed") ? new Error(ifChanged) : error;
  }
}

/** @param {string} verb @param {Space} space @param {Bytes} key @param {string} version */
function report(verb, space, key, version) {
  const undo = () => openUndo({ key }, String(BigInt(version) - 1n), version);
  showResult(`${verb} ${shown(key)}`, space === "kv" ? undo : undefined);
}

/**
 * Without an entry, `key` is the beginning of a new key.
 * @param {Space} space @param {Bytes} key @param {Entry} [entry]
 */
export function openEditor(space, key, entry) {
  const value = entry?.value ?? "";
  // A text area would turn a carriage return into a line feed.
  const text = value.includes("\r") ? null : toPlainText(value);
  const name = html("input", {
    name: "key", value: shown(key), readonly: Boolean(entry), required: true, spellcheck: "false",
  });
  const area = html("textarea",
    { name: "value", rows: 10, spellcheck: "false", autofocus: Boolean(entry) });
  area.value = text ?? toHex(value);
  const form = html("select", { name: "form" },
    html("option", { value: "text" }, "Text"),
    html("option", { value: "hex", selected: text === null }, "Hexadecimal bytes"));
  const expiry = entry?.expires_at;
  const secondsLeft = () =>
    expiry && Math.max(1, Math.ceil((Date.parse(expiry) - Date.now()) / 1000));
  const life = html("input", {
    name: "ttl", type: "number", min: 1, placeholder: "never", value: secondsLeft(),
  });
  openDialog({
    title: entry ? "Edit a value" : `New key in /v1/${space}`, action: "Save",
    content: [
      labelled("Key", name), labelled("Value", area),
      html("div", { class: "pair" },
        labelled("Read the value as", form), labelled("Expires in (seconds)", life)),
    ],
    submit: async () => {
      const target = entry ? key : typed(name.value);
      const seconds = life.value === life.defaultValue ? secondsLeft() : life.value;
      const version = await conditional(request("PUT", pathIn(space, "entry"), {}, {
        key_base64: toBase64(target),
        value_base64: toBase64(form.value === "hex" ? fromHex(area.value) : fromText(area.value)),
        ttl_seconds: seconds ? Number(seconds) : undefined,
        ...(entry ? unchanged(space, entry) : { if_absent: true }),
      }), entry ? "The key has changed meanwhile, so this was not saved. Copy your text, " +
        "cancel, and edit the new value." : "This key exists. Choose another one, or edit it.");
      if (!entry) location.hash = addressOfKey(space, target);
      report("Saved", space, target, version);
    },
  });
  if (!entry) name.setSelectionRange(name.value.length, name.value.length);
}

/** @param {Space} space @param {Bytes} key @param {Entry} entry */
export function openDeletion(space, key, entry) {
  openDialog({
    title: "Delete this key?", action: "Delete", isDestructive: true,
    content: [
      html("p", {}, html("code", {}, shown(key))),
      note(space === "kv" ? "You can restore it for as long as the history is kept."
        : "Raw keys have no history, so this cannot be undone."),
    ],
    submit: async () => {
      const query = { key_base64: toBase64(key), ...unchanged(space, entry) };
      const version = await conditional(request("DELETE", pathIn(space, "entry"), query),
        "The key has changed meanwhile, so it was not deleted. Cancel, and look at its new value.");
      report("Deleted", space, key, version);
    },
  });
}
