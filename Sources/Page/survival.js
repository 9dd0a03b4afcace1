// What each kind of loss would do to the cluster. The node decides, and this puts it into words.
import { spareVoters } from "./cluster.js";
import { clock, counted, duration, named } from "./format.js";
import { card, empty, state, table } from "./parts.js";

/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {import("./cluster.js").Survival} Survival */
/** @typedef {[string, import("./parts.js").Level, string]} Row */

/** @param {Cluster} cluster @param {Survival} survival @returns {Row} */
function lossOfStore(cluster, { fewest_copies: copies }) {
  const [loss, spare] = ["A store", spareVoters(cluster)];
  if (spare === undefined) return [loss, "neutral", "Unknown."];
  if (spare > 0) return [loss, "good", `Writes go on. ${counted(spare, "store")} may fail.`];
  return [loss, "warning", copies === 1 ? "The only copy may be lost." : "Writes may stop."];
}

/** @param {import("./cluster.js").Domain} domain @returns {Row} */
function lossOfDomain({ label = "zone", name, store_ids: ids, may_fail: mayFail }) {
  const loss = `${label[0].toUpperCase()}${label.slice(1)} ${name} (${named("store", ids)})`;
  if (mayFail === undefined) return [loss, "neutral", "Unknown."];
  return mayFail ? [loss, "good", "Writes go on."] : [loss, "warning", "Writes stop."];
}

/** @param {Survival} survival @returns {Row[]} */
function lossOfDomains({ zones, domains = [] }) {
  const rows = [...zones, ...domains].map(lossOfDomain);
  if (zones.length) return rows;
  return [["A zone", "neutral", "Unknown. No store has the label zone."], ...rows];
}

/** @param {Survival} survival @returns {Row} */
function lossOfAll({ archive, backup_sent_at: sentAt }) {
  const loss = "All nodes";
  if (!archive) {
    const backup = sentAt ? ` A backup was sent at ${clock(sentAt)}.` : "";
    return [loss, "neutral", `No archive has reported.${backup}`];
  }
  const age = archive.age_seconds;
  if (age === undefined) return [loss, "warning", "The archive has no restorable moment yet."];
  const gap = archive.gap_after ? ` It has a gap after ${clock(archive.gap_after)}.` : "";
  return [loss, archive.state === "current" ? "good" : "warning",
    `The archive restores the state of ${duration(age)} ago.${gap}`];
}

/** @param {Cluster} cluster @param {Survival} survival @returns {Row} */
function theft({ stores }, { archive, warnings }) {
  /** @param {string} words @param {boolean | undefined} encrypted */
  const sentence = (words, encrypted) => {
    const ids = stores.filter((each) => each.encrypted === encrypted).map((each) => each.store_id);
    const names = ids.length ? [named("store", ids)] : [];
    if (archive && archive.encrypted === encrypted) names.push("the archive");
    return names.length ? `${words}: ${names.join(", and ")}.` : "";
  };
  const loss = "A disk, by theft";
  const text = `${sentence("Not encrypted", false)} ${sentence("Unknown", undefined)}`.trim();
  if (!text) return [loss, "good", sentence("Encrypted", true)];
  const isMistake = warnings.some(({ code }) => code.endsWith("_unencrypted"));
  return [loss, isMistake ? "warning" : "neutral", text];
}

/** @param {Survival} survival @returns {Row[]} */
function fewerCopies({ fewer_copies: text, warnings }) {
  if (!text) return [];
  const level = warnings.some(({ code }) => code === "fewer_copies") ? "warning" : "neutral";
  return [["Copies", level, `${text[0].toUpperCase()}${text.slice(1)}.`]];
}

/** @param {Cluster} cluster @param {boolean} isOutdated */
export function survivalCard(cluster, isOutdated) {
  const [title, { survival }] = ["What the cluster would survive", cluster.placement];
  if (isOutdated || !survival) {
    return card("survival", title, null, empty("This node does not report it at the moment."));
  }
  const rows = [
    lossOfStore(cluster, survival), ...lossOfDomains(survival), lossOfAll(survival),
    theft(cluster, survival), ...fewerCopies(survival),
  ];
  return card("survival", title, null,
    table(["Loss", "Result"], rows.map(([loss, level, text]) => [loss, state(level, text)])));
}
