// What a node reports about its cluster, the verdict on it, and the events between two reports.
// These are pure functions. The fields are those of openapi.yaml.
import { capitalised, counted, named, size } from "./format.js";

/**
 * @typedef {{store_id: string, address: string, role: string, reachable: boolean,
 *   draining?: boolean, disk_full?: boolean, system_voter?: boolean, state?: string,
 *   regions?: number, leaders?: number, bytes?: number, free_bytes?: number,
 *   labels?: string[], regions_behind?: number, cut_off_from?: string[],
 *   restart_problem?: string, slow_links?: boolean, encrypted?: boolean,
 *   round_trips?: {store_id: string, seconds: number}[]}} Store
 * @typedef {{placement_active?: boolean, partial?: boolean, regions?: number, moves?: number,
 *   regions_lacking_replicas?: number, tolerated_failures?: number, health?: string,
 *   leader_zone?: string, leaders_outside_zone?: number, survival?: Survival}} Placement
 * @typedef {{label?: string, name: string, store_ids: string[], may_fail?: boolean}} Domain
 * @typedef {{fewest_copies?: number, fewer_copies?: string, zones: Domain[], domains?: Domain[],
 *   archive?: {state: string, age_seconds?: number, gap_after?: string, encrypted?: boolean},
 *   backup_sent_at?: string, warnings: {code: string, detail: string, advice: string}[]}} Survival
 * @typedef {{region_id: string, start_space?: string, end_space?: string, leader_store_id?: string,
 *   system?: boolean, term: number, commit_index: number, applied_index: number, bytes?: number,
 *   replicas: {store_id: string, role: string}[]}} Region
 * @typedef {{version: string, revision: string, store_id: string, started_at: string,
 *   uptime_seconds: number, store: {disk_free_bytes: number, disk_capacity_bytes: number},
 *   checks: {name: string, ok: boolean, detail: string}[]}} Status
 * @typedef {{name: string, status: Status, stores: Store[], regions: Region[],
 *   placement: Placement, isDiskSlow: boolean}} Cluster
 * @typedef {{level: import("./parts.js").Level, text: string, next: string}} Verdict
 * @typedef {{level: import("./parts.js").Level, text: string}} Change
 */

/** Below this share of free space the verdict is a warning. */
const DISK_SHARE_LOW = 0.1;
/** More changes of one kind between two reports are combined into one event. */
const CHANGES_LISTED_MAX = 3;
const UNKNOWN_MARGIN = "It is not known how many stores may fail.";

/** @param {Store[]} stores */
function idsOf(stores) {
  return stores.map((store) => store.store_id);
}

/** @param {Store[]} stores @param {string} singular @param {string} plural */
function sentenceAbout(stores, singular, plural) {
  const subject = capitalised(named("store", idsOf(stores)));
  return `${subject} ${stores.length === 1 ? singular : plural}`;
}

/**
 * How many more voters may fail in the weakest region; negative if it has no majority, and
 * undefined if that is not known.
 * @param {Cluster} cluster
 */
export function spareVoters({ stores, regions, placement }) {
  const reachable = new Set(idsOf(stores.filter((store) => store.reachable)));
  const first = placement.placement_active ? stores.filter((store) => store.system_voter) : stores;
  const groups = [first, ...regions.map((region) => region.replicas)];
  const spare = groups.reduce((least, members) => {
    const voters = members.filter((member) => member.role !== "learner");
    const alive = voters.filter((voter) => reachable.has(voter.store_id)).length;
    return voters.length ? Math.min(least, alive - Math.floor(voters.length / 2) - 1) : least;
  }, placement.tolerated_failures ?? Infinity);
  // With placement, the lists of this node can show an outage, but cannot rule one out.
  const isUnknown = placement.health === "unknown" ||
    placement.placement_active && placement.tolerated_failures === undefined;
  return isUnknown && spare >= 0 ? undefined : spare;
}

