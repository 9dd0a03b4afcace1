// Follows the transactions that change some keys, also while nodes fail.
import { checkNames, need, optionalVersion } from "./arguments.js";
import { start } from "./attempt.js";
import { pollPause, takeConnection, takeVisit } from "./connections.js";
import { toFields } from "./operations.js";
import { Reads } from "./reads.js";
import { noteStatus } from "./renewal.js";
import { Entry, KeyRange, toBase64, toBinary, toKeys } from "./values.js";
import { now, setAlarm, sleep } from "./waiting.js";

/** @typedef {import("./arguments.js").CallOptions} CallOptions */
/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").Version} Version */
/** @typedef {import("./json.js").Numbers} Numbers */
/** @typedef {import("./transport.js").Transport} Transport */

/**
 * The changes of one transaction.
 * @typedef {object} Commit
 * @property {string} version
 * @property {Change[]} changes
 * @property {true} [isInitial] The changes are instead all entries at this version, each as a put.
 */
/**
 * @typedef {{since?: Version, initial?: boolean, previous?: boolean, keysOnly?: boolean}}
 *   WatchOptions
 */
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
  /** @param {Fields} fields @param {Numbers} [numbers] */
  constructor(fields, numbers) {
    super(fields, numbers);
    const key = { key_base64: fields.previous && toBase64(toBinary(this.keyBytes, "key")) };
    /** @type {"put" | "delete" | "expire"} */
    this.kind = fields.kind;
    /** With the option `previous`, the entry that the key had before. */
    this.previous =
      fields.previous ? new Entry({ ...key, ...fields.previous }, numbers) : undefined;
  }
}

/**
 * Reads the stream /v1/watch. When that fails, it uses long polls for a while, which fail over and
 * report errors like any other request, and pass proxies that hold a stream back. While its page
 * may keep no request open, it polls without waiting.
 */
export class Follower {
  #transport;
  #watched;
  #query;
  #options;
  #closed = new AbortController();
  #isReading = false;

  /**
   * @param {Transport} transport @param {unknown} keys
   * @param {WatchOptions & CallOptions} options
   * @param {string} [matching] The conditions of a followed query.
   */
  constructor(transport, keys, options, matching) {
    const { since, initial, previous, keysOnly } = options;
    need(!initial || since === undefined, "Give since or initial, but not both.");
    this.#transport = transport;
    this.#watched = watchedOf(keys);
    this.#query = { ...this.#watched.fields, previous, keys_only: keysOnly, matching };
    this.#options = options;
    this.version = optionalVersion(since, "since");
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
      while (!signal.aborted) {
        const visit = takeVisit();
        if (visit) yield* untilAborted(visit, signal, this.#commits(visit.signal));
        else await sleep(pollPause(), signal);
      }
    } finally {
      this.#isReading = false;
      cancel();
    }
  }

