// Polls the node, and remembers what it has seen. The history is in the browser and is bounded;
// the node keeps none. All of these requests work without a majority.
import { hasCode, messageOf, request, requestText } from "./api.js";
import { changesBetween, verdictOn } from "./cluster.js";
import { parseScrape, pointBetween, total } from "./metrics.js";

/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {import("./cluster.js").Region} Region */
/** @typedef {import("./metrics.js").Scrape} Scrape */
/** @typedef {{from: number, to: number, rates: Map<string, number>}} Activity */

export const INTERVAL_MS = 2000;
const HISTORY_MS = 3600 * 1000;
const EVENTS_MAX = 100;
/** The columns of the heat map, and the rates in all of them together. */
export const ACTIVITY_COLUMNS_MAX = 90;
const ACTIVITY_RATES_MAX = 200000;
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
  /** @type {import("./metrics.js").Point[]} */
  points = [];
  /**
   * The newest first.
   * @type {(import("./cluster.js").Change & {time: number})[]}
   */
  events = [];
  /**
   * Committed log entries per second by region, without the zeros.
   * @type {Activity[]}
   */
  activity = [];
  #regionsSeenAt = 0;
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
    // A restart resets the counters, and a clock that was set back gives no rate.
    const isContinued = before?.status.started_at === cluster.status.started_at;
    if (isContinued && now > this.seenAt) {
      this.points.push(pointBetween(this.scrape, scrape, this.seenAt, now));
    }
    this.points = this.points.filter((point) => point.to > now - HISTORY_MS && point.to <= now);
    if (before?.regions !== cluster.regions) {
      if (before && isContinued && now > this.#regionsSeenAt) {
        this.#measure(before.regions, cluster.regions, now);
      }
      this.#regionsSeenAt = now;
    }
    [this.cluster, this.scrape, this.seenAt] = [cluster, scrape, now];
  }

  /** @param {Region[]} before @param {Region[]} after @param {number} now */
  #measure(before, after, now) {
    const indexes = new Map(before.map((region) => [region.region_id, region.commit_index]));
    const seconds = (now - this.#regionsSeenAt) / 1000;
    const rates = new Map();
    for (const { region_id: id, commit_index: index } of after) {
      const growth = index - (indexes.get(id) || index);
      if (growth > 0) rates.set(id, growth / seconds);
    }
    this.activity.push({ from: this.#regionsSeenAt, to: now, rates });
    let kept = 0;
    this.activity = this.activity.slice(-ACTIVITY_COLUMNS_MAX).reverse()
      .filter((column) => (kept += column.rates.size) <= ACTIVITY_RATES_MAX).reverse();
  }

  /** @param {import("./cluster.js").Change[]} changes */
  #record(changes) {
    const stamped = changes.map((change) => ({ ...change, time: Date.now() }));
    this.events = [...stamped.reverse(), ...this.events].slice(0, EVENTS_MAX);
  }
}
