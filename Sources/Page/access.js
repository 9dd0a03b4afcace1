// The tokens with their rights, and the quotas. The node never returns the secret of a token.
import { hasCode, messageOf, request } from "./api.js";
import { field, shown } from "./bytes.js";
import { openDialog, showResult } from "./dialog.js";
import { html, redraw, reload } from "./dom.js";
import { capitalised, clock, counted, named, size, whole } from "./format.js";
import { button, card, empty, note, notice, state, table } from "./parts.js";
import { Quotas } from "./quotas.js";
import { openCreation } from "./token.js";

/**
 * @typedef {{space: string, read?: boolean, write?: boolean}} Right
 * @typedef {{name: string, role?: string, rights: Right[], requests_per_second?: number,
 *   bytes_per_second?: number, work_per_second?: number, streams?: number, audit: boolean,
 *   write_bytes_per_day?: number, expires_at?: string, jwt?: Rule}} Token
 * @typedef {{issuer: string, audience: string, audience_claim?: string,
 *   claims?: Record<string, string>}} Rule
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

/** @param {Rule} rule */
function ruleOf({ issuer, audience, audience_claim: other, claims = {} }) {
  const demands = Object.entries(claims);
  const aud = other ? `aud or ${other}` : "aud";
  const lines = [["iss", issuer], [aud, audience], ...demands].map(([name, text]) =>
    html("span", { class: "bound wide", title: `${name}=${text}` },
      html("span", { class: "tag" }, name), html("code", {}, text)));
  return html("div", {}, lines, !demands.length && note("JWTs of any subject"));
}

/** @param {Token} token */
function limitsOf(token) {
  const { requests_per_second: requests, bytes_per_second: bytes, streams, audit } = token;
  return [
    requests && `${whole(requests)} requests/s`, bytes && `${size(bytes)}/s`,
    token.work_per_second && `${whole(token.work_per_second)} work/s`,
    token.write_bytes_per_day && `${size(token.write_bytes_per_day)} written/day`,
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
  #quotas = new Quotas();

  /**
   * Each request of an admin is a line of the audit log, so only the quotas refresh by themselves.
   * @param {boolean} isRequested
   */
  async load(isRequested) {
    // The quotas wait for a leader, and the tokens do not.
    await Promise.all([this.#quotas.load(), isRequested && this.#loadTokens().then(redraw)]);
  }

  async #loadTokens() {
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
      [html("code", {}, token.name), token.jwt && ruleOf(token.jwt)],
      capitalised(token.role ?? "–"),
      token.rights.length ? token.rights.map(rightOf)
        : token.role === "admin" ? "All keys" : "–",
      limitsOf(token), expiryOf(token),
      button("Revoke", () => openRevocation(token.name),
        { class: "risky", "aria-label": `Revoke ${token.name}` }),
    ]);
    const tools = html("div", { class: "tools" }, button("Refresh", reload),
      page && button("New token", () => openCreation(page.enforced), { class: "primary" }));
    const tokens = card("tokens", "Tokens", tools,
      html("div", { class: "notices" }, this.#failure && notice("bad", this.#failure),
        page?.enforced === false && notice("warning",
          "No token is needed: every client that reaches a node may do everything. " +
          "The first admin token ends that.")),
      rows.length > 0 && table(["Name", "Role", "Rights", "Limits", "Expires", "#"], rows),
      !page && !this.#failure && empty("Loading…"),
      Boolean(next || cursors.length) && html("div", { class: "pager" },
        button("Previous", () => this.#turn(cursors.slice(0, -1)), { disabled: !cursors.length }),
        button("Next", () => next && this.#turn([...cursors, next]), { disabled: !next })));
    return [tokens, this.#quotas.draw()];
  }
}
