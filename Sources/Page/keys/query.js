// The query behind a table: columns that are inferred from some values, the user's clauses, and the
// request for /v1/query. It sends nothing itself.
import { fromText, toBase64, toText } from "../bytes.js";
import { bracketOf, isDocument, membersOf } from "./json.js";

/** @typedef {import("../bytes.js").Bytes} Bytes */
/** @typedef {{column: string, op: string, value?: string}} Clause */
/**
 * How often a member had each kind of value, and the most digits before and after the point.
 * @typedef {{kinds: Map<string, number>, digits: number, places: number}} Member
 */

export const ROWS_PER_PAGE = 100;
/** Without an index each sorted page reads all rows, so a table fetches this many rows at once. */
const SORTED_ROWS_MAX = 1000;
const COLUMNS_MAX = 50;
/** A lenient query does not report a number with too many places, so its types leave room. */
const LENIENT_PLACES = 18;
/** The limits of the node. */
const [NAME_BYTES_MAX, DECIMAL_DIGITS_MAX, INT64_DIGITS_MAX] = [256, 38, 18];

/** @param {string} json A value other than null. */
export function kindOf(json) {
  return json[0] === '"' ? "text" : /^[tf]/.test(json) ? "bool" : bracketOf(json) ? "json"
    : "number";
}

/** @param {Member} member @param {number} placesWanted */
function typeOf({ kinds, digits, places }, placesWanted) {
  const kind = [...kinds].sort((a, b) => b[1] - a[1])[0]?.[0] ?? "text";
  if (kind !== "number") return kind;
  if (digits + places > DECIMAL_DIGITS_MAX) return "decimal";
  const scale = Math.max(places, Math.min(placesWanted, DECIMAL_DIGITS_MAX - digits));
  return scale || digits > INT64_DIGITS_MAX ? `decimal(${DECIMAL_DIGITS_MAX},${scale})` : "int64";
}

/** @param {string | undefined} type */
export function isSortable(type) {
  return type !== undefined && type !== "json" && type !== "decimal";
}

export class Query {
  /** @type {Clause[]} */
  where = [];
  /** @type {string[]} */
  groups = [];
  /** @type {Clause[]} */
  aggregates = [];
  /** @type {{column: string, descending: boolean} | undefined} */
  order;
  /** It shrinks if the rows are too large for one response. */
  sortedRows = SORTED_ROWS_MAX;
  /**
   * The columns whose types the user has set.
   * @type {[string, string][]}
   */
  declared = [];
  /** Whether a value of another type is NULL instead of an error. */
  isLenient = false;
  hasOmittedMembers = false;
  /** @type {Map<string, Member>} */
  #members = new Map();
  #keyType = "text";

  /** @param {Bytes} prefix */
  constructor(prefix) {
    this.prefix = prefix;
  }

