// The client of Martlet, a distributed transactional key-value service, for browsers and Node.js.
//
// Applications import only this module. It has no dependencies and needs no build, so a node serves
// it as /ui/martlet.js, with its parts in the folder beside it.
import { CALL_NAMES, WRITE_NAMES, checkNames, divide, kindOf, need } from "./martlet/arguments.js";
import { TokenSource } from "./martlet/credentials.js";
import { nodeProcess } from "./martlet/errors.js";
import { follow } from "./martlet/follow.js";
import { IndexChange, listedIndexes } from "./martlet/indexes.js";
import { Lock } from "./martlet/locks.js";
import {
  changeAll, operationFields, sendPatch, sendTxn, take, toFields,
} from "./martlet/operations.js";
import { QUERY_NAMES } from "./martlet/queries.js";
import { Reads } from "./martlet/reads.js";
import { Attempts } from "./martlet/transactions.js";
import { Transport, toBase, toBody, toTimeout } from "./martlet/transport.js";
import { KeyRange, isData, toBinary, toBytes, toKeys } from "./martlet/values.js";
import { Follower } from "./martlet/watches.js";

export { MartletError, UniqueViolation } from "./martlet/errors.js";
export { Decimal } from "./martlet/json.js";
export { Entry } from "./martlet/values.js";
export { Change } from "./martlet/watches.js";

/** @typedef {import("./martlet/arguments.js").CallOptions} CallOptions */
/** @typedef {import("./martlet/arguments.js").Fields} Fields */
/** @typedef {import("./martlet/arguments.js").Key} Key */
/** @typedef {import("./martlet/arguments.js").Keys} Keys */
/** @typedef {import("./martlet/arguments.js").ReadOptions} ReadOptions */
/** @typedef {import("./martlet/arguments.js").Value} Value */
/** @typedef {import("./martlet/arguments.js").Version} Version */
/** @typedef {import("./martlet/arguments.js").WriteOptions} WriteOptions */
/** @typedef {import("./martlet/credentials.js").Credentials} Credentials */
/** @typedef {import("./martlet/indexes.js").Index} Index */
/** @typedef {import("./martlet/indexes.js").WaitOptions} WaitOptions */
/** @typedef {import("./martlet/json.js").Numbers} Numbers */
/** @typedef {import("./martlet/locks.js").HeldLock} HeldLock */
/** @typedef {import("./martlet/locks.js").LockOptions} LockOptions */
/** @typedef {import("./martlet/operations.js").Changed} Changed */
/** @typedef {import("./martlet/operations.js").Comparison} Comparison */
/** @typedef {import("./martlet/operations.js").Operation} Operation */
/** @typedef {import("./martlet/operations.js").PatchOptions} PatchOptions */
/** @typedef {import("./martlet/operations.js").PatchStep} PatchStep */
/** @typedef {import("./martlet/operations.js").Patched} Patched */
/** @typedef {import("./martlet/operations.js").RowWrite} RowWrite */
/** @typedef {import("./martlet/operations.js").ScanOptions} ScanOptions */
/** @typedef {import("./martlet/operations.js").Txn} Txn */
/** @typedef {import("./martlet/operations.js").TxnResult} TxnResult */
/** @typedef {import("./martlet/queries.js").Condition} Condition */
/** @typedef {import("./martlet/queries.js").Matching} Matching */
/** @typedef {import("./martlet/queries.js").QueryOptions} QueryOptions */
/** @typedef {import("./martlet/queries.js").RowPage} RowPage */
/** @typedef {import("./martlet/queries.js").Rows} Rows */
/** @typedef {import("./martlet/reads.js").Page} Page */
/** @typedef {import("./martlet/reads.js").PageOptions} PageOptions */
/** @typedef {import("./martlet/transactions.js").Transaction} Transaction */
/** @typedef {import("./martlet/transport.js").Call} Call */
/** @typedef {import("./martlet/watches.js").Commit} Commit */
/** @typedef {import("./martlet/watches.js").Watch} Watch */
/** @typedef {import("./martlet/watches.js").WatchOptions} WatchOptions */

/** A client of one cluster. It continues at another address when a node fails. */
export class Client {
  #transport;

  /**
   * @param {string | URL | readonly (string | URL)[]} [url] A list, or addresses with commas.
   * @param {Credentials & {timeout?: number, numbers?: Numbers}} [options] The timeout is the
   *   seconds for a request with all its attempts.
   */
  constructor(url = nodeProcess?.env?.MARTLET_URL || "http://127.0.0.1:7171", options = {}) {
    checkNames(options, "token tokenFile authorization timeout numbers");
    const { timeout = 30, numbers = "exact", ...credentials } = options;
    const bases = (Array.isArray(url) ? url : String(url).split(",")).map(toBase);
    need(bases.length, "Give at least one address, such as http://127.0.0.1:7171.");
    this.#transport =
      new Transport([...new Set(bases)], toTimeout(timeout), new TokenSource(credentials), numbers);
  }

