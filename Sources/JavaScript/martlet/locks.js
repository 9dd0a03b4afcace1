// A lock for all machines: a key with an expiry, which its holder renews.
//
// The holder counts the time to live from before it sent the request, and the node from the write.
// So the holder considers the lock lost before another client can take it.
import { need } from "./arguments.js";
import { MartletError } from "./errors.js";
import { comparisonFields, operationFields, toFields } from "./operations.js";
import { randomName, toBody } from "./transport.js";
import { toBinary, toBytes } from "./values.js";
import { now, sleep } from "./waiting.js";

/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").Key} Key */
/** @typedef {import("./transport.js").SendOptions} SendOptions */
/** @typedef {import("./transport.js").Transport} Transport */

/** @typedef {{ttl?: number, wait?: number, signal?: AbortSignal}} LockOptions In seconds. */
/**
 * @typedef {object} HeldLock
 * @property {string} token The fencing token: a version, which is higher for each later holder.
 * @property {{key: Key, value: string}} condition It is true in a `txn` while the lock is held.
 * @property {AbortSignal} signal It aborts when the lock is lost or released.
 */

/** The holder relies on this share of the time to live. The rest covers different clocks. */
const VALID_SHARE = 0.9;
/** The pause between renewals, and the timeout of each, as a share of the time to live. */
const RENEWAL_SHARE = 0.25;
/** The pause after a failed renewal, and between two checks of a lock without a long poll. */
const POLL_SECONDS = 0.25;
/** The wait of a long poll. It is short, because the event of an expiry may be seconds late. */
const WAIT_SECONDS = 1;
/** A timer of JavaScript lasts at most 24 days, and rings at once if it is set beyond that. */
const TTL_SECONDS_MAX = 24 * 86400;

/** Returns a stopwatch in seconds. Only the wall clock continues while a machine sleeps. */
function stopwatch() {
  const [steady, wall] = [now(), Date.now()];
  return () => Math.max(now() - steady, (Date.now() - wall) / 1000);
}

export class Lock {
  #transport;
  #ttl;
  #wait;
  #signal;
  #condition;
  #ended = new AbortController();
  /** The seconds since the last successful renewal was sent. */
  #age = () => Infinity;
  /** @type {unknown} Why the last renewal has failed. */
  #failure;

  /** @param {Transport} transport @param {Key} key @param {LockOptions} options */
  constructor(transport, key, { ttl = 30, wait = 60, signal }) {
    need(Number.isInteger(ttl) && ttl >= 1 && ttl <= TTL_SECONDS_MAX,
      `ttl must be whole seconds from 1 to ${TTL_SECONDS_MAX}.`);
    need(typeof wait === "number" && wait >= 0, "wait must be 0 or more seconds.");
    this.#transport = transport;
    this.#ttl = ttl;
    this.#wait = wait;
    this.#signal = signal;
    this.#condition = { key: toBytes(toBinary(key, "key")), value: "" };
  }

