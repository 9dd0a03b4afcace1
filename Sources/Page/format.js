// Numbers, sizes and times as text.

const WHOLE = new Intl.NumberFormat("en");
const SHORT = new Intl.NumberFormat("en", { maximumSignificantDigits: 3, notation: "compact" });
const CLOCK = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const DAY = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });

/** @param {number} value */
export function whole(value) {
  return WHOLE.format(value);
}

/**
 * At most three digits: 0.5, 12.3, 45.6K.
 * @param {number} value
 */
export function short(value) {
  return SHORT.format(value >= 0.1 ? Math.round(value * 10) / 10 : value);
}

/** @param {number} count @param {string} noun */
export function counted(count, noun) {
  return `${whole(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** @param {number} bytes */
export function size(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = units.findIndex((_, index) => bytes < 999.5 * 1024 ** index);
  return `${short(bytes / 1024 ** power)} ${units[power]}`;
}

/**
 * The estimated size of regions. A store also reports 0 for a few keys, and before it has measured.
 * @param {number} bytes
 */
export function estimate(bytes) {
  return bytes ? size(bytes) : "–";
}

/** @param {number} seconds */
export function latency(seconds) {
  return seconds < 0.9995 ? `${short(seconds * 1000)} ms` : `${short(seconds)} s`;
}

/**
 * The two largest units of a duration.
 * @param {number} seconds
 */
export function duration(seconds) {
  const total = Math.max(0, Math.round(seconds));
  const counts = [total / 86400, (total / 3600) % 24, (total / 60) % 60, total % 60];
  const parts = counts.map((count, index) =>
    (count >= 1 ? `${Math.floor(count)} ${["d", "h", "min", "s"][index]}` : ""));
  const first = parts.findIndex(Boolean);
  return first < 0 ? "0 s" : parts.slice(first, first + 2).join(" ").trim();
}

/**
 * The local time, with the day unless it is today.
 * @param {number | string} time
 */
export function clock(time) {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? CLOCK.format(date) : `${DAY.format(date)}, ${CLOCK.format(date)}`;
}

/**
 * "store 2", or "stores 2 and 3".
 * @param {string} noun @param {string[]} ids
 */
export function named(noun, ids) {
  if (ids.length === 1) return `${noun} ${ids[0]}`;
  if (ids.length > 5) return counted(ids.length, noun);
  return `${noun}s ${ids.slice(0, -1).join(", ")} and ${ids[ids.length - 1]}`;
}

/** @param {string} text */
export function capitalised(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
