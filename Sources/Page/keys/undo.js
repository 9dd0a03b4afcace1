// Restores an earlier state of versioned keys. A dry run always comes first, and the undo then
// keeps every key that was changed after it.
import { messageOf, read, request } from "../api.js";
import { field, shown, toBase64 } from "../bytes.js";
import { labelled, openDialog, showResult } from "../dialog.js";
import { html, patch } from "../dom.js";
import { clock, counted } from "../format.js";
import { empty, note, notice } from "../parts.js";

/** @typedef {{key: string} | {prefix: string}} Scope */
/**
 * The sum of the responses to one undo. `before` and `after` are the versions around its changes.
 * @typedef {{restored: number, deleted: number, kept: number, changes: {kind: string}[],
 *   before?: string, after?: string}} Outcome
 */

/** One request restores at most one region and 100,000 keys. */
const REQUESTS_MAX = 20000;
const CHANGES_LISTED_MAX = 100;
/** The lower bits of a version count within a millisecond. */
const COUNTER_BITS = 18n;

/** @param {string} version */
export function timeOf(version) {
  return Number(BigInt(version) >> COUNTER_BITS);
}

/**
 * The last version at which a stored version of a key was its current one. Its own number may lie
 * before the readable history, while its value can still be read here.
 * @param {{version: string, expires_at?: string}} stored @param {string} successor
 */
export function lastVersionOf({ version, expires_at: expiry }, successor) {
  const next = BigInt(successor);
  const expires = expiry ? BigInt(Date.parse(expiry)) << COUNTER_BITS : next;
  const last = (expires < next ? expires : next) - 1n;
  return last > BigInt(version) ? String(last) : version;
}

/** @param {Scope} scope */
function boundsOf(scope) {
  if ("key" in scope) return { key_base64: toBase64(scope.key) };
  return scope.prefix ? { prefix_base64: toBase64(scope.prefix) } : { all: true };
}

/** @param {Record<string, unknown>} first @param {() => boolean} isWanted */
async function run(first, isWanted = () => true) {
  /** @type {Outcome} */
  const outcome = { restored: 0, deleted: 0, kept: 0, changes: [] };
  let body = first;
  for (let count = 0; count < REQUESTS_MAX && isWanted(); count++) {
    let step;
    try {
      step = await request("POST", "v1/undo", {}, body);
    } catch (error) {
      if (!outcome.before || first.dry_run) throw error;
      const done = counted(outcome.restored + outcome.deleted, "key");
      throw new Error(`The undo stopped after ${done}; repeat it to finish. ${messageOf(error)}`);
    }
    outcome.restored += step.restored;
    outcome.deleted += step.deleted;
    outcome.kept += step.kept;
    outcome.changes = [...outcome.changes, ...(step.changes ?? [])].slice(0, CHANGES_LISTED_MAX);
    outcome.before = outcome.before ?? step.previous_version;
    outcome.after = step.version;
    if (!step.next) return outcome;
    body = step.next;
  }
  throw new Error("The undo did not finish. Choose a smaller folder.");
}

/** @param {Outcome} outcome @param {string} version */
function previewOf({ restored, deleted, kept, changes }, version) {
  const count = restored + deleted;
  const time = clock(timeOf(version));
  const keptNote = kept > 0 && note(`${counted(kept, "key")} changed later and will be kept.`);
  if (!count) return [notice("neutral", `Nothing to restore to the state of ${time}.`), keptNote];
  const effects = [
    restored && `restores ${counted(restored, "key")}`,
    deleted && `deletes ${counted(deleted, "key")}`,
  ].filter(Boolean);
  return [
    notice("warning", `Returning to the state of ${time} ${effects.join(" and ")}. ` +
      "Nothing has been changed yet."),
    html("ul", { class: "changes", tabindex: 0 }, changes.map((change) => html("li", {},
      html("span", { class: `tag ${change.kind}` }, change.kind === "put" ? "restore" : "delete"),
      html("code", {}, shown(field(change, "key")))))),
    count > changes.length && note(`These are the first ${changes.length} changes.`),
    keptNote,
  ];
}

/**
 * @param {Scope} scope
 * @param {string} [version] The state to restore; without it the user chooses its age.
 * @param {string} [until] Keys that were changed after this version are kept.
 */
export function openUndo(scope, version, until) {
  /**
   * The request that the preview describes.
   * @type {Record<string, unknown>}
   */
  let plan = {};
  let previews = 0;
  const preview = html("div", { class: "stack", "aria-live": "polite" });
  const age = html("input", { type: "number", min: 1, value: 1, required: true, oninput: update });
  const unit = html("select", { "aria-label": "Unit", oninput: update },
    Object.entries({ seconds: 1, minutes: 60, hours: 3600, days: 86400 }).map(([name, value]) =>
      html("option", { value, selected: value === 60 }, `${name} ago`)));
  const name = "key" in scope ? scope.key : scope.prefix;
  const confirm = openDialog({
    title: "key" in scope ? "Restore a key" : "Undo changes",
    action: "Restore", isDestructive: true,
    content: [
      html("p", {}, "key" in scope ? "" : name ? "All keys that begin with " : "All keys of /v1/kv",
        html("code", {}, shown(name))),
      !version && labelled("Return to the state of", html("span", { class: "tools" }, age, unit)),
      preview,
    ],
    submit: async () => {
      const { restored, deleted, kept, before, after } = await run(plan);
      const later = kept ? ` Kept ${counted(kept, "key")} that changed later.` : "";
      const done = `Restored ${counted(restored, "key")}, deleted ${counted(deleted, "key")}.`;
      showResult(done + later, before ? () => openUndo(scope, before, after) : undefined);
    },
  });
  async function update() {
    const number = ++previews;
    const isWanted = () => number === previews && preview.isConnected;
    confirm.disabled = true;
    if (!version && !age.validity.valid) return patch(preview, empty("Enter a whole number."));
    patch(preview, empty("Looking for changes…"));
    try {
      const query = { age_seconds: Number(age.value) * Number(unit.value) };
      const target = version ?? (await read("v1/version", query)).version;
      const end = until ?? (await read("v1/version")).version;
      const body = { ...boundsOf(scope), version: target, until: end };
      const outcome = await run({ ...body, dry_run: true }, isWanted);
      if (!isWanted()) return;
      plan = body;
      patch(preview, previewOf(outcome, target));
      confirm.disabled = outcome.restored + outcome.deleted === 0;
    } catch (error) {
      if (isWanted()) patch(preview, notice("bad", messageOf(error)));
    }
  }
  update();
}
