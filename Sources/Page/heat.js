// The heat map: the regions in key order from top to bottom, and time from left to right.
import { field, shown } from "./bytes.js";
import { html, redraw, svg } from "./dom.js";
import { clock, short, size } from "./format.js";
import { ACTIVITY_COLUMNS_MAX } from "./monitor.js";
import { card, choice, note } from "./parts.js";

/** @typedef {import("./cluster.js").Region} Region */
/** @typedef {"reads" | "writes" | "bytes"} Measure */

/** With more regions than this, neighbours share a row. */
const BANDS_MAX = 24;
/** The heat map of a new page has this many columns, which narrow as more arrive. */
const COLUMNS_MIN = 15;
/** The number of colours, as in page.css. */
const SHADES = 6;
/** @type {[Measure, string][]} */
export const MEASURES = [["writes", "Writes"], ["reads", "Reads"], ["bytes", "Size"]];

/** @param {Region} region @param {"start" | "end"} side */
export function bound(region, side) {
  if (region.system) return html("span", { class: "faint" }, side === "start" ? "system" : "–");
  const space = region[side === "start" ? "start_space" : "end_space"];
  if (!space) return html("span", { class: "faint" }, side === "start" ? "first key" : "last key");
  const key = shown(field(region, side));
  return html("span", { class: "bound", title: key },
    html("span", { class: "tag" }, space), html("code", {}, key));
}

export class HeatMap {
  /** @type {Measure} */
  #measure = "writes";
  /**
   * The position of the pointer in the picture.
   * @type {{x: number, y: number} | undefined}
   */
  #pointer;

  /** @param {import("./monitor.js").Activity[]} activity @param {Region[]} regions */
  draw(activity, regions) {
    const perBand = Math.ceil(regions.length / BANDS_MAX);
    const firsts = regions.filter((_, index) => index % perBand === 0);
    const bandOf = new Map(regions.map((r, index) => [r.region_id, Math.floor(index / perBand)]));
    const cells = activity.map((moment) => {
      const column = firsts.map(() => 0);
      for (const [id, value] of moment[this.#measure]) {
        const band = bandOf.get(id);
        if (band !== undefined) column[band] += value;
      }
      return column;
    });
    const most = Math.max(1, ...cells.flat());
    const width = Math.min(ACTIVITY_COLUMNS_MAX, Math.max(COLUMNS_MIN, cells.length));
    const offset = width - cells.length;
    const paths = Array.from({ length: SHADES + 1 }, () => "");
    cells.forEach((column, x) => column.forEach((value, y) => {
      paths[Math.ceil(SHADES * Math.sqrt(value / most))] += `M${offset + x} ${y + 0.05}h1v.9h-1z`;
    }));
    const x = Math.floor((this.#pointer?.x ?? -1) * width) - offset;
    const y = Math.floor((this.#pointer?.y ?? -1) * firsts.length);
    const value = cells[x]?.[y];
    const picture = svg("svg", {
      viewBox: `0 0 ${width} ${firsts.length}`, preserveAspectRatio: "none", role: "img",
      "aria-label": `The ${this.#measure} by region and time. The table has the newest values.`,
      onpointermove: (event) => this.#point(event), onpointerleave: (event) => this.#point(event),
    }, paths.map((d, shade) => svg("path", { class: `shade-${shade}`, d })),
    value !== undefined && svg("path", { class: "cursor", d: `M${offset + x} ${y}h1v1h-1z` }));
    const rows = perBand > 1 ? `Each row has ${perBand} regions` : "Each row is a region";
    return card("heat", "Key ranges over time", this.#tools(most),
      html("div", { class: firsts.length > 8 ? "heat dense" : "heat" },
        html("ol", {}, firsts.map((region) => html("li", {}, bound(region, "start")))),
        html("div", {}, picture), html("span"),
        html("div", { class: "axis" },
          html("span", {}, offset === 0 ? clock(activity[0].time) : "earlier"),
          html("span", {}, activity.length ? clock(activity[activity.length - 1].time) : ""))),
      note(value === undefined ? `${rows}. Point at the map to read a value.`
        : `${this.#text(value)} in region ${firsts[y].region_id}` +
          `${perBand > 1 ? " and its neighbours" : ""} at ${clock(activity[x].time)}.`));
  }

  /** @param {number} value */
  #text(value) {
    return this.#measure === "bytes" ? size(value) : `${short(value)} ${this.#measure}/s`;
  }

  /** @param {number} most */
  #tools(most) {
    const swatches = Array.from({ length: SHADES + 1 }, (_, shade) =>
      svg("path", { class: `shade-${shade}`, d: `M${shade} 0h1v1h-1z` }));
    return html("div", { class: "tools" },
      html("span", { class: "scale" },
        "0", svg("svg", { viewBox: `0 0 ${SHADES + 1} 1` }, swatches), this.#text(most)),
      choice("Measure", MEASURES, this.#measure, (measure) => {
        this.#measure = measure;
      }));
  }

  /** @param {PointerEvent & {currentTarget: Element}} event */
  #point(event) {
    const { left, top, width, height } = event.currentTarget.getBoundingClientRect();
    this.#pointer = event.type === "pointerleave" ? undefined
      : { x: (event.clientX - left) / width, y: (event.clientY - top) / height };
    redraw();
  }
}
