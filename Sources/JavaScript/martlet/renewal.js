// The secret that one request sends, and the rules for taking a new one.
//
// A request that got 401 had no effect, so it may continue with any secret of a file. An uncertain
// write takes only a secret of the same owner. History otherwise: (1) an increment commits, and its
// response is lost; (2) the file gets another token; (3) the repetition finds no outcome of that
// token, and counts again. A node cannot name the owner of a secret that has ended, so it is asked
// before the first write.
//
// A function never changes the owner of a call, so the node is also asked before the first read.
// History otherwise: (1) a server's function returns the token of its latest visitor; (2) a visitor
// without a valid token gets 401; (3) the repetition reads with the token of the next visitor.
import { MartletError, isBrowser } from "./errors.js";
import { now, pauseOf, sleep } from "./waiting.js";

/** @typedef {import("./credentials.js").Caller} Caller */
/** @typedef {import("./credentials.js").Secret} Secret */
/** @typedef {import("./credentials.js").TokenSource} TokenSource */
/** @typedef {import("./transport.js").Call} Call */
/** @typedef {(call: Call, header: string | undefined) => Promise<any>} Send */
/** @typedef {{limit: number, deadline: number, signal?: AbortSignal}} Limits */

/**
 * How long the successor of a refused secret may take. `martlet token rotate` writes its file when
 * the stores have confirmed the change, which takes up to 5 seconds.
 */
const ROTATION_SECONDS = 6;
/**
 * The new secrets that one attempt tries. A long poll may outlast several, but a function may
 * return invalid ones without end.
 */
const RENEWALS_MAX = 5;
/** The share of an attempt's time that it may wait for a new secret. */
const WAIT_SHARE = 0.7;
const OWNER_CALL = { method: "GET", path: "/v1/token" };

/** @param {unknown} outcome */
const statusOf = (outcome) => (outcome instanceof MartletError ? outcome.status : 200);

/**
 * Notes what a response says about its secret, and returns whether that was accepted.
 * @param {Secret} secret @param {number} status
 */
export function noteStatus(secret, status) {
  if (status === 401) secret.refusedAt = secret.refusedAt ?? now();
  if (status >= 500 || [0, 401, 408, 429].includes(status)) return false;
  [secret.wasAccepted, secret.refusedAt] = [true, undefined];
  return true;
}

/**
 * Returns the error if the node neither accepts nor refuses the secret.
 * @param {Secret} secret @param {Send} send
 */
async function askOwner(secret, send) {
  if (secret.isOwnerAsked || !secret.header) return;
  const outcome = await send(OWNER_CALL, secret.header);
  const status = statusOf(outcome);
  // In a browser, a proxy that blocks this route also gives no status, and must not stop writes.
  if (!status && isBrowser) return;
  if (!noteStatus(secret, status)) return status === 401 ? undefined : outcome;
  // A rotation keeps the id of a token. Callers that share a token differ in their subject.
  const { id, subject, jwt } = outcome ?? {};
  const owner = id && JSON.stringify(subject === undefined ? [id] : [jwt?.issuer ?? id, subject]);
  Object.assign(secret, { owner, isOwnerAsked: true });
}

/**
 * Returns the issuer and the subject that a JWT claims, and undefined for any other secret.
 * @param {Secret} secret
 */
