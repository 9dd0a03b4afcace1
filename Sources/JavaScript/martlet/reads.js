// Reads of keys, ranges and rows. The client and its transactions share them.
import { optionalVersion, toLimit } from "./arguments.js";
import { MartletError } from "./errors.js";
import { entriesIn, entryIn } from "./operations.js";
import { queryFields } from "./queries.js";
import { toBody } from "./transport.js";
import { Entry, toBase64 } from "./values.js";

/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").ReadOptions} ReadOptions */
/** @typedef {import("./operations.js").ScanOptions} ScanOptions */
/** @typedef {import("./queries.js").QueryOptions} QueryOptions */
/** @typedef {import("./transport.js").SendOptions} SendOptions */
/** @typedef {import("./transport.js").Transport} Transport */
/** @typedef {import("./values.js").KeyRange} KeyRange */

/** The entries or rows that one request asks for. */
const PAGE_ENTRIES = 1000;

/** The reads of one call of the client, or of one attempt of a transaction. */
export class Reads {
  /** The number of requests in progress. */
  pending = 0;
  #transport;
  #options;
  #at;

  /** @param {Transport} transport @param {SendOptions & ReadOptions} options */
  constructor(transport, options) {
    this.#at = optionalVersion(options.at, "at");
    this.#transport = transport;
    this.#options = options;
  }

  /** @param {string} path @param {Fields} query @param {Fields} [body] */
  async #send(path, query = {}, body = undefined) {
    const call = { method: body ? "POST" : "GET", path, query, body: body && toBody(body) };
    this.pending += 1;
    try {
      return await this.#transport.send(call, this.#options);
    } finally {
      this.pending -= 1;
    }
  }

  /**
   * Returns the version of all further reads.
   * @returns {Promise<string>}
   */
  async pinVersion() {
    return (this.#at = this.#at ?? (await this.#send("/v1/version")).version);
  }

  /** @param {string} key */
  async get(key) {
    try {
      return new Entry(await this.#send("/v1/entry", { key_base64: toBase64(key), at: this.#at }));
    } catch (error) {
      if (error instanceof MartletError && error.code === "key_not_found") return undefined;
      throw error;
    }
  }

  /** @param {string[]} keys */
  async getMany(keys) {
    if (keys.length === 1) return [await this.get(keys[0])];
    /** @type {(Entry | undefined)[]} */
    const found = [];
    while (found.length < keys.length) {
      const ops = keys.slice(found.length, found.length + PAGE_ENTRIES)
        .map((key) => ({ op: "get", key_base64: toBase64(key) }));
      const at = this.#at ?? await this.pinVersion();
      const { results } = await this.#send("/v1/batch", { at }, { ops });
      for (const result of results) {
        // The response may be full, or a region may have failed. A single read is retried.
        found.push(result.ok ? entryIn(result) : await this.get(keys[found.length]));
        if (!result.ok) break;
      }
    }
    return found;
  }

  /** @param {KeyRange} range @param {ScanOptions} options */
  async *scan(range, { limit, reverse, keysOnly }) {
    /** @type {Fields} */
    let query = { ...range.fields, reverse, keys_only: keysOnly, at: this.#at };
    for (let missing = toLimit(limit); missing > 0;) {
      const size = Math.min(missing, PAGE_ENTRIES);
      const page = await this.#send("/v1/scan", { ...query, limit: size });
      yield* entriesIn(page);
      missing = page.next_cursor ? missing - page.entries.length : 0;
      query = { cursor: page.next_cursor };
    }
  }

  /** @param {KeyRange} range @param {QueryOptions} query @returns {AsyncGenerator<Fields, void>} */
  async *query(range, query) {
    const body = { ...range.fields, ...queryFields(query), at: this.#at, cursor: undefined };
    const isPaged = ![query.orderBy, query.groupBy, query.aggregates].some((list) => list?.length);
    for (let missing = toLimit(query.limit); missing > 0;) {
      const limit = isPaged ? Math.min(missing, PAGE_ENTRIES) : query.limit;
      const page = await this.#send("/v1/query", {}, { ...body, limit });
      yield* page.rows;
      missing = page.next_cursor ? missing - page.rows.length : 0;
      body.cursor = page.next_cursor;
    }
  }
}
