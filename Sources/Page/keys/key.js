// One key: its value, and in the versioned space its history.
import { hasCode, messageOf, pathIn, read } from "../api.js";
import { field, shown, toArray, toBase64 } from "../bytes.js";
import { html, redraw, reload } from "../dom.js";
import { openDeletion, openEditor } from "./edit.js";
import { clock, size } from "../format.js";
import { button, card, choice, empty, facts, note, notice } from "../parts.js";
import { lastVersionOf, openUndo } from "./undo.js";
import { DISPLAY_BYTES_MAX, PREVIEW_BYTES, differenceView, formsOf, valueView } from "./values.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {import("./edit.js").Entry} Entry */
/** @typedef {import("./values.js").Form} Form */
/**
 * @typedef {{version: string, time: string, change: string, value_bytes?: number,
 *   expires_at?: string}} Stored
 */

const VERSIONS_LISTED_MAX = 50;
/** @type {Record<string, string>} */
const LABELS = {
  put: "Written", delete: "Deleted", expire: "Expired", json: "JSON", text: "Text", hex: "Hex",
};

export class KeyView {
  #space;
  #key;
  /**
   * Null if the key has no value, and undefined until that is known.
   * @type {Entry | null | undefined}
   */
  #entry;
  /** @type {Form[]} */
  #forms = [];
  /** @type {Form | undefined} */
  #form;
  #limit = PREVIEW_BYTES;
  #failure = "";
  /** @type {{versions: Stored[], locks: unknown[], truncated: boolean} | undefined} */
  #history;
  /**
   * The open version. The list stands still meanwhile, so that a busy key can be inspected.
   * @type {{version: string, list: Stored[], content: () => Child} | undefined}
   */
  #opened;

  /** @param {import("../api.js").Space} space @param {import("../bytes.js").Bytes} key */
  constructor(space, key) {
    this.#space = space;
    this.#key = key;
  }

