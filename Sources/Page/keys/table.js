// A folder of JSON objects as a table. The nodes filter, group, sum and sort it. A cell stays the
// text of its JSON, so that no digit is lost.
import { addressOf } from "../address.js";
import { hasCode, hasToken, messageOf, read, requestText } from "../api.js";
import { field, fromText, shown, toBase64 } from "../bytes.js";
import { labelled, openDialog } from "../dialog.js";
import { html, redraw, reload } from "../dom.js";
import { clock, counted } from "../format.js";
import { membersOf, partsOf } from "./json.js";
import { MartletError } from "../martlet.js";
import { button, card, empty, note, notice } from "../parts.js";
import { Query, ROWS_PER_PAGE, curlCommand, isSortable, kindOf } from "./query.js";

/** @typedef {import("../bytes.js").Bytes} Bytes */
/**
 * @typedef {{heads: Map<string, string>, rows: string[], scanned: number, next?: string,
 *   index?: string, time: number}} Result
 */

const SAMPLE_VALUES = 100;
/** One action sends at most this many queries, to pass empty pages and to widen types. */
const QUERIES_MAX = 20;
const CELL_CHARACTERS_MAX = 200;
const NUMERIC = /^(int64|decimal|float64)/;
const TYPES = [
  "text", "text_lower", "int64", "decimal(38,2)", "float64", "bool", "date", "timestamp",
  "timestamp_ntz", "timestamp_ns", "json",
];
/** @type {Record<string, string>} */
const COMPARISONS = {
  eq: "=", ne: "≠", lt: "<", le: "≤", gt: ">", ge: "≥", prefix: "begins with", contains: "contains",
  is_null: "is NULL", not_null: "is not NULL",
};
/** @type {Record<string, string>} */
const AGGREGATES = { sum: "sum", avg: "average", min: "minimum", max: "maximum", count: "count" };

/** @param {string} name @param {string[][]} options Values with their texts. */
function select(name, options) {
  return html("select", { name }, options.map(([value, text]) => html("option", { value }, text)));
}

/**
 * A text input with suggestions.
 * @param {string} name @param {string[]} values
 */
function suggesting(name, values) {
  const id = `${name}-suggestions`;
  return {
    input: html("input", { name, list: id, required: true, spellcheck: "false" }),
    list: html("datalist", { id }, values.map((value) => html("option", { value }))),
  };
}

/**
 * The key of the value that has stopped a query; empty for other errors.
 * @param {unknown} error
 */
function mismatchedKey(error) {
  const isMismatch = error instanceof MartletError && error.code === "type_mismatch";
  return isMismatch ? field(error.problem, "key") : "";
}

/** @param {string} json @param {string} type */
function valueCell(json, type) {
  if (json === "null") return html("i", { class: "faint" }, "NULL");
  const kind = kindOf(json);
  if (kind === "number" || kind === "bool") return html("code", { class: "literal" }, json);
  // Among other kinds a string keeps its quotes, so that "12" differs from 12.
  const text = kind === "text" && /^(text|date|timestamp)/.test(type) ? JSON.parse(json) : json;
  const cut = text.length > CELL_CHARACTERS_MAX ? `${text.slice(0, CELL_CHARACTERS_MAX)}…` : text;
  return html("code", { title: cut }, cut.replace(/\r?\n/g, "↵"));
}

export class Table {
  #query;
  #isSampled = false;
  /**
   * The cursors of the pages after the first, up to the current one. Groups and sorted rows have
   * none, because they all arrive at once.
   * @type {(string | undefined)[]}
   */
  #cursors = [];
  /** @type {Result | undefined} */
  #result;
  /** @type {unknown} */
  #failure;
  #command = "";
  #loads = 0;

  /** @param {Bytes} prefix */
  constructor(prefix) {
    this.#query = new Query(prefix);
  }

