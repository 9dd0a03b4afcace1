// The tokens and their rights, for an admin. The node never returns a secret of an existing token.
import { hasCode, messageOf, request } from "./api.js";
import { field, shown } from "./bytes.js";
import { openDialog, showResult } from "./dialog.js";
import { html, reload } from "./dom.js";
import { capitalised, clock, counted, named, size, whole } from "./format.js";
import { button, card, empty, note, notice, state, table } from "./parts.js";
import { openCreation } from "./token.js";

/**
 * @typedef {{space: string, read?: boolean, write?: boolean}} Right
 * @typedef {{name: string, role?: string, rights: Right[], requests_per_second?: number,
 *   bytes_per_second?: number, streams?: number, audit: boolean, expires_at?: string}} Token
 */

const TOKENS_PER_PAGE = 100;

/** @param {Right} right */
function rightOf(right) {
  const prefix = shown(field(right, "prefix"));
  const actions = [right.read && "read", right.write && "write"].filter(Boolean).join(", ");
  return html("span", { class: "bound wide", title: prefix },
    html("span", { class: "tag" }, right.space),
    prefix ? html("code", {}, prefix) : "all keys", html("span", { class: "size" }, actions));
}

/** @param {Token} token */
function limitsOf({ requests_per_second: requests, bytes_per_second: bytes, streams, audit }) {
  return [
    requests && `${whole(requests)} requests/s`, bytes && `${size(bytes)}/s`,
    streams !== undefined && counted(streams, "stream"), audit && "audited",
  ].filter(Boolean).join(", ") || "–";
}

/** @param {Token} token */
function expiryOf({ expires_at: expiry }) {
  if (!expiry) return "Never";
  return Date.parse(expiry) > Date.now() ? clock(expiry) : state("warning", "Expired");
}

/** @param {string} name */
function openRevocation(name) {
  openDialog({
    title: "Revoke this token?", action: "Revoke", isDestructive: true,
    content: [
      html("p", {}, html("code", {}, name)),
      note("Its clients are refused from now on, also this page if it uses the token. " +
        "This cannot be undone."),
    ],
    submit: async () => {
      const { pending_stores: pending } =
        await request("DELETE", `v1/tokens/${encodeURIComponent(name)}`);
      showResult(`Revoked ${name}` +
        (pending.length ? `. No confirmation yet from ${named("store", pending)}.` : ""));
    },
  });
}

export class Access {
  /** @type {{enforced: boolean, tokens: Token[], next_cursor?: string} | undefined} */
  #page;
  /**
   * The cursors of the pages after the first, up to the current one.
   * @type {string[]}
   */
  #cursors = [];
  #failure = "";

  /**
   * Each request of an admin is a line of the audit log, so the list does not refresh by itself.
   * @param {boolean} isRequested
   */
  async load(isRequested) {
    if (!isRequested) return;
    const cursors = this.#cursors;
    try {
      const query = { limit: TOKENS_PER_PAGE, cursor: cursors[cursors.length - 1] };
      const page = await request("GET", "v1/tokens", query);
      if (cursors === this.#cursors) [this.#page, this.#failure] = [page, ""];
    } catch (error) {
      this.#failure = hasCode(error, "permission_denied")
        ? "Only a token with the role admin may see the tokens." : messageOf(error);
    }
  }

  /** @param {string[]} cursors */
  #turn(cursors) {
    [this.#cursors, this.#page] = [cursors, undefined];
    reload();
  }

  draw() {
    const [page, cursors, next] = [this.#page, this.#cursors, this.#page?.next_cursor];
    const rows = (page?.tokens ?? []).map((token) => [
      html("code", {}, token.name), capitalised(token.role ?? "–"),
      token.rights.length ? token.rights.map(rightOf) : token.role === "admin" ? "All keys" : "–",
      limitsOf(token), expiryOf(token),
      button("Revoke", () => openRevocation(token.name),
        { class: "risky", "aria-label": `Revoke ${token.name}` }),
    ]);
    const tools = html("div", { class: "tools" }, button("Refresh", reload),
      page && button("New token", () => openCreation(page.enforced), { class: "primary" }));
    return [card("tokens", "Tokens", tools,
      html("div", { class: "notices" }, this.#failure && notice("bad", this.#failure),
        page?.enforced === false && notice("warning",
          "No token is needed: every client that reaches a node may do everything. " +
          "The first admin token ends that.")),
      rows.length > 0 && table(["Name", "Role", "Rights", "Limits", "Expires", "#"], rows),
      !page && !this.#failure && empty("Loading…"),
      Boolean(next || cursors.length) && html("div", { class: "pager" },
        button("Previous", () => this.#turn(cursors.slice(0, -1)), { disabled: !cursors.length }),
        button("Next", () => next && this.#turn([...cursors, next]), { disabled: !next })))];
  }
}
