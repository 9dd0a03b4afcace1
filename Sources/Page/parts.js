// The elements that several views use.
import { html, redraw, svg } from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {"good" | "warning" | "bad" | "neutral"} Level */

/** Each level has a shape of its own, so that colour is never the only sign. */
const SHAPES = {
  good: "M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1M5 8.2l2.1 2.1L11 6",
  warning: "M8 1.8 15 14H1zM8 6.5v3.2M8 11.8v.1",
  bad: "M5 1h6l4 4v6l-4 4H5l-4-4V5zM5.7 5.7l4.6 4.6M10.3 5.7l-4.6 4.6",
  neutral: "M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1M8 7.5v4M8 4.8v.1",
  folder: "M1.5 3h4.5l1.5 2h7v8h-13z",
  key: "M3.5 1.5h6l3 3v10h-9zM6 8h4M6 11h4",
};

/** @param {keyof typeof SHAPES} name */
export function icon(name) {
  const props = { class: `icon ${name}`, viewBox: "0 0 16 16", "aria-hidden": "true" };
  return svg("svg", props, svg("path", { d: SHAPES[name] }));
}

/** @param {Level} level @param {string} text */
export function state(level, text) {
  return html("span", { class: "state" }, icon(level), text);
}

/** @param {Level} level @param {Child[]} content */
export function notice(level, ...content) {
  return html("p", { class: `notice ${level}` }, icon(level), html("span", {}, ...content));
}

/** @param {Child[]} content */
export function note(...content) {
  return html("p", { class: "note" }, ...content);
}

/** @param {Child[]} content */
export function empty(...content) {
  return html("p", { class: "empty" }, ...content);
}

/** @param {string} text @param {() => unknown} onclick @param {import("./dom.js").Props} props */
export function button(text, onclick, props = {}) {
  return html("button", { type: "button", onclick, ...props }, text);
}

/** @param {string} id @param {Child} title @param {Child} tools @param {Child[]} content */
export function card(id, title, tools, ...content) {
  const head = html("div", { class: "head" }, html("h2", {}, title), tools);
  return html("section", { class: "card", id }, head, ...content);
}

/**
 * Buttons of which one is pressed.
 * @template T
 * @param {string} label @param {[T, string][]} options @param {T} chosen
 * @param {(value: T) => void} choose
 */
export function choice(label, options, chosen, choose) {
  const buttons = options.map(([value, text]) => button(text, () => {
    choose(value);
    redraw();
  }, { "aria-pressed": String(value === chosen) }));
  return html("div", { class: "choice", role: "group", "aria-label": label }, buttons);
}

/**
 * A title that begins with `#` marks a column of numbers.
 * @param {string[]} titles @param {Child[][]} rows
 */
export function table(titles, rows) {
  const kinds = titles.map((title) => (title.startsWith("#") ? "number" : undefined));
  const heads = titles.map((title, column) =>
    html("th", { scope: "col", class: kinds[column] }, title.replace("#", "")));
  const lines = rows.map((cells) =>
    html("tr", {}, cells.map((cell, column) => html("td", { class: kinds[column] }, cell))));
  return html("div", { class: "scroll" },
    html("table", {}, html("thead", {}, html("tr", {}, heads)), html("tbody", {}, lines)));
}

/** @param {{token?: string, subject?: string, client?: string}} sender */
export function caller({ token, subject, client }) {
  return html("div", {}, [token, client].filter(Boolean).join(" · ") || "–",
    subject && html("span", { class: "bound", title: subject }, html("code", {}, subject)));
}

/** @param {[string, Child][]} pairs */
export function facts(pairs) {
  return html("dl", { class: "facts" }, pairs.map(([name, value]) =>
    html("div", {}, html("dt", {}, name), html("dd", {}, value))));
}

/**
 * A bar beside the text that states its value.
 * @param {number} share @param {string} text
 */
export function bar(share, text) {
  const width = `${(100 * Math.min(1, share || 0)).toFixed(1)}%`;
  return html("span", { class: "bar" }, html("span", {}, text),
    svg("svg", { "aria-hidden": "true" }, svg("rect", { width, height: "100%" })));
}
