// Keys, values and ranges, and their form in requests and responses.
//
// Within the client, bytes are strings with one character for each byte. They compare in the order
// of the node, which UTF-16 does not, and can be the keys of a `Map`.
import { checkNames, kindOf, need } from "./arguments.js";
import { INSPECT, parserOf } from "./json.js";

/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").Key} Key */
/** @typedef {import("./arguments.js").Keys} Keys */
/** @typedef {import("./json.js").Numbers} Numbers */

const KEY_BYTES_MAX = 4096;
/** So many arguments fit on the stack of every engine. */
const ARGUMENTS_MAX = 8192;

const encoder = new TextEncoder();
export const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @param {unknown} data @returns {data is Key} */
export function isData(data) {
  return typeof data === "string" || kindOf(data) === "Uint8Array";
}

/** @param {unknown} data @param {string} name */
export function toBinary(data, name) {
  need(isData(data), `${name} must be a string or a Uint8Array, not ${kindOf(data)}.`);
  // The encoder would give different keys the same bytes.
  need(typeof data !== "string" || !/\p{Surrogate}/u.test(data),
    `${name} contains half of a surrogate pair. Cut text only between characters.`);
  const bytes = typeof data === "string" ? encoder.encode(data) : data;
  let binary = "";
  for (let start = 0; start < bytes.length; start += ARGUMENTS_MAX) {
    const part = bytes.subarray(start, start + ARGUMENTS_MAX);
    binary += Reflect.apply(String.fromCharCode, null, part);
  }
  return binary;
}

/** @param {string} binary */
export function toBytes(binary) {
  return new Uint8Array(binary.length).map((_, index) => binary.charCodeAt(index));
}

/**
 * The URL-safe alphabet lets the two longest bounds fit into a URL.
 * @param {string} binary
 */
export function toBase64(binary) {
  return btoa(binary).replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "");
}

/** @param {Fields} fields @param {string} name */
export function bytesIn(fields, name) {
  if (name in fields) return encoder.encode(fields[name]);
  return toBytes(atob((fields[`${name}_base64`] ?? "").replace(/-/g, "+").replace(/_/g, "/")));
}

/** The keys from `start` up to, but without `end`. An empty `end` means that there is none. */
export class KeyRange {
  /** @param {string} start @param {string} end */
  constructor(start, end) {
    this.start = start;
    this.end = end;
  }

  /** @param {Keys} keys */
  static of(keys) {
    if (isData(keys)) return KeyRange.under(toBinary(keys, "prefix"));
    need(kindOf(keys) === "Object", 'Give a prefix, {start, end}, or "" for all keys.');
    checkNames(keys, "prefix start end");
    const [start, end] = [toBinary(keys.start ?? "", "start"), toBinary(keys.end ?? "", "end")];
    if (!("prefix" in keys)) return new KeyRange(start, end);
    const whole = KeyRange.under(toBinary(keys.prefix, "prefix"));
    const first = start > whole.start ? start : whole.start;
    const last = end && (!whole.end || end < whole.end) ? end : whole.end;
    return new KeyRange(last && last < first ? last : first, last);
  }

  /** @param {string} prefix */
  static under(prefix) {
    const stem = prefix.replace(/\xff+$/, "");
    const last = String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1);
    return new KeyRange(prefix, stem && stem.slice(0, -1) + last);
  }

  /**
   * The part that a scan has passed at a key.
   * @param {string} key
   */
  through(key, reverse = false) {
    if (reverse) return new KeyRange(key, this.end);
    // A bound is no longer than a key, and no key begins with one of the greatest length.
    const following = key.length < KEY_BYTES_MAX ? `${key}\0` : KeyRange.under(key).end;
    return new KeyRange(this.start, following);
  }

  /** @param {string} key */
  contains(key) {
    return this.start <= key && (!this.end || key < this.end);
  }

  get fields() {
    const [start, end] = [toBase64(this.start), toBase64(this.end)];
    return { start_base64: start || undefined, end_base64: end || undefined };
  }
}

/** A key with its value. */
export class Entry {
  #numbers;

  /** @param {Fields} fields @param {Numbers} numbers */
  constructor(fields, numbers = "exact") {
    this.#numbers = numbers;
    this.keyBytes = bytesIn(fields, "key");
    /** It is empty with `keysOnly`. */
    this.value = bytesIn(fields, "value");
    /** @type {string} It is "0" for a write of the running transaction. */
    this.version = fields.version ?? "0";
    this.expiresAt = fields.expires_at ? new Date(fields.expires_at) : undefined;
  }

  /** The key as text. It throws a `TypeError` unless `keyBytes` is UTF-8. */
  get key() {
    return toText(this.keyBytes, "keyBytes");
  }

  /** The value as text. It throws a `TypeError` unless `value` is UTF-8. */
  get text() {
    return toText(this.value, "value");
  }

  /**
   * Parses the value. By default it reads numbers as its client does.
   * @template [T=any] @param {{numbers?: Numbers}} options @returns {T}
   */
  json(options = {}) {
    checkNames(options, "numbers");
    const parse = parserOf(options.numbers ?? this.#numbers);
    try {
      return parse(this.text);
    } catch (cause) {
      const key = JSON.stringify(new TextDecoder().decode(this.keyBytes));
      throw new SyntaxError(`The value of ${key} is no JSON. Read its text or value.`, { cause });
    }
  }

  /**
   * Shows the key and the value as text, or in base64 if they are no UTF-8.
   * @returns {Fields}
   */
  toJSON() {
    const { keyBytes, value, ...others } = this;
    return { ...shown(keyBytes, "key", "keyBase64"), ...shown(value, "text", "base64"), ...others };
  }

  [INSPECT]() {
    return this.toJSON();
  }

  get [Symbol.toStringTag]() {
    return "Entry";
  }
}

/** @param {Uint8Array} bytes @param {string} textName @param {string} base64Name */
function shown(bytes, textName, base64Name) {
  try {
    return { [textName]: decoder.decode(bytes) };
  } catch {
    return { [base64Name]: btoa(toBinary(bytes, textName)) };
  }
}

/** @param {Uint8Array} bytes @param {string} property */
function toText(bytes, property) {
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    throw new TypeError(`These bytes are no UTF-8. Read the entry's ${property}.`, { cause });
  }
}

/** @param {Iterable<Key>} keys */
export function toKeys(keys) {
  need(!isData(keys) && keys?.[Symbol.iterator], "Give a list of keys, or use get for one key.");
  return Array.from(keys, (key) => toBinary(key, "key"));
}
