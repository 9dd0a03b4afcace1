// The options of a query, and their form in a request. Constants travel as text, unrounded.
import { checkNames, kindOf, need } from "./arguments.js";
import { Decimal } from "./json.js";

/** @typedef {import("./arguments.js").Fields} Fields */
/** @typedef {import("./operations.js").Test} Test */

/**
 * @typedef {string | number | bigint | boolean | Decimal | Date} Constant
 * @typedef {readonly [string, Test | "prefix", Constant?]
 *   | readonly [string, "in", readonly Constant[]]} Condition
 */
/**
 * @typedef {object} QueryOptions
 * @property {Record<string, string>} [columns] Members or paths with their types.
 * @property {readonly string[]} [select]
 * @property {readonly Condition[]} [where] All of them hold, such as `["likes", "gt", 5]`.
 * @property {readonly Condition[]} [whereAny] At least one of them holds.
 * @property {readonly string[]} [groupBy]
 * @property {readonly string[]} [aggregates] Such as "count" and "sum.amount".
 * @property {readonly string[]} [orderBy] Such as "likes.desc". Rows then need a limit.
 * @property {number} [limit]
 * @property {boolean} [dates] Whether the rows have a `Date` for each `timestamp` and `date`.
 * @property {"error" | "null"} [invalid] The effect of a value of another type.
 * @property {string} [index] The index to use, or "none" for a scan. By default the nodes choose.
 */
/** @typedef {Pick<QueryOptions, "columns" | "where" | "whereAny" | "invalid">} Matching */
/**
 * @typedef {AsyncGenerator<Fields, void> & {missingColumns: string[]}} Rows `missingColumns` names
 *   the used columns that none of the values read so far has. They are probably misspelt.
 */
/**
 * A part of the result of a query. All its pages show one version, unless `at` is "latest".
 * @typedef {object} RowPage
 * @property {Fields[]} rows
 * @property {string | undefined} cursor Continues the query. The last page has none.
 * @property {string} version
 * @property {string | undefined} index The index that the nodes have used.
 * @property {number} scanned The number of stored rows that they have read for this page.
 */

export const QUERY_NAMES =
  "columns select where whereAny groupBy aggregates orderBy limit invalid dates index";

/** @param {any} constant @param {string | undefined} type */
function constantText(constant, type) {
  if (kindOf(constant) === "Date") {
    const text = constant.toISOString();
    // Any other time would be one day or another, depending on the zone. The node refuses it.
    return type === "date" ? text.replace("T00:00:00.000Z", "") : text;
  }
  need(constant instanceof Decimal || /^(string|number|bigint|boolean)$/.test(typeof constant),
    `A column cannot be compared with ${kindOf(constant)}. Give a string, or use is_null.`);
  return String(constant);
}

/** @param {Condition} condition @param {Record<string, string>} columns */
function conditionFields(condition, columns) {
  need(Array.isArray(condition) && [2, 3].includes(condition.length),
    'Give conditions as a list such as [["likes", "gt", 5]].');
  const [column, op, constant] = condition;
  if (condition.length === 2) return { column, op };
  if (op === "in" && Array.isArray(constant)) {
    return { column, op, values: constant.map((each) => constantText(each, columns[column])) };
  }
  return { column, op, value: constantText(constant, columns[column]) };
}

/** @param {Record<string, string>} columns */
export function columnFields(columns) {
  need(kindOf(columns) === "Object", 'columns must be an object such as {likes: "int64"}.');
  return Object.entries(columns)
    .map(([name, type]) => ({ name, type, path: name.includes(".") ? name : undefined }));
}

/**
 * The column of such a condition has its type, as in `["deleted_at:int64", "is_null"]`.
 * @param {Condition} condition
 */
export function indexConditionFields(condition) {
  const [typed, name, type] = /^(.*):(.*)$/s.exec(condition?.[0]) ?? [];
  need(typed !== undefined, 'Give conditions with types, such as [["status:text", "eq", "new"]].');
  const fields = conditionFields(condition, { [condition[0]]: type });
  return { ...fields, column: undefined, ...columnFields({ [name]: type })[0] };
}

/** @param {QueryOptions & Fields} query */
export function queryFields(query) {
  for (const name of ["where", "whereAny", "aggregates", "orderBy"]) {
    need(Array.isArray(query[name] ?? []), `${name} must be an array.`);
  }
  const { columns = {}, select, where, whereAny, groupBy, aggregates, orderBy, invalid } = query;
  return {
    select,
    invalid,
    index: query.index,
    columns: columnFields(columns),
    where: where?.map((each) => conditionFields(each, columns)),
    where_any: whereAny?.map((each) => conditionFields(each, columns)),
    group_by: groupBy,
    aggregates: aggregates?.map((text) => {
      const [op, column] = text.split(/\.(.*)/s);
      return { op, column };
    }),
    order_by: orderBy?.map((text) => {
      const column = Object.hasOwn(columns, text) ? text : text.replace(/\.(asc|desc)$/, "");
      return { column, descending: text === `${column}.desc` };
    }),
  };
}

/** @param {Matching} matching */
export function matchingFields(matching) {
  checkNames(matching, "columns where whereAny invalid");
  return queryFields(matching);
}

/**
 * Returns a function that converts the times of a row, if the query asks for that.
 * @param {QueryOptions} query @returns {(row: Fields) => Fields}
 */
export function dateReader({ columns = {}, aggregates = [], dates }) {
  const times = Object.keys(columns).filter((name) => /^(timestamp|date)$/.test(columns[name]));
  const extremes = aggregates.filter((text) => /^(min|max)\./.test(text))
    .filter((text) => times.includes(text.slice("min.".length)))
    .map((text) => text.replace(".", "_"));
  const names = dates ? [...times, ...extremes] : [];
  return (row) => {
    for (const name of names) if (typeof row[name] === "string") row[name] = new Date(row[name]);
    return row;
  };
}
