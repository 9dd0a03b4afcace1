// Follows the transactions that change some keys, also while nodes fail.
import { checkNames, need, optionalVersion } from "./arguments.js";
import { start } from "./attempt.js";
import { toFields } from "./operations.js";
import { Reads } from "./reads.js";
import { Entry, KeyRange, toBase64, toBinary, toKeys } from "./values.js";
import { now, setAlarm } from "./waiting.js";

/** @typedef {import("./arguments.js").CallOptions} CallOptions */
/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").Version} Version */
/** @typedef {import("./transport.js").Transport} Transport */

/** @typedef {{version: string, changes: Change[]}} Commit The changes of one transaction. */
/**
 * @typedef {object} WatchState
 * @property {string | undefined} version All commits up to it have been returned.
 * @property {() => void} close Ends the iteration, also while it waits.
 */
/** @typedef {AsyncIterable<Commit> & Readonly<WatchState>} Watch */

const NDJSON = "application/x-ndjson";
/** A node reports progress every five seconds, so a stream that is silent for longer is broken. */
const SILENCE_SECONDS_MAX = 15;
/** The wait of a long poll. It is below the 60 seconds after which proxies give up. */
const POLL_SECONDS = 10;
/** How long a watch uses long polls after a stream has ended, and after one without an event. */
const [ENDED_SECONDS, REFUSED_SECONDS] = [1, 60];

/** What a transaction has done with one key. The value is empty unless the kind is `put`. */
export class Change extends Entry {
  /** @param {Fields} fields */
  constructor(fields) {
    super(fields);
    const key = { key_base64: fields.previous && toBase64(toBinary(this.keyBytes, "key")) };
    /** @type {"put" | "delete" | "expire"} */
    this.kind = fields.kind;
    /** With the option `previous`, the entry that the key had before. */
    this.previous = fields.previous ? new Entry({ ...key, ...fields.previous }) : undefined;
  }
}

/**
 * Reads the stream /v1/watch. When that fails, it uses long polls for a while, which fail over and
 * report errors like any other request, and pass proxies that hold a stream back.
 */
export class Follower {
  #transport;
  #query;
  #options;
  #closed = new AbortController();
  #isReading = false;

  /**
   * @param {Transport} transport @param {Fields} query
   * @param {CallOptions & {since?: Version}} options
   */
  constructor(transport, query, options) {
    this.#transport = transport;
    this.#query = query;
    this.#options = options;
    this.version = optionalVersion(options.since, "since");
  }

  close() {
    this.#closed.abort();
  }

  async *[Symbol.asyncIterator]() {
    need(!this.#isReading, "The watch is already being read. Give each consumer its own.");
    const { signal } = this.#closed;
    const cancel = setAlarm(Infinity, this.#options.signal, () => this.close());
    this.#isReading = true;
    try {
      for await (const { version, changes } of this.#events(signal)) {
        if (signal.aborted) return;
        this.version = version;
        /** @param {Fields} change */
        const convert = (change) => new Change({ ...change, version });
        if (changes) yield { version, changes: changes.map(convert) };
      }
    } catch (error) {
      if (error !== signal.reason) throw error;
    } finally {
      this.#isReading = false;
      cancel();
    }
  }

  /**
   * Yields commits, and versions without changes as progress.
   * @param {AbortSignal} signal
   */
  async *#events(signal) {
    const options = { signal, timeout: this.#options.timeout, skipsQueue: true };
    if (!this.version) yield { version: await new Reads(this.#transport, options).pinVersion() };
    while (!signal.aborted) {
      const hasBegun = yield* this.#stream(signal);
      const end = now() + (hasBegun ? ENDED_SECONDS : REFUSED_SECONDS);
      while (now() < end) {
        const wait = Math.min(Math.ceil(end - now()), POLL_SECONDS);
        const query = { ...this.#query, since: this.version, wait_seconds: wait };
        const call = { method: "GET", path: "/v1/changes", query, wait };
        const { commits, version } = await this.#transport.send(call, options);
        yield* [...commits, { version }];
      }
    }
  }

  /**
   * Returns whether an event has arrived.
   * @param {AbortSignal} signal
   */
  async *#stream(signal) {
    const [transport, abort] = [this.#transport, new AbortController()];
    const [base, query] = [transport.current, { ...this.#query, since: this.version }];
    const pending = start(base, { method: "GET", path: "/v1/watch", query },
      abort.signal, { authorization: await transport.authorization(), accept: NDJSON });
    const cancel = setAlarm(Infinity, signal, () => abort.abort());
    let hasBegun = false;
    try {
      for await (const line of linesOf(pending, abort)) {
        const event = JSON.parse(line);
        if (event.event === "problem") break;
        hasBegun = true;
        if (event.event === "commit" || event.event === "progress") yield event;
      }
    } catch {
      // The long poll that follows reports the failure if it lasts.
    } finally {
      cancel();
      abort.abort();
    }
    if (!signal.aborted) transport.leave(base);
    return hasBegun;
  }
}

/**
 * Yields the whole lines of a stream. The time that the consumer takes does not count as silence.
 * @param {Promise<Response>} pending @param {AbortController} abort
 */
async function* linesOf(pending, abort) {
  /** @template T @param {Promise<T>} step */
  const timed = (step) =>
    step.finally(setAlarm(SILENCE_SECONDS_MAX, undefined, () => abort.abort()));
  const { ok, body } = await timed(pending);
  if (!ok || !body) return;
  const [reader, pieces] = [body.getReader(), new TextDecoder()];
  for (let rest = ""; !abort.signal.aborted;) {
    const { done, value } = await timed(reader.read());
    if (done) return;
    const lines = pieces.decode(value, { stream: true }).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    yield* lines.filter(Boolean);
  }
}

/** @param {any} keys */
export function watchedFields(keys) {
  if (Array.isArray(keys)) {
    need(keys.length, "Give at least one prefix.");
    const [first, ...others] = toKeys(keys).sort().map(toBase64);
    return first ? { prefix_base64: first, or_prefix_base64: others } : {};
  }
  if (keys?.key === undefined) return KeyRange.of(keys).fields;
  checkNames(keys, "key");
  return toFields(keys);
}
