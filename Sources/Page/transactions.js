// Transactions: their rates, the locks of those that are running, and the readable history.
import { addressOfKey } from "./address.js";
import { messageOf, read, request } from "./api.js";
import { field, shown } from "./bytes.js";
import { charts } from "./charts.js";
import { openDialog, showResult } from "./dialog.js";
import { html } from "./dom.js";
import { clock, duration, whole } from "./format.js";
import { valuesOf } from "./metrics.js";
import { button, caller, card, empty, facts, note, notice, state, table } from "./parts.js";

/**
 * @typedef {{start_version: string, age_seconds: number, part: number, key_count: number,
 *   range_count: number, write_count: number}} Lock
 * @typedef {{txn_id: string, store_id: string, age_seconds: number, key_count: number,
 *   waiter_count: number, waits_for?: {txn_id: string}, token?: string, client?: string}} Holder
 * @typedef {{history_seconds: number, oldest_version?: string, oldest_time?: string}} Settings
 */

const LOCKS_LISTED_MAX = 100;
/** A lock of this age means that its coordinator waits for something. */
const LOCK_SECONDS_LONG = 5;

/** @type {import("./charts.js").Chart[]} */
const CHARTS = [
  { title: "Requests", unit: "rate", lines: [
    { name: "txns", label: "/v1/txn", tone: "first" },
    { name: "commits", label: "/v1/commit", tone: "second" }] },
  { title: "Two-phase commits", unit: "rate", lines: [
    { name: "committed", label: "committed", tone: "first" },
    { name: "notCommitted", label: "not committed", tone: "second" },
    { name: "unknown", label: "unknown", tone: "bad" }] },
  { title: "Contention", unit: "rate", lines: [
    { name: "conflicts", label: "conflicts", tone: "bad" },
    { name: "lockWaits", label: "lock waits", tone: "second" },
    { name: "keyWaits", label: "key waits", tone: "first" }] },
];

/** @param {object} lock @param {string} name */
function keyLink(lock, name) {
  const key = field(lock, name);
  if (!key) return "–";
  return html("a", { class: "bound", href: addressOfKey("kv", key) }, html("code", {}, shown(key)));
}

/**
 * An id begins with a key that many transactions share. Its end tells them apart.
 * @param {string} id
 */
function shortId(id) {
  return html("code", { title: id }, `…${id.slice(-8)}`);
}

/** @param {Holder} holder */
function openRollback({ txn_id: id }) {
  openDialog({
    title: "Roll this transaction back?", action: "Roll back", isDestructive: true,
    content: [
      html("p", {}, shortId(id)),
      note("Its writes are discarded, and its keys pass to the requests that wait for them. " +
        "Its client gets an error at its next step."),
    ],
    submit: async () => {
      await request("POST", `v1/txns/${id}/rollback`);
      showResult("Rolled the transaction back");
    },
  });
}

/** @param {Holder[]} holders */
function openTransactions(holders) {
  if (!holders.length) return empty("No open transaction holds a key or waits for one.");
  const titles = ["Transaction", "#Store", "Age", "First key", "#Keys", "#Waiters", "Waits for"];
  const rows = holders.map((holder) => [
    shortId(holder.txn_id), holder.store_id, duration(holder.age_seconds),
    keyLink(holder, "first_key"), whole(holder.key_count), whole(holder.waiter_count),
    holder.waits_for ? keyLink(holder.waits_for, "key") : "–",
    holder.waits_for ? shortId(holder.waits_for.txn_id) : "–",
    caller(holder),
    button("Roll back", () => openRollback(holder), { class: "risky" }),
  ]);
  return [
    table([...titles, "Held by", "Caller", "#"], rows),
    holders.length === LOCKS_LISTED_MAX && note(`These are the oldest ${LOCKS_LISTED_MAX}.`),
  ];
}

export class Transactions {
  /** @type {{locks: Lock[], open_transactions: Holder[], truncated: boolean} | undefined} */
  #list;
  /** @type {Settings | undefined} */
  #settings;
  #failure = "";

  async load() {
    try {
      [this.#list, this.#settings] = await Promise.all([
        read("v1/locks", { limit: LOCKS_LISTED_MAX }), read("v1/settings"),
      ]);
      this.#failure = "";
    } catch (error) {
      [this.#list, this.#settings, this.#failure] = [undefined, undefined, messageOf(error)];
    }
  }

  /** @param {import("./monitor.js").Monitor} monitor */
  draw(monitor) {
    return [
      charts("This node", CHARTS, monitor),
      this.#list &&
        card("open", "Open transactions", null, openTransactions(this.#list.open_transactions)),
      card("locks", "Locks of commits", null, this.#locks()),
      this.#history(monitor),
    ];
  }

  #locks() {
    if (this.#failure) return notice("bad", this.#failure);
    if (!this.#list) return empty("Loading…");
    const { locks, truncated } = this.#list;
    if (!locks.length) {
      return empty("No locks. Only commits that span regions or are large take them.");
    }
    const titles = ["Transaction", "Age", "#Part", "First key", "Primary key"];
    const rows = locks.map((lock) => [
      html("code", {}, lock.start_version),
      lock.age_seconds < LOCK_SECONDS_LONG ? duration(lock.age_seconds)
        : state("warning", duration(lock.age_seconds)),
      String(lock.part), keyLink(lock, "first_key"), keyLink(lock, "primary_key"),
      whole(lock.key_count), whole(lock.range_count), whole(lock.write_count),
    ]);
    return [
      table([...titles, "#Keys", "#Ranges", "#Writes"], rows),
      truncated && locks.length === LOCKS_LISTED_MAX &&
        note(`These are the oldest ${LOCKS_LISTED_MAX} locks.`),
      locks.some((lock) => lock.age_seconds >= LOCK_SECONDS_LONG) && notice("warning",
        "An old lock waits for a slow disk or another transaction. It ends at its request's " +
        "timeout. Check the chart Disk sync on each node."),
    ];
  }

  /** @param {import("./monitor.js").Monitor} monitor */
  #history({ scrape }) {
    if (!this.#settings) return null;
    const { history_seconds: seconds, oldest_time: time, oldest_version: version } = this.#settings;
    const lag = Math.max(0, ...valuesOf(scrape, "martlet_store_cleanup_lag_seconds"));
    return card("history", "History", null,
      facts([
        ["Versions are kept for", duration(seconds)],
        ["Oldest readable state", time ? clock(time) : "the beginning"],
        ["Its version", version ? html("code", {}, version) : "–"],
        ["Cleanup on this store is behind by", duration(lag)],
      ]),
      note("Reads with ", html("code", {}, "at"), " and undo reach back this far. ",
        html("code", {}, "PATCH /v1/settings"), " changes the period."));
  }
}
