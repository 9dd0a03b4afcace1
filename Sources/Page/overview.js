// The first view: the totals of the cluster, its stores and events, and the load of this node.
import { charts } from "./charts.js";
import { spareVoters } from "./cluster.js";
import { html } from "./dom.js";
import { Events } from "./events.js";
import { capitalised, duration, estimate, latency, named, short, size, whole } from "./format.js";
import { total } from "./metrics.js";
import { bar, card, empty, facts, note, state, table } from "./parts.js";
import { survivalCard } from "./survival.js";

/** @typedef {import("./monitor.js").Monitor} Monitor */
/** @typedef {import("./cluster.js").Cluster} Cluster */

/** @type {import("./charts.js").Chart[]} */
const CHARTS = [
  { title: "Requests", unit: "rate", lines: [
    { name: "reads", label: "reads", tone: "first" },
    { name: "writes", label: "writes", tone: "second" }] },
  { title: "Latency", unit: "seconds", lines: [
    { name: "p50", label: "p50", tone: "first" }, { name: "p99", label: "p99", tone: "second" }] },
  { title: "Errors", unit: "rate", lines: [
    { name: "failed", label: "failed", tone: "bad" },
    { name: "refused", label: "bad requests", tone: "plain" }] },
  { title: "Disk sync", unit: "seconds", lines: [
    { name: "syncP50", label: "p50", tone: "first" },
    { name: "syncP99", label: "p99", tone: "second" }] },
  { title: "Processor", unit: "cores", lines: [
    { name: "cores", label: "of one core", tone: "first" }] },
  { title: "Memory", unit: "bytes", lines: [{ name: "memory", label: "resident", tone: "first" }] },
];

/** @param {Cluster} cluster @param {Monitor} monitor */
function totals(cluster, { load, loadFailure, failure }) {
  if (failure) return empty("The totals are not known while this node does not respond.");
  const { stores, regions, placement } = cluster;
  const spare = spareVoters(cluster);
  const bytes = regions.reduce((sum, region) => sum + (region.bytes ?? 0), 0);
  /** @param {"reads" | "writes"} name */
  const rate = (name) => (load
    ? `${short(load.regions.reduce((sum, each) => sum + each[name], 0) / load.seconds)}/s` : "–");
  const missing = load?.missing_stores ?? [];
  return [
    facts([
      ["Reachable stores", `${stores.filter((each) => each.reachable).length} of ${stores.length}`],
      ["Stores that may fail",
        spare === undefined ? "Unknown" : spare < 0 ? "No majority" : whole(spare)],
      ["Regions", placement.partial ? "Unknown" : whole(placement.regions ?? regions.length)],
      ["Size of one copy", placement.partial ? "Unknown" : estimate(bytes)],
      ["Reads", rate("reads")], ["Writes", rate("writes")],
    ]),
    loadFailure && note(loadFailure),
    missing.length > 0 && note(`The load of ${named("store", missing)} is not included.`),
  ];
}

/** @param {import("./cluster.js").Store} store */
function stateOf(store) {
  if (!store.reachable) return state("bad", "Unreachable");
  if (store.disk_full) return state("bad", "Disk full");
  if (store.state && !["up", "down"].includes(store.state)) {
    return state(store.state === "empty" ? "neutral" : "warning", capitalised(store.state));
  }
  if (store.draining) return state("warning", "Drained");
  if (store.slow_links) return state("warning", "Slow links");
  return store.role === "learner" ? state("warning", "Joining") : state("good", "Up");
}

/** @param {import("./cluster.js").Store} store */
function roundTrips({ round_trips: links = [] }) {
  return links.length ? html("span", { class: "members links" }, links.map((link) =>
    html("span", { class: "tag" }, `to ${link.store_id}: ${latency(link.seconds)}`))) : "–";
}

/** @param {Cluster} cluster */
function leaderZone({ placement: { leader_zone: zone, leaders_outside_zone: outside } }) {
  return zone && note("Leaders belong in the zone ", html("code", {}, zone), ".",
    outside !== undefined && ` Regions with a leader elsewhere: ${whole(outside)}.`);
}

/** @param {Cluster} cluster @param {boolean} isOutdated */
function storeTable({ status, stores, regions, placement }, isOutdated) {
  const sizes = placement.placement_active ? ["#Size", "#Free"] : [];
  const labels = stores.some((store) => store.labels?.length) ? ["Labels"] : [];
  const links = stores.length > 1 ? ["Round trips"] : [];
  const titles = ["Store", "State", "Address", ...labels, "#Regions", ...sizes, "Leads", ...links];
  return table(titles, stores.map((store) => {
    const id = store.store_id;
    const held = store.regions ??
      regions.filter((region) => region.replicas.some((r) => r.store_id === id)).length;
    const led = store.leaders ?? regions.filter((region) => region.leader_store_id === id).length;
    const share = led / (placement.regions || regions.length);
    // Without the leader of region 1, this node cannot count the regions of other stores.
    const isUnknown = placement.partial && id !== status.store_id;
    return [
      [html("b", {}, id), id === status.store_id && html("span", { class: "tag" }, "this node")],
      isOutdated ? state("neutral", "Unknown") : stateOf(store),
      html("code", {}, store.address), ...labels.map(() => store.labels?.join(", ")),
      isUnknown ? "–" : whole(held),
      ...[estimate(store.bytes ?? 0), store.free_bytes === undefined ? "–" : size(store.free_bytes)]
        .slice(0, sizes.length),
      isUnknown ? "–" : bar(share || 0, whole(led)),
      ...links.map(() => roundTrips(store)),
    ];
  }));
}

/** @param {Cluster} cluster @param {Monitor} monitor */
function nodeFacts({ status }, { scrape }) {
  const { disk_free_bytes: free, disk_capacity_bytes: capacity } = status.store;
  return facts([
    ["Running for", duration(status.uptime_seconds)],
    ["Connections", whole(total(scrape, "martlet_http_connections"))],
    ["Table files", size(total(scrape, "martlet_engine_table_bytes"))],
    ["Disk", bar(1 - free / capacity, `${size(free)} free`)],
  ]);
}

export class Overview {
  events = new Events();

  load() {
    return this.events.load();
  }

  /** @param {Monitor} monitor @param {Cluster} cluster */
  draw(monitor, cluster) {
    return [
      card("totals", "Cluster", null, totals(cluster, monitor)),
      card("stores", "Stores", null,
        storeTable(cluster, Boolean(monitor.failure)), leaderZone(cluster)),
      survivalCard(cluster, Boolean(monitor.failure)),
      this.events.draw(monitor.events),
      charts("This node", CHARTS, monitor),
      card("node", `Store ${cluster.status.store_id}`, null, nodeFacts(cluster, monitor)),
    ];
  }
}
