// The frame of the page: navigation, the verdict, and the timers. A view has `draw`, which returns
// its elements from its state, and may have `load`, which fetches data beyond the monitor's.
import { Access } from "./access.js";
import { parseAddress } from "./address.js";
import { hideResult } from "./dialog.js";
import { html, patch, redraw, svg } from "./dom.js";
import { clock } from "./format.js";
import { Indexes } from "./indexes.js";
import { Keys } from "./keys/keys.js";
import { INTERVAL_MS, Monitor } from "./monitor.js";
import { Overview } from "./overview.js";
import { empty, icon, state } from "./parts.js";
import { Regions } from "./regions.js";
import { Requests } from "./requests.js";
import { account, signInCard } from "./signin.js";
import { Transactions } from "./transactions.js";

/** @typedef {import("./cluster.js").Verdict} Verdict */
/**
 * @typedef {{load?: (isRequested: boolean) => Promise<void>,
 *   draw: (monitor: Monitor, cluster: import("./cluster.js").Cluster) =>
 *     import("./dom.js").Leaf[]}} View
 */

/** @type {{name: string, title: string, open: (place: import("./address.js").Place) => View}[]} */
const VIEWS = [
  { name: "", title: "Overview", open: () => new Overview() },
  { name: "keys", title: "Keys", open: (place) => new Keys(place) },
  { name: "indexes", title: "Indexes", open: () => new Indexes() },
  { name: "regions", title: "Regions", open: () => new Regions() },
  { name: "requests", title: "Requests", open: () => new Requests() },
  { name: "transactions", title: "Transactions", open: () => new Transactions() },
  { name: "access", title: "Access", open: () => new Access() },
];
const BIRD = "M2 13C9 5 17 6 20 12L25 10L30 12L25 14C24 18 21 20 17 20C19 24 18 28 14 31" +
  "C15 26 14 23 12 21L3 26L8 20L1 19L12 16C11 13 7 12 2 13z";

const monitor = new Monitor();
let current = VIEWS[0];
/** @type {View} */
let view = new Overview();
let isDrawPending = false;

/** @param {string} id */
function element(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

function bird() {
  const props = { viewBox: "0 0 32 32", fill: "#3b76e0", "aria-hidden": "true" };
  return svg("svg", props, svg("path", { d: BIRD }));
}

function header() {
  const { cluster, failure, seenAt } = monitor;
  return html("div", {},
    html("h1", {}, bird(), "Martlet", html("span", {}, cluster?.name)),
    html("nav", { "aria-label": "Views" }, VIEWS.map(({ name, title }) =>
      html("a", { href: `#/${name}`, "aria-current": name === current.name && "page" }, title))),
    cluster && html("p", { title: `Revision ${cluster.status.revision}` }, failure
      ? state("bad", `Last seen ${clock(seenAt)}`)
      : `Store ${cluster.status.store_id} · version ${cluster.status.version}`),
    account(monitor.denial === "unauthenticated" ? undefined : monitor.caller));
}

/** Why the current view is refused, if it is. The keys need no role. */
function denial() {
  const lacksOnlyRole = monitor.denial === "permission_denied";
  return lacksOnlyRole && view instanceof Keys ? undefined : monitor.denial;
}

function content() {
  const { cluster, verdict } = monitor;
  const refusal = denial();
  if (refusal) return signInCard(refusal);
  if (monitor.denial && view instanceof Keys) return view.draw();
  // A node whose copy of the tokens is old refuses the list of regions, but not the events.
  if (!cluster && verdict && view instanceof Overview) return view.events.draw([]);
  return cluster ? view.draw(monitor, cluster) : !verdict && empty("Loading…");
}

/** @param {Verdict} verdict */
function banner({ level, text, next }) {
  return html("div", { class: `verdict ${level}` }, icon(level),
    html("div", {}, html("strong", {}, text), html("p", {}, next)));
}

function draw() {
  isDrawPending = false;
  const { cluster, verdict } = monitor;
  const isTroubled = verdict !== undefined && verdict.level !== "good";
  document.title = [isTroubled && verdict.text, current.title, cluster?.name, "Martlet"]
    .filter(Boolean).join(" · ");
  patch(element("header"), header());
  patch(element("main"),
    html("div", { id: "verdict", role: "status" },
      verdict && (isTroubled || current === VIEWS[0]) && banner(verdict)),
    html("div", { class: "stack", "data-identity": current.name }, content()));
}

/** @param {boolean} isRequested */
async function loadView(isRequested) {
  if (!denial()) await view.load?.(isRequested);
  redraw();
}

function navigate() {
  const address = parseAddress(location.hash);
  const wanted = VIEWS.find((each) => each.name === address.view) ?? VIEWS[0];
  if (wanted === current && view instanceof Keys) view.go(address.place);
  else {
    [current, view] = [wanted, wanted.open(address.place)];
    hideResult();
  }
  redraw();
  loadView(true);
}

/**
 * Runs a task again and again, never twice at a time, and not while the tab is hidden.
 * @param {() => Promise<void>} task
 */
function repeat(task) {
  const run = async () => {
    if (document.hidden) {
      document.addEventListener("visibilitychange", run, { once: true });
      return;
    }
    try {
      await task();
    } finally {
      setTimeout(run, INTERVAL_MS);
    }
  };
  return run;
}

window.addEventListener("redraw", () => {
  if (!isDrawPending) requestAnimationFrame(draw);
  isDrawPending = true;
});
window.addEventListener("reload", () => {
  redraw();
  loadView(true);
});
window.addEventListener("unauthenticated", () => {
  monitor.denial = "unauthenticated";
  redraw();
});
window.addEventListener("pagehide", () => monitor.save());
window.addEventListener("hashchange", navigate);
element("icon").setAttribute("href",
  `data:image/svg+xml,${encodeURIComponent(new XMLSerializer().serializeToString(bird()))}`);
navigate();
// The loops are separate, so that a view that waits for a leader does not delay the verdict.
// The load is requested only after a first report.
repeat(() => monitor.poll().then(redraw))().then(repeat(() => monitor.pollLoad().then(redraw)));
setTimeout(repeat(() => loadView(false)), INTERVAL_MS);