  /**
   * A query may read the whole folder, so the timer never runs one.
   * @param {boolean} isRequested
   */
  async load(isRequested) {
    if (!isRequested) return;
    const number = ++this.#loads;
    const isCurrent = () => number === this.#loads;
    [this.#result, this.#failure] = [undefined, undefined];
    if (this.#query.isWhole) this.#cursors = [];
    this.#query.checkOrder();
    try {
      if (!this.#isSampled) await this.#sample();
      await this.#run(isCurrent);
    } catch (error) {
      if (isCurrent()) this.#failure = error;
    }
  }

  async #sample() {
    const { entries } = await read("v1/scan",
      { prefix_base64: toBase64(this.#query.prefix) || undefined, limit: SAMPLE_VALUES });
    this.#query.forget();
    for (const entry of entries) this.#query.learn(field(entry, "key"), entry.value ?? "");
    this.#isSampled = this.#query.types.size > 1;
  }

  /** @param {() => boolean} isCurrent False once a later load has begun. */
  async #run(isCurrent) {
    let [cursor, scanned] = [this.#cursors[this.#cursors.length - 1], 0];
    /** @type {string | undefined} */
    let index;
    for (let count = 1; isCurrent(); count++) {
      const { body, heads } = this.#query.request(cursor);
      this.#command = curlCommand(new URL("../v1/query", location.href), body, hasToken());
      let text;
      try {
        text = await requestText("POST", "v1/query", {}, body);
      } catch (error) {
        if (count < QUERIES_MAX && await this.#widen(mismatchedKey(error))) continue;
        const { order, isGrouped, sortedRows } = this.#query;
        const canShrink = order && !isGrouped && sortedRows > 1;
        if (!canShrink || !hasCode(error, "answer_too_large")) throw error;
        this.#query.sortedRows = Math.ceil(sortedRows / 10);
        continue;
      }
      const page = JSON.parse(text);
      [cursor, scanned, index] = [page.next_cursor, scanned + page.scanned, page.index ?? index];
      if (!page.rows.length && cursor && count < QUERIES_MAX) continue;
      const rows = partsOf(membersOf(text).get("rows") ?? "");
      const result = { heads, rows, scanned, index, next: cursor, time: Date.now() };
      if (isCurrent()) this.#result = result;
      return;
    }
  }

  /**
   * Adapts the types to the value of a key, and returns whether any has changed.
   * @param {Bytes} key
   */
  async #widen(key) {
    if (!key) return false;
    const { value } = await read("v1/entry", { key_base64: toBase64(key) });
    const before = String([...this.#query.types]);
    this.#query.learn(key, value ?? "");
    return String([...this.#query.types]) !== before;
  }

  /** @param {() => unknown} change */
  #restart(change) {
    change();
    this.#cursors = [];
    reload();
  }

  /** @param {(string | undefined)[]} cursors */
  #turn(cursors) {
    this.#cursors = cursors;
    if (this.#query.isWhole) redraw();
    else reload();
  }

  /**
   * The dialog loads the view again when it is submitted.
   * @param {string} title @param {import("../dom.js").Child[]} content
   * @param {() => unknown} change
   */
  #ask(title, content, change) {
    const submit = async () => {
      change();
      this.#cursors = [];
    };
    openDialog({ title, action: "Apply", content, submit });
  }

  /** @param {RegExp} preferred The first member with such a type is selected. */
  #columnList(preferred) {
    const types = [...this.#query.types];
    const list = select("column", types.map(([name, type]) => [name, `${name} (${type})`]));
    list.selectedIndex = types.slice(1).findIndex(([, type]) => preferred.test(type)) + 1;
    return list;
  }

  #openFilter() {
    const [column, op] = [this.#columnList(/./), select("op", Object.entries(COMPARISONS))];
    const value = html("input", { name: "value", spellcheck: "false" });
    op.onchange = () => (value.disabled = op.value.endsWith("_null"));
    this.#ask("Filter the rows", [
      labelled("Column", column),
      html("div", { class: "pair" },
        labelled("Comparison", op), labelled("Value, without quotes", value)),
    ], () => this.#query.where.push(
      { column: column.value, op: op.value, value: value.disabled ? undefined : value.value }));
  }

  #openGroup() {
    const [column, query] = [this.#columnList(/text/), this.#query];
    this.#ask("Group the rows", [labelled("One row for each value of", column)],
      () => (query.groups = [...new Set([...query.groups, column.value])]));
  }

  #openAggregate() {
    const [column, op] = [this.#columnList(NUMERIC), select("op", Object.entries(AGGREGATES))];
    this.#ask("Summarise a column",
      [html("div", { class: "pair" }, labelled("Function", op), labelled("Column", column))],
      () => this.#query.aggregates.push({ op: op.value, column: column.value }));
  }

  #openColumn() {
    const query = this.#query;
    const [name, type] = [suggesting("column", [...query.types.keys()]), suggesting("type", TYPES)];
    this.#ask("Add a column, or set its type", [
      html("div", { class: "pair" }, labelled("Member", name.input), labelled("Type", type.input)),
      name.list, type.list,
    ], () => {
      query.declared = [...new Map(query.declared).set(name.input.value, type.input.value)];
    });
  }

