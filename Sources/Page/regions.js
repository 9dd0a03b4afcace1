// The regions: a heat map of their writes against time, and a table with the same current rates.
import { field, shown, typed } from "./bytes.js";
import { html, redraw, svg } from "./dom.js";
import { clock, counted, short, whole } from "./format.js";
import { ACTIVITY_COLUMNS_MAX } from "./monitor.js";
import { bar, button, card, choice, empty, note, state, table } from "./parts.js";

/** @typedef {import("./monitor.js").Monitor} Monitor */
/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {import("./cluster.js").Region} Region */

/** With more regions than this, neighbours share a row of the heat map. */
const BANDS_MAX = 24;
/** The heat map of a new page has this many columns, which narrow as more arrive. */
const COLUMNS_MIN = 15;
/** The number of colours, as in page.css. */
const SHADES = 6;
const ROWS_PER_PAGE = 50;

/** @param {Region} region @param {"start" | "end"} side */
function bound(region, side) {
  if (region.system) return html("span", { class: "faint" }, side === "start" ? "system" : "–");
  const space = region[side === "start" ? "start_space" : "end_space"];
  if (!space) return html("span", { class: "faint" }, side === "start" ? "first key" : "last key");
  const key = shown(field(region, side));
  return html("span", { class: "bound", title: key },
    html("span", { class: "tag" }, space), html("code", {}, key));
}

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

export class Regions {
  #order = "keys";
  #search = "";
  #page = 0;
  /**
   * The position of the pointer in the heat map.
   * @type {{x: number, y: number} | undefined}
   */
  #pointer;

