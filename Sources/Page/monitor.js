// Polls the node, and remembers what it has seen. That history is in the browser and is bounded.
// All of these requests work without a majority.
import { hasCode, hasToken, messageOf, request, requestText } from "./api.js";
import { changesBetween, verdictOn } from "./cluster.js";
import { parseScrape, pointBetween, total } from "./metrics.js";

/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {import("./cluster.js").Region} Region */
/** @typedef {import("./metrics.js").Scrape} Scrape */
/**
 * @typedef {{time: number, reads: Map<string, number>, writes: Map<string, number>,
 *   bytes: Map<string, number>}} Activity
 * @typedef {{region_id: string, reads: number, writes: number}} Counts
 * @typedef {Counts & {space: import("./api.js").Space, range?: boolean}} BusyKey
 * @typedef {{name: string, token?: string, requests: number, work: number}} Caller
 * @typedef {{seconds: number, regions: Counts[], keys: BusyKey[], tokens: Caller[],
 *   clients: Caller[], subjects?: Caller[], missing_stores: string[]}} Load
 */

export const INTERVAL_MS = 2000;
const HISTORY_MS = 3600 * 1000;
const EVENTS_MAX = 100;
/** The name of the charts and events in the tab's storage, where they outlast a reload. */
const HISTORY_ITEM = `history ${location.pathname}`;
/** The columns of the heat map, and the values in all of them together. */
export const ACTIVITY_COLUMNS_MAX = 90;
const ACTIVITY_VALUES_MAX = 400000;
const BUSY_KEYS_MAX = 100;
/** The page shows the first 40,000 regions. One store has at most 16,384. */
const REGIONS_PER_PAGE = 1000;
const REGION_PAGES_MAX = 40;

async function loadRegions() {
  /** @type {Region[]} */
  const regions = [];
  let cursor;
  for (let count = 0; count < REGION_PAGES_MAX; count++) {
    /** @type {{regions: Region[], system_region?: Region, next_cursor?: string}} */
    const page = await request("GET", "v1/regions", { limit: REGIONS_PER_PAGE, cursor });
    regions.push(...page.regions);
    if (page.system_region) regions.push(page.system_region);
    cursor = page.next_cursor;
    if (!cursor) break;
  }
  return regions;
}

/**
 * Another node or another program may answer at the same address after a reload.
 * @param {Cluster} cluster
 */
function sourceOf({ name, status }) {
  return `${name} ${status.store_id} ${status.revision}`;
}

export class Monitor {
  /**
   * The last report; it stays while the node does not respond.
   * @type {Cluster | undefined}
   */
  cluster;
  /** @type {Scrape} */
  scrape = new Map();
  /** The time of `cluster` and `scrape`. */
  seenAt = 0;
  /** Why the last poll failed; empty if it did not. */
  failure = "";
  /**
   * Why the node refuses the polls. They end then, because each refusal is a line of its log.
   * @type {"unauthenticated" | "permission_denied" | undefined}
   */
  denial;
  /** @type {{name?: string, subject?: string} | undefined} Who has signed in. */
  caller;
  /** @type {import("./metrics.js").Point[]} */
  points = [];
  /**
   * The newest first.
   * @type {(import("./cluster.js").Change & {time: number})[]}
   */
  events = [];
  /**
   * Rates and sizes by region, without the zeros.
   * @type {Activity[]}
   */
  activity = [];
  /** @type {Load | undefined} */
  load;
  /** Why there is no load; empty if there is one. */
  loadFailure = "";
  /** The columns share it until the regions are loaded again. */
  #sizes = new Map();
  #pollsUntilRegions = 0;

  /** @returns {import("./cluster.js").Verdict | undefined} */
  get verdict() {
    if (this.denial) return undefined;
    if (!this.failure) return this.cluster && verdictOn(this.cluster);
    const next = `${this.failure} The page keeps trying; the other nodes serve it too.`;
    return { level: "bad", text: "This node cannot be reached.", next };
  }

