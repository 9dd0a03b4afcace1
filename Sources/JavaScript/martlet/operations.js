// The comparisons and operations of a transaction in one request, and their results.
import { WRITE_NAMES, checkNames, divide, kindOf, need, toVersion } from "./arguments.js";
import { MartletError } from "./errors.js";
import { parserOf, writeJSON } from "./json.js";
import { matchingFields } from "./queries.js";
import { toBody } from "./transport.js";
import { Entry, KeyRange, bytesIn, isData, toBase64, toBinary } from "./values.js";

/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./arguments.js").Key} Key */
/** @typedef {import("./arguments.js").Value} Value */
/** @typedef {import("./arguments.js").Version} Version */
/** @typedef {import("./arguments.js").WriteOptions} WriteOptions */
/** @typedef {import("./json.js").Decimal} Decimal */
/** @typedef {import("./json.js").Numbers} Numbers */
/** @typedef {import("./queries.js").Matching} Matching */
/** @typedef {import("./transport.js").Transport} Transport */

/**
 * @typedef {{op: "add" | "replace" | "test" | "append" | "remove_elements", path: string,
 *     value: Value}
 *   | {op: "increment" | "min" | "max", path: string, value: number | bigint | Decimal}
 *   | {op: "move" | "copy", path: string, from: string} | {op: "remove", path: string}} PatchStep
 */
/** @typedef {{create?: boolean, ttl?: number, returnEntry?: boolean}} PatchOptions */
/** @typedef {{limit?: number, reverse?: boolean, keysOnly?: boolean}} ScanOptions */
/**
 * @typedef {{version: string, entry?: Entry, hint?: string}} Patched It has the entry with
 *   `returnEntry`. It never has a hint, because a node refuses a mistaken patch.
 */
/** @typedef {{prefix: Key, start?: Key, end?: Key} | {start: Key, end: Key}} Bounds */
/**
 * A write by a condition. Without `limit` it changes all matching rows atomically. With `limit` it
 * changes at most so many, may return them, and has to be alone in its transaction.
 * @typedef {Bounds & {matching: Matching, limit?: number} & (
 *   {op: "delete", returnPrevious?: boolean}
 *   | {op: "merge", value: object, returnEntry?: boolean}
 *   | {op: "patch", value: readonly PatchStep[], returnEntry?: boolean})} RowWrite
 */
/**
 * The result of a `RowWrite`.
 * @typedef {object} Changed
 * @property {number} count
 * @property {Entry[]} entries The rows, if the write has asked for them.
 * @property {{start: Uint8Array, end?: Uint8Array} | undefined} next The rest that a write with
 *   `limit` has not examined, even with a count of 0. `{...write, ...next}` continues.
 */
/**
 * @typedef {RowWrite | {op: "get" | "delete", key: Key}
 *   | {op: "put", key: Key, value: Value, ttl?: number}
 *   | {op: "insert", prefix: string, value: Value, ttl?: number}
 *   | {op: "merge", key: Key, value: object} & PatchOptions
 *   | {op: "patch", key: Key, value: readonly PatchStep[]} & PatchOptions
 *   | {op: "increment", key: Key, delta: number | bigint, ttl?: number}
 *   | {op: "touch", key: Key, ttl?: number, persist?: boolean}
 *   | {op: "scan", prefix?: Key, start?: Key, end?: Key} & ScanOptions
 *   | {op: "count" | "deleteRange", prefix?: Key, start?: Key, end?: Key}} Operation
 */
/**
 * @typedef {"eq" | "ne" | "lt" | "le" | "gt" | "ge" | "contains" | "is_null" | "not_null"} Test
 * @typedef {{key: Key} & ({exists: boolean} | {version: Version} | {value: Value}
 *   | {notEqual: Value} | {less: number | bigint} | {atMost: number | bigint}
 *   | {greater: number | bigint} | {atLeast: number | bigint}
 *   | {path: string, op: Test, value?: Value})
 *   | Bounds & {exists: false, matching?: Matching}} Comparison
 */

const COMPARISON_NAMES = "key exists version value notEqual less atMost greater atLeast path op";
const PATCH_NAMES = "create ttl returnEntry";
const BOUNDS = ["prefix", "start", "end"];
const ROW_NAMES = "prefix start end matching";
/** The rows of a step of `changeAll` by default. Other writers of the range wait for each step. */
const STEP_ROWS = 1000;

/** @param {Fields} result @param {Numbers} numbers */
export const entryIn = ({ entry }, numbers) => (entry ? new Entry(entry, numbers) : undefined);
/** @param {Fields} page @param {Numbers} numbers @returns {Entry[]} */
export const entriesIn = (page, numbers) =>
  page.entries.map((/** @type {Fields} */ each) => new Entry(each, numbers));

