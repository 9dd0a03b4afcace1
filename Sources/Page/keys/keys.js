// The key browser: one page of a folder, beside the chosen key. A folder is a prefix up to a slash.
import { addressOf } from "../address.js";
import { messageOf, pathIn, read, request } from "../api.js";
import { field, shown, toBase64, typed } from "../bytes.js";
import { html, redraw, reload } from "../dom.js";
import { openEditor } from "./edit.js";
import { clock, counted, size } from "../format.js";
import { KeyView } from "./key.js";
import { button, choice, empty, icon, note, notice } from "../parts.js";
import { Table } from "./table.js";
import { openUndo } from "./undo.js";

/** @typedef {import("../address.js").Place} Place */
/** @typedef {import("../bytes.js").Bytes} Bytes */
/** @typedef {{name: Bytes, isFolder: boolean}} Row */

const ROWS_PER_PAGE = 100;
/** Sizes cost the stores more than a list, and change slowly. */
const SIZES_KEPT_MS = 30000;

/** The list of one folder. */
class Folder {
  #space;
  #prefix;
  #filter = "";
  /**
   * The cursors of the pages after the first, up to the current one.
   * @type {string[]}
   */
  #cursors = [];
  /** @type {{rows: Row[], next?: string} | undefined} */
  #page;
  #failure = "";
  #count = "";
  #loads = 0;
  /**
   * The sizes of the folders on the page, and of this one.
   * @type {Map<Bytes, number>}
   */
  #sizes = new Map();
  #sizesRemark = "";
  /** The folders of the last measurement, and its time. */
  #measured = { names: "", time: 0 };

  /** @param {Place} place */
  constructor({ space, prefix }) {
    this.#space = space;
    this.#prefix = prefix;
  }

