// Line charts of the monitor's points. All charts share one period and one cursor.
import { html, redraw, svg } from "./dom.js";
import { clock, latency, short, size } from "./format.js";
import { choice, note } from "./parts.js";

/** @typedef {import("./metrics.js").Point} Point */
/** @typedef {{name: string, label: string, tone: string}} Line */
/** @typedef {{title: string, unit: keyof typeof UNITS, lines: Line[]}} Chart */

const [WIDTH, HEIGHT] = [600, 100];
/** More points than this are combined, because a chart has no pixels for them. */
const POINTS_MAX = 200;
/** A new page shows this period, and then as much as it has seen. */
const SPAN_MIN_MS = 30 * 1000;
/** @type {[number, string][]} */
const PERIODS = [[60000, "1 min"], [600000, "10 min"], [3600000, "1 hour"]];
/** `least` is the lowest top of the axis. Combined latencies keep their peak. */
const UNITS = {
  rate: { format: (/** @type {number} */ value) => `${short(value)}/s`, least: 1, isPeak: false },
  seconds: { format: latency, least: 0.001, isPeak: true },
  cores: { format: (/** @type {number} */ value) => `${short(value * 100)} %`, least: 0.1,
    isPeak: false },
  bytes: { format: size, least: 1024, isPeak: false },
};

let periodMs = PERIODS[1][0];
/**
 * The position of the pointer in any chart, from 0 to 1.
 * @type {number | undefined}
 */
let cursor;

/**
 * A round number that is at least `value`.
 * @param {number} value @param {Chart["unit"]} unit
 */
function axisTop(value, unit) {
  if (unit === "bytes") return 2 ** Math.ceil(Math.log2(value));
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 3, 4, 6, 8].find((step) => step * power >= value) ?? 10);
}

/**
 * The values of one line, in runs without interruption.
 * @param {Point[]} points @param {string} name @param {number} stepMs @param {boolean} isPeak
 */
function runsOf(points, name, stepMs, isPeak) {
  /** @type {{from: number, to: number, value: number}[][]} */
  const runs = [];
  for (const { from, to, values } of points) {
    const value = values[name];
    if (value === null) continue;
    const run = runs[runs.length - 1];
    const last = run?.[run.length - 1];
    const isFirstMeasured = points[0].isSinceStart && from === points[0].to;
    if (last?.to !== from || isFirstMeasured) runs.push([{ from, to, value }]);
    else if (Math.floor(last.to / stepMs) !== Math.floor(to / stepMs)) {
      run.push({ from, to, value });
    } else {
      const sum = last.value * (from - last.from) + value * (to - from);
      last.value = isPeak ? Math.max(last.value, value) : sum / (to - last.from);
      last.to = to;
    }
  }
  return runs;
}

/** @param {Chart} chart @param {Point[]} points @param {number} start @param {number} end */
function plot({ title, unit, lines }, points, start, end) {
  const { format, least, isPeak } = UNITS[unit];
  const runs = lines.map(({ name }) => runsOf(points, name, (end - start) / POINTS_MAX, isPeak));
  const top = axisTop(Math.max(least, ...runs.flat(2).map((each) => each.value * 1.05)), unit);
  /** @param {number} time */
  const x = (time) => (WIDTH * Math.max(0, (time - start) / (end - start))).toFixed(1);
  /** @param {number} value */
  const y = (value) => (HEIGHT * (1 - value / top)).toFixed(1);
  const shapes = lines.map(({ tone }, index) => {
    let [line, area] = ["", ""];
    for (const run of runs[index]) {
      const [first, last] = [run[0], run[run.length - 1]];
      // An average over a long time, in which the tab was hidden, is drawn level.
      const steps = run.map(({ from, to, value }) => (to - from > (end - start) / 8
        ? `L${x(from)} ${y(value)}H${x(to)}` : `L${x(to)} ${y(value)}`));
      const path = `M${x(first.from)} ${y(first.value)}${steps.join("")}`;
      line += path;
      area += `${path}L${x(last.to)} ${HEIGHT}H${x(first.from)}z`;
    }
    // Red along the axis would look like a problem.
    const isZero = runs[index].every((run) => run.every(({ value }) => value === 0));
    return svg("g", { class: `tone-${isZero ? "zero" : tone} line-${index}` },
      svg("path", { class: "area", d: area }), svg("path", { class: "line", d: line }));
  });
  const grid = [0, HEIGHT / 2, HEIGHT].map((level) => `M0 ${level}H${WIDTH}`).join("");
  const mark = cursor === undefined ? "" : `M${cursor * WIDTH} 0V${HEIGHT}`;
  const opened = points[0]?.isSinceStart ? points[0].to : start;
  const picture = svg("svg", {
    viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img",
    "aria-label": `${title} since ${clock(start)}`,
    onpointermove: moveCursor, onpointerleave: moveCursor,
  }, svg("path", { class: "grid", d: grid }), shapes.reverse(),
  svg("rect", { class: "veil", y: -2, height: HEIGHT + 4, width: x(opened) }),
  svg("path", { class: "cursor", d: mark }));
  return html("div", { class: "plot" }, html("span", { class: "top" }, format(top)), picture);
}

/** @param {PointerEvent & {currentTarget: Element}} event */
function moveCursor(event) {
  const box = event.currentTarget.getBoundingClientRect();
  cursor = event.type === "pointerleave" ? undefined : (event.clientX - box.left) / box.width;
  redraw();
}

/** @param {string} title @param {Chart[]} list @param {import("./monitor.js").Monitor} monitor */
export function charts(title, list, monitor) {
  const end = monitor.failure ? Date.now() : monitor.seenAt;
  const seen = end - (monitor.points.find((point) => !point.isSinceStart)?.from ?? end);
  const start = end - Math.min(periodMs, Math.max(SPAN_MIN_MS, seen));
  const points = monitor.points.filter((point) => point.to > start);
  const time = start + (cursor ?? 1) * (end - start);
  const current = points.find((point) => point.from < time && time <= point.to);
  const figures = list.map((chart) => {
    const legend = chart.lines.map(({ name, label, tone }, index) => {
      const value = current?.values[name] ?? null;
      return html("div", { class: `tone-${tone} line-${index}`, "data-line": name },
        html("dt", {}, label),
        html("dd", {}, value === null ? "–" : UNITS[chart.unit].format(value)));
    });
    return html("figure", { class: "card chart" },
      html("figcaption", {}, chart.title), html("dl", { class: "legend" }, legend),
      plot(chart, points, start, end),
      html("div", { class: "axis" },
        html("span", {}, clock(start)), html("span", {}, clock(time))));
  });
  const periods = choice("Longest period", PERIODS, periodMs, (chosen) => (periodMs = chosen));
  const remark = points[0]?.isSinceStart &&
    "Pale lines are averages from the node's start until this page opened.";
  return html("section", {},
    html("div", { class: "head" }, html("h2", {}, title), note(remark), periods),
    html("div", { class: "charts" }, figures));
}
