// Decides when a watch may keep a request open.
//
// Without TLS a browser has six connections to a node, for all its tabs and workers together, and
// for the left pages that it keeps for its Back button. Pages without TLS have no common lock, but
// only one of them has the focus. So that page keeps one request open, and all other watches poll.
import { isBrowser } from "./errors.js";
import { setAlarm } from "./waiting.js";

/** The seconds between the polls of a watch without a connection. */
const [VISIBLE_SECONDS, HIDDEN_SECONDS] = [0.5, 2];

/** It is undefined in a worker, and outside a browser. */
const page = isBrowser ? globalThis.document : undefined;
let isTaken = false;
/** It aborts when the page is left or frozen, and is replaced when the page runs again. */
let running = new AbortController();

// `freeze` and `resume` reach the window only while they are captured.
for (const name of page ? ["pagehide", "freeze"] : []) {
  globalThis.addEventListener(name, () => running.abort(), true);
}
for (const name of page ? ["pageshow", "resume"] : []) {
  globalThis.addEventListener(name, () => {
    if (running.signal.aborted) running = new AbortController();
  }, true);
}

export const pollPause = () => (page?.hidden ? HIDDEN_SECONDS : VISIBLE_SECONDS);

/**
 * Returns undefined while the page is left or frozen. Otherwise a watch may send requests until the
 * result aborts. History without this: (1) a page is left during a poll; (2) the user returns after
 * a minute; (3) the timeout of the poll is over, and ends the watch with an error.
 */
export function takeVisit() {
  if (running.signal.aborted) return undefined;
  const abort = new AbortController();
  abort.signal.addEventListener("abort", setAlarm(Infinity, running.signal, () => abort.abort()));
  return abort;
}

/**
 * Returns undefined if the watch has to poll. Otherwise it may keep a request open until the
 * result aborts, because the page has lost that right. The watch aborts it when it is done.
 * @param {boolean} isScarce Whether the client has an address without TLS in a browser.
 */
export function takeConnection(isScarce) {
  if (!isScarce) return new AbortController();
  if (isTaken || !page || page.hidden || !page.hasFocus()) return undefined;
  const abort = new AbortController();
  const release = () => abort.abort();
  const events = ["blur", "visibilitychange"];
  for (const name of events) globalThis.addEventListener(name, release);
  isTaken = true;
  abort.signal.addEventListener("abort", () => {
    for (const name of events) globalThis.removeEventListener(name, release);
    isTaken = false;
  });
  return abort;
}