  /**
   * Returns the current version. All reads with it as `at` see the same state.
   * @param {CallOptions} options
   */
  async version(options = {}) {
    checkNames(options, CALL_NAMES);
    return new Reads(this.#begin(), options).pinVersion();
  }

  /**
   * Returns the entry of a key, or undefined if it has no value.
   * @param {Key} key @param {ReadOptions} options
   */
  async get(key, options = {}) {
    return this.#reads(options, "at").get(toBinary(key, "key"));
  }

  /**
   * Returns the entry of each key or undefined, all from one version.
   * @param {Iterable<Key>} keys @param {ReadOptions} options
   */
  async getMany(keys, options = {}) {
    return this.#reads(options, "at").getMany(toKeys(keys));
  }

  /**
   * Yields the entries of a range in order, all from one version.
   * @param {Keys} keys @param {ScanOptions & ReadOptions} options
   */
  scan(keys, options = {}) {
    return this.#reads(options, "limit reverse keysOnly at").scan(KeyRange.of(keys), options);
  }

  /**
   * Returns up to `limit` entries of a range, by default 100. The same call with its cursor
   * continues, with `at: "latest"` at the newest version. A cursor of another range is refused.
   * @param {Keys} keys @param {PageOptions & ReadOptions} options
   */
  async page(keys, options = {}) {
    return this.#reads(options, "limit reverse keysOnly cursor at")
      .page(KeyRange.of(keys), options);
  }

  /**
   * Returns the number of keys in a range.
   * @param {Keys} keys @param {ReadOptions} options
   */
  async count(keys, options = {}) {
    return this.#reads(options, "at").count(KeyRange.of(keys));
  }

  /**
   * Yields the JSON objects of a range as rows, which the nodes filter, group and sort.
   * @param {Keys} keys @param {QueryOptions & ReadOptions} options
   */
  query(keys, options) {
    return this.#reads(options, `${QUERY_NAMES} at`).query(KeyRange.of(keys), options);
  }

  /**
   * Returns one page of a query, by default 100 rows. Its cursor continues like that of `page`.
   * @param {Keys} keys @param {QueryOptions & ReadOptions & {cursor?: string | null}} options
   */
  async queryPage(keys, options) {
    return this.#reads(options, `${QUERY_NAMES} cursor at`).queryPage(KeyRange.of(keys), options);
  }

  /**
   * Yields all rows of a query, and again whenever they differ, until the signal aborts.
   * @param {Keys} keys @param {QueryOptions & CallOptions} options
   */
  follow(keys, options) {
    checkNames(options, `${QUERY_NAMES} ${CALL_NAMES}`);
    need(options.limit !== 0, "limit must be 1 or more. Leave it out to get all rows.");
    return follow(this.#begin(), keys, { ...options });
  }

  /**
   * Declares an index unless the same one exists, and by default waits until it is ready.
   * @param {string} name @param {Key} prefix
   * @param {import("./martlet/indexes.js").Definition & WaitOptions} options
   */
  async createIndex(name, prefix, options) {
    checkNames(options, `columns descending where perFolder unique wait ${CALL_NAMES}`);
    return new IndexChange(this.#begin(), name, options).create(prefix, options);
  }

  /** @param {CallOptions} options @returns {Promise<Index[]>} All indexes of the cluster. */
  async indexes(options = {}) {
    checkNames(options, CALL_NAMES);
    return listedIndexes(await this.request("GET", "/v1/indexes", options));
  }

  /**
   * Removes an index, and returns whether it was found. By default it waits until it is gone.
   * @param {string} name @param {WaitOptions} options
   */
  async removeIndex(name, options = {}) {
    checkNames(options, `wait ${CALL_NAMES}`);
    return new IndexChange(this.#begin(), name, options).remove();
  }

  /**
   * Writes a value, and returns its version. It expires after `ttl` seconds, or never.
   * @param {Key} key @param {Value} value
   * @param {{ttl?: number, ifVersion?: Version, ifAbsent?: boolean} & WriteOptions} options
   */
  async put(key, value, options = {}) {
    const [own, rest] = divide(options, "ttl ifVersion ifAbsent");
    const body = toBody(toFields({ key, value, ...own }));
    return this.#writeEntry({ method: "PUT", body }, rest);
  }

  /**
   * Deletes a key if it has a value, and returns the version.
   * @param {Key} key @param {{ifVersion?: Version} & WriteOptions} options
   */
  async delete(key, options = {}) {
    const [own, rest] = divide(options, "ifVersion");
    return this.#writeEntry({ method: "DELETE", query: toFields({ key, ...own }) }, rest);
  }

  /**
   * Deletes the keys of a range, and returns their number. With `atomic: false`, a range that is
   * too large for one transaction goes in parts. After an error, another call deletes the rest.
   * @param {Keys} keys @param {{atomic?: boolean} & WriteOptions} options
   * @returns {Promise<number>}
   */
  async deleteRange(keys, options = {}) {
    const [[{ atomic = true }, rest], range] = [divide(options, "atomic"), KeyRange.of(keys)];
    need(atomic === true || (atomic === false && !rest.idempotencyKey),
      "atomic must be a boolean. With false, leave out idempotencyKey: each part gets its own.");
    const transport = this.#begin();
    /** @param {Fields} fields */
    const remove = (fields) => transport.write({
      method: "POST", path: "/v1/txn", body: toBody({ then: [{ ...fields, op: "delete_range" }] }),
      finish: ({ results }) => results[0].count,
    }, rest);
    const bounds = isData(keys) ? { prefix: keys } : keys;
    return remove(operationFields({ op: "deleteRange", ...bounds })).catch(async (error) => {
      if (atomic || error?.code !== "request_too_large") throw error;
      let count = 0;
      for await (const part of new Reads(transport, rest).parts(range)) {
        count += await remove(part.fields);
      }
      return count;
    });
  }

  /**
   * Lets a value expire in `ttl` seconds, or never with null. Returns whether the key has one.
   * @param {Key} key @param {{ttl: number | null} & WriteOptions} options
   * @returns {Promise<boolean>}
   */
  async touch(key, options) {
    const [{ ttl }, rest] = divide(options, "ttl");
    need(ttl !== undefined, "Give ttl in seconds, or null to remove the expiry.");
    const expiry = ttl === null ? { persist: true } : { ttl };
    return sendTxn(this.#begin(), { then: [{ op: "touch", key, ...expiry }] }, rest,
      (txn) => txn.results[0]);
  }

  /**
   * Stores a value under a new key, which is greater than those of earlier inserts.
   * @param {string} prefix It ends with a slash.
   * @param {Value} value @param {{ttl?: number} & WriteOptions} options
   * @returns {Promise<{key: string, version: string}>}
   */
  async insert(prefix, value, options = {}) {
    const [own, rest] = divide(options, "ttl");
    return sendTxn(this.#begin(), { then: [{ op: "insert", prefix, value, ...own }] }, rest,
      ({ results: [key], version }) => ({ key, version }));
  }

  /**
   * Sets members of a JSON value, and removes those that are null (RFC 7396).
   * @param {Key} key @param {object} members
   * @param {PatchOptions & {ifVersion?: Version} & WriteOptions} options
   */
  async merge(key, members, options = {}) {
    return sendPatch(this.#begin(), { op: "merge", key, value: members }, options);
  }

  /**
   * Applies all steps to a JSON value, or none (RFC 6902).
   * @param {Key} key @param {readonly PatchStep[]} steps
   * @param {PatchOptions & {ifVersion?: Version} & WriteOptions} options
   */
  async patch(key, steps, options = {}) {
    return sendPatch(this.#begin(), { op: "patch", key, value: steps }, options);
  }

  /**
   * Adds to an integer, and returns the sum. A missing key counts as 0, and gets `ttl`.
   * From 2^53 on the sum is a `bigint`, which its type shows only for a `bigint` as `delta`.
   * @template {number | bigint} [T=number]
   * @param {Key} key @param {T} delta @param {{ttl?: number} & WriteOptions} options
   * @returns {Promise<T extends bigint ? number | bigint : number>}
   */
  async increment(key, delta = /** @type {T} */ (1), options = {}) {
    const [own, rest] = divide(options, "ttl");
    return sendTxn(this.#begin(), { then: [{ op: "increment", key, delta, ...own }] }, rest,
      ({ results }) => results[0]);
  }

  /**
   * Runs `then` if all of `compare` holds, or else `otherwise`, in one atomic request.
   * @param {Txn} txn @param {WriteOptions} options
   */
  async txn(txn, options = {}) {
    checkNames(txn, "compare then otherwise");
    checkNames(options, WRITE_NAMES);
    need(Object.values(txn).every(Array.isArray), "compare, then and otherwise must be arrays.");
    return sendTxn(this.#begin(), txn, options, (result) => result);
  }

  /**
   * Changes the first matching row atomically, or up to `limit`, and returns their entries.
   * @param {RowWrite} write @param {CallOptions & {idempotencyKey?: false}} options
   */
  async take(write, options = {}) {
    return take(this.#begin(), write, options);
  }

  /**
   * Changes all matching rows in atomic steps of `limit`, by default 1,000, and returns their
   * number. After an error the earlier steps remain.
   * @param {RowWrite} write @param {CallOptions & {idempotencyKey?: false}} options
   */
  async changeAll(write, options = {}) {
    return changeAll(this.#begin(), write, options);
  }

  /**
   * Calls `work` with a serializable transaction, commits it, and returns its result. After a
   * conflict it calls `work` again. The writes of at most one call take effect.
   * @template T @param {(tx: Transaction) => T | Promise<T>} work @param {CallOptions} options
   */
  async transact(work, options = {}) {
    checkNames(options, CALL_NAMES);
    need(/^(Async)?Function$/.test(kindOf(work)), "transact needs a function, and no generator.");
    return new Attempts(this.#begin(), options).run(work);
  }

  /**
   * Calls `work` with a lock for all machines, and returns its result. It throws `lock_timeout`
   * after `wait` seconds without the lock, and `lock_lost` if that has ended before `work`.
   * @template T @param {Key} key @param {(lock: HeldLock) => T | Promise<T>} work
   * @param {LockOptions} options The lock expires `ttl` seconds after its holder has failed.
   */
  async lock(key, work, options = {}) {
    checkNames(options, "ttl wait signal");
    need(/^(Async)?Function$/.test(kindOf(work)), "lock needs a function, and no generator.");
    return new Lock(this.#begin(), key, options).run(work);
  }

  /**
   * Yields the transactions after `since`, in order, each once and whole. After an error, a new
   * loop over the same watch continues where it was. With `initial` it first yields the present
   * entries, as one commit.
   * @param {Keys | {key: Key} | Key[]} keys An array has several prefixes.
   * @param {WatchOptions & CallOptions} options @returns {Watch}
   */
  watch(keys, options = {}) {
    checkNames(options, `since initial previous keysOnly ${CALL_NAMES}`);
    return new Follower(this.#begin(), keys, options);
  }

  /**
   * Sends the write of an `outcome_unknown` again, with its first token. It takes effect once, and
   * this returns or throws what its method would have.
   * @param {import("./martlet/errors.js").MartletError} error @param {CallOptions} options
   */
  async repeat(error, options = {}) {
    checkNames(options, CALL_NAMES);
    return this.#transport.repeat(error, options);
  }

  /**
   * Sends a request to any route. Only a GET, or a write with an `idempotencyKey`, is repeated
   * after a lost response. With `retry: false` there is one attempt.
   * @param {string} method @param {string} path Such as "/v1/status".
   * @param {{query?: Fields, body?: Value, headers?: Record<string, string>, retry?: boolean,
   *   as?: "json" | "text" | "bytes"} & WriteOptions} options
   */
  async request(method, path, options = {}) {
    const [{ body, retry, ...own }, rest] = divide(options, "query body headers retry as");
    need(/^(GET|PUT|POST|PATCH|DELETE)$/.test(method), "Use GET, PUT, POST, PATCH or DELETE.");
    need(/^\//.test(path), "The path must begin with a slash, as in /v1/status.");
    need(/^(json|text|bytes)$/.test(own.as ?? "json"), "as must be json, text or bytes.");
    need(method !== "GET" || body === undefined, "A GET has no body. Use query.");
    // The copy keeps all attempts equal if the caller reuses its buffer.
    const content = isData(body) ? toBytes(toBinary(body, "body"))
      : body === undefined ? undefined : toBody(body);
    const call = { method, path, body: content, ...own };
    // It may be a long poll, or a step for whose locks other requests wait.
    const sending = { ...rest, retry, skipsQueue: true };
    if (method === "GET") return this.#begin().send(call, sending);
    const idempotencyKey = rest.idempotencyKey ?? false;
    return this.#begin().write(call, { ...sending, idempotencyKey });
  }

  /** Each method calls this once, before its first `await`. */
  #begin() {
    return this.#transport.forCall();
  }

  /** @param {ReadOptions} options @param {string} names */
  #reads(options, names) {
    checkNames(options, `${names} ${CALL_NAMES}`);
    return new Reads(this.#begin(), options, names.includes("cursor"));
  }

  /** @param {Omit<Call, "path">} call @param {WriteOptions} options @returns {Promise<string>} */
  #writeEntry(call, options) {
    return this.#begin().write(
      { ...call, path: "/v1/entry", finish: ({ version }) => version }, options);
  }
}
