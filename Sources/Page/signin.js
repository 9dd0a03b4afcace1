// Signing in with a token. The secret stays in the storage of this tab, and is never in an address.
import { addressOf } from "./address.js";
import { hasCode, hasToken, messageOf, request, setToken } from "./api.js";
import { field } from "./bytes.js";
import { labelled, openDialog } from "./dialog.js";
import { html } from "./dom.js";
import { button, card, note } from "./parts.js";

/** @param {string} secret */
async function signIn(secret) {
  if (!/^[!-~]+$/.test(secret)) throw new Error("Enter one word, as in mlt_0a1b… or eyJh…");
  const before = setToken(secret);
  let token;
  try {
    token = await request("GET", "v1/token");
  } catch (error) {
    setToken(before);
    // For a JWT, the node says which check has failed.
    throw hasCode(error, "unauthenticated") && secret.split(".").length !== 3
      ? new Error("The node does not know this token. It may be revoked or expired.")
      : new Error(messageOf(error));
  }
  /** @type {{space: import("./api.js").Space, read?: boolean}[]} */
  const rights = token.rights;
  const readable = rights.find((right) => right.read);
  // A token without a role cannot list the folders above its own.
  if (!token.role && readable && !location.hash.startsWith("#/keys?")) {
    const prefix = field(readable, "prefix");
    location.hash = addressOf({ space: readable.space, prefix, key: "" });
  }
  // Nothing that was loaded with another token stays on the page.
  location.reload();
}

function openSignIn() {
  const input = html("input", {
    name: "token", type: "password", autocomplete: "current-password", required: true,
  });
  openDialog({
    title: "Sign in", action: "Sign in", submit: () => signIn(input.value.trim()),
    content: [
      labelled("The secret of a token, or a JWT", input),
      note("It is kept until this tab closes. The page cannot renew a JWT."),
    ],
  });
}

/**
 * The end of the header: who has signed in, and the button that signs out.
 * @param {{name?: string, subject?: string}} caller
 */
export function account({ name, subject } = {}) {
  const title = subject === undefined ? `Token ${name}` : `${subject}, with the token ${name}`;
  return hasToken() && html("div", { id: "account" },
    name && html("code", { title }, subject ?? name),
    button("Sign out", () => {
      setToken("");
      location.reload();
    }));
}

/**
 * Takes the place of a view that the node has refused.
 * @param {"unauthenticated" | "permission_denied"} denial
 */
export function signInCard(denial) {
  const reason = denial === "permission_denied"
    ? "This view needs a token with the role operator or admin. The keys need only their rights."
    : hasToken()
      ? "The token is no longer valid."
      : "This cluster needs a token. " +
        "An admin makes one under Access, or with martlet token create.";
  return card("sign-in", "Sign in", null, html("p", {}, reason),
    html("div", {}, button("Enter a token", openSignIn, { class: "primary" })));
}
