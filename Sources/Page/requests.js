// Who causes the load, which requests run now, and where the slow ones have spent their time.
import { messageOf, request } from "./api.js";
import { field, shown } from "./bytes.js";
import { openDialog, showResult } from "./dialog.js";
import { html, svg } from "./dom.js";
import { clock, latency, named, short, whole } from "./format.js";
import { bar, button, caller, card, empty, note, notice, table } from "./parts.js";

/**
 * @typedef {{id: string, request_id: string, store_id: string, started_at: string, method: string,
 *   route: string, token?: string, client?: string, duration_ms: number, work: number,
 *   phases_ms: Record<string, number>, region_id?: string, region_store_id?: string,
 *   status?: number, subject?: string}} Entry
 * @typedef {{requests: Entry[], missing_stores: string[], failure?: string}} List
 */

const [REQUESTS_LISTED, CALLERS_LISTED] = [100, 10];
/** The polls of pages, which would otherwise always be among the running requests. */
const POLLS = /^GET \/(metrics|v1\/(requests|slow-requests|events|load|stores|regions))$/;
/**
 * The colour of each phase, and what a request waits for in it.
 * @type {Record<string, [string, string]>}
 */
const PHASES = {
  throttle: ["warning", "the limit of its token"],
  retry: ["warning", "a leader"],
  network: ["good", "the link to the leader"],
  queue: ["tone-first", "a batch or a reader thread"],
  lock: ["bad", "a key that another request holds; see Transactions"],
  timestamp: ["good", "region 1"],
  read: ["tone-first", "its keys to be read"],
  sync: ["tone-second", "the disk of the leader"],
  replicate: ["good", "the disks of the followers, or the links to them"],
  apply: ["tone-second", "the storage engine"],
  idle: ["tone-zero", "changes, or its client"],
  other: ["neutral", "a processor, or a call that has no reply"],
};

/** @param {string} path @returns {Promise<List>} */
function loadList(path) {
  return request("GET", path, { limit: REQUESTS_LISTED })
    .catch((error) => ({ requests: [], missing_stores: [], failure: messageOf(error) }));
}

/** @param {Entry} entry */
function longestPhase({ phases_ms: phases }) {
  return Object.keys(phases).sort((a, b) => phases[b] - phases[a])[0] ?? "other";
}

/** @param {Entry} entry */
function phaseBar(entry) {
  const phases = Object.entries(entry.phases_ms);
  let start = 0;
  const pieces = phases.map(([name, ms]) => {
    const [x, width] = [start, (100 * ms) / (entry.duration_ms || 1)];
    start += width;
    return svg("rect",
      { class: PHASES[name]?.[0], x: `${x}%`, width: `${width}%`, height: "100%" });
  });
  const title = phases.map(([name, ms]) => `${name} ${latency(ms / 1000)}`).join(", ");
  return html("span", { class: "bar phases", title },
    svg("svg", { role: "img", "aria-label": title }, pieces),
    html("span", {}, longestPhase(entry)));
}

const TITLES = ["Started", "Request", "Key", "Caller", "#Time", "Mostly", "Where", "#Work"];

/** @param {Entry} entry */
function cellsOf(entry) {
  const key = shown(field(entry, "key"));
  const store = `store ${entry.region_store_id ?? entry.store_id}`;
  return [
    clock(entry.started_at),
    html("code", { title: `${entry.request_id} at store ${entry.store_id}` },
      `${entry.method} ${entry.route}`),
    html("span", { class: "bound", title: key }, html("code", {}, key)),
    caller(entry),
    latency(entry.duration_ms / 1000), phaseBar(entry),
    entry.region_id ? `${store}, region ${entry.region_id}` : store, whole(entry.work),
  ];
}

/** @param {Entry} entry */
function openCancellation(entry) {
  openDialog({
    title: "Cancel this request?", action: "Cancel the request", isDestructive: true,
    content: [
      html("p", {},
        html("code", {}, `${entry.method} ${entry.route} ${shown(field(entry, "key"))}`)),
      note("Its client gets an error. A write that is already in the log may still take effect."),
    ],
    submit: async () => {
      await request("DELETE", `v1/requests/${encodeURIComponent(entry.id)}`);
      showResult("Cancelled the request");
    },
  });
}

/**
 * @param {List | undefined} list @param {string} none the text for an empty list
 * @param {string} title of the last column @param {(entry: Entry) => import("./dom.js").Child} last
 */
function listing(list, none, title, last) {
  if (!list) return empty("Loading…");
  if (list.failure) return notice("bad", list.failure);
  const rows = list.requests.map((entry) => [...cellsOf(entry), last(entry)]);
  const phases = [...new Set(list.requests.map(longestPhase))].filter((name) => PHASES[name]);
  return [
    rows.length ? table([...TITLES, title], rows) : empty(none),
    phases.length > 0 &&
      note(phases.flatMap((name) => [html("b", {}, name), ` waits for ${PHASES[name][1]}. `])),
    list.missing_stores.length > 0 &&
      note(`No answer from ${named("store", list.missing_stores)}.`),
  ];
}

/**
 * @param {import("./monitor.js").Monitor} monitor @param {"tokens" | "clients" | "subjects"} kind
 */
function callers({ load, loadFailure }, kind) {
  if (!load) return empty(loadFailure || "Loading…");
  const all = load[kind] ?? [];
  if (!all.length) {
    return empty(`No requests${kind === "tokens" ? " with a token" : ""} in ${load.seconds} s.`);
  }
  const total = all.reduce((sum, { work }) => sum + work, 0);
  return table(["Name", "#Requests/s", "Work/s"], all.slice(0, CALLERS_LISTED).map((each) => [
    kind === "subjects" ? caller({ ...each, subject: each.name }) : html("code", {}, each.name),
    short(each.requests / load.seconds),
    bar(each.work / total, short(each.work / load.seconds)),
  ]));
}

export class Requests {
  /** @type {List | undefined} */
  #running;
  /** @type {List | undefined} */
  #slow;

  async load() {
    const [running, slow] = await Promise.all(["v1/requests", "v1/slow-requests"].map(loadList));
    running.requests =
      running.requests.filter((each) => !POLLS.test(`${each.method} ${each.route}`));
    [this.#running, this.#slow] = [running, slow];
  }

  /** @param {import("./monitor.js").Monitor} monitor */
  draw(monitor) {
    return [
      html("div", { class: "halves callers" },
        card("by-token", "Tokens", null, callers(monitor, "tokens")),
        card("by-client", "Addresses", null, callers(monitor, "clients")),
        Boolean(monitor.load?.subjects?.length) &&
          card("by-subject", "Subjects", null, callers(monitor, "subjects"))),
      card("slow", "Slow requests", null,
        listing(this.#slow, "No request has been slow.", "#Status", (entry) => `${entry.status}`)),
      card("running", "Running requests", null,
        listing(this.#running, "No request is running.", "#",
          (entry) => button("Cancel", () => openCancellation(entry), { class: "risky" }))),
    ];
  }
}