  /** @param {Monitor} monitor @param {Cluster} cluster */
  draw(monitor, cluster) {
    // Only a local replica knows the log of its region.
    const local = cluster.regions.filter((region) => region.commit_index > 0);
    const remark = local.length < cluster.regions.length
      ? " Only this store's regions are shown." : "";
    return [this.#heatMap(monitor.activity, local, remark), this.#table(monitor, cluster)];
  }

  /**
   * @param {import("./monitor.js").Activity[]} activity @param {Region[]} regions
   * @param {string} remark
   */
  #heatMap(activity, regions, remark) {
    const perBand = Math.ceil(regions.length / BANDS_MAX);
    const firsts = regions.filter((_, index) => index % perBand === 0);
    const bandOf = new Map(regions.map((r, index) => [r.region_id, Math.floor(index / perBand)]));
    const cells = activity.map(({ rates }) => {
      const column = firsts.map(() => 0);
      for (const [id, rate] of rates) {
        const band = bandOf.get(id);
        if (band !== undefined) column[band] += rate;
      }
      return column;
    });
    const most = Math.max(1, ...cells.flat());
    const width = Math.min(ACTIVITY_COLUMNS_MAX, Math.max(COLUMNS_MIN, cells.length));
    const offset = width - cells.length;
    const paths = Array.from({ length: SHADES + 1 }, () => "");
    cells.forEach((column, x) => column.forEach((rate, y) => {
      paths[Math.ceil(SHADES * Math.sqrt(rate / most))] += `M${offset + x} ${y + 0.05}h1v.9h-1z`;
    }));
    const x = Math.floor((this.#pointer?.x ?? -1) * width) - offset;
    const y = Math.floor((this.#pointer?.y ?? -1) * firsts.length);
    const rate = cells[x]?.[y];
    const picture = svg("svg", {
      viewBox: `0 0 ${width} ${firsts.length}`, preserveAspectRatio: "none", role: "img",
      "aria-label": "Log entries per second by region and time. The table has the newest values.",
      onpointermove: (event) => this.#point(event), onpointerleave: (event) => this.#point(event),
    }, paths.map((d, shade) => svg("path", { class: `shade-${shade}`, d })),
    rate !== undefined && svg("path", { class: "cursor", d: `M${offset + x} ${y}h1v1h-1z` }));
    const swatches = paths.map((_, shade) =>
      svg("path", { class: `shade-${shade}`, d: `M${shade} 0h1v1h-1z` }));
    const scale = html("span", { class: "scale" },
      "0", svg("svg", { viewBox: `0 0 ${SHADES + 1} 1` }, swatches), `${short(most)} entries/s`);
    const rows = perBand > 1 ? `Each row has ${perBand} regions` : "Each row is a region";
    return card("heat", "Writes by key range", scale,
      html("div", { class: firsts.length > 8 ? "heat dense" : "heat" },
        html("ol", {}, firsts.map((region) => html("li", {}, bound(region, "start")))),
        html("div", {}, picture), html("span"),
        html("div", { class: "axis" },
          html("span", {}, offset === 0 ? clock(activity[0].from) : "earlier"),
          html("span", {}, activity.length ? clock(activity[activity.length - 1].to) : ""))),
      note(rate === undefined
        ? `${rows}. The colour shows committed log entries; under load, many writes share one. ` +
          `Region 1 also logs the time of the cluster.${remark}`
        : `${short(rate)} entries/s in region ${firsts[y].region_id}` +
          `${perBand > 1 ? " and its neighbours" : ""}, ` +
          `from ${clock(activity[x].from)} to ${clock(activity[x].to)}.`));
  }

  /** @param {PointerEvent & {currentTarget: Element}} event */
  #point(event) {
    const { left, top, width, height } = event.currentTarget.getBoundingClientRect();
    this.#pointer = event.type === "pointerleave" ? undefined
      : { x: (event.clientX - left) / width, y: (event.clientY - top) / height };
    redraw();
  }

  /** @param {Monitor} monitor @param {Cluster} cluster */
  #table({ activity }, { regions, stores }) {
    const rates = activity[activity.length - 1]?.rates;
    /** @param {Region} region */
    const rateOf = (region) => rates?.get(region.region_id) ?? 0;
    const most = regions.reduce((high, region) => Math.max(high, rateOf(region)), 1);
    const away = new Set(stores.filter((store) => !store.reachable).map((store) => store.store_id));
    const key = typed(this.#search);
    const found = regions.filter((region) => !key || contains(region, key));
    if (this.#order === "writes") found.sort((a, b) => rateOf(b) - rateOf(a));
    const pages = Math.ceil(found.length / ROWS_PER_PAGE);
    const page = Math.max(0, Math.min(this.#page, pages - 1));
    const rows = found.slice(page * ROWS_PER_PAGE, (page + 1) * ROWS_PER_PAGE).map((region) => [
      html("b", {}, region.region_id), bound(region, "start"), bound(region, "end"),
      region.leader_store_id ? `Store ${region.leader_store_id}` : state("bad", "None"),
      members(region, away), whole(region.term),
      region.commit_index ? whole(region.commit_index) : "–",
      bar(rateOf(region) / most, rates && region.commit_index ? short(rateOf(region)) : "–"),
    ]);
    /** @param {number} to */
    const turn = (to) => {
      this.#page = to;
      redraw();
    };
    const tools = html("div", { class: "tools" },
      html("input", {
        type: "search", placeholder: "Region of a key…", "aria-label": "Find the region of a key",
        spellcheck: "false", oninput: (event) => {
          this.#search = event.target.value;
          turn(0);
        },
      }),
      choice("Order", [["keys", "By key"], ["writes", "Busiest first"]], this.#order, (order) => {
        [this.#order, this.#page] = [order, 0];
      }));
    const titles = ["Region", "From", "Before", "Leader", "Members", "#Term", "#Log index"];
    return card("regions", counted(regions.length, "region"), tools,
      rows.length ? table([...titles, "Entries/s"], rows) : empty("No such region is known."),
      pages > 1 && html("div", { class: "pager" },
        button("Previous", () => turn(page - 1), { disabled: page === 0 }),
        `Page ${page + 1} of ${pages}`,
        button("Next", () => turn(page + 1), { disabled: page === pages - 1 })));
  }
}
