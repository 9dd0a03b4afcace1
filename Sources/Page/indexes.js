// The declared indexes, with the progress of their builds and the rows that violate them.
import { addressOf } from "./address.js";
import { messageOf, request } from "./api.js";
import { field, shown } from "./bytes.js";
import { html } from "./dom.js";
import { bar, card, empty, note, notice, state, table } from "./parts.js";

/** @typedef {import("./martlet.js").Index} Index */

/** @param {string} prefix */
function link(prefix, key = "") {
  const href = addressOf({ space: "kv", prefix, key });
  return html("a", { href }, html("code", {}, shown(key || prefix) || "all keys"));
}

/** @param {Index} index */
function stateOf({ state: name, built_ratio: ratio = 0 }) {
  if (name === "building") return bar(ratio, `Building, ${Math.floor(100 * ratio)} %`);
  if (name === "ready") return state("good", "Ready");
  return name === "violated" ? state("bad", "Violated") : state("neutral", "Removing");
}

/** @param {Index} index */
function contentsOf({ columns, where = [], per_folder: isPerFolder }) {
  const members = columns.map(({ name, path = name, type, descending }) =>
    `${path}:${type}${descending ? " desc" : ""}`);
  const conditions = where.map(({ name, path = name, type, op, value, values }) =>
    `${path}:${type} ${op} ${JSON.stringify(value ?? values) ?? ""}`.trimEnd());
  return members.join(", ") + (isPerFolder ? " per folder" : "") +
    (where.length > 0 ? ` where ${conditions.join(" and ")}` : "");
}

/** @param {Index} index */
function cellsOf(index) {
  return [
    html("code", {}, index.name), link(field(index, "prefix")), html("code", {}, contentsOf(index)),
    index.unique ? "yes" : "no", stateOf(index),
  ];
}

/** @param {Index} index */
function violationsOf(index) {
  const links = index.violations?.map((row) =>
    [" ", link(field(index, "prefix"), field(row, "key"))]);
  return links && notice("bad", `Stored rows violate ${index.name}. `,
    "Correct these, and create the index again:", links.flat());
}

export class Indexes {
  /** @type {Index[] | undefined} */
  #list;
  /** @type {{name: string, warning: string}[]} */
  #warnings = [];
  #failure = "";

  async load() {
    try {
      const { indexes, warnings = [] } = await request("GET", "v1/indexes");
      [this.#list, this.#warnings, this.#failure] = [indexes, warnings, ""];
    } catch (error) {
      this.#failure = messageOf(error);
    }
  }

  draw() {
    const [list, failure] = [this.#list, this.#failure];
    return [card("indexes", "Indexes", null,
      html("div", { class: "notices" }, failure && notice("bad", failure), list?.map(violationsOf),
        this.#warnings.map(({ name, warning }) => notice("warning", `${name}: `, warning))),
      list?.length ? table(["Name", "Prefix", "Columns", "Unique", "State"], list.map(cellsOf))
        : !failure && empty(list ? "No prefix has an index." : "Loading…"),
      note("Declare one with ", html("code", {}, "martlet index create"),
        ". A query can use it if its columns have the same types."))];
  }
}
