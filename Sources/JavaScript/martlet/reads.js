// Reads of keys, ranges and rows. The client and its transactions share them.
import { need, optionalVersion, toLimit } from "./arguments.js";
import { MartletError } from "./errors.js";
import { entriesIn, entryIn } from "./operations.js";
import { dateReader, queryFields } from "./queries.js";
import { toBody } from "./transport.js";
import { Entry, KeyRange, toBase64, toBinary } from "./values.js";

/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").ReadOptions} ReadOptions */
/** @typedef {import("./operations.js").ScanOptions} ScanOptions */
/** @typedef {import("./queries.js").QueryOptions} QueryOptions */
/** @typedef {import("./queries.js").Rows} Rows */
/** @typedef {import("./transport.js").SendOptions} SendOptions */
/** @typedef {import("./transport.js").Transport} Transport */

/**
 * A part of a listing. All its pages show one version, unless `at` is "latest".
 * @typedef {object} Page
 * @property {Entry[]} entries
 * @property {string | undefined} cursor Continues the listing, also in another process. The last
 *   page has none.
 * @property {string} version
 */
/** @typedef {ScanOptions & {cursor?: string | null}} PageOptions */

/** The entries or rows that one request asks for. */
const PAGE_ENTRIES = 1000;
/** The entries of a page whose caller gives no limit. */
const PAGE_ENTRIES_DEFAULT = 100;
/** The keys of a part of a range: the largest page, and a tenth of the largest deletion. */
const PART_KEYS = 10000;

/** The reads of one call of the client, or of one attempt of a transaction. */
export class Reads {
  /** The number of requests in progress. */
  pending = 0;
  #transport;
  #options;
  #at;

  /**
   * @param {Transport} transport @param {SendOptions & ReadOptions} options
   * @param {boolean} isOnePage Only one page may be read at "latest", which is no fixed version.
   */
  constructor(transport, options, isOnePage = false) {
    this.#at = isOnePage && options.at === "latest" ? "latest" : optionalVersion(options.at, "at");
    this.#transport = transport;
    this.#options = options;
    this.numbers = transport.numbers;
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
      const query = { key_base64: toBase64(key), at: this.#at };
      return new Entry(await this.#send("/v1/entry", query), this.numbers);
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
        found.push(result.ok ? entryIn(result, this.numbers) : await this.get(keys[found.length]));
        if (!result.ok) break;
      }
    }
    return found;
  }

  /** @param {KeyRange} range @returns {Promise<number>} */
  async count(range) {
    return (await this.#send("/v1/count", { ...range.fields, at: this.#at })).count;
  }

  /**
   * Divides a range into adjacent parts that one transaction can delete. It reads one version, so
   * writers cannot prolong the work.
   * @param {KeyRange} range
   */
  async *parts(range) {
    let start = range.start;
    /** @type {Page | undefined} */
    let page;
    do {
      page = await this.page(range, { limit: PART_KEYS, keysOnly: true, cursor: page?.cursor });
      const last = page.entries.pop();
      if (!page.cursor || !last) continue;
      const end = toBinary(last.keyBytes, "key");
      yield new KeyRange(start, end);
      start = end;
    } while (page.cursor);
    yield new KeyRange(start, range.end);
  }

  /** @param {KeyRange} range @param {ScanOptions} options */
  async *scan(range, { limit, reverse, keysOnly }) {
    /** @type {Fields} */
    let query = { ...range.fields, reverse, keys_only: keysOnly, at: this.#at };
    for (let missing = toLimit(limit); missing > 0;) {
      const size = Math.min(missing, PAGE_ENTRIES);
      const page = await this.#send("/v1/scan", { ...query, limit: size });
      yield* entriesIn(page, this.numbers);
      missing = page.next_cursor ? missing - page.entries.length : 0;
      query = { cursor: page.next_cursor };
    }
  }

  /**
   * It sends the range with the cursor, so that the node refuses a cursor of another listing.
   * @param {KeyRange} range @param {PageOptions} options @returns {Promise<Page>}
   */
  async page(range, { limit = PAGE_ENTRIES_DEFAULT, reverse = false, keysOnly = false, cursor }) {
    need(typeof (cursor ?? "") === "string", "cursor must be the cursor of the previous page.");
    // Without any bound, the node would take the range from the cursor.
    const bounds = { ...range.fields, start_base64: toBase64(range.start) };
    const page = await this.#send("/v1/scan",
      { ...bounds, limit, reverse, keys_only: keysOnly, at: this.#at, cursor: cursor || null });
    const entries = entriesIn(page, this.numbers);
    return { entries, cursor: page.next_cursor, version: page.version };
  }

  /** @param {KeyRange} range @param {QueryOptions} query @returns {Rows} */
  query(range, query) {
    let hasScanned = false;
    /** @param {{scanned: number, missing_columns?: string[]}} page */
    const notePage = ({ scanned, missing_columns: names = [] }) => {
      if (!scanned) return;
      const earlier = hasScanned ? rows.missingColumns : names;
      [rows.missingColumns, hasScanned] = [earlier.filter((name) => names.includes(name)), true];
    };
    /** @type {Rows} */
    const rows = Object.assign(this.#rows(range, query, notePage), { missingColumns: [] });
    return rows;
  }

  /**
   * @param {KeyRange} range @param {QueryOptions & {cursor?: string | null}} query
   * @returns {Promise<import("./queries.js").RowPage>}
   */
  async queryPage(range, query) {
    const paged = query.orderBy?.length ? true : undefined;
    const isWhole = !paged && (query.groupBy?.length || query.aggregates?.length);
    const page = await this.#send("/v1/query", {}, {
      ...range.fields, ...queryFields(query), at: this.#at, cursor: query.cursor || undefined,
      paged, limit: query.limit ?? (isWhole ? undefined : PAGE_ENTRIES_DEFAULT),
    });
    const { rows, next_cursor: cursor, version, index, scanned } = page;
    return { rows: rows.map(dateReader(query)), cursor, version, index, scanned };
  }

  /** @param {KeyRange} range @param {QueryOptions} query */
  async wholeResult(range, query) {
    let version = "";
    const pages = this.#rows(range, query, (page) => (version = page.version));
    const rows = [];
    for await (const row of pages) rows.push(row);
    return { version, rows };
  }

  /**
   * @param {KeyRange} range @param {QueryOptions} query @param {(page: any) => void} notePage
   * @returns {AsyncGenerator<Fields, void>}
   */
  async *#rows(range, query, notePage) {
    const body = { ...range.fields, ...queryFields(query), at: this.#at, cursor: undefined };
    const readDates = dateReader(query);
    const isPaged = ![query.orderBy, query.groupBy, query.aggregates].some((list) => list?.length);
    for (let missing = toLimit(query.limit); missing > 0;) {
      const limit = isPaged ? Math.min(missing, PAGE_ENTRIES) : query.limit;
      const page = await this.#send("/v1/query", {}, { ...body, limit });
      notePage(page);
      yield* page.rows.map(readDates);
      missing = page.next_cursor ? missing - page.rows.length : 0;
      body.cursor = page.next_cursor;
    }
  }
}