  async poll() {
    if (this.denial) return;
    let answers;
    try {
      if (hasToken()) this.caller ??= await request("GET", "v1/token");
      answers = await Promise.all([
        request("GET", "v1/status"),
        request("GET", "v1/stores"),
        requestText("GET", "metrics").then((text) => ({ text, time: Date.now() })),
        this.#pollsUntilRegions > 0 ? undefined : loadRegions(),
      ]);
    } catch (error) {
      if (hasCode(error, "permission_denied")) this.denial ??= "permission_denied";
      if (this.denial) return;
      if (!this.failure) this.#record([{ level: "bad", text: "This node stopped responding" }]);
      this.failure = messageOf(error);
      this.#pollsUntilRegions = 0;
      return;
    }
    if (this.failure) this.#record([{ level: "good", text: "This node responds again" }]);
    this.failure = "";
    const [status, { cluster_name: name, stores, ...placement }, { text, time }, loaded] = answers;
    const scrape = parseScrape(text);
    const regions = loaded ?? this.cluster?.regions ?? [];
    const isDiskSlow = total(scrape, "martlet_store_disk_slow") > 0;
    this.#advance({ name, status, stores, regions, placement, isDiskSlow }, scrape, time);
    // On average one page of regions per poll, however many there are.
    if (loaded) this.#pollsUntilRegions = Math.ceil(loaded.length / REGIONS_PER_PAGE);
    this.#pollsUntilRegions -= 1;
  }

  /** @param {Cluster} cluster @param {Scrape} scrape @param {number} now */
  #advance(cluster, scrape, now) {
    const before = this.cluster;
    if (before) this.#record(changesBetween(before, cluster));
    else this.#restore(cluster);
    // A restart resets the counters, and a clock that was set back gives no rate.
    const isContinued = before?.status.started_at === cluster.status.started_at;
    if (isContinued && now > this.seenAt) {
      this.points.push(pointBetween(this.scrape, scrape, this.seenAt, now));
    }
    this.points = this.points.filter((point) => point.to > now - HISTORY_MS && point.to <= now);
    if (!this.points.length) {
      // All counters were 0 at the start, so one scrape is enough for their averages since then.
      const start = now - 1000 * Math.max(1, cluster.status.uptime_seconds);
      this.points.push({ ...pointBetween(new Map(), scrape, start, now), isSinceStart: true });
    }
    if (before?.regions !== cluster.regions) {
      this.#sizes = new Map(cluster.regions.map((region) => [region.region_id, region.bytes ?? 0]));
    }
    [this.cluster, this.scrape, this.seenAt] = [cluster, scrape, now];
  }

  /** Keeps the charts and events for the next page of this tab. */
  save() {
    if (!this.cluster) return;
    const history = { source: sourceOf(this.cluster), points: this.points, events: this.events };
    try {
      sessionStorage.setItem(HISTORY_ITEM, JSON.stringify(history));
    } catch {
      // Without storage, the next page begins new charts.
    }
  }

  /** @param {Cluster} cluster */
  #restore(cluster) {
    try {
      const { source, points, events } = JSON.parse(sessionStorage.getItem(HISTORY_ITEM) ?? "{}");
      if (source === sourceOf(cluster)) [this.points, this.events] = [points, events];
    } catch {
      // As in `save`.
    }
  }

  /** It is separate from `poll`, because it waits for stores that are down. */
  async pollLoad() {
    // A node that refuses the other polls would refuse this one too.
    if (!this.cluster || this.denial) return;
    /** @type {Load} */
    let load;
    try {
      load = await request("GET", "v1/load", { limit: BUSY_KEYS_MAX });
    } catch (error) {
      [this.load, this.loadFailure] = [undefined, messageOf(error)];
      return;
    }
    [this.load, this.loadFailure] = [load, ""];
    /** @param {"reads" | "writes"} name */
    const rates = (name) => new Map(load.regions.filter((region) => region[name] > 0)
      .map((region) => [region.region_id, region[name] / load.seconds]));
    this.activity.push(
      { time: Date.now(), reads: rates("reads"), writes: rates("writes"), bytes: this.#sizes });
    let kept = 0;
    this.activity = this.activity.slice(-ACTIVITY_COLUMNS_MAX).reverse()
      .filter(({ reads, writes, bytes }, index, all) => {
        kept += reads.size + writes.size + (bytes === all[index - 1]?.bytes ? 0 : bytes.size);
        return kept <= ACTIVITY_VALUES_MAX;
      }).reverse();
  }

  /** @param {import("./cluster.js").Change[]} changes */
  #record(changes) {
    const stamped = changes.map((change) => ({ ...change, time: Date.now() }));
    this.events = [...stamped.reverse(), ...this.events].slice(0, EVENTS_MAX);
  }
}
