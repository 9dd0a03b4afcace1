// Pauses, timeouts and queues that an `AbortSignal` can end. All times are in seconds.

/** The first and the longest pause between attempts. */
const [PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX] = [0.01, 1];

export const now = () => performance.now() / 1000;

/**
 * A random pause in seconds, whose limit doubles in each round.
 * @param {number} round
 */
export function pauseOf(round) {
  return Math.min(PAUSE_SECONDS_MIN * 2 ** round, PAUSE_SECONDS_MAX) * (1 + Math.random()) / 2;
}

/** @type {WeakMap<AbortSignal, Set<() => void>>} */
const alarms = new WeakMap();

/**
 * Calls `ring` when the time is over or the signal aborts, and returns a function that cancels it.
 * A signal gets one listener for all its requests, because Node.js warns of a leak beyond ten.
 * @param {number} seconds @param {AbortSignal | undefined} signal @param {() => void} ring
 */
export function setAlarm(seconds, signal, ring) {
  const rings = (signal && alarms.get(signal)) ?? new Set();
  if (signal && !alarms.has(signal)) {
    alarms.set(signal, rings);
    signal.addEventListener("abort", () => rings.forEach((each) => each()));
  }
  const timer = seconds < Infinity ? setTimeout(ring, seconds * 1000) : undefined;
  rings.add(ring);
  if (signal?.aborted) ring();
  return () => {
    clearTimeout(timer);
    rings.delete(ring);
  };
}

/**
 * Ends early if the signal aborts, or at a call of the function that it adds to `wakers`.
 * @param {number} seconds @param {AbortSignal} [signal] @param {Set<() => void>} [wakers]
 */
export async function sleep(seconds, signal, wakers) {
  let wake = () => {};
  const woken = new Promise((resolve) => (wake = () => resolve(undefined)));
  const cancel = setAlarm(seconds, signal, wake);
  wakers?.add(wake);
  await woken;
  cancel();
  return wake;
}

/** Limits the work in progress. Waiters get their turns in order. */
export class Turns {
  #free;
  /** @type {Set<() => void>} */
  #waiters = new Set();

  /** @param {number} count */
  constructor(count) {
    this.#free = count;
  }

  /**
   * Returns whether it got a turn in time.
   * @param {number} wait @param {AbortSignal} [signal]
   */
  async take(wait, signal) {
    // `end` hands a turn to a waiter by removing it.
    if (!this.#free) return !this.#waiters.delete(await sleep(wait, signal, this.#waiters));
    this.#free -= 1;
    return true;
  }

  end() {
    const [first] = this.#waiters;
    if (this.#waiters.delete(first)) first();
    else this.#free += 1;
  }
}
