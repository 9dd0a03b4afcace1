// The requests of a client: their queue, their attempts, and their repetition.
import { need } from "./arguments.js";
import { attempt } from "./attempt.js";
import { Caller } from "./credentials.js";
import {
  MartletError, classify, isBrowser, isDenial, isFinal, moreTelling, permittedVariable,
} from "./errors.js";
import { parserOf, writeJSON } from "./json.js";
import { Renewal } from "./renewal.js";
import { toBase64, toBinary } from "./values.js";
import { Turns, now, pauseOf, sleep } from "./waiting.js";

/** @typedef {import("./arguments.js").CallOptions} CallOptions */
/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").WriteOptions} WriteOptions */
/** @typedef {import("./credentials.js").TokenSource} TokenSource */
/** @typedef {import("./json.js").Numbers} Numbers */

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
/**
 * @typedef {CallOptions & {retry?: boolean, skipsQueue?: boolean, mayOverrun?: boolean,
 *   mayRenew?: boolean}} SendOptions With `mayOverrun`, a response that keeps arriving may outlast
 *   the timeout. With `mayRenew`, a request without `retry` still replaces a function's secret.
 * @typedef {{limit: number, deadline: number, mayOverrun?: boolean, signal?: AbortSignal}} Limits
 */

/** A node would close the connection during a larger body. */
const BODY_BYTES_MAX = 16 << 20;
const TIMEOUT_SECONDS_MAX = 600;
/** With several addresses a node may be silent for this share of the timeout, in case it hangs. */
const ATTEMPT_SHARE = 1 / 3;
/**
 * `fetch` does not show the progress of an upload. So a body extends the first silence by its time
 * at this rate, which is 0.5 Mbit/s, but at most by one more share.
 */
const UPLOAD_BYTES_PER_SECOND = 62500;
/** A cheap request that every node answers, at least with a refusal. */
const PROBE = { method: "GET", path: "/v1/limits" };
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
/** The hosts of this machine, as `URL` spells them. */
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::(1|ffff:7f[\da-f]{2}:[\da-f]+)\])$/;

/**
 * The writes behind errors. A logged error shows neither a value nor a secret.
 * @type {WeakMap<object, {call: Call, token: Renewal, sent: number}>}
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

export async function randomName() {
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
  const [given, expectsTLS] = [String(address).trim(), permittedVariable("MARTLET_TLS_CA")];
  const text = expectsTLS && !given.includes("://") ? `https://${given}` : given;
  const advice = "Give addresses such as http://127.0.0.1:7171, without a user or a query.";
  need(/^https?:\/\/[^/@?#]+(\/[^?#]*)?$/i.test(text) || (isBrowser && /^[./]/.test(text)), advice);
  const { href, protocol, hostname, pathname } = new URL(text, globalThis.location?.href);
  need(!expectsTLS || protocol === "https:" || LOOPBACK.test(hostname),
    `${text} has no TLS, although MARTLET_TLS_CA names an authority. Begin it with https://, ` +
    "or unset the authority for a cluster without TLS.");
  // Below a key space, a node would take the route of each write for a key, and store it.
  const route = /\/v1\/(kv|raw)(\/.*)?$/.exec(pathname)?.[0];
  need(!route, `${text} is no address of a node. Leave out ${route}.`);
  return href.replace(/\/+$/, "");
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
 * been carried out, only a success or a final refusal ends the uncertainty. History otherwise:
 * (1) a commit succeeds, and its response is lost; (2) the repetition gets 503; (3) the caller
 * hears that nothing was written, and runs the transaction again.
 */
export class Transport {
  #bases;
  #turns;
  #tokens;
  #preferred;
  /** @type {Caller | undefined} */
  #caller;
  /** @type {Set<string>} The addresses whose last attempt got a response. */
  #responsive = new Set();

  /**
   * @param {string[]} bases @param {number} timeout
   * @param {TokenSource} tokens @param {Numbers} numbers
   */
  constructor(bases, timeout, tokens, numbers) {
    this.hasFewConnections = isBrowser && bases.some((base) => base.startsWith("http:"));
    const turns = this.hasFewConnections ? FEW_TURNS : TURNS;
    this.#bases = bases;
    this.#turns = new Turns(turns.requests);
    this.lockingTurns = new Turns(turns.locks);
    this.timeout = timeout;
    this.numbers = numbers;
    this.parse = parserOf(numbers);
    this.#tokens = tokens;
    this.#preferred = { base: bases[0] };
  }

  /** The address that gets the next request. */
  get current() {
    return this.#preferred.base;
  }