/** @param {Cluster} cluster @returns {Verdict | undefined} */
function outage(cluster) {
  const { status, stores, regions } = cluster;
  const failing = status.checks.filter((check) => !check.ok);
  const outsider = failing.find((check) => check.name === "member");
  if (outsider) {
    return { level: "bad", text: "This store is not in the cluster.", next: outsider.detail };
  }
  const away = stores.filter((store) => !store.reachable);
  const { placement_active: isPlaced, tolerated_failures: tolerated = 0 } = cluster.placement;
  if (tolerated < 0 && (isPlaced || !away.length)) {
    return {
      level: "bad",
      text: "At least one region has no majority.",
      next: "Requests for its keys fail. " + (away.length
        ? `Start ${named("store", idsOf(away))}, or repair the network. ` +
          "If the data is lost, run martlet recover --help."
        : "All stores are reachable now; if this lasts, read the logs of the nodes."),
    };
  }
  if ((spareVoters(cluster) ?? 0) < 0 && away.length) {
    return {
      level: "bad",
      text: `No majority: this node cannot reach ${named("store", idsOf(away))}.`,
      next: "Requests fail until a majority is back. Start the nodes, or repair the network. " +
        "If their data is lost, run martlet recover --help.",
    };
  }
  if (failing.some((check) => check.name === "store_writable")) {
    return {
      level: "bad",
      text: "This store cannot write to its disk.",
      next: `Free some space, and read its log: ${failing.map((c) => c.detail).join("; ")}.`,
    };
  }
  if (cluster.placement.partial) {
    return {
      level: "bad",
      text: "The leader of region 1 does not answer.",
      next: "Transactions wait, and this page shows only the regions of this store. " +
        "If this lasts, read the logs of the nodes.",
    };
  }
  const leaderless = regions.filter((region) => !region.leader_store_id).map((r) => r.region_id);
  if (!leaderless.length) return undefined;
  return {
    level: "bad",
    text: `No leader is known for ${named("region", leaderless)}.`,
    next: "Requests for these keys wait. An election takes about a second; " +
      "if this lasts, read the logs of the nodes.",
  };
}

/** @param {Cluster} cluster @returns {Omit<Verdict, "level"> | undefined} */
function warning(cluster) {
  const { status, stores } = cluster;
  const away = stores.filter((store) => !store.reachable);
  if (away.length) {
    const spare = spareVoters(cluster);
    const risk = spare === undefined ? UNKNOWN_MARGIN : "A majority remains, and " +
      `${spare > 0 ? counted(spare, "more store") : "no other store"} may fail.`;
    const addresses = away.map((store) => store.address).filter(Boolean).join(", ");
    return {
      text: sentenceAbout(away, "is unreachable.", "are unreachable."),
      next: `${risk} Check ${addresses || "the network"}.`,
    };
  }
  const full = stores.filter((store) => store.disk_full);
  if (full.length) {
    const text = sentenceAbout(full, "has a full disk.", "have full disks.");
    return { text, next: "Free some space there, or enlarge the disk." };
  }
  const failing = status.checks.find((check) => !check.ok);
  if (failing) return { text: "This node is not ready.", next: `${capitalised(failing.detail)}.` };
  if (cluster.isDiskSlow) {
    const next = "Log syncs take half a second or more. Check what else uses the disk.";
    return { text: "The disk of this store is slow.", next };
  }
  const { disk_free_bytes: free, disk_capacity_bytes: capacity } = status.store;
  if (free < capacity * DISK_SHARE_LOW) {
    const next = "Free some space, or enlarge the disk, before writes are refused.";
    return { text: `The disk of this store has only ${size(free)} free.`, next };
  }
  const fragile = stores.find((store) => store.restart_problem);
  if (fragile) {
    const text = `Store ${fragile.store_id} would not return from a restart.`;
    return { text, next: `Keep it running: ${fragile.restart_problem}.` };
  }
  const cut = stores.find((store) => store.cut_off_from);
  if (cut?.cut_off_from) {
    const text = `Store ${cut.store_id} is cut off from ${named("store", cut.cut_off_from)}.`;
    return { text, next: "Stop no node, and repair the network between them." };
  }
  const learners = stores.filter((store) => store.role === "learner");
  if (learners.length) {
    const next = "A store votes once it has all data. Keep the other nodes running until then.";
    return { text: sentenceAbout(learners, "is joining.", "are joining."), next };
  }
  const behind = stores.filter((store) => store.regions_behind);
  if (behind.length) {
    const text = sentenceAbout(behind, "has not caught up.", "have not caught up.");
    return { text, next: "Stop no other node. If this lasts, read the log there." };
  }
  const lacking = cluster.placement.regions_lacking_replicas;
  if (lacking) {
    const text = `${counted(lacking, "region")} with too few copies.`;
    return { text, next: "martlet moves shows the repairs, and what blocks them." };
  }
  const [risk] = cluster.placement.survival?.warnings ?? [];
  if (risk) return { text: `${capitalised(risk.detail)}.`, next: `${capitalised(risk.advice)}.` };
  if (stores.length !== 2) return undefined;
  return { text: "A cluster of two stops if either store fails.", next: "Add a third node." };
}

