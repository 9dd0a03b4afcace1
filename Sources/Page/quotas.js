// The storage quotas and their usage, for an operator. An admin can also change them.
import { messageOf, request } from "./api.js";
import { field, shown, typedPrefix } from "./bytes.js";
import { labelled, openDialog, select, showResult } from "./dialog.js";
import { html } from "./dom.js";
import { clock, size } from "./format.js";
import { bar, button, card, empty, note, notice, state, table } from "./parts.js";

/**
 * @typedef {{name: string, space: string, bytes: number, used_bytes: number, measured_at?: string,
 *   exceeded: boolean}} Quota
 */

const MIB = 2 ** 20;
/** As in the alert. */
const SHARE_NEARLY_FULL = 0.9;

/** @param {Quota} quota */
function stateOf({ exceeded, measured_at: time, used_bytes: used, bytes }) {
  if (exceeded) return state("bad", "Exceeded");
  if (!time) return state("neutral", "Not measured");
  if (used > SHARE_NEARLY_FULL * bytes) return state("warning", "Nearly full");
  return state("good", "Within");
}

/** @param {Quota} [quota] the one to change */
function openEditor(quota) {
  const name = html("input", {
    name: "name", required: true, spellcheck: "false", autocomplete: "off", value: quota?.name,
    readonly: Boolean(quota), pattern: "[A-Za-z0-9][A-Za-z0-9._\\-]{0,63}",
    title: "Up to 64 letters, digits, dots, dashes and underscores",
  });
  const space = select("space", "Key space", [["kv", "/v1/kv"], ["raw", "/v1/raw"]]);
  space.value = quota?.space ?? "kv";
  const prefix = html("input", {
    name: "prefix", placeholder: "all keys", spellcheck: "false",
    // The braces of a stored prefix are literal.
    value: quota && shown(field(quota, "prefix")).replace(/\{/g, "\\x7b"),
  });
  const limit = html("input", {
    name: "limit", type: "number", required: true, min: 0, step: "any",
    value: quota && quota.bytes / MIB,
  });
  openDialog({
    title: "Set a quota", action: "Save",
    content: [
      html("div", { class: "pair" }, labelled("Name", name), labelled("Limit (MiB)", limit)),
      html("div", { class: "pair" }, labelled("Key space", space), labelled("Prefix", prefix)),
      note("It replaces a quota of the same name. Above the limit, new values are refused."),
    ],
    submit: async () => {
      await request("PUT", `v1/quotas/${encodeURIComponent(name.value)}`, {}, {
        space: space.value, ...typedPrefix(prefix.value),
        bytes: Math.round(Number(limit.value) * MIB),
      });
      showResult(`Set the quota ${name.value}`);
    },
  });
}

/** @param {Quota} quota */
function openRemoval({ name }) {
  openDialog({
    title: "Remove this quota?", action: "Remove", isDestructive: true,
    content: [html("p", {}, html("code", {}, name)), note("Its keys stay, without this limit.")],
    submit: async () => {
      await request("DELETE", `v1/quotas/${encodeURIComponent(name)}`);
      showResult(`Removed the quota ${name}`);
    },
  });
}

/** @param {Quota} quota */
function cellsOf(quota) {
  const prefix = shown(field(quota, "prefix"));
  return [
    html("code", {}, quota.name),
    html("span", { class: "bound", title: prefix }, html("span", { class: "tag" }, quota.space),
      prefix ? html("code", {}, prefix) : "all keys"),
    stateOf(quota), bar(quota.used_bytes / quota.bytes, size(quota.used_bytes)), size(quota.bytes),
    quota.measured_at ? clock(quota.measured_at) : "–",
    [button("Change", () => openEditor(quota)), " ",
      button("Remove", () => openRemoval(quota), { class: "risky" })],
  ];
}

export class Quotas {
  /** @type {Quota[] | undefined} */
  #list;
  #failure = "";

  async load() {
    try {
      [this.#list, this.#failure] = [(await request("GET", "v1/quotas")).quotas, ""];
    } catch (error) {
      this.#failure = messageOf(error);
    }
  }

  draw() {
    const titles = ["Name", "Keys", "State", "Used", "Limit", "Measured", "#"];
    return card("quotas", "Storage quotas", button("New quota", () => openEditor()),
      html("div", { class: "notices" }, this.#failure && notice("bad", this.#failure)),
      this.#list?.length ? table(titles, this.#list.map(cellsOf))
        : !this.#failure && empty(this.#list ? "No prefix has a quota." : "Loading…"));
  }
}