  /** Returns the transport for one call of a method, whose requests all have the same caller. */
  forCall() {
    if (!this.#tokens.isFunction) return this;
    const bound = new Transport(this.#bases, this.timeout, this.#tokens, this.numbers);
    bound.#turns = this.#turns;
    bound.lockingTurns = this.lockingTurns;
    bound.#preferred = this.#preferred;
    bound.#responsive = this.#responsive;
    bound.#caller = new Caller(this.#tokens);
    return bound;
  }

  /** Whether the call could not yet recognise the successor of its secret. */
  get needsOwner() {
    const secret = this.#caller?.secret;
    return Boolean(this.#caller && (!secret || (secret.header && !secret.isOwnerAsked)));
  }

  /**
   * Returns the secret with which a request begins.
   * @param {CallOptions} options
   */
  readSecret({ signal, timeout = this.timeout }) {
    return (this.#caller ?? this.#tokens).read(toTimeout(timeout), signal);
  }

  /** @param {Call} call @param {SendOptions} options */
  async send(call, options) {
    const token = new Renewal(this.#tokens, await this.readSecret(options), this.#caller);
    return this.#settle({ call, token, sent: Date.now() }, options);
  }

  /** @param {Call} call @param {SendOptions & WriteOptions} options */
  async write(call, options) {
    const key = options.idempotencyKey ?? await randomName();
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
    return this.#settle(write, options);
  }

  /**
   * Lets the next request begin after a node that has failed.
   * @param {string} base
   */
  leave(base) {
    if (base !== this.current) return;
    this.#preferred.base = this.#bases[(this.#bases.indexOf(base) + 1) % this.#bases.length];
  }

  /** @param {{call: Call, token: Renewal, sent: number}} write @param {SendOptions} own */
  async #settle(write, own) {
    const { call, token } = write;
    let failure;
    for await (const { outcome, wasSent } of this.#attempts(call, token, own)) {
      if (!(outcome instanceof MartletError)) return call.finish ? call.finish(outcome) : outcome;
      if (isFinal(outcome)) throw outcome;
      failure = moreTelling(failure, outcome);
      if (call.write && wasSent && classify(outcome).isUncertain) token.isUncertain = true;
      if (token.isUncertain && call.write === "once") break;
    }
    const detail = "The request was not sent, because the earlier ones of this client have not " +
      "ended. Check the nodes, and start fewer requests at a time.";
    const cause = own.signal?.aborted ? own.signal.reason
      : failure ?? new MartletError({ code: "overloaded", detail });
    if (!token.isUncertain) throw cause;
    const error = unknownOutcome(call, cause);
    unsettled.set(error, write);
    throw error;
  }

  /**
   * Yields the content or the error of each attempt, while a further one may succeed. A new token
   * may be missing at one node, so a denial ends the attempts only when its round is complete.
   * @param {Call} call @param {Renewal} token @param {SendOptions} options
   */
  async *#attempts(call, token, options) {
    const { signal, timeout = this.timeout, retry = true, skipsQueue, mayOverrun } = options;
    const renews = retry || (options.mayRenew && this.#tokens.isFunction);
    let deadline = now() + toTimeout(timeout);
    const latest = deadline + (call.wait ?? 0);
    const share = this.#bases.length > 1 && retry ? timeout * ATTEMPT_SHARE : timeout;
    const limit = share + Math.min((call.body?.length ?? 0) / UPLOAD_BYTES_PER_SECOND, share);
    if (!skipsQueue && !await this.#turns.take(timeout * (1 - ATTEMPT_SHARE), signal)) return;
    try {
      const bases = new Set([this.current, ...this.#bases]);
      for (let round = 0; ; round++) {
        let [pause, isDenied] = [0, false];
        for (const base of bases) {
          if (signal?.aborted) return;
          const limits = { limit, deadline, mayOverrun, signal };
          /** @type {import("./renewal.js").Send} */
          const send = (sent, header) => {
            const remaining = deadline - now();
            return this.#attempt(base, sent, header, limits).finally(() => {
              // The time that a long poll has waited leaves the timeout to the other attempts.
              limits.deadline = deadline = Math.min(now() + remaining, latest);
            });
          };
          const silence = await this.#probe(base, call, token.secret.header, limits);
          const { outcome, wasSent } = renews && !silence ? await token.attempt(call, limits, send)
            : { outcome: silence ?? await send(call, token.secret.header), wasSent: !silence };
          const failure = outcome instanceof MartletError ? classify(outcome) : undefined;
          if (failure?.isLocal) this.leave(base);
          else this.#preferred.base = base;
          yield { outcome, wasSent };
          if (!failure?.isLocal || !retry || now() + ATTEMPT_SECONDS_MIN > deadline) return;
          if (!failure.isTemporary) bases.delete(base);
          if (isDenial(outcome)) isDenied = true;
          pause = pauseOf(round) + (outcome.problem.retry_after ?? 0);
        }
        if (isDenied || !bases.size || now() + pause + ATTEMPT_SECONDS_MIN > deadline) return;
        await sleep(pause, signal);
      }
    } finally {
      if (!skipsQueue) this.#turns.end();
    }
  }

  /**
   * Returns an error if a write should skip this node. A browser does not say whether a failed
   * request was sent, so a stopped node would make the refusals of all others uncertain.
   * @param {string} base @param {Call} call @param {string | undefined} authorization
   * @param {Limits} limits
   */
  async #probe(base, call, authorization, limits) {
    if (!isBrowser || !call.write || this.#bases.length === 1 || this.#responsive.has(base)) return;
    const outcome = await this.#attempt(base, PROBE, authorization, limits);
    return outcome?.code === "no_response" ? outcome : undefined;
  }

  /**
   * @param {string} base @param {Call} call @param {string | undefined} authorization
   * @param {Limits} limits
   */
  async #attempt(base, call, authorization, { limit, deadline, mayOverrun, signal }) {
    const remaining = Math.max(deadline - now(), ATTEMPT_SECONDS_MIN);
    const seconds = Math.max(Math.min(limit, remaining), ATTEMPT_SECONDS_MIN);
    const timeout = call.query?.timeout_ms ? undefined : (seconds * NODE_SHARE).toFixed(3);
    const wait = call.wait ?? 0;
    const total = mayOverrun ? Infinity : remaining + wait;
    const outcome = await attempt(base, call, { authorization, "Request-Timeout": timeout },
      { silence: seconds + wait, total, signal, parse: this.parse });
    if (outcome instanceof MartletError && !outcome.status) this.#responsive.delete(base);
    else this.#responsive.add(base);
    return outcome;
  }
}