  /** Each clause is a button that removes it. */
  #clauses() {
    const query = this.#query;
    /** @param {string} text @param {() => unknown} remove */
    const clause = (text, remove) => button(text, () => this.#restart(remove),
      { class: "clause", "aria-label": `Remove: ${text}` });
    /** @template T @param {T[]} list @param {(item: T) => string} text */
    const all = (list, text) => list.map((item, i) => clause(text(item), () => list.splice(i, 1)));
    return html("div", { class: "tools clauses" },
      all(query.declared, ([name, type]) => `${name} as ${type}`),
      all(query.where, ({ column, op, value = "" }) => `${column} ${COMPARISONS[op]} ${value}`),
      all(query.groups, (name) => `group by ${name}`),
      all(query.aggregates, ({ op, column }) => `${AGGREGATES[op]} of ${column}`),
      query.order && clause(`sorted by ${query.order.column}`, () => (query.order = undefined)),
      query.isLenient &&
        clause("values that do not fit their type are NULL", () => (query.isLenient = false)));
  }

  draw() {
    const [query, result] = [this.#query, this.#result];
    const props = { disabled: !this.#command };
    return html("div", { class: "stack", "data-identity": `table ${toBase64(query.prefix)}` },
      html("section", { class: "card", id: "table" },
        html("div", { class: "head" },
          html("div", { class: "tools" },
            button("Filter…", () => this.#openFilter(), props),
            button("Group…", () => this.#openGroup(), props),
            button("Sum…", () => this.#openAggregate(), props),
            button("Column…", () => this.#openColumn(), props)),
          button("Refresh", () => this.#restart(() => (this.#isSampled = false)))),
        this.#clauses(),
        result ? this.#rows(result) : this.#failure ? this.#problem() : empty("Loading…"),
        this.#pager(),
        query.order && !query.isGrouped && result?.rows.length === query.sortedRows &&
          note(`Sorting shows the first ${counted(query.sortedRows, "row")}. Filter for others.`),
        result && !query.isGrouped && note(this.#isSampled
          ? `The columns are the members of the first ${SAMPLE_VALUES} values.`
          : "The first values have no members. A table needs JSON objects.",
        query.hasOmittedMembers && " Some members are left out; open a key to see them all.")),
      this.#command && card("curl", "The same with curl", null,
        html("pre", { class: "value", id: "command", tabindex: 0 }, this.#command)));
  }

  #problem() {
    const key = mismatchedKey(this.#failure);
    const relax = () => this.#restart(() => (this.#query.isLenient = true));
    return html("div", { class: "notices" }, notice("bad", messageOf(this.#failure)),
      key && html("div", { class: "tools" },
        button("Read such values as NULL", relax), this.#link(key, "Open the key")));
  }

  /** @param {Bytes} key @param {import("../dom.js").Child} content */
  #link(key, content) {
    const href = addressOf({ space: "kv", prefix: this.#query.prefix, key });
    return html("a", { href }, content);
  }

  /** @param {string} name @param {string} type @param {string} json */
  #cell(name, type, json = "null") {
    if (name !== "_key" || json === "null") return valueCell(json, type);
    const key = type === "bytes" ? atob(JSON.parse(json)) : fromText(JSON.parse(json));
    return this.#link(key, html("code", {}, shown(key)));
  }

  /** @param {string} name @param {string} type @param {import("../dom.js").Props} props */
  #title(name, type, props) {
    const [query, content] = [this.#query, [html("code", {}, name), type]];
    const direction = query.order?.column === name &&
      (query.order.descending ? "descending" : "ascending");
    const onclick = () => this.#restart(() => query.toggleOrder(name));
    return html("th", { scope: "col", "aria-sort": direction, ...props }, isSortable(type)
      ? html("button", { type: "button", title: `Sort by ${name}`, onclick }, content) : content);
  }

  /** @param {Result} result */
  #rows({ heads, rows, next }) {
    if (!rows.length) {
      return empty(next ? "No row matches so far. Next reads further." : "There are no rows.");
    }
    const first = this.#query.isWhole ? this.#cursors.length * ROWS_PER_PAGE : 0;
    /** @param {string} type */
    const aligned = (type) => ({ class: NUMERIC.test(type) && "number" });
    const titles = [...heads].map(([name, type]) => this.#title(name, type, aligned(type)));
    const lines = rows.slice(first, first + ROWS_PER_PAGE).map(membersOf).map((row) =>
      html("tr", {}, [...heads].map(([name, type]) =>
        html("td", aligned(type), this.#cell(name, type, row.get(name))))));
    return html("div", { class: "scroll", tabindex: 0, "data-identity": first },
      html("table", {}, html("thead", {}, html("tr", {}, titles)), html("tbody", {}, lines)));
  }

  #pager() {
    const [result, cursors] = [this.#result, this.#cursors];
    const page = cursors.length + 1;
    const hasNext = Boolean(result && (result.next || result.rows.length > page * ROWS_PER_PAGE));
    const summary = result && `${counted(result.rows.length, "row")}; ` +
      `${counted(result.scanned, "key")} read ` +
      `${result.index ? `with the index ${result.index}` : "by a scan"} at ${clock(result.time)}`;
    return html("div", { class: "pager" }, html("span", { class: "count" }, summary),
      (hasNext || page > 1) && [
        button("Previous", () => this.#turn(cursors.slice(0, -1)), { disabled: page === 1 }),
        `Page ${page}`,
        button("Next", () => this.#turn([...cursors, result?.next]), { disabled: !hasNext }),
      ]);
  }
}
