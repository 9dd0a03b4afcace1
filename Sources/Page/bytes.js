// Keys and values are bytes. The page holds them as strings with one character per byte, which
// compare in the order of the store and which `atob` and `btoa` convert.

/** @typedef {string} Bytes */

const DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
/** One character of UTF-8 by its shape, or any single byte. */
const SEQUENCE =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^]/g;
/** Characters that are invisible, or that reorder the text around them. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

/** @param {Bytes} bytes */
export function toArray(bytes) {
  const array = new Uint8Array(bytes.length);
  for (let index = 0; index < bytes.length; index++) array[index] = bytes.charCodeAt(index);
  return array;
}

/** @param {string} text @returns {Bytes} */
export function fromText(text) {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
}

/**
 * Returns null if the bytes are not UTF-8.
 * @param {Bytes} bytes
 */
export function toText(bytes) {
  try {
    return DECODER.decode(toArray(bytes));
  } catch {
    return null;
  }
}

/**
 * As `toText`, but also null if there are control characters.
 * @param {Bytes} bytes
 */
export function toPlainText(bytes) {
  return /[^\t\n\r\x20-\x7e\x80-\xff]/.test(bytes) ? null : toText(bytes);
}

/** @param {string} byte */
function hex(byte) {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}

/** @param {Bytes} bytes */
export function toHex(bytes) {
  return Array.from(bytes, hex).join(" ");
}

/** @param {string} text @returns {Bytes} */
export function fromHex(text) {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) {
    throw new Error("This is not hexadecimal. Write two digits for each byte, such as 00 ff.");
  }
  return digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
}

/**
 * A key for display: `\xNN` stands for a byte that is invisible or not UTF-8, `\\` for a backslash.
 * @param {Bytes} bytes
 */
export function shown(bytes) {
  return bytes.replace(SEQUENCE, (sequence) => {
    if (sequence === "\\") return "\\\\";
    if (sequence >= " " && sequence <= "~") return sequence;
    const text = toText(sequence);
    if (text !== null && !INVISIBLE.test(text)) return text;
    return sequence.replace(/[^]/g, (byte) => `\\x${hex(byte)}`);
  });
}

/**
 * The reverse of `shown`, for keys that the user types.
 * @param {string} text @returns {Bytes}
 */
export function typed(text) {
  return fromText(text).replace(/\\\\|\\x([0-9a-fA-F]{2})/g, (_, digits) =>
    (digits ? fromHex(digits) : "\\"));
}

/**
 * Base64 in the URL-safe alphabet. In the other one, escapes can make a long key exceed the URL.
 * @param {Bytes} bytes
 */
export function toBase64(bytes) {
  return btoa(bytes).replace(/\+/g, "-").replace(/\//g, "_");
}

/**
 * The field for a prefix that the user has typed. A node refuses a `{variable}` without effect only
 * in text, so the escape `\x7b` gives a literal brace.
 * @param {string} text
 */
export function typedPrefix(text) {
  const bytes = typed(text);
  const prefix = /\\x7b/i.test(text) ? null : toText(bytes);
  return prefix === null ? { prefix_base64: toBase64(bytes) } : { prefix };
}

/** @param {Bytes} bytes */
export function toPercent(bytes) {
  return bytes.replace(/[^\w./:~-]/g, (byte) => `%${hex(byte).toUpperCase()}`);
}

/** @param {string} text @returns {Bytes} */
export function fromPercent(text) {
  return fromText(text).replace(/%([0-9a-fA-F]{2})/g, (_, digits) => fromHex(digits));
}

/**
 * Reads the field `name` or `name_base64` of a response.
 * @param {Record<string, any>} object @param {string} name @returns {Bytes}
 */
export function field(object, name) {
  const coded = object[`${name}_base64`];
  return coded === undefined ? fromText(object[name] ?? "") : atob(coded);
}