  /** @param {AbortSignal} signal @returns {AsyncGenerator<Commit, void>} */
  async *#commits(signal) {
    // On a slow link, each repetition of a large page or commit would exceed the timeout again.
    const options = { signal, timeout: this.#options.timeout, skipsQueue: true, mayOverrun: true };
    if (!this.version) yield* this.#begin(new Reads(this.#transport, options));
    for await (const { version, changes } of this.#events(options)) {
      if (signal.aborted) return;
      this.version = version;
      /** @param {Fields} change */
      const convert = (change) => new Change({ ...change, version }, this.#transport.numbers);
      if (changes) yield { version, changes: changes.map(convert) };
    }
  }

  /**
   * Takes the first version, and yields its entries if they are wanted. Unlike those of a stream,
   * the pages of a scan continue at another node.
   * @param {Reads} reads @returns {AsyncGenerator<Commit, void>}
   */
  async *#begin(reads) {
    const [{ initial, keysOnly }, version] = [this.#options, await reads.pinVersion()];
    const changes = [];
    for (const range of initial ? this.#watched.ranges : []) {
      for await (const entry of reads.scan(range, { keysOnly })) {
        changes.push(Object.assign(new Change({ kind: "put" }, reads.numbers), entry));
      }
    }
    this.version = version;
    if (initial) yield { version, changes, isInitial: true };
  }

  /**
   * Yields commits, and versions without changes as progress.
   * @param {CallOptions & {signal: AbortSignal}} options
   */
  async *#events(options) {
    const { signal } = options;
    while (!signal.aborted) {
      const connection = takeConnection(this.#transport.hasFewConnections);
      if (connection) {
        const events = this.#follow({ ...options, signal: connection.signal });
        yield* untilAborted(connection, signal, events);
      } else if (!(yield* this.#poll(0, options))) await sleep(pollPause(), signal);
    }
  }

  /**
   * Reads one stream, and then long polls until another stream is worth a try.
   * @param {CallOptions & {signal: AbortSignal}} options
   */
  async *#follow(options) {
    // A poll comes first, because only a poll finds out who owns the secret.
    if (this.#transport.needsOwner) yield* this.#poll(0, options);
    const hasBegun = yield* this.#stream(options.signal);
    const end = now() + (hasBegun ? ENDED_SECONDS : REFUSED_SECONDS);
    while (now() < end) yield* this.#poll(Math.min(Math.ceil(end - now()), POLL_SECONDS), options);
  }

  /**
   * Returns whether a commit has arrived.
   * @param {number} wait @param {CallOptions} options
   */
  async *#poll(wait, options) {
    const query = { ...this.#query, since: this.version, wait_seconds: wait };
    const call = { method: "GET", path: "/v1/changes", query, wait };
    const { commits, version } = await this.#transport.send(call, options);
    yield* [...commits, { version }];
    return commits.length > 0;
  }

  /**
   * Returns whether an event has arrived.
   * @param {AbortSignal} signal
   */
  async *#stream(signal) {
    const [transport, abort] = [this.#transport, new AbortController()];
    const [base, query] = [transport.current, { ...this.#query, since: this.version }];
    const secret = await transport.readSecret({ timeout: this.#options.timeout, signal });
    const pending = start(base, { method: "GET", path: "/v1/watch", query },
      abort.signal, { authorization: secret.header, accept: NDJSON });
    const cancel = setAlarm(Infinity, signal, () => abort.abort());
    let hasBegun = false;
    try {
      for await (const line of linesOf(pending, abort)) {
        const event = JSON.parse(line);
        if (event.event === "problem") break;
        if (!hasBegun) noteStatus(secret, 200);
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
 * Yields the items of work that uses the signal of `abort`, and takes its abort for its end. It
 * aborts together with `signal`, and when the work is done.
 * @template T @param {AbortController} abort @param {AbortSignal} signal
 * @param {AsyncIterable<T>} items
 */
async function* untilAborted(abort, signal, items) {
  const cancel = setAlarm(Infinity, signal, () => abort.abort());
  try {
    yield* items;
  } catch (error) {
    if (error !== abort.signal.reason) throw error;
  } finally {
    cancel();
    abort.abort();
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

/**
 * Returns the parameters that name the keys, and their ranges in order and without overlaps.
 * @param {any} keys @returns {{fields: Fields, ranges: KeyRange[]}}
 */
function watchedOf(keys) {
  if (Array.isArray(keys)) {
    need(keys.length, "Give at least one prefix.");
    const prefixes = toKeys(keys).sort();
    const [first, ...others] = prefixes.map(toBase64);
    const ranges = prefixes
      .filter((prefix, index) => prefixes.findIndex((each) => prefix.startsWith(each)) === index)
      .map(KeyRange.under);
    return { fields: first ? { prefix_base64: first, or_prefix_base64: others } : {}, ranges };
  }
  if (keys?.key === undefined) {
    const range = KeyRange.of(keys);
    return { fields: range.fields, ranges: [range] };
  }
  checkNames(keys, "key");
  const key = toBinary(keys.key, "key");
  return { fields: toFields(keys), ranges: [new KeyRange(key, "").through(key)] };
}
