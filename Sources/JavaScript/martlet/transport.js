// The requests of a client: their queue, their attempts, and their repetition.
import { need } from "./arguments.js";
import {
  MartletError, RECORDED_CODES, classify, interpret, isBrowser, noResponse,
} from "./errors.js";
import { writeJSON } from "./json.js";
import { toBase64, toBinary } from "./values.js";
import { Turns, now, pauseOf, setAlarm, sleep } from "./waiting.js";

/** @typedef {import("./arguments.js").CallOptions} CallOptions */
/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").WriteOptions} WriteOptions */

/**
 * A request in a form that can be sent to any node, and repeated.
 * @typedef {object} Call
 * @property {string} method
 * @property {string} path
 * @property {Fields} [query]
 * @property {string | Uint8Array} [body]
 * @property {Record<string, string>} [headers]
 * @property {"repeatable" | "once"} [write] It is absent if the request changes nothing.
 * @property {number} [wait] The seconds for which the node may wait, beyond the timeout.
 * @property {"json" | "text" | "bytes"} [as]
 * @property {(response: any) => any} [finish] Converts the response, also in `repeat`.
 */
/** @typedef {CallOptions & {retry?: boolean, skipsQueue?: boolean}} SendOptions */

/** A node would close the connection during a larger body. */
const BODY_BYTES_MAX = 16 << 20;
const TIMEOUT_SECONDS_MAX = 600;
/** With several addresses an attempt gets this share of the timeout, in case its node hangs. */
const ATTEMPT_SHARE = 1 / 3;
/** The node gets this share of an attempt as its timeout, so that its response arrives in time. */
const NODE_SHARE = 0.9;
/** An attempt with less time could only make the outcome uncertain. */
const ATTEMPT_SECONDS_MIN = 0.05;
/** The cluster keeps an outcome for 24 hours. One hour is left for clocks that differ. */
const REPEAT_MS_MAX = 23 * 3600 * 1000;
/** The requests of a client at a time, and beside them its transactions with locks. */
const TURNS = { requests: 64, locks: 64 };
/** Without TLS a browser has six connections to a node. One is left for a watch. */
const FEW_TURNS = { requests: 4, locks: 1 };

/**
 * The writes behind errors. A logged error shows neither a value nor a secret.
 * @type {WeakMap<object, {call: Call, authorization?: string, sent: number}>}
 */
const unsettled = new WeakMap();

/** @param {Fields} fields */
export function toBody(fields) {
  const body = writeJSON(fields);
  if (body.length <= BODY_BYTES_MAX) return body;
  const detail = `The request has ${body.length} bytes in JSON, and the limit is ` +
    `${BODY_BYTES_MAX}. Nothing was written. Divide it into smaller transactions.`;
  throw new MartletError({ code: "request_too_large", detail });
}

async function newIdempotencyKey() {
  // Node.js 18 has no global `crypto`, and a page without TLS has no `randomUUID`.
  const module = "node:crypto";
  const source = globalThis.crypto ??
    (await import(/* webpackIgnore: true */ /* @vite-ignore */ module)).webcrypto;
  return toBase64(toBinary(source.getRandomValues(new Uint8Array(18)), "key"));
}

/** @param {number} seconds */
export function toTimeout(seconds) {
  need(typeof seconds === "number" && seconds > 0 && seconds <= TIMEOUT_SECONDS_MAX,
    `timeout is in seconds, and must be above 0 and at most ${TIMEOUT_SECONDS_MAX}.`);
  return seconds;
}