  /** @param {boolean} isRequested Whether the user asked for it, and not the timer. */
  async load(isRequested) {
    if (isRequested) this.#opened = undefined;
    try {
      if (this.#space === "kv") {
        const query = { key_base64: toBase64(this.#key), limit: VERSIONS_LISTED_MAX };
        this.#history = await read("v1/debug/versions", query);
      }
      const newest = this.#history?.versions[0]?.version;
      const isOutdated = this.#space === "kv" && newest !== this.#entry?.version;
      if (isRequested || isOutdated || !this.#isLarge) {
        this.#entry = await this.#read(undefined);
        this.#forms = this.#entry ? formsOf(this.#entry.value) : [];
      }
      this.#failure = "";
    } catch (error) {
      this.#failure = messageOf(error);
    }
  }

  /** A large value is not fetched again every two seconds. */
  get #isLarge() {
    return (this.#entry?.value.length ?? 0) > DISPLAY_BYTES_MAX;
  }

  /** @param {string | undefined} at @returns {Promise<Entry | null>} */
  async #read(at) {
    try {
      const query = { key_base64: toBase64(this.#key), encoding: "base64", at };
      const entry = await read(pathIn(this.#space, "entry"), query);
      const { version, etag, expires_at: expiry } = entry;
      return { value: field(entry, "value"), version, etag, expires_at: expiry };
    } catch (error) {
      if (hasCode(error, "key_not_found")) return null;
      throw error;
    }
  }

  draw() {
    const [space, key, entry] = [this.#space, this.#key, this.#entry];
    const isLocked = Boolean(this.#history?.locks.length);
    const tools = entry && html("div", { class: "tools" },
      this.#isLarge && space === "raw" && button("Reload", reload),
      !this.#isLarge && button("Edit", () => openEditor(space, key, entry)),
      button("Download", () => this.#download(entry)),
      button("Delete", () => openDeletion(space, key, entry), { class: "risky" }));
    return html("div", { class: "stack", "data-identity": `${space} ${toBase64(key)}` },
      card("key", html("code", {}, shown(key)), tools,
        html("div", { class: "notices" },
          this.#failure && notice("bad", this.#failure),
          isLocked && notice("neutral", "A transaction has locked this key.")),
        entry ? this.#value(entry) : entry === null ? empty("This key has no value.")
          : !this.#failure && empty("Loading…")),
      this.#versions());
  }

  /** @param {Entry} entry */
  #value({ value, version, etag, expires_at: expiry }) {
    const form = this.#forms.find((each) => each === this.#form) ?? this.#forms[0];
    /** @type {[Form, string][]} */
    const options = this.#forms.map((each) => [each, LABELS[each]]);
    const showMore = () => {
      this.#limit = DISPLAY_BYTES_MAX;
      redraw();
    };
    return [
      html("div", { class: "head" },
        facts([
          ["Size", size(value.length)],
          this.#space === "kv" ? ["Version", html("code", {}, version)]
            : ["ETag", html("code", {}, etag)],
          ["Expires", expiry ? clock(expiry) : "never"],
        ]),
        choice("Form", options, form, (chosen) => (this.#form = chosen))),
      valueView(value, form, this.#limit),
      value.length > this.#limit && note(`This is the first ${size(this.#limit)}. `,
        this.#limit < DISPLAY_BYTES_MAX ? button("Show more", showMore) : "Download has it all."),
    ];
  }

  /** @param {Entry} entry */
  #download({ value }) {
    const file = new Blob([toArray(value)], { type: "application/octet-stream" });
    const href = URL.createObjectURL(file);
    html("a", { href, download: shown(this.#key).split("/").pop() || "value" }).click();
    URL.revokeObjectURL(href);
  }

  #versions() {
    const list = this.#opened?.list ?? this.#history?.versions;
    if (!list?.length) return null;
    const rows = list.map((stored, index) => {
      const opened = this.#opened?.version === stored.version ? this.#opened : undefined;
      const toggle = () => {
        if (opened) this.#opened = undefined;
        else this.#open(list, index);
        redraw();
      };
      const restore = () => openUndo({ key: this.#key }, this.#readableAt(list, index));
      const isCurrent = stored.version === this.#history?.versions[0]?.version;
      return html("li", {},
        html("div", {},
          html("button", { type: "button", onclick: toggle, "aria-expanded": String(!!opened) },
            html("time", {}, clock(stored.time)), html("span", {}, LABELS[stored.change]),
            html("span", { class: "faint" },
              stored.value_bytes === undefined ? "" : size(stored.value_bytes)),
            html("code", { class: "faint" }, stored.version)),
          isCurrent ? html("span", { class: "tag" }, "current")
            : stored.change === "put" && button("Restore", restore)),
        opened?.content());
    });
    const remark = this.#opened ? "Paused while a version is open"
      : this.#history?.truncated && `The newest ${VERSIONS_LISTED_MAX} versions`;
    return card("versions", "History", remark && html("span", { class: "faint" }, remark),
      html("ol", { class: "versions" }, rows));
  }

  /** @param {Stored[]} list @param {number} index */
  #readableAt(list, index) {
    return index ? lastVersionOf(list[index], list[index - 1].version) : list[index].version;
  }

  /** @param {Stored[]} list @param {number} index */
  async #valueAt(list, index) {
    if (list[index]?.change !== "put") return null;
    if (this.#entry?.version === list[index].version) return this.#entry.value;
    return (await this.#read(this.#readableAt(list, index)))?.value ?? null;
  }

  /**
   * Shows what a version changed.
   * @param {Stored[]} list @param {number} index
   */
  async #open(list, index) {
    /** @type {Child} */
    let content = empty("Loading…");
    // Drawing consumes its nodes, so each time gets a copy.
    const copy = () => [content].flat().map((n) => (n instanceof Node ? n.cloneNode(true) : n));
    this.#opened = { version: list[index].version, list, content: copy };
    try {
      const [after, before] = await Promise.all([
        this.#valueAt(list, index),
        this.#valueAt(list, index + 1).catch((error) => {
          if (hasCode(error, "snapshot_expired")) return undefined;
          throw error;
        }),
      ]);
      if (before !== undefined && index + 1 < list.length) content = differenceView(before, after);
      else {
        content = [
          note("This is the oldest version here, so there is nothing to compare it with."),
          after !== null && valueView(after, formsOf(after)[0], PREVIEW_BYTES),
        ];
      }
    } catch (error) {
      content = notice("bad", messageOf(error));
    }
    redraw();
  }
}
