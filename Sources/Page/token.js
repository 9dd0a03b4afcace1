// Creates a token. Unless it is one for JWTs, the node draws a secret, which the page shows once.
import { hasCode, request, setToken } from "./api.js";
import { typedPrefix } from "./bytes.js";
import { labelled, openDialog, select, showResult } from "./dialog.js";
import { html } from "./dom.js";
import { capitalised, named } from "./format.js";
import { button, note, notice } from "./parts.js";

const SECONDS_PER_DAY = 86400;
const ROLES = [
  ["", "None: only the rights below"], ["monitor", "Monitor: status and metrics"],
  ["operator", "Operator: also regions, stores and settings"],
  ["backup", "Backup: reads all keys in backups"], ["admin", "Admin: everything"],
];
const PROOFS = [
  ["", "A secret"], ["claim", "A JWT with a certain claim"],
  ["any", "A JWT of any subject that gets this audience"],
];
const RULE_EXAMPLES =
  { issuer: "https://login.example", audience: "notes", claim: "groups", value: "oncall" };
const ACTIONS = [["read write", "Read and write"], ["read", "Read"], ["write", "Write"]];

/** The rows of the form that each describe a right. */
class Rights {
  list = html("div", { class: "rights" });
  /** @type {Set<() => object>} */
  #readers = new Set();

  add() {
    const actions = select("actions", "Allowed actions", ACTIONS);
    const space = select("space", "Key space", [["kv", "/v1/kv"], ["raw", "/v1/raw"]]);
    const prefix = html("input", {
      name: "prefix", "aria-label": "Prefix", placeholder: "all keys", spellcheck: "false",
    });
    const read = () => ({
      space: space.value, ...typedPrefix(prefix.value),
      read: actions.value.includes("read"), write: actions.value.includes("write"),
    });
    /** @type {HTMLElement} */
    const row = html("div", { class: "tools" }, actions, space, prefix, button("Remove", () => {
      this.#readers.delete(read);
      row.remove();
    }));
    this.#readers.add(read);
    this.list.append(row);
    prefix.focus();
  }

  get values() {
    return [...this.#readers].map((read) => read());
  }
}

/** The fields of the form that let JWTs prove a token. */
class Proof {
  #kind = select("proof", "Callers send", PROOFS);
  #inputs = Object.entries(RULE_EXAMPLES).map(([name, placeholder]) =>
    html("input", { name, placeholder, required: true, spellcheck: "false" }));
  #labels = this.#inputs.map((input) => labelled(capitalised(input.name), input));
  #other = html("input", { name: "audience_claim", placeholder: "none", spellcheck: "false" });
  #fields = html("div", { class: "pair" });
  choice = labelled("Callers send", this.#kind);

  constructor() {
    this.#kind.onchange = () => {
      this.#fields.replaceChildren(...this.#labels.slice(0, this.#kind.value === "any" ? 2 : 4),
        labelled("Claim that replaces a missing aud", this.#other));
      if (this.#kind.value) this.choice.after(this.#fields);
      else this.#fields.remove();
    };
  }

  /** The member `jwt` of the token. */
  get rule() {
    if (!this.#kind.value) return undefined;
    const [issuer, audience, claim, value] = this.#inputs.map((input) => input.value.trim());
    const names = { issuer, audience, audience_claim: this.#other.value.trim() || undefined };
    return this.#kind.value === "any" ? { ...names, any_subject: true }
      : { ...names, claims: { [claim]: value } };
  }
}

/** @param {string} name @param {object} terms */
async function create(name, terms) {
  const path = `v1/tokens/${encodeURIComponent(name)}`;
  try {
    return await request("PUT", path, {}, terms, { "If-None-Match": "*" });
  } catch (error) {
    throw hasCode(error, "precondition_failed")
      ? new Error("A token with this name exists. Choose another name, or revoke that token.")
      : error;
  }
}

/**
 * @param {{name: string, secret: string, pending_stores?: string[]}} token
 * @param {boolean} isFirst
 */
function openSecret({ name, secret, pending_stores: pending = [] }, isFirst) {
  const text = html("code", { class: "value secret" }, secret);
  // Browsers offer the clipboard only over TLS and loopback. One click selects the text anywhere.
  /** @type {HTMLButtonElement} */
  const copy = button("Copy", async () => {
    copy.textContent = await navigator.clipboard.writeText(secret)
      .then(() => "Copied", () => "Select it instead");
  });
  openDialog({
    title: `The secret of ${name}`, action: "I have saved it", isOnlyNotice: true,
    submit: async () => undefined,
    // The node may have refused a poll that was sent without the token, which ends all polls.
    closed: () => isFirst && location.reload(),
    content: [
      html("div", { class: "tools" }, text, window.isSecureContext && copy),
      notice("warning", "Save it now. It is never shown again."),
      isFirst && note("This tab is signed in with it."),
      pending.length > 0 && note(`No confirmation yet from ${named("store", pending)}.`),
    ],
  });
}

/** @param {boolean} isEnforced whether requests need a token already */
export function openCreation(isEnforced) {
  const name = html("input", {
    name: "name", required: true, spellcheck: "false", autocomplete: "off",
    pattern: "[A-Za-z0-9][A-Za-z0-9._\\-]{0,63}",
    title: "Up to 64 letters, digits, dots, dashes and underscores",
  });
  const role = select("role", "Role", ROLES);
  role.value = isEnforced ? "" : "admin";
  const [rights, proof] = [new Rights(), new Proof()];
  const days = html("input", { name: "days", type: "number", min: 1, placeholder: "never" });
  const rate = html("input", { name: "rate", type: "number", min: 1, placeholder: "no limit" });
  const work = html("input", { name: "work", type: "number", min: 1, placeholder: "no limit" });
  const allowance =
    html("input", { name: "allowance", type: "number", min: 1, placeholder: "no limit" });
  openDialog({
    title: "New token", action: "Create",
    content: [
      !isEnforced && notice("warning", "After the first admin token, every client of every node " +
        "needs a token. This cannot be undone. To keep clients working, first create the token " +
        "anonymous with the rights that they need."),
      html("div", { class: "pair" }, labelled("Name", name), labelled("Role", role)),
      isEnforced && proof.choice,
      rights.list, html("div", {}, button("Add a right to keys", () => rights.add())),
      html("div", { class: "pair" },
        labelled("Expires in (days)", days), labelled("Requests per second and node", rate),
        labelled("Work per second and node", work),
        labelled("Bytes written per day, user and node", allowance)),
    ],
    submit: async () => {
      // A token for JWTs may have no rights, because such a token serves as a ban.
      if (!role.value && !rights.values.length && !proof.rule) {
        throw new Error("Choose a role, or add a right.");
      }
      const token = await create(name.value, {
        role: role.value || undefined, rights: rights.values, jwt: proof.rule,
        ttl_seconds: days.value ? Number(days.value) * SECONDS_PER_DAY : undefined,
        requests_per_second: rate.value ? Number(rate.value) : undefined,
        work_per_second: work.value ? Number(work.value) : undefined,
        write_bytes_per_day: allowance.value ? Number(allowance.value) : undefined,
      });
      if (!token.secret) {
        showResult(`Created ${token.name}. It applies to ` +
          (token.jwt ? `JWTs of ${token.jwt.issuer}.` : "requests without a token."));
        return;
      }
      // The secret is shown first, because a browser may refuse to store it.
      openSecret(token, !isEnforced);
      if (!isEnforced) setToken(token.secret);
    },
  });
}