  /** @template T @param {(lock: HeldLock) => T | Promise<T>} work @returns {Promise<T>} */
  async run(work) {
    const token = await this.#acquire();
    const keeping = Promise.all([this.#renew(), this.#awaitLoss()]);
    let result, wasHeld;
    try {
      if (this.#signal?.aborted) throw this.#signal.reason;
      result = await work({ token, condition: { ...this.#condition }, signal: this.#ended.signal });
    } finally {
      wasHeld = this.#secondsLeft > 0;
      this.#ended.abort();
      await keeping;
      wasHeld = await this.#release() && wasHeld;
    }
    if (!wasHeld) throw this.#loss();
    return result;
  }

  get #secondsLeft() {
    return this.#ended.signal.aborted ? 0 : this.#ttl * VALID_SHARE - this.#age();
  }

  /** These requests do not wait behind those of the caller. */
  get #brief() {
    const timeout = Math.min(this.#transport.timeout, this.#ttl * RENEWAL_SHARE);
    return { timeout, skipsQueue: true };
  }

  async #acquire() {
    const [deadline, signal] = [now() + this.#wait, this.#signal];
    this.#condition.value = await randomName();
    for (;;) {
      // Waiting clients only read, because the cluster records each write's outcome for a day.
      const state = await this.#transport.send(this.#call([], { op: "get" }), { signal });
      const isFree = !state.results[0].entry;
      const token = isFree && await this.#take();
      if (token) return token;
      if (now() >= deadline) {
        const detail = "Another client holds the lock. Try again later, or give a longer wait.";
        throw new MartletError({ code: "lock_timeout", detail });
      }
      if (!isFree) await this.#awaitChange(state.version, deadline - now());
    }
  }

  /** @param {string} since @param {number} seconds */
  async #awaitChange(since, seconds) {
    const [{ key }, signal] = [this.#condition, this.#signal];
    // Waiters must not take all connections of a browser away from the holder.
    if (seconds < WAIT_SECONDS || this.#transport.hasFewConnections) {
      return sleep(Math.min(seconds, POLL_SECONDS), signal);
    }
    const query = { ...toFields({ key }), since, keys_only: true, wait_seconds: WAIT_SECONDS };
    const call = { method: "GET", path: "/v1/changes", query, wait: WAIT_SECONDS };
    // A failed poll, as with too many streams, only causes a pause. The next read reports a failure
    // that matters.
    return this.#transport.send(call, { signal, skipsQueue: true, timeout: WAIT_SECONDS })
      .catch(() => sleep(POLL_SECONDS, signal));
  }

  /**
   * It ignores the caller's signal, because an aborted write could leave the lock without a holder.
   * @returns {Promise<string | undefined>}
   */
  async #take() {
    const { key, value } = this.#condition;
    const put = this.#call([{ key, exists: false }], { op: "put", value, ttl: this.#ttl });
    this.#age = stopwatch();
    const { succeeded, version } = await this.#transport.write(put, {});
    // History without the renewal: (1) the lock is taken, but the response is lost; (2) the lock
    // expires, and another client takes it; (3) the repetition reports the old success.
    if (succeeded && this.#age() > this.#ttl * RENEWAL_SHARE) {
      await this.#extend({ skipsQueue: true });
    }
    return succeeded && this.#secondsLeft > 0 ? version : undefined;
  }

  /**
   * It needs no `Idempotency-Key`: a late copy only extends a lock that is still its own.
   * @param {SendOptions} options
   */
  async #extend(options) {
    const age = stopwatch();
    const touch = this.#call([this.#condition], { op: "touch", ttl: this.#ttl });
    const { succeeded } = await this.#transport.send(touch, options);
    [this.#age, this.#failure] = [succeeded ? age : () => Infinity, undefined];
  }

  async #renew() {
    const { signal } = this.#ended;
    while (this.#secondsLeft > 0) {
      await sleep(this.#failure ? POLL_SECONDS : this.#ttl * RENEWAL_SHARE, signal);
      if (this.#secondsLeft <= 0) break;
      await this.#extend({ ...this.#brief, signal }).catch((error) => (this.#failure = error));
    }
    this.#ended.abort(this.#loss());
  }

  /** Tells the holder in time, also while a renewal hangs. */
  async #awaitLoss() {
    while (this.#secondsLeft > 0) await sleep(this.#secondsLeft, this.#ended.signal);
    this.#ended.abort(this.#loss());
  }

  /** Returns false if the key has another holder or none. */
  async #release() {
    const call = this.#call([this.#condition], { op: "delete" });
    // After a failure the lock expires. An error would only cause the work to be done again.
    return this.#transport.write(call, this.#brief).then(({ succeeded }) => succeeded, () => true);
  }

  /** @param {Fields[]} compare @param {Fields} operation */
  #call(compare, operation) {
    const then = [operationFields({ ...operation, key: this.#condition.key })];
    const body = toBody({ compare: compare.map(comparisonFields), then });
    return { method: "POST", path: "/v1/txn", body };
  }

  #loss() {
    const detail = "The lock was deleted or not renewed in time, so another client may hold it. " +
      "Check the work that it protected.";
    return new MartletError({ code: "lock_lost", detail }, this.#failure);
  }
}
