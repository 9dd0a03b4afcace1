// Decides when a watch may keep a request open.
//
// Without TLS a browser has six connections to a node, for all its tabs and workers together, and
// for the left pages that it keeps for its Back button. Pages without TLS have no common lock, but
// only one of them has the focus. So that page keeps one request open, and all other watches poll.
import { isBrowser } from "./errors.js";

/** The seconds between the polls of a watch without a connection. */
const [VISIBLE_SECONDS, HIDDEN_SECONDS] = [0.5, 2];

/** It is undefined in a worker, and outside a browser. */
const page = isBrowser ? globalThis.document : undefined;
let isTaken = false;

export const pollPause = () => (page?.hidden ? HIDDEN_SECONDS : VISIBLE_SECONDS);

/**
 * Returns undefined if the watch has to poll. Otherwise it may keep a request open until the
 * result aborts, because the page has lost that right. The watch aborts it when it is done.
 * @param {boolean} isScarce Whether the client has an address without TLS in a browser.
 */
export function takeConnection(isScarce) {
  if (isScarce && (isTaken || !page || page.hidden || !page.hasFocus())) return undefined;
  const abort = new AbortController();
  const release = () => abort.abort();
  const events = !page ? [] : isScarce ? ["pagehide", "blur", "visibilitychange"] : ["pagehide"];
  for (const name of events) globalThis.addEventListener(name, release);
  if (isScarce) isTaken = true;
  abort.signal.addEventListener("abort", () => {
    for (const name of events) globalThis.removeEventListener(name, release);
    if (isScarce) isTaken = false;
  });
  return abort;
}