  /**
   * Extends the columns, so that they fit this entry too.
   * @param {Bytes} key @param {string} value
   */
  learn(key, value) {
    if (toText(key) === null) this.#keyType = "bytes";
    if (bracketOf(value) !== "{" || !isDocument(value)) return;
    for (const [name, json] of membersOf(value)) {
      if (!this.#members.has(name) && (this.#members.size === COLUMNS_MAX ||
        ["_key", "_version"].includes(name) || fromText(name).length > NAME_BYTES_MAX)) {
        this.hasOmittedMembers = true;
        continue;
      }
      const member = this.#members.get(name) ?? { kinds: new Map(), digits: 0, places: 0 };
      this.#members.set(name, member);
      if (json === "null") continue;
      // A clause keeps its meaning: a mismatch that is seen again must not turn numbers into text.
      if (!member.kinds.size || !this.#isUsed(name)) {
        member.kinds.set(kindOf(json), (member.kinds.get(kindOf(json)) ?? 0) + 1);
      }
      const [, whole = "", fraction = "", power = 0] =
        json.match(/^-?0?(\d*)\.?(\d*)(?:e(.+))?$/i) ?? [];
      member.digits = Math.max(member.digits, whole.length + Number(power));
      member.places = Math.max(member.places, fraction.length - Number(power));
    }
  }

  /** Forgets the inferred columns, except those that a clause needs. */
  forget() {
    this.#members = new Map([...this.#members].filter(([name]) => this.#isUsed(name)));
    this.hasOmittedMembers = false;
  }

  /** The type of each column. */
  get types() {
    const types = new Map([["_key", this.#keyType]]);
    for (const [name, member] of this.#members) {
      types.set(name, typeOf(member, this.isLenient && this.#isUsed(name) ? LENIENT_PLACES : 0));
    }
    return new Map([...types, ...this.declared]);
  }

  get isGrouped() {
    return this.groups.length + this.aggregates.length > 0;
  }

  /** Whether all rows arrive in one response. */
  get isWhole() {
    return this.isGrouped || this.order !== undefined;
  }

  /**
   * Sorts by a column of the result: first ascending, then descending, then no longer.
   * @param {string} column
   */
  toggleOrder(column) {
    this.sortedRows = SORTED_ROWS_MAX;
    const descending = this.order?.column === column;
    this.order = descending && this.order?.descending ? undefined : { column, descending };
  }

  /** Drops the order if another clause has removed its column, or has changed its type. */
  checkOrder() {
    const { heads } = this.request(undefined);
    if (this.order && !isSortable(heads.get(this.order.column))) this.order = undefined;
  }

  /** @param {string} name */
  #isUsed(name) {
    return this.groups.includes(name) || (!this.isGrouped && this.order?.column === name) ||
      [...this.where, ...this.aggregates].some(({ column }) => column === name);
  }

  /**
   * The body of the request, and the types of the columns of its result.
   * @param {string | undefined} cursor
   */
  request(cursor) {
    const { types, isGrouped, groups } = this;
    const columns = [...types].flatMap(([name, type]) => {
      if (name === "_key" && type === "text") return [];
      if (this.#isUsed(name)) return [{ name, type }];
      // A column that is only displayed accepts every value, and returns it as it is stored.
      const isTyped = name === "_key" || new Map(this.declared).has(name);
      return isGrouped ? [] : [{ name, type: isTyped ? type : "json" }];
    });
    const prefix = toText(this.prefix);
    const common = {
      ...(prefix === null ? { prefix_base64: toBase64(this.prefix) } : { prefix }),
      columns,
      where: this.where.length ? this.where : undefined,
      order_by: this.order && [this.order],
      invalid: this.isLenient ? "null" : undefined,
    };
    if (!isGrouped) {
      const limit = this.order ? this.sortedRows : ROWS_PER_PAGE;
      return { body: { ...common, select: [...types.keys()], limit, cursor }, heads: types };
    }
    const heads = new Map(groups.map((name) => [name, types.get(name) ?? ""]));
    const aggregates = [{ op: "count", column: undefined }, ...this.aggregates].map((each) => {
      let name = each.column === undefined ? each.op : `${each.op}_${each.column}`;
      while (heads.has(name)) name += "_";
      const fixed = { count: "int64", avg: "float64" }[each.op];
      heads.set(name, fixed ?? types.get(each.column ?? "") ?? "");
      return { ...each, name };
    });
    return { body: { ...common, group_by: groups.length ? groups : undefined, aggregates }, heads };
  }
}

/**
 * The command for a POSIX shell. It is all ASCII, so that no stored name can disguise a part of it.
 * @param {URL} url @param {object} body @param {boolean} needsToken
 */
export function curlCommand(url, body, needsToken) {
  /** @param {string} text */
  const quoted = (text) => `'${text.replace(/'/g, "'\\''")}'`;
  const json = JSON.stringify(body)
    .replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
  const token = needsToken ? ' -H "Authorization: Bearer $(cat "$MARTLET_TOKEN_FILE")"' : "";
  return `curl ${quoted(url.origin + url.pathname)}${token} --json ${quoted(json)}`;
}