  get #wanted() {
    return this.#prefix + typed(this.#filter);
  }

  /** @param {boolean} isRequested */
  async load(isRequested) {
    const cursor = this.#cursors[this.#cursors.length - 1];
    // A cursor reads an old snapshot. Repeating that in a forgotten tab would keep the cluster from
    // ever removing the versions since then.
    if (cursor && !isRequested) return;
    const number = ++this.#loads;
    const prefix = toBase64(this.#wanted) || undefined;
    const first = { prefix_base64: prefix, delimiter: "/", keys_only: true };
    try {
      const page = await read(pathIn(this.#space, "scan"),
        { ...(cursor ? { cursor } : first), limit: ROWS_PER_PAGE });
      if (number !== this.#loads) return;
      /** @param {object[]} list @param {string} name @returns {Row[]} */
      const rowsOf = (list, name) =>
        list.map((each) => ({ name: field(each, name), isFolder: name === "prefix" }));
      const folders = rowsOf(page.common_prefixes ?? [], "prefix");
      const rows = [...folders, ...rowsOf(page.entries, "key")];
      [this.#page, this.#failure] = [{ rows, next: page.next_cursor }, ""];
      this.#measure([this.#prefix, ...folders.map((folder) => folder.name)], isRequested);
    } catch (error) {
      if (number === this.#loads) this.#failure = messageOf(error);
    }
  }

  /**
   * The list does not wait for the sizes.
   * @param {Bytes[]} prefixes @param {boolean} isRequested
   */
  async #measure(prefixes, isRequested) {
    const wanted = { names: prefixes.map(toBase64).join(), time: Date.now() };
    const isRecent = wanted.time - this.#measured.time < SIZES_KEPT_MS;
    if (wanted.names === this.#measured.names && isRecent && !isRequested) return;
    this.#measured = wanted;
    const ranges = prefixes.map((prefix) => ({ prefix_base64: toBase64(prefix) }));
    try {
      const { sizes, partial } =
        await request("POST", "v1/sizes", {}, { space: this.#space, ranges });
      if (this.#measured !== wanted) return;
      this.#sizes = new Map(prefixes.map((prefix, index) => [prefix, sizes[index].bytes]));
      // Small ranges count uncompressed, so the parts can exceed the estimate of the whole.
      const [whole, ...parts] = this.#sizes.values();
      const total = Math.max(whole, parts.reduce((sum, bytes) => sum + bytes, 0));
      this.#sizesRemark = partial ? "Some regions could not be measured."
        : `About ${size(total)}, with old versions and deleted keys.`;
    } catch {
      // The list reports why the node fails. A token may also lack the right to the whole folder.
      if (this.#measured === wanted) this.#sizesRemark = "The sizes are not available.";
    }
    redraw();
  }

  /** A count reads every key of the folder, so it runs only on request. */
  async #countKeys() {
    this.#count = "Counting…";
    redraw();
    try {
      const query = { prefix_base64: toBase64(this.#prefix) || undefined };
      const { count } = await read(pathIn(this.#space, "count"), query);
      this.#count = `${counted(count, "key")} at ${clock(Date.now())}`;
    } catch (error) {
      this.#count = messageOf(error);
    }
    redraw();
  }

  /** @param {string[]} cursors */
  #turn(cursors) {
    [this.#cursors, this.#page] = [cursors, undefined];
    reload();
  }

  /** @param {Bytes} chosen */
  draw(chosen) {
    const identity = `${this.#space} ${toBase64(this.#prefix)}`;
    const next = this.#page?.next;
    const cursors = this.#cursors;
    return html("section", { class: "card", id: "folder", "data-identity": identity },
      html("input", {
        type: "search", placeholder: "Keys that begin with…", "aria-label": "Beginning of the key",
        spellcheck: "false", oninput: (event) => {
          this.#filter = event.target.value;
          this.#turn([]);
        },
      }),
      html("div", { class: "notices" }, this.#failure && notice("bad", this.#failure),
        cursors.length > 0 && note(`Page ${cursors.length + 1}. Only the first follows changes.`)),
      html("div", { class: "listing" }, this.#rows(chosen)),
      html("p", { class: "note", id: "total" }, this.#sizesRemark),
      html("div", { class: "pager" },
        button("Count keys", () => this.#countKeys()),
        html("span", { class: "count" }, this.#count),
        Boolean(next || cursors.length) && [
          button("Previous", () => this.#turn(cursors.slice(0, -1)), { disabled: !cursors.length }),
          button("Next", () => next && this.#turn([...cursors, next]), { disabled: !next }),
        ]));
  }

  /** @param {Bytes} chosen */
  #rows(chosen) {
    if (!this.#page) return !this.#failure && empty("Loading…");
    const [space, prefix, key] = [this.#space, this.#prefix, this.#wanted];
    if (!this.#page.rows.length) {
      if (!this.#filter) return empty(prefix ? "This folder is empty." : "There are no keys yet.");
      return empty("No key begins with this. ", space === "kv" &&
        html("a", { href: addressOf({ space, prefix, key }) }, "Look for a deleted key"));
    }
    return html("ul", {}, this.#page.rows.map(({ name, isFolder }) => {
      const place = isFolder ? { space, prefix: name, key: "" } : { space, prefix, key: name };
      const text = shown(name.slice(prefix.length) || name);
      const isChosen = !isFolder && name === chosen;
      const bytes = isFolder ? this.#sizes.get(name) : undefined;
      return html("li", {},
        html("a", { href: addressOf(place), title: text, "aria-current": isChosen && "true" },
          icon(isFolder ? "folder" : "key"), html("code", {}, text),
          bytes !== undefined && html("span", { class: "size" }, size(bytes))));
    }));
  }
}

export class Keys {
  /** @type {Place} */
  #place;
  #folder;
  #table;
  /** @type {KeyView | undefined} */
  #key;

  /** @param {Place} place */
  constructor(place) {
    this.#place = place;
    this.#folder = new Folder(place);
    this.#table = new Table(place.prefix);
    this.go(place);
  }

  /**
   * The list and the table keep their pages and filters while keys of the folder are opened.
   * @param {Place} place
   */
  go(place) {
    const { space, prefix } = this.#place;
    if (place.space !== space || place.prefix !== prefix) {
      [this.#folder, this.#table] = [new Folder(place), new Table(place.prefix)];
    }
    this.#key = place.key ? new KeyView(place.space, place.key) : undefined;
    this.#place = place;
  }

  get #isTable() {
    return this.#place.space === "kv" && this.#place.as === "table";
  }

  /** @param {boolean} isRequested */
  async load(isRequested) {
    if (this.#isTable) return this.#table.load(isRequested);
    await Promise.all([this.#folder.load(isRequested).then(redraw), this.#key?.load(isRequested)]);
  }

  draw() {
    const { space, prefix, key } = this.#place;
    let path = "";
    const crumbs = ["", ...(prefix.match(/[^/]*\/|[^/]+/g) ?? [])].map((part) => {
      path += part;
      const href = addressOf({ space, prefix: path, key: "" });
      return html("a", { href }, part ? html("code", {}, shown(part)) : "All keys");
    });
    /** @type {[Place["space"], string][]} */
    const spaces = [["kv", "/v1/kv"], ["raw", "/v1/raw"]];
    return [
      html("div", { class: "head" },
        html("div", { class: "tools" },
          choice("Key space", spaces, space, (chosen) => {
            location.hash = addressOf({ space: chosen, prefix: "", key: "" });
          }),
          html("nav", { class: "crumbs", "aria-label": "Folders" }, crumbs)),
        html("div", { class: "tools" },
          space === "kv" && choice("Layout", [["", "List"], ["table", "Table"]],
            this.#isTable ? "table" : "",
            (as) => (location.hash = addressOf({ space, prefix, key: "", as }))),
          space === "kv" && button("Undo changes…", () => openUndo({ prefix })),
          button("New key", () => openEditor(space, prefix), { class: "primary" }))),
      this.#isTable ? this.#table.draw() : html("div", { class: key ? "browser open" : "browser" },
        this.#folder.draw(key),
        this.#key?.draw() ?? html("div", { class: "card hint" }, empty(space === "kv"
          ? "Choose a key to see its value and its history."
          : "Choose a key to see its value. Raw keys have no history."))),
    ];
  }
}
