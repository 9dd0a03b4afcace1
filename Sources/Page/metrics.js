// Turns two scrapes of /metrics into one point of the charts.

/** @typedef {{labels: Record<string, string>, value: number}} Series */
/** @typedef {Map<string, Map<string, Series>>} Scrape The series by name and by text of labels. */
/** @typedef {(labels: Record<string, string>) => boolean} Filter */
/**
 * The averages from `from` until `to`, in milliseconds since 1970. A latency is null if nothing was
 * measured. The first point of a page covers the whole time since the node started.
 * @typedef {{from: number, to: number, values: Record<string, number | null>,
 *   isSinceStart?: boolean}} Point
 */

/** The routes that inspect the cluster. They are left out, or the page would chart itself. */
const INSPECTION = new RegExp("^/v1/(status|stores|regions|moves|load|sizes|token|limits|" +
  "settings|locks|debug|peers|events|requests|slow-requests|quotas|indexes)");
/** The duration of these requests is no latency. */
const LASTING = /^\/v1\/(watch|changes|backup|restore)/;
/** A missing key, a conflict and a failed condition are results that clients expect. */
const EXPECTED = ["404", "409", "412"];

/** @param {string} text */
export function parseScrape(text) {
  /** @type {Scrape} */
  const scrape = new Map();
  for (const [, name, inside = "", value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
    const pairs = [...inside.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
    const labels = Object.fromEntries(pairs.map((pair) => [pair[1], pair[2]]));
    scrape.set(name, (scrape.get(name) ?? new Map()).set(inside, { labels, value: Number(value) }));
  }
  return scrape;
}

/**
 * The values of all series of a metric.
 * @param {Scrape} scrape @param {string} name
 */
export function valuesOf(scrape, name) {
  return [...(scrape.get(name)?.values() ?? [])].map((series) => series.value);
}

/** @param {Scrape} scrape @param {string} name */
export function total(scrape, name) {
  return valuesOf(scrape, name).reduce((sum, value) => sum + value, 0);
}

/** @param {Scrape} before @param {Scrape} after @param {string} name @param {Filter} filter */
function increases(before, after, name, filter) {
  return [...(after.get(name) ?? [])]
    .filter(([, series]) => filter(series.labels))
    .map(([key, { labels, value }]) =>
      ({ labels, value: value - (before.get(name)?.get(key)?.value ?? 0) }));
}

/**
 * Interpolates within a bucket, as `histogram_quantile` of Prometheus does.
 * @param {Series[]} buckets @param {number} share
 */
export function quantile(buckets, share) {
  /** @type {Map<number, number>} */
  const counts = new Map();
  for (const { labels, value } of buckets) {
    const bound = labels.le === "+Inf" ? Infinity : Number(labels.le);
    counts.set(bound, (counts.get(bound) ?? 0) + value);
  }
  const rank = share * (counts.get(Infinity) ?? 0);
  if (rank === 0) return null;
  let [lower, below] = [0, 0];
  for (const [bound, count] of [...counts].sort((a, b) => a[0] - b[0])) {
    if (bound === Infinity) break;
    if (count >= rank) return lower + ((bound - lower) * (rank - below)) / (count - below);
    [lower, below] = [bound, count];
  }
  return lower;
}

/** @type {Filter} */
function isRead({ method, route }) {
  return method === "GET" || method === "HEAD" || route === "/v1/query";
}

/** @type {Filter} */
function isForKeys({ route }) {
  return route.startsWith("/v1/") && !INSPECTION.test(route) && !LASTING.test(route);
}

/**
 * @param {Scrape} before @param {Scrape} after @param {number} from @param {number} to
 * @returns {Point}
 */
export function pointBetween(before, after, from, to) {
  /** @param {string} name @param {Filter} filter */
  const rate = (name, filter = () => true) =>
    increases(before, after, name, filter).reduce((sum, each) => sum + each.value, 0) /
    ((to - from) / 1000);
  /** @param {Filter} filter */
  const requests = (filter) =>
    rate("martlet_http_requests_total", (labels) => isForKeys(labels) && filter(labels));
  /** @param {string} wanted */
  const twoPhase = (wanted) => rate("martlet_txn_two_phase_total", (l) => l.result === wanted);
  const times = increases(before, after, "martlet_http_request_duration_seconds_bucket", isForKeys);
  const syncs = increases(before, after, "martlet_wal_fsync_duration_seconds_bucket", () => true);
  const values = {
    reads: requests(isRead),
    writes: requests((labels) => !isRead(labels)),
    failed: requests(({ code }) => code >= "500" || code === "429"),
    refused: requests(({ code }) => code[0] === "4" && code !== "429" && !EXPECTED.includes(code)),
    p50: quantile(times, 0.5),
    p99: quantile(times, 0.99),
    syncP50: quantile(syncs, 0.5),
    syncP99: quantile(syncs, 0.99),
    cores: rate("process_cpu_seconds_total"),
    memory: total(after, "process_resident_memory_bytes"),
    txns: requests(({ route }) => route === "/v1/txn"),
    commits: requests(({ route }) => route === "/v1/commit"),
    committed: twoPhase("committed"),
    notCommitted: twoPhase("not_committed"),
    unknown: twoPhase("unknown"),
    conflicts: rate("martlet_errors_total", ({ code }) => code === "txn_conflict"),
    lockWaits: rate("martlet_txn_lock_waits_total"),
    keyWaits: rate("martlet_store_latch_waits_total"),
  };
  return { from, to, values };
}
