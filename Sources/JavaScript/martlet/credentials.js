// The `Authorization` header of a client. No message contains a secret.
import { need } from "./arguments.js";
import { MartletError, isBrowser, permittedVariable } from "./errors.js";
import { setAlarm } from "./waiting.js";

/**
 * @typedef {object} Credentials
 * @property {string | (() => string | undefined | Promise<string | undefined>)} [token] A secret,
 *   or a function that returns the current one. It is called when a method is called, and after
 *   a refusal. A call continues only with a secret of the same token, or a JWT of its subject.
 * @property {string} [tokenFile] A file with the secret. It is read again for each request.
 * @property {string} [authorization] The header of this name instead, for a proxy.
 */
/**
 * One secret, and what the responses of nodes have shown about it.
 * @typedef {object} Secret
 * @property {string} [header]
 * @property {string} [owner] The caller to which the outcomes of its writes belong.
 * @property {boolean} [isOwnerAsked]
 * @property {boolean} [hasBegunCall] Whether a function has returned it at the start of a call.
 * @property {boolean} [wasAccepted] Whether it or an earlier secret of its source was valid.
 * @property {number} [refusedAt] The first refusal since the last acceptance.
 */

/** The secrets that a client remembers. A function may return that of each visitor. */
const SECRETS_MAX = 256;

/** @param {unknown} secret @param {string} advice */
function toBearer(secret, advice) {
  need(typeof secret === "string" && /^[!-~]+$/.test(secret.trim()), advice);
  return `Bearer ${secret.trim()}`;
}

/**
 * Awaits the result of a token function, but not beyond a timeout or a signal.
 * @param {Promise<Secret>} result @param {number} seconds @param {AbortSignal} [signal]
 */
function awaitSecret(result, seconds, signal) {
  const detail = "The token function has not returned within the timeout. Check its source.";
  let cancel = () => {};
  /** @type {Promise<never>} */
  const late = new Promise((_, reject) => {
    cancel = setAlarm(seconds, signal, () => reject(
      signal?.aborted ? signal.reason : new MartletError({ code: "unauthenticated", detail })));
  });
  return Promise.race([result, late]).finally(cancel);
}

export class TokenSource {
  #token;
  #file;
  /** @type {string | undefined} The given header, or the last one of the file. */
  #header;
  /** @type {Map<string | undefined, Secret>} */
  #known = new Map();

  /** @param {Credentials} credentials */
  constructor(credentials) {
    const { token, tokenFile, authorization } = credentials;
    const given = [token, tokenFile, authorization];
    need(given.filter(Boolean).length <= 1, "Give only one of token, tokenFile and authorization.");
    need(/^[ -~]*$/.test(authorization ?? ""), "authorization must be one line of ASCII.");
    need(!(tokenFile && isBrowser), "A browser cannot read tokenFile. Use token.");
    // History: (1) a server passes on the token of each visitor; (2) one has none, so the option is
    // undefined; (3) that visitor gets the rights of the server's own file.
    const usesDefault = !isBrowser && Object.keys(credentials).length === 0;
    const file = usesDefault ? permittedVariable("MARTLET_TOKEN_FILE") : tokenFile;
    need(!/^(mlt_[0-9a-f]{16}|eyJ[\w-]+\.ey[\w-]+\.)/.test(file ?? ""),
      "A secret is given in place of a file. Use token.");
    this.#token = token;
    this.#file = file;
    this.#header = authorization;
    this.isFile = Boolean(file);
    this.isFunction = typeof token === "function";
    this.isRenewable = this.isFile || this.isFunction;
  }

  /** @param {number} seconds @param {AbortSignal} [signal] */
  read(seconds, signal) {
    return this.isFunction ? awaitSecret(this.current(), seconds, signal) : this.current();
  }

  /** @returns {Promise<Secret>} The same object while the secret stays the same. */
  async current() {
    const header = await (this.#file ? this.#readFile(this.#file) : this.#call());
    // History if earlier secrets were forgotten: (1) the first request with a new secret is a long
    // poll; (2) another rotation ends it with 401; (3) the secret looks mistyped, and the watch
    // does not wait.
    const secret = this.#known.get(header) ??
      { header, wasAccepted: [...this.#known.values()].some((each) => each.wasAccepted) };
    this.#known.set(header, secret);
    if (this.#known.size > SECRETS_MAX) this.#known.delete(this.#known.keys().next().value);
    return secret;
  }

  async #call() {
    const token = this.#token;
    const secret = typeof token === "function" ? await token() : token;
    if (!secret) return this.#header;
    return toBearer(secret, "token must be a secret of one word, or a function that returns one.");
  }

  /** @param {string} file */
  async #readFile(file) {
    const module = "node:fs";
    const fs = await import(/* webpackIgnore: true */ /* @vite-ignore */ module);
    // A file may be missing while it is replaced, and a second reading of a pipe would block.
    if (this.#header && !fs.statSync(file, { throwIfNoEntry: false })?.isFile()) {
      return this.#header;
    }
    const text = fs.readFileSync(file, "latin1");
    // The shell's `>` empties a file before the new secret is written.
    if (!text && this.#header) return this.#header;
    return (this.#header = toBearer(text, `The file ${file} must contain a secret and nothing ` +
      "else, as martlet token create prints it."));
  }
}

/** The secret that all requests of one call share, if it comes from a function. */
export class Caller {
  /** @type {Secret | undefined} */
  secret;
  #source;
  /** @type {Promise<Secret> | undefined} */
  #first;

  /**
   * Calls the function at once. After any `await` it may return the secret of the next visitor.
   * @param {TokenSource} source
   */
  constructor(source) {
    this.#source = source;
    this.#first = this.#begin();
    // The first request reports the failure.
    this.#first.catch(() => {});
  }

  async #begin() {
    return Object.assign(await this.#source.current(), { hasBegunCall: true });
  }

  /** @param {number} seconds @param {AbortSignal} [signal] */
  async read(seconds, signal) {
    if (this.secret) return this.secret;
    this.#first = this.#first ?? this.#begin();
    try {
      const first = await awaitSecret(this.#first, seconds, signal);
      return (this.secret = this.secret ?? first);
    } finally {
      // A watch may be read again after its function has failed.
      this.#first = undefined;
    }
  }
}