function claimedOwner({ header = "" }) {
  try {
    const { iss, sub } =
      JSON.parse(atob(header.split(".")[1].replace(/-/g, "+").replace(/_/g, "/")));
    return [iss, sub].every((each) => typeof each === "string") ? JSON.stringify([iss, sub])
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Whether `next` replaces a JWT that has expired before its first use. The claims of that JWT may
 * be forged, so it never gets a secret with which another call has begun.
 * @param {Secret} expired @param {Secret} next
 */
function isRefreshed(expired, next) {
  const claimed = claimedOwner(expired);
  return claimed !== undefined && claimed === claimedOwner(next) && !next.hasBegunCall;
}

export class Renewal {
  /** Whether a write is being repeated that may have taken effect. */
  isUncertain = false;
  #source;
  #caller;
  /** @type {unknown} Why the source had no secret when it was last asked. */
  #sourceFailure;
  /** @type {unknown} Why the node has neither accepted nor refused the last successor. */
  #undecided;

  /** @param {TokenSource} source @param {Secret} secret @param {Caller} [caller] */
  constructor(source, secret, caller) {
    this.#caller = caller;
    this.#source = source;
    this.secret = secret;
  }

  /**
   * Makes an attempt at one node with the secret, and after 401 with its successor.
   * @param {Call} call @param {Limits} limits @param {Send} send
   */
  async attempt(call, limits, send) {
    const isRenewable = this.#source.isRenewable && !new Headers(call.headers).has("authorization");
    for (let renewals = 0; ; renewals++) {
      if (isRenewable && (call.write === "repeatable" || this.#source.isFunction)) {
        const undecided = await this.#prepare(limits, send);
        if (undecided && !statusOf(undecided)) return { outcome: undecided, wasSent: false };
      }
      const outcome = await send(call, this.secret.header);
      if (!isRenewable) return { outcome, wasSent: true };
      noteStatus(this.secret, statusOf(outcome));
      const mayRenew = statusOf(outcome) === 401 && !this.#lacksOwner && renewals < RENEWALS_MAX;
      if (mayRenew && await this.#renew(call, limits, send)) continue;
      // A 401 would end the call, although its next secret may soon be accepted.
      if (mayRenew && this.#undecided) return { outcome: this.#undecided, wasSent: false };
      if (mayRenew && this.#sourceFailure) {
        outcome.message += ` No new secret could be read: ${this.#sourceFailure}`;
      }
      return { outcome, wasSent: true };
    }
  }

  get #lacksOwner() {
    return this.isUncertain && !this.secret.owner;
  }

  /**
   * An uncertain write does not wait for a refusal, which may get lost during a large body.
   * @param {Limits} limits @param {Send} send
   */
  async #prepare(limits, send) {
    if (!this.isUncertain || !this.secret.owner) return askOwner(this.secret, send);
    const next = await this.#successor(limits.deadline, limits.signal);
    return next && this.#adopt(next, send);
  }

  /** @param {Secret} next @param {Send} send */
  async #adopt(next, send) {
    if (this.isUncertain || this.#source.isFunction) {
      const { owner } = this.secret;
      const undecided = owner ? await askOwner(next, send) : undefined;
      if (owner ? next.owner !== owner : !isRefreshed(this.secret, next)) return undecided;
    }
    this.secret = next;
    if (this.#caller) this.#caller.secret = next;
  }

  /**
   * Returns whether it has taken a new secret. A watch also waits for a function, because a
   * rotation ends it before any source can have the new secret.
   * @param {Call} call @param {Limits} limits @param {Send} send
   */
  async #renew(call, { limit, deadline, signal }, send) {
    const { header, wasAccepted, refusedAt = 0 } = this.secret;
    if (!header) return false;
    const mayWait = wasAccepted && (this.#source.isFile || call.path === "/v1/changes");
    const longest = now() + Math.min(limit, deadline - now()) * WAIT_SHARE;
    const end = mayWait ? Math.min(refusedAt + ROTATION_SECONDS, longest) : 0;
    for (let round = 0; !signal?.aborted; round++) {
      const next = await this.#successor(deadline, signal);
      if (next) {
        this.#undecided = await this.#adopt(next, send);
        if (this.secret === next || this.#source.isFile) return this.secret === next;
      }
      if (now() >= end) break;
      await sleep(Math.min(pauseOf(round), end - now()), signal);
    }
    return false;
  }

  /**
   * A refused request never continues without a token, as an anonymous one.
   * @param {number} deadline @param {AbortSignal} [signal]
   */
  async #successor(deadline, signal) {
    this.#sourceFailure = this.#undecided = undefined;
    try {
      const next = await this.#source.read(Math.max(deadline - now(), 0), signal);
      return next.header && next.header !== this.secret.header ? next : undefined;
    } catch (error) {
      // The error is not thrown, because it would hide that the outcome of a write is unknown.
      this.#sourceFailure = error;
    }
  }
}
