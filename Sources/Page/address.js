// The part of the page's address after `#`. It holds the place in the key browser, so that links,
// bookmarks and the back button work.
import { fromPercent, toPercent } from "./bytes.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {{space: import("./api.js").Space, prefix: Bytes, key: Bytes, as?: string}} Place */

/** @param {string} hash @returns {{view: string, place: Place}} */
export function parseAddress(hash) {
  /** @param {string} name */
  const parameter = (name) => fromPercent(hash.match(`[?&]${name}=([^&]*)`)?.[1] ?? "");
  const space = parameter("space") === "raw" ? "raw" : "kv";
  return {
    view: hash.match(/^#\/(\w*)/)?.[1] ?? "",
    place: { space, prefix: parameter("prefix"), key: parameter("key"), as: parameter("as") },
  };
}

/** @param {Place} place */
export function addressOf({ space, prefix, key, as = "" }) {
  const parameters = Object.entries({ space, prefix, key, as }).filter(([, value]) => value);
  return `#/keys?${parameters.map(([name, value]) => `${name}=${toPercent(value)}`).join("&")}`;
}

/**
 * The address of a key within its folder.
 * @param {Place["space"]} space @param {Bytes} key
 */
export function addressOfKey(space, key) {
  return addressOf({ space, prefix: key.slice(0, key.lastIndexOf("/") + 1), key });
}
