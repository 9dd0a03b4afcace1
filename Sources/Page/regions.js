// The regions: a heat map, the busiest keys, the moves, and a table with the newest values.
import { addressOf, addressOfKey } from "./address.js";
import { messageOf, request } from "./api.js";
import { field, shown, typed } from "./bytes.js";
import { html, redraw } from "./dom.js";
import { capitalised, counted, estimate, named, short, size } from "./format.js";
import { HeatMap, MEASURES, bound } from "./heat.js";
import { bar, button, card, choice, empty, note, notice, state, table } from "./parts.js";

/** @typedef {import("./monitor.js").Monitor} Monitor */
/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {import("./cluster.js").Region} Region */
/**
 * @typedef {{moves: {region_id: string, from_store_id?: string, to_store_id?: string,
 *   step: string, reason: string, bytes: number}[], blocked: {regions: number, reason: string}[],
 *   repair_paused: boolean}} Moves
 */

const ROWS_PER_PAGE = 50;
const KEYS_SHOWN = 8;
const MOVES_SHOWN = 20;

/**
 * All raw keys precede the versioned ones.
 * @param {Region} region @param {string} key
 */
function contains(region, key) {
  if (region.system) return false;
  /** @param {"start" | "end"} side @param {string | undefined} space */
  const place = (side, space) => (space === "kv" ? "1" : "0") + field(region, side);
  const start = place("start", region.start_space);
  const end = region.end_space ? place("end", region.end_space) : "2";
  return ["0", "1"].some((space) => start <= space + key && space + key < end);
}

/** @param {Region} region @param {Set<string>} away */
function members(region, away) {
  return html("span", { class: "members" }, region.replicas.map(({ store_id: id, role }) => {
    const remark = away.has(id) ? "unreachable" : role === "learner" ? "joining" : "";
    return html("span", { class: `member ${remark}` }, remark ? `${id} ${remark}` : id);
  }));
}

/** @param {import("./monitor.js").BusyKey} busy */
function keyLink(busy) {
  const [space, key] = [busy.space, field(busy, "key")];
  const href = busy.range ? addressOf({ space, prefix: key, key: "" }) : addressOfKey(space, key);
  return html("span", { class: "bound wide", title: shown(key) },
    html("span", { class: "tag" }, space), busy.range && html("span", { class: "tag" }, "range"),
    html("a", { href }, html("code", {}, shown(key) || "from the first key")));
}

export class Regions {
  /** @type {import("./heat.js").Measure | "keys"} */
  #order = "keys";
  #search = "";
  #page = 0;
  /** The region whose busiest keys are shown; empty for all. */
  #chosen = "";
  #heatMap = new HeatMap();
  /** @type {Moves | undefined} */
  #moves;
  #movesFailure = "";

