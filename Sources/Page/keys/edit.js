// Creates, changes and deletes a key. Every write has the condition that the key is still as the
// user saw it, so the page never overwrites the change of another client.
import { addressOfKey } from "../address.js";
import { hasCode, pathIn, read, request } from "../api.js";
import {
  fromHex, fromText, shown, toBase64, toHex, toPlainText, toText, typed,
} from "../bytes.js";
import { labelled, openDialog, showResult } from "../dialog.js";
import { html, patch } from "../dom.js";
import { bracketOf, compact, indented, isDocument, syntaxErrorOf } from "./json.js";
import { button, note, notice } from "../parts.js";
import { openUndo, timeOf } from "./undo.js";

/** @typedef {import("../api.js").Space} Space */
/** @typedef {import("../bytes.js").Bytes} Bytes */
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
 * Why a value is probably a mistake; empty if it is not. Null stands for bytes that are not text.
 * @param {string | null} before @param {string | null} after @param {boolean} isDeclaredJSON
 */
function doubtAbout(before, after, isDeclaredJSON) {
  const old = before && isDocument(before) && bracketOf(before);
  const bracket = bracketOf(after ?? "");
  if (!old && !isDeclaredJSON && (before || !bracket)) return "";
  const error = after === null ? "It is not UTF-8" : syntaxErrorOf(after);
  if (error) return `This is ${old ? "no longer" : "not"} JSON: ${error}.`;
  return old === "{" && bracket !== "{" ? "This is no longer a JSON object." : "";
}

/**
 * The inputs for a value. `read` throws for a doubtful value until the user has confirmed it.
 * @param {Bytes | undefined} stored
 */
function valueFields(stored) {
  const value = stored ?? "";
  // A text area would turn a carriage return into a line feed.
  const text = value.includes("\r") ? null : toPlainText(value);
  // Only this layout can be restored, so that saving changes no byte that the user did not edit.
  const isCompact = text !== null && isDocument(text) && compact(text) === text;
  const form = html("select", { name: "form" },
    html("option", { value: "text" }, "Text"),
    html("option", { value: "json", selected: isCompact }, "JSON, saved on one line"),
    html("option", { value: "hex", selected: text === null }, "Hexadecimal bytes"));
  const consent = html("input", { type: "checkbox", name: "anyway" });
  const question = html("label", { class: "tools", hidden: true }, consent, "Save it anyway");
  const remark = html("div", { class: "notices", role: "status" });
  const oninput = () => {
    [consent.checked, question.hidden] = [false, true];
    patch(remark);
  };
  const area = html("textarea",
    { name: "value", rows: 12, spellcheck: "false", autofocus: stored !== undefined, oninput });
  area.value = isCompact ? indented(text).join("") : text ?? toHex(value);
  const format = () => {
    const error = syntaxErrorOf(area.value);
    if (error) patch(remark, notice("warning", `This is not JSON: ${error}.`));
    else area.value = indented(area.value).join("");
  };
  const toBytes = () => {
    const isJSON = form.value === "json";
    const bytes = form.value === "hex" ? fromHex(area.value)
      : fromText(isJSON && !syntaxErrorOf(area.value) ? compact(area.value) : area.value);
    const doubt = doubtAbout(toText(value), toText(bytes), isJSON);
    if (!doubt || consent.checked) return bytes;
    question.hidden = false;
    throw new Error(
      `${doubt} Programs that read it may fail. Correct it, or choose “Save it anyway”.`);
  };
  const tools = html("div", { class: "head" }, button("Format JSON", format), question);
  return { form, read: toBytes, editor: [labelled("Value", area), tools, remark] };
}

/**
 * The time until a key expires, if it does. The browser's clock may differ from the cluster's, and
 * the expiry of a raw key may have changed since it was shown, although its ETag has not.
 * @param {Space} space @param {Bytes} key
 */
async function secondsLeft(space, key) {
  const entry = await read(pathIn(space, "entry"), { key_base64: toBase64(key) }).catch((error) => {
    // The condition of the write reports a key that is gone.
    if (!hasCode(error, "key_not_found")) throw error;
  });
  if (!entry?.expires_at) return undefined;
  const now = timeOf((await read("v1/version")).version);
  return Math.max(1, Math.round((Date.parse(entry.expires_at) - now) / 1000));
}

/**
 * Without an entry, `key` is the beginning of a new key.
 * @param {Space} space @param {Bytes} key @param {Entry} [entry]
 */
export function openEditor(space, key, entry) {
  const value = valueFields(entry?.value);
  const name = html("input", {
    name: "key", value: shown(key), readonly: Boolean(entry), required: true, spellcheck: "false",
  });
  const life = html("input",
    { name: "ttl", type: "number", min: 1, placeholder: entry ? "unchanged" : "never" });
  /** @type {HTMLInputElement} */
  const removal = html("input",
    { type: "checkbox", name: "persist", oninput: () => (life.disabled = removal.checked) });
  const seconds = async () => {
    if (removal.checked) return undefined;
    return life.value ? Number(life.value) : entry && secondsLeft(space, key);
  };
  openDialog({
    title: entry ? "Edit a value" : `New key in /v1/${space}`, action: "Save",
    content: [
      labelled("Key", name), value.editor,
      html("div", { class: "pair" },
        labelled("Read the value as", value.form), labelled("Expires in (seconds)", life)),
      entry?.expires_at && html("label", { class: "tools" }, removal, "Remove the expiry"),
    ],
    submit: async () => {
      const target = entry ? key : typed(name.value);
      const version = await conditional(request("PUT", pathIn(space, "entry"), {}, {
        key_base64: toBase64(target),
        value_base64: toBase64(value.read()),
        ttl_seconds: await seconds(),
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
