// Reads and writes JSON without rounding a number.
import { kindOf, need } from "./arguments.js";

/** @typedef {import("./arguments.js").Fields} Fields */

/** The most levels that a node's queries and patches read. */
const DEPTH_MAX = 512;

/** The name of the method with which `console.log` of Node.js and Deno shows an object. */
export const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/**
 * @typedef {"exact" | "plain"} Numbers With `exact`, a number that would be rounded is read as a
 *   `bigint` or a `Decimal`. With `plain` it is rounded, as by `JSON.parse`.
 */

/**
 * A number of JSON that a `number` would round. It calculates and compares as the nearest `number`,
 * and is stored with the digits of its `text`.
 */
export class Decimal extends Number {
  /** @param {string | Decimal} source Libraries such as lodash copy a `Number` this way. */
  constructor(source) {
    const text = source instanceof Decimal ? source.text : source;
    need(typeof text === "string" && /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(text),
      'A Decimal needs the text of a number, such as "0.10".');
    super(text);
    /** @readonly @type {string} */
    this.text = text;
    Object.freeze(this);
  }

  toString(radix = 10) {
    return radix === 10 ? this.text : super.toString(radix);
  }

  /**
   * An engine without `JSON.rawJSON` writes the nearest `number`, or the text if there is none.
   * @returns {unknown}
   */
  toJSON() {
    const nearest = Number.isFinite(this.valueOf()) ? this.valueOf() : this.text;
    return Reflect.get(JSON, "rawJSON")?.(this.text) ?? nearest;
  }

  [INSPECT]() {
    return this.text;
  }
}

/** @param {unknown} numbers @returns {(text: string) => any} */
export function parserOf(numbers) {
  need(numbers === "exact" || numbers === "plain", 'numbers must be "exact" or "plain".');
  return numbers === "exact" ? parseJSON : JSON.parse;
}

/** @param {string} token */
function exactNumber(token) {
  const number = Number(token);
  if (/^-?\d+$/.test(token)) return Number.isSafeInteger(number) ? number : BigInt(token);
  /** @param {string} text */
  const digits = (text) => text.replace(/e.*|\D/gi, "").match(/[1-9](\d*[1-9])?/)?.[0];
  return digits(token) === digits(String(number)) ? number : new Decimal(token);
}

/**
 * `JSON.parse` hides the digits of a number, so a second pass reads all numbers as strings.
 * @param {string} text @returns {any}
 */
export function parseJSON(text) {
  const root = [JSON.parse(text)];
  // A double keeps 15 digits.
  if (!/(^|[\s:,[])-?(\d[\d.]{15}|[\d.]+e)/i.test(text)) return root[0];
  let isInString = false;
  const quoted = text.replace(/\\.|"|-?\d[\d.e+-]*/gi, (token) => {
    if (token === '"') isInString = !isInString;
    return isInString || token === '"' ? token : `"${token}"`;
  });
  /** @type {Fields[][]} */
  const pairs = [[root, [JSON.parse(quoted)]]];
  for (const [values, tokens] of pairs) {
    for (const [name, value] of Object.entries(values)) {
      if (typeof value === "number") values[name] = exactNumber(tokens[name]);
      else if (value && typeof value === "object") pairs.push([value, tokens[name]]);
    }
  }
  return root[0];
}

/**
 * Refuses the values that `JSON.stringify` would turn into `null` or `{}`.
 * @param {any} value @returns {string}
 */
export function writeJSON(value, depth = 0) {
  need(depth <= DEPTH_MAX, `The value has a cycle, or over ${DEPTH_MAX} levels. Flatten it.`);
  if (typeof value === "bigint" || value instanceof Decimal) return String(value);
  // A whole value may be a counter, and a node would not increment -0.
  if (depth > 0 && Object.is(value, -0)) return "-0";
  if (value === null || Number.isFinite(value) || ["string", "boolean"].includes(typeof value)) {
    return JSON.stringify(value);
  }
  need(kindOf(value) !== "Entry", "An Entry is no value. Give its value, or its json().");
  need(kindOf(value) !== "Date" || !isNaN(value), "The Date is invalid. Check its source.");
  if (typeof value?.toJSON === "function") return writeJSON(value.toJSON(), depth + 1);
  if (Array.isArray(value)) return `[${Array.from(value, (item) => writeJSON(item, depth + 1))}]`;
  const kind = typeof value === "number" ? value : kindOf(value);
  need(kind === "Object", `JSON has no ${kind}. Convert this part of the value first.`);
  const members = Object.entries(value).filter(([, member]) => member !== undefined)
    .map(([name, member]) => `${JSON.stringify(name)}:${writeJSON(member, depth + 1)}`);
  return `{${members}}`;
}