/** @param {Fields} result @param {Numbers} numbers @returns {Changed} */
function changedIn({ count, entries = [], next }, numbers) {
  const bounds = ["start", "end"].filter((name) => next?.[name] ?? next?.[`${name}_base64`]);
  const rest = next && Object.fromEntries(bounds.map((name) => [name, bytesIn(next, name)]));
  return { count, entries: entriesIn({ entries }, numbers), next: rest };
}

/**
 * @typedef {{names: string, isRead?: true,
 *   result?: (result: Fields, numbers: Numbers) => unknown}} Kind
 */
/** @type {Record<string, Kind>} */
export const OPERATIONS = {
  get: { names: "key", isRead: true, result: entryIn },
  count: { names: "prefix start end", isRead: true, result: ({ count }) => count },
  scan: {
    names: "prefix start end limit reverse keysOnly",
    isRead: true,
    result: (page, numbers) =>
      ({ entries: entriesIn(page, numbers), hasMore: "next_cursor" in page }),
  },
  put: { names: "key value ttl" },
  delete: { names: "key" },
  deleteRange: { names: "prefix start end", result: ({ count }) => count },
  insert: { names: "prefix value ttl", result: ({ key }) => key },
  merge: { names: `key value ${PATCH_NAMES}`, result: entryIn },
  patch: { names: `key value ${PATCH_NAMES}`, result: entryIn },
  increment: { names: "key delta ttl", result: ({ value }, numbers) => parserOf(numbers)(value) },
  touch: { names: "key ttl persist", result: ({ found = true }) => found },
};

/** @type {Record<string, Kind>} */
const ROW_WRITES = {
  delete: { names: `${ROW_NAMES} limit returnPrevious`, result: changedIn },
  merge: { names: `${ROW_NAMES} value limit returnEntry`, result: changedIn },
  patch: { names: `${ROW_NAMES} value limit returnEntry`, result: changedIn },
};

/** @param {Fields} named */
const namesRows = (named) => [...BOUNDS, "matching"].some((name) => name in named);
/** @param {Fields} operation */
const isRowWrite = (operation) => Object.hasOwn(ROW_WRITES, operation.op) && namesRows(operation);
/** @param {Fields} operation */
const kindFor = (operation) => (isRowWrite(operation) ? ROW_WRITES : OPERATIONS)[operation.op];