  async load() {
    try {
      [this.#moves, this.#movesFailure] = [await request("GET", "v1/moves"), ""];
    } catch (error) {
      [this.#moves, this.#movesFailure] = [undefined, messageOf(error)];
    }
  }

  /** @param {Monitor} monitor @param {Cluster} cluster */
  draw(monitor, cluster) {
    return [
      this.#heatMap.draw(monitor.activity, cluster.regions.filter((region) => !region.system)),
      html("div", { class: cluster.placement.placement_active ? "halves" : "stack" },
        this.#keys(monitor), cluster.placement.placement_active && this.#moveList()),
      this.#table(monitor, cluster),
    ];
  }

  /** @param {Monitor} monitor */
  #keys({ load, loadFailure }) {
    const keys = (load?.keys ?? [])
      .filter((key) => !this.#chosen || key.region_id === this.#chosen).slice(0, KEYS_SHOWN);
    const seconds = load?.seconds ?? 1;
    const rows = keys.map((key) =>
      [keyLink(key), key.region_id, short(key.reads / seconds), short(key.writes / seconds)]);
    const missing = load?.missing_stores ?? [];
    const reason = load?.regions.length ? "No key stands out." : "There are no reads or writes.";
    return card("busy", this.#chosen ? `Busiest keys of region ${this.#chosen}` : "Busiest keys",
      this.#chosen && button("All regions", () => this.#choose("")),
      html("div", { class: "notices" }, loadFailure && notice("bad", loadFailure),
        missing.length > 0 &&
          notice("warning", `The load of ${named("store", missing)} is not included.`)),
      html("div", { class: "steady" }, rows.length
        ? table(["Key", "#Region", "#Reads/s", "#Writes/s"], rows) : load && empty(reason)));
  }

  /** @param {string} region */
  #choose(region) {
    this.#chosen = region;
    document.getElementById("busy")?.scrollIntoView({ block: "nearest" });
    redraw();
  }

  #moveList() {
    const { moves, blocked, repair_paused: isPaused } = this.#moves ?? { moves: [], blocked: [] };
    const rows = moves.slice(0, MOVES_SHOWN).map((move) => [
      move.region_id, move.from_store_id ?? "–", move.to_store_id ?? "–", capitalised(move.step),
      size(move.bytes), html("span", { class: "prose" }, capitalised(move.reason)),
    ]);
    return card("moves", moves.length ? counted(moves.length, "move") : "Moves", null,
      html("div", { class: "notices" }, this.#movesFailure && notice("bad", this.#movesFailure),
        isPaused && notice("warning", "Repairs are paused, because many stores are down."),
        blocked.map(({ regions, reason }) =>
          notice("warning", `${counted(regions, "region")} cannot move: ${reason}.`))),
      rows.length ? table(["Region", "From", "To", "Step", "#Size", "Reason"], rows)
        : this.#moves && empty("No replica is moving."),
      moves.length > MOVES_SHOWN && note("martlet moves lists all of them."));
  }

  /** @param {Monitor} monitor @param {Cluster} cluster */
  #table({ activity, load }, { regions, stores }) {
    const rates = load && activity[activity.length - 1];
    /** @param {Region} region @param {import("./heat.js").Measure} measure */
    const valueOf = (region, measure) =>
      (measure === "bytes" ? region.bytes : rates && (rates[measure].get(region.region_id) ?? 0));
    /** @param {import("./heat.js").Measure} measure @param {(value: number) => string} text */
    const bars = (measure, text) => {
      const most = regions.reduce((high, each) => Math.max(high, valueOf(each, measure) ?? 0), 1);
      return (/** @type {Region} */ region) => {
        const value = valueOf(region, measure);
        return bar((value ?? 0) / most, value === undefined ? "–" : text(value));
      };
    };
    const columns = [bars("bytes", estimate), bars("reads", short), bars("writes", short)];
    const away = new Set(stores.filter((store) => !store.reachable).map((store) => store.store_id));
    const [key, order] = [typed(this.#search), this.#order];
    const found = regions.filter((region) => !key || contains(region, key));
    if (order !== "keys") found.sort((a, b) => (valueOf(b, order) ?? 0) - (valueOf(a, order) ?? 0));
    const pages = Math.ceil(found.length / ROWS_PER_PAGE);
    const page = Math.max(0, Math.min(this.#page, pages - 1));
    const rows = found.slice(page * ROWS_PER_PAGE, (page + 1) * ROWS_PER_PAGE).map((region) => [
      html("button", {
        type: "button", class: "link", title: "Show its busiest keys",
        onclick: () => this.#choose(region.region_id),
      }, html("b", {}, region.region_id)),
      bound(region, "start"), bound(region, "end"),
      region.leader_store_id ? `Store ${region.leader_store_id}` : state("bad", "None"),
      members(region, away), ...columns.map((column) => column(region)),
    ]);
    const titles = ["Region", "From", "Before", "Leader", "Members", "Size", "Reads/s", "Writes/s"];
    return card("regions", counted(regions.length, "region"), this.#tools(),
      rows.length ? table(titles, rows) : empty("No such region is known."),
      note("Sizes are estimates. A region without one is very small, or not measured yet."),
      pages > 1 && html("div", { class: "pager" },
        button("Previous", () => this.#turn(page - 1), { disabled: page === 0 }),
        `Page ${page + 1} of ${pages}`,
        button("Next", () => this.#turn(page + 1), { disabled: page === pages - 1 })));
  }

  /** @param {number} page */
  #turn(page) {
    this.#page = page;
    redraw();
  }

  #tools() {
    /** @type {[import("./heat.js").Measure | "keys", string][]} */
    const orders = [["keys", "By key"], ...MEASURES];
    return html("div", { class: "tools" },
      html("input", {
        type: "search", placeholder: "Region of a key…", "aria-label": "Find the region of a key",
        spellcheck: "false", oninput: (event) => {
          this.#search = event.target.value;
          this.#turn(0);
        },
      }),
      choice("Order", orders, this.#order, (order) => {
        [this.#order, this.#page] = [order, 0];
      }));
  }
}
