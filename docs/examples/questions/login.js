// Signs a visitor in with OpenID Connect and PKCE; see docs/setup/sign-in.md.
const [issuer, client_id] = ["https://login.example", "talk"];
const redirect_uri = location.origin + location.pathname;
const discovery = `${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`;
const provider = await (await fetch(discovery)).json();
const reply = new URLSearchParams(location.search);

if (reply.get("state") !== sessionStorage.state) {
  sessionStorage.address = location.href;
  const state = (sessionStorage.state = crypto.randomUUID());
  const verifier = (sessionStorage.verifier = crypto.randomUUID() + crypto.randomUUID());
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier));
  const code_challenge = btoa(String.fromCharCode(...new Uint8Array(hash)))
    .replaceAll("+", "-").replaceAll("/", "_").replace("=", "");
  location.replace(`${provider.authorization_endpoint}?${new URLSearchParams({
    client_id, redirect_uri, state, code_challenge,
    code_challenge_method: "S256", response_type: "code", scope: "openid",
  })}`);
  await new Promise(() => {}); // The issuer sends the visitor back.
}
history.replaceState(null, "", sessionStorage.address);
if (reply.has("error")) throw new Error(`Sign-in failed: ${reply.get("error")}`);

const session = {};
async function exchange(grant_type, fields) {
  const body = new URLSearchParams({ client_id, grant_type, ...fields });
  const response = await fetch(provider.token_endpoint, { method: "POST", body });
  if (!response.ok) throw new Error(`Reload to sign in again: ${await response.text()}`);
  Object.assign(session, await response.json());
}
const [code, code_verifier] = [reply.get("code"), sessionStorage.verifier];
await exchange("authorization_code", { redirect_uri, code, code_verifier });

let renewal; // Calls share it, because a refresh token may work only once.
export async function token() {
  const claims = session.id_token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/");
  if (JSON.parse(atob(claims)).exp < Date.now() / 1000 + 60) {
    const { refresh_token } = session;
    renewal ??= exchange("refresh_token", { refresh_token }).finally(() => (renewal = null));
    await renewal;
  }
  return session.id_token;
}