/** @param {string} name */
function toSnakeCase(name) {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/**
 * Gives arguments their names and forms in the HTTP API. A bound or a condition that is undefined
 * by mistake throws, because its absence would widen the write.
 * @param {Fields} named @returns {Fields}
 */
export function toFields(named) {
  return Object.fromEntries(Object.entries(named).map(([name, value]) => {
    const field = name === "ttl" ? "ttl_seconds" : toSnakeCase(name);
    if (name === "version" || name === "ifVersion") return [field, toVersion(value, name)];
    if (name === "matching") return [field, matchingFields(value)];
    const isValue = name === "value" || name === "notEqual";
    if (!isValue && !["key", ...BOUNDS].includes(name)) return [field, value];
    const data = isValue && !isData(value) ? writeJSON(value) : value;
    return [`${field}_base64`, toBase64(toBinary(data, name))];
  }));
}

/**
 * The same with bounds. A node takes a prefix or the other two, but not both.
 * @param {Fields} named @param {boolean} isBounded Whether no side of the range may be open.
 */
function rangeFields(named, isBounded) {
  const { prefix, start, end } = named;
  need(!isBounded || prefix?.length || (start?.length && end?.length),
    "Give a prefix, or both start and end. They must not be empty.");
  const fields = toFields(named);
  if (!("prefix" in named && ("start" in named || "end" in named))) return fields;
  need(!isBounded || (start?.length !== 0 && end?.length !== 0),
    "start and end must not be empty. Leave one out to reach the border of the prefix.");
  for (const name of BOUNDS) delete fields[`${name}_base64`];
  return { ...fields, ...KeyRange.of({ prefix, start, end }).fields };
}

/** @param {Fields} operation */
export function operationFields(operation) {
  const { op, ...named } = operation;
  const known = Object.keys(OPERATIONS);
  need(known.includes(op), `There is no op ${op}. Use one of ${known.join(", ")}.`);
  checkNames(named, kindFor(operation).names);
  const [{ prefix, value }, writesRows] = [named, isRowWrite(operation)];
  need(!writesRows || named.matching,
    `${op} of a range needs matching with a condition. To delete all keys, use deleteRange.`);
  // By RFC 7396, any other value would replace the whole document.
  need(op !== "merge" || kindOf(value) === "Object", "merge needs an object. Give steps to patch.");
  need(op !== "patch" || Array.isArray(value), "patch needs an array. Give an object to merge.");
  need(!["merge", "patch"].includes(op) || named.create || named.ttl === undefined,
    "A patch keeps the expiry, so ttl applies only to a key that it creates. Add create: true, " +
    "or change the expiry with touch.");
  need(op !== "insert" || typeof prefix === "string", 'insert needs a prefix such as "posts/".');
  return { op: toSnakeCase(op), ...rangeFields(named, writesRows || op === "deleteRange") };
}

/** @param {Fields} comparison */
export function comparisonFields(comparison) {
  if (kindOf(comparison) === "Object" && namesRows(comparison)) {
    checkNames(comparison, `${ROW_NAMES} exists`);
    need(comparison.exists === false,
      "A range is compared only with exists: false. For the opposite, swap then and otherwise.");
    return rangeFields(comparison, true);
  }
  checkNames(comparison, COMPARISON_NAMES);
  if (!("path" in comparison && "value" in comparison)) return toFields(comparison);
  const { value, ...rest } = comparison;
  need(typeof rest.path === "string", 'path must be a JSON Pointer, such as "/left".');
  return { ...toFields(rest), value: writeJSON(value) };
}

/**
 * @typedef {{compare?: readonly Comparison[], then?: readonly Operation[],
 *   otherwise?: readonly Operation[]}} Txn
 * @typedef {{succeeded: boolean, results: any[], version: string, failedCompare?: number}}
 *   TxnResult
 */

/**
 * Sends a transaction of one request.
 * @template T @param {Transport} transport @param {Txn} txn @param {WriteOptions} options
 * @param {(result: TxnResult) => T} convert @returns {Promise<T>}
 */
export function sendTxn(transport, { compare = [], then = [], otherwise = [] }, options, convert) {
  const body = toBody({
    compare: compare.map(comparisonFields),
    then: then.map(operationFields),
    otherwise: otherwise.map(operationFields),
  });
  const branches = [then, otherwise].map((list) => list.map(kindFor));
  /** @param {Fields} response */
  const finish = ({ succeeded, results, version, failed_compare: failedCompare }) => convert({
    succeeded,
    version,
    failedCompare,
    results: branches[succeeded ? 0 : 1]
      .map(({ result }, index) => result?.(results[index], transport.numbers)),
  });
  const call = { method: "POST", path: "/v1/txn", body, finish };
  const isRead = branches.flat().every((operation) => operation.isRead);
  return isRead ? transport.send(call, options) : transport.write(call, options);
}

/**
 * @param {Transport} transport @param {Operation & {key: Key}} patch @param {Fields} options
 * @returns {Promise<Patched>}
 */
export function sendPatch(transport, patch, options) {
  const [{ ifVersion, ...own }, rest] = divide(options, `${PATCH_NAMES} ifVersion`);
  const compare = "ifVersion" in options
    ? [{ key: patch.key, version: toVersion(ifVersion, "ifVersion") }] : [];
  const txn = { compare, then: [{ ...patch, ...own }] };
  return sendTxn(transport, txn, rest, ({ succeeded, version, results: [entry] }) => {
    if (succeeded) return { version, entry };
    const detail = `The key does not have the version ${ifVersion}. Read it again.`;
    throw new MartletError({ code: "precondition_failed", status: 412, detail });
  });
}

/**
 * Yields the result of each step, up to the end of the range. The write is encoded once, so that
 * the steps stay equal if the caller changes its objects.
 * @param {Transport} transport @param {Fields} write @param {WriteOptions} options
 * @returns {AsyncGenerator<Changed, void>}
 */
async function* stepsOf(transport, write, options) {
  checkNames(options, WRITE_NAMES);
  need(!options.idempotencyKey, "Leave out idempotencyKey, or give false. Each step gets its own.");
  need(isRowWrite(write), "Give a delete, a merge or a patch with bounds and matching.");
  const fields = Object.entries(operationFields(write));
  const isBound = (/** @type {string} */ field) => BOUNDS.includes(field.replace("_base64", ""));
  const change = Object.fromEntries(fields.filter(([field]) => !isBound(field)));
  /** @type {Fields | undefined} */
  let bounds = Object.fromEntries(fields.filter(([field]) => isBound(field)));
  /** @param {Fields} response */
  const finish = ({ results }) => changedIn(results[0], transport.numbers);
  while (bounds) {
    const body = toBody({ then: [{ ...change, ...bounds }] });
    /** @type {Changed} */
    const step = await transport.write({ method: "POST", path: "/v1/txn", body, finish }, options);
    yield step;
    bounds = step.next && toFields(step.next);
  }
}

/** @param {Transport} transport @param {RowWrite} write @param {WriteOptions} options */
export async function take(transport, write, options) {
  const returns = write.op === "delete" ? "returnPrevious" : "returnEntry";
  const first = { ...write, limit: write.limit ?? 1, [returns]: true };
  for await (const step of stepsOf(transport, first, options)) if (step.count) return step.entries;
  return [];
}

/** @param {Transport} transport @param {Fields} write @param {WriteOptions} options */
export async function changeAll(transport, write, options) {
  need(!write.returnEntry && !write.returnPrevious,
    "changeAll returns no entries. Leave out returnEntry and returnPrevious.");
  const each = { ...write, limit: write.limit ?? STEP_ROWS };
  let count = 0;
  for await (const step of stepsOf(transport, each, options)) count += step.count;
  return count;
}
