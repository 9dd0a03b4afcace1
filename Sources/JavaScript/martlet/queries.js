// The options of a query, and their form in a request. Constants travel as text, unrounded.
import { kindOf, need } from "./arguments.js";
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
 * @property {"error" | "null"} [invalid] The effect of a value of another type.
 */

export const QUERY_NAMES = "columns select where whereAny groupBy aggregates orderBy limit invalid";

/** @param {any} constant */
function constantText(constant) {
  if (kindOf(constant) === "Date") return constant.toISOString();
  need(constant instanceof Decimal || /^(string|number|bigint|boolean)$/.test(typeof constant),
    `A column cannot be compared with ${kindOf(constant)}. Give a string, or use is_null.`);
  return String(constant);
}

/** @param {Condition} condition */
function conditionFields(condition) {
  need(Array.isArray(condition) && [2, 3].includes(condition.length),
    'Give conditions as a list such as [["likes", "gt", 5]].');
  const [column, op, constant] = condition;
  if (condition.length === 2) return { column, op };
  if (op === "in" && Array.isArray(constant)) {
    return { column, op, values: constant.map(constantText) };
  }
  return { column, op, value: constantText(constant) };
}

/** @param {QueryOptions & Fields} query */
export function queryFields(query) {
  for (const name of ["where", "whereAny", "aggregates", "orderBy"]) {
    need(Array.isArray(query[name] ?? []), `${name} must be an array.`);
  }
  const { columns = {}, select, where, whereAny, groupBy, aggregates, orderBy, invalid } = query;
  need(kindOf(columns) === "Object", 'columns must be an object such as {likes: "int64"}.');
  return {
    select,
    invalid,
    columns: Object.entries(columns)
      .map(([name, type]) => ({ name, type, path: name.includes(".") ? name : undefined })),
    where: where?.map(conditionFields),
    where_any: whereAny?.map(conditionFields),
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