/** @param {string | URL} address */
export function toBase(address) {
  const text = String(address).trim();
  const advice = "Give addresses such as http://127.0.0.1:7171, without a user or a query.";
  need(/^https?:\/\/[^/@?#]+(\/[^?#]*)?$/i.test(text) || (isBrowser && /^[./]/.test(text)), advice);
  return new URL(text, globalThis.location?.href).href.replace(/\/+$/, "");
}

/** @param {Call} call @param {unknown} cause */
function unknownOutcome(call, cause) {
  const detail = "The write may or may not have taken effect. " + (call.write === "repeatable"
    ? "Do not send a new one: pass this error to repeat(), and it takes effect once."
    : "It has no idempotency key, so send it again only if it may take effect twice.");
  const status = cause instanceof MartletError ? cause.status : 0;
  return new MartletError({ code: "outcome_unknown", status, detail }, cause);
}

/**
 * Sends a request to one node after the other, until it has an outcome or the time is over.
 *
 * All attempts of a write have the same bytes, token and `Idempotency-Key`. After one that may have
 * been carried out, only a recorded outcome ends the uncertainty. History otherwise: (1) a commit
 * succeeds, and its response is lost; (2) the repetition gets 503; (3) the caller hears that
 * nothing was written, and runs the transaction again.
 */
export class Transport {
  #bases;
  #turns;

  /** @param {string[]} bases @param {number} timeout @param {() => string | undefined} secret */
  constructor(bases, timeout, secret) {
    const turns = isBrowser && bases.some((base) => base.startsWith("http:")) ? FEW_TURNS : TURNS;
    this.#bases = bases;
    this.#turns = new Turns(turns.requests);
    this.lockingTurns = new Turns(turns.locks);
    this.timeout = timeout;
    this.authorization = secret;
    /** The address that gets the next request. */
    this.current = bases[0];
  }

  /** @param {Call} call @param {SendOptions} options */
  send(call, options) {
    return this.#settle({ call, authorization: this.authorization(), sent: Date.now() }, options);
  }

  /** @param {Call} call @param {SendOptions & WriteOptions} options */
  async write(call, options) {
    const key = options.idempotencyKey ?? await newIdempotencyKey();
    if (key === false) return this.send({ ...call, write: "once" }, options);
    need(typeof key === "string" && /^[!#-~][!-~]{0,254}$/.test(key),
      "idempotencyKey must have 1 to 255 letters, digits and signs of ASCII. Use a UUID.");
    const headers = { ...call.headers, "Idempotency-Key": key };
    return this.send({ ...call, headers, write: "repeatable" }, options);
  }

  /** @param {MartletError} error @param {SendOptions} options */
  repeat(error, options) {
    const write = unsettled.get(error);
    need(write, "repeat needs the error of a write, with the code outcome_unknown.");
    need(write.call.write === "repeatable" && Date.now() - write.sent < REPEAT_MS_MAX,
      "The write has no idempotency key, or is over 23 hours old. Read its keys instead.");
    return this.#settle(write, options, true);
  }

  /**
   * Lets the next request begin after a node that has failed.
   * @param {string} base
   */
  leave(base) {
    if (base !== this.current) return;
    this.current = this.#bases[(this.#bases.indexOf(base) + 1) % this.#bases.length];
  }

  /**
   * Wrong arguments throw at once, so that they do not pass for a failed connection.
   * @param {string} base @param {Call} call @param {AbortSignal} signal
   * @param {Record<string, string | undefined>} defaults Header fields that the call may replace.
   */
  fetch(base, { method, path, query = {}, body, headers: own }, signal, defaults) {
    const [url, headers] = [new URL(base + path), new Headers()];
    for (const [name, values] of Object.entries(query)) {
      for (const value of [values ?? []].flat()) url.searchParams.append(name, String(value));
    }
    if (body !== undefined) headers.set("Content-Type", "application/json");
    for (const [name, value] of Object.entries({ ...defaults, ...own })) {
      if (value) headers.set(name, value);
    }
    // A redirect could turn a write into a GET, whose success would pass for that of the write.
    // eslint-disable-next-line no-restricted-globals
    return fetch(url, { method, headers, body, signal, cache: "no-store", redirect: "manual" });
  }

  /** @param {{call: Call, authorization?: string, sent: number}} write @param {SendOptions} own */
  async #settle(write, own, isUncertain = false) {
    const { call, authorization } = write;
    let failure;
    for await (const outcome of this.#attempts(call, authorization, own)) {
      if (!(outcome instanceof MartletError)) return call.finish ? call.finish(outcome) : outcome;
      if (RECORDED_CODES.includes(outcome.code)) throw outcome;
      failure = outcome;
      if (call.write && classify(outcome).isUncertain) isUncertain = true;
      if (isUncertain && call.write === "once") break;
    }
    const detail = "The request was not sent, because the earlier ones of this client have not " +
      "ended. Check the nodes, and start fewer requests at a time.";
    const cause = own.signal?.aborted ? own.signal.reason
      : failure ?? new MartletError({ code: "overloaded", detail });
    if (!isUncertain) throw cause;
    const error = unknownOutcome(call, cause);
    unsettled.set(error, write);
    throw error;
  }

  /**
   * Yields the content or the error of each attempt, while a further one may succeed.
   * @param {Call} call @param {string | undefined} authorization @param {SendOptions} options
   */
  async *#attempts(call, authorization, options) {
    const { signal, timeout = this.timeout, retry = true, skipsQueue } = options;
    let deadline = now() + toTimeout(timeout);
    const latest = deadline + (call.wait ?? 0);
    const limit = this.#bases.length > 1 && retry ? timeout * ATTEMPT_SHARE : timeout;
    if (!skipsQueue && !await this.#turns.take(timeout * (1 - ATTEMPT_SHARE), signal)) return;
    try {
      const bases = new Set([this.current, ...this.#bases]);
      for (let round = 0; ; round++) {
        let pause = 0;
        for (const base of bases) {
          if (signal?.aborted) return;
          const remaining = deadline - now();
          const seconds = Math.max(Math.min(limit, remaining), ATTEMPT_SECONDS_MIN);
          const outcome = await this.#attempt(base, call, authorization, seconds, signal);
          const failure = outcome instanceof MartletError ? classify(outcome) : undefined;
          if (failure?.isLocal) this.leave(base);
          else this.current = base;
          yield outcome;
          // The time that a long poll has waited leaves the timeout to the other attempts.
          deadline = Math.min(now() + remaining, latest);
          if (!failure?.isLocal || !retry || now() + ATTEMPT_SECONDS_MIN > deadline) return;
          if (!failure.isTemporary) bases.delete(base);
          pause = pauseOf(round) + (outcome.problem.retry_after ?? 0);
        }
        if (!bases.size || now() + pause + ATTEMPT_SECONDS_MIN > deadline) return;
        await sleep(pause, signal);
      }
    } finally {
      if (!skipsQueue) this.#turns.end();
    }
  }

  /**
   * @param {string} base @param {Call} call @param {string | undefined} authorization
   * @param {number} seconds @param {AbortSignal} [signal]
   */
  async #attempt(base, call, authorization, seconds, signal) {
    const abort = new AbortController();
    const timeout = call.query?.timeout_ms ? undefined : (seconds * NODE_SHARE).toFixed(3);
    const headers = { authorization, "Request-Timeout": timeout };
    const pending = this.fetch(base, call, abort.signal, headers);
    const cancel = setAlarm(seconds + (call.wait ?? 0), signal, () => abort.abort());
    try {
      const response = await pending;
      return interpret(response, new Uint8Array(await response.arrayBuffer()), call.as);
    } catch (cause) {
      return noResponse(base, cause);
    } finally {
      cancel();
    }
  }
}
