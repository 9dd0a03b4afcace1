// The types of common arguments, and their checks. A wrong argument throws a `TypeError`.

/** @typedef {string | Uint8Array} Key Text is stored as UTF-8. */
/** @typedef {{} | null} Value A string or a `Uint8Array` is stored unchanged, all else as JSON. */
/** @typedef {string | bigint} Version It has too many digits for a number. */
/**
 * @typedef {Key | {prefix?: Key, start?: Key, end?: Key}} Keys A prefix, a range without its end,
 *   or the part of a prefix in such a range.
 */
/** @typedef {{signal?: AbortSignal, timeout?: number}} CallOptions The timeout is in seconds. */
/** @typedef {CallOptions & {at?: Version}} ReadOptions */
/** @typedef {CallOptions & {idempotencyKey?: string | false}} WriteOptions */
/** @typedef {Record<string, any>} Fields A JSON object of the HTTP API. */

/** @param {unknown} condition @param {string} message @returns {asserts condition} */
export function need(condition, message) {
  if (!condition) throw new TypeError(message);
}

/**
 * Unlike `instanceof`, it also knows the objects of other frames.
 * @param {unknown} value
 */
export function kindOf(value) {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

/**
 * A misspelt option must not pass for an absent one.
 * @param {any} options @param {string} known
 */
export function checkNames(options, known) {
  const names = known.split(" ");
  need(kindOf(options) === "Object", `Give an object with some of ${names.join(", ")}.`);
  for (const name of Object.keys(options)) {
    need(names.includes(name), `There is no option ${name}. Use one of ${names.join(", ")}.`);
  }
}

export const CALL_NAMES = "signal timeout";
export const WRITE_NAMES = `idempotencyKey ${CALL_NAMES}`;

/**
 * Returns the options of a write's operation, and those of its request.
 * @param {Fields} options @param {string} names @returns {[Fields, WriteOptions]}
 */
export function divide(options, names) {
  checkNames(options, `${names} ${WRITE_NAMES}`);
  const { idempotencyKey, signal, timeout, ...own } = options;
  return [own, { idempotencyKey, signal, timeout }];
}

/** @param {unknown} version @param {string} name */
export function toVersion(version, name) {
  need(["string", "bigint"].includes(typeof version) && /^\d+$/.test(String(version)),
    `${name} must be a version as the client has returned it: a string of digits, or a bigint.`);
  return String(version);
}

/** @param {unknown} version @param {string} name */
export function optionalVersion(version, name) {
  return version === undefined ? undefined : toVersion(version, name);
}

export function toLimit(limit = Infinity) {
  need(limit === Infinity || (Number.isInteger(limit) && limit >= 0),
    "limit must be a whole number from 0. Leave it out to get everything.");
  return limit;
}