/**
 * The most urgent fact, and the next step.
 * @param {Cluster} cluster @returns {Verdict}
 */
export function verdictOn(cluster) {
  const [bad, warned] = [outage(cluster), warning(cluster)];
  if (bad) return bad;
  if (warned) return { level: "warning", ...warned };
  const count = cluster.stores.length;
  if (count === 1) {
    const next = "It has the only copy of the data. Add two nodes with martlet serve --join.";
    return { level: "good", text: "The node is healthy.", next };
  }
  const spare = spareVoters(cluster);
  const { placement_active: isPlaced, moves } = cluster.placement;
  const risk = isPlaced ? "No store may fail."
    : "Some regions are still being copied: keep all nodes running.";
  const margin = spare === undefined ? UNKNOWN_MARGIN
    : spare > 0 ? `${counted(spare, "store")} may fail without an outage.` : risk;
  const moving = moves ? ` ${counted(moves, "move")} in progress.` : "";
  const text = `All ${count} stores are healthy.`;
  return { level: "good", text, next: `Every region has a leader. ${margin}${moving}` };
}

/** @param {Store[]} before @param {Store[]} after */
function storeChanges(before, after) {
  /** @type {Change[]} */
  const changes = [];
  for (const { store_id: id, reachable, role } of after) {
    const old = before.find((store) => store.store_id === id);
    if (!old) changes.push({ level: "neutral", text: `Store ${id} joined` });
    else if (old.reachable && !reachable) {
      changes.push({ level: "warning", text: `Store ${id} became unreachable` });
    } else if (!old.reachable && reachable) {
      changes.push({ level: "good", text: `Store ${id} is reachable` });
    }
    if (old?.role === "learner" && role !== "learner") {
      changes.push({ level: "good", text: `Store ${id} became a voter` });
    }
  }
  for (const id of idsOf(before).filter((each) => !idsOf(after).includes(each))) {
    changes.push({ level: "neutral", text: `Store ${id} was removed` });
  }
  return changes;
}

/** @param {Cluster} before @param {Cluster} after @returns {Change[]} */
export function changesBetween(before, after) {
  const changes = storeChanges(before.stores, after.stores);
  if (before.status.started_at !== after.status.started_at) {
    changes.push({ level: "warning", text: "This node restarted" });
  }
  // A partial list lacks the regions of other stores, which would seem to appear.
  if (before.placement.partial) return changes;
  const old = new Map(before.regions.map((region) => [region.region_id, region]));
  /**
   * @param {Change["level"]} level @param {(region: Region, was?: Region) => unknown} matches
   * @param {(region: Region) => string} one @param {string} many
   */
  const report = (level, matches, one, many) => {
    const found = after.regions.filter((region) => matches(region, old.get(region.region_id)));
    const isFew = found.length <= CHANGES_LISTED_MAX;
    const texts = isFew ? found.map(one) : [`${counted(found.length, "region")} ${many}`];
    changes.push(...texts.map((text) => ({ level, text })));
  };
  const present = new Set(after.regions.map((region) => region.region_id));
  const merged = after.placement.partial ? [] : [...old.keys()].filter((id) => !present.has(id));
  if (merged.length) {
    const text = `${capitalised(named("region", merged))} merged with a neighbour`;
    changes.push({ level: "neutral", text });
  }
  report("neutral", (_, was) => !was, (r) => `Region ${r.region_id} appeared`, "appeared");
  report("warning", (r, was) => was?.leader_store_id && !r.leader_store_id,
    (r) => `Region ${r.region_id} lost its leader`, "lost their leaders");
  report("neutral",
    (r, was) => was && r.leader_store_id && r.leader_store_id !== was.leader_store_id,
    (r) => `Store ${r.leader_store_id} now leads region ${r.region_id}`, "have new leaders");
  /** @param {Region} region */
  const voters = (region) =>
    region.replicas.filter((each) => each.role !== "learner").map((each) => each.store_id);
  report("neutral",
    (r, was) => was && after.placement.placement_active && `${voters(r)}` !== `${voters(was)}`,
    (r) => `Region ${r.region_id} is now on ${named("store", voters(r))}`, "moved");
  return changes;
}
