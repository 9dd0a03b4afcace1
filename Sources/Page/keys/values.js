// Shows a value as text, JSON or hex, and the difference between two values.
import { shown, toHex, toPlainText, toText } from "../bytes.js";
import { html } from "../dom.js";
import { size } from "../format.js";
import { indented, isDocument } from "./json.js";
import { empty, note } from "../parts.js";

/** @typedef {import("../bytes.js").Bytes} Bytes */
/** @typedef {"json" | "text" | "hex"} Form */

/** A value is shown up to the first size, on request up to the second; more would block the tab. */
export const PREVIEW_BYTES = 4096;
export const DISPLAY_BYTES_MAX = 128 * 1024;
/** The comparison takes the product of the numbers of differing lines. */
const COMPARED_PAIRS_MAX = 1000000;
const CONTEXT_LINES = 3;
const CHANGED_LINES_MAX = 400;

/**
 * The forms that suit a value, the best first.
 * @param {Bytes} value @returns {Form[]}
 */
export function formsOf(value) {
  const text = toPlainText(value);
  if (text === null) return ["hex"];
  return value.length <= DISPLAY_BYTES_MAX && isDocument(text) ? ["json", "text", "hex"]
    : ["text", "hex"];
}

/** @param {Bytes} value */
function hexDump(value) {
  return (value.match(/[^]{1,16}/g) ?? []).map((row, index) => {
    const offset = (index * 16).toString(16).padStart(6, "0");
    return `${offset}  ${toHex(row).padEnd(47)}  ${row.replace(/[^ -~]/g, ".")}`;
  }).join("\n");
}

/**
 * The beginning of UTF-8, without half a character.
 * @param {Bytes} value @param {number} count
 */
function beginning(value, count) {
  const part = value.slice(0, count);
  const complete = value.length > count ? part.replace(/[\xc2-\xf4][\x80-\xbf]{0,3}$/, "") : part;
  return toText(complete) ?? shown(complete);
}

/** @param {Bytes} value @param {Form} form @param {number} limit The number of bytes to show. */
export function valueView(value, form, limit) {
  if (!value) return empty("The value is empty.");
  const props = { class: `value ${form}`, tabindex: 0 };
  if (form === "hex") return html("pre", props, hexDump(value.slice(0, limit)));
  if (form === "text") return html("pre", props, beginning(value, limit));
  const tokens = indented(toText(value) ?? "");
  if (value.length > PREVIEW_BYTES) {
    return html("pre", props, tokens.join("").slice(0, value.length > limit ? limit : undefined));
  }
  return html("pre", props, tokens.map((token, index) => {
    const kind = token[0] === '"' ? (tokens[index + 1] === ": " ? "name" : "string") : "literal";
    return /^["\w-]/.test(token) ? html("span", { class: kind }, token) : token;
  }));
}

/**
 * The lines of both lists with a mark: `-` only before, `+` only after, and a space for both.
 * @param {string[]} before @param {string[]} after @returns {[string, string][]}
 */
export function compareLines(before, after) {
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head += 1;
  while (head + tail < shorter &&
    before[before.length - 1 - tail] === after[after.length - 1 - tail]) tail += 1;
  const [a, b] = [before, after].map((lines) => lines.slice(head, lines.length - tail));
  // The lengths of the longest common subsequences. All zeros give "remove all, add all".
  const isAffordable = a.length * b.length <= COMPARED_PAIRS_MAX;
  const common = isAffordable ? [...a, ""].map(() => new Uint32Array(b.length + 1)) : [];
  for (let i = common.length - 2; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1
        : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  /** @type {[string, string][]} */
  const lines = before.slice(0, head).map((line) => [" ", line]);
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (a[i] === b[j]) {
      lines.push([" ", a[i++]]);
      j += 1;
    } else if (i < a.length && (common[i + 1]?.[j] ?? 0) >= (common[i]?.[j + 1] ?? 0)) {
      lines.push(["-", a[i++]]);
    } else lines.push(["+", b[j++]]);
  }
  for (const line of before.slice(before.length - tail)) lines.push([" ", line]);
  return lines;
}

/**
 * Null stands for a key without a value.
 * @param {Bytes | null} before @param {Bytes | null} after
 */
export function differenceView(before, after) {
  if (before === after) return note("The value did not change.");
  const values = [before, after].flatMap((value) => value ?? []);
  if (values.some((value) => value.length > DISPLAY_BYTES_MAX)) {
    return note(`Values of more than ${size(DISPLAY_BYTES_MAX)} are not compared.`);
  }
  const forms = values.map(formsOf);
  const form = forms[0].find((each) => forms.every((list) => list.includes(each)));
  const [old, now] = [before, after].map((value) => {
    if (value === null) return [];
    const text = form === "hex" ? hexDump(value) : toText(value) ?? "";
    return (form === "json" ? indented(text).join("") : text).split("\n");
  });
  const lines = compareLines(old, now);
  const isNear = lines.map((_, index) => lines
    .slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1)
    .some(([mark]) => mark !== " "));
  if (!isNear.includes(true)) return note("Only the white space of the JSON changed.");
  const kept = lines.flatMap((line, index) =>
    (isNear[index] ? [line] : index === 0 || isNear[index - 1] ? [[" ", "⋯"]] : []));
  return [
    html("pre", { class: "value difference", tabindex: 0 },
      kept.slice(0, CHANGED_LINES_MAX).map(([mark, line]) =>
        html(mark === "+" ? "ins" : mark === "-" ? "del" : "span", {}, `${mark} ${line}\n`))),
    kept.length > CHANGED_LINES_MAX && note(`These are the first ${CHANGED_LINES_MAX} lines.`),
  ];
}
