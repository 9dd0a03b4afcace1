// Lost responses, failing addresses, aborts, tokens and the queue of requests.
import { Client, equal, fails, intercept, lose, refuse, times } from "./support.js";

const hang = (_, { signal }) => new Promise((_, reject) =>
  signal.addEventListener("abort", () => reject(signal.reason)));

export async function aRefusalDoesNotEndTheUncertainty(db, { url, timeout, token }) {
  let secret = token;
  const client = new Client(url, { timeout, token: () => secret });
  const seen = intercept(/txn/, lose, refuse(503, "no_leader"), refuse(401, "unauthenticated"));
  const error = await fails("outcome_unknown", () => client.increment("n"));
  secret = "another";
  await fails("outcome_unknown", () => client.repeat(error, { signal: AbortSignal.abort() }));
  equal([await client.repeat(error), (await db.get("n")).text, seen.length], [1, "1", 4]);
  equal((await fails("unauthenticated", () => client.increment("n"))).status, 401);
}

export async function theOwnerOfASecretIsAskedUntilItIsKnown(_, { url, timeout, token }) {
  const db = new Client(url, { timeout, token: async () => token });
  const seen = intercept(/token/, lose);
  equal([await db.increment("n"), seen.length], [1, "document" in globalThis ? 1 : 2]);
  equal([await db.increment("n"), await db.increment("n"), seen.length], [2, 3, 2]);
}

export async function aWriteWithoutAKeyIsSentOnce(db) {
  const seen = intercept(/txn|raw/, lose, lose);
  const options = { idempotencyKey: false };
  const error = await fails("outcome_unknown", () => db.increment("n", 1, options));
  await fails("TypeError", () => db.repeat(error));
  await fails("outcome_unknown", () => db.request("PUT", "/v1/raw/kv/a", { body: "é" }));
  equal([seen.length, await db.request("GET", "/v1/raw/kv/a", { as: "text" })], [2, "é"]);
}

export async function anAbortedWriteCanBeSettled(db) {
  const abort = new AbortController();
  const { signal } = abort;
  intercept(/txn/, (forward) => lose(forward).finally(() => abort.abort()));
  const error = await fails("outcome_unknown", () => db.increment("n", 1, { signal }));
  await fails("AbortError", () => db.increment("n", 1, { signal }));
  equal([await db.repeat(error), (await db.get("n")).text], [1, "1"]);
}

export async function theClientStaysAtTheAddressThatWorks(_, { url, refusing, timeout, token }) {
  const db = new Client([refusing, `${url}/proxy/`, url], { timeout, token });
  const seen = intercept(/^\/proxy/, ...times(2, () => () => new Response("<h1>Welcome")));
  equal([await db.increment("n"), seen.at(-1).url.pathname], [1, "/proxy/v1/txn"]);
  const later = intercept(/./);
  equal(await db.increment("n"), 2);
  equal(later.map((request) => request.url.href), [`${url}/v1/txn`]);
}

export async function aStoppedNodeHidesNoRefusalOfAWrite(_, { url, refusing, timeout, token }) {
  for (const urls of [[url, refusing], [refusing, url]]) {
    const stranger = new Client(urls, { timeout, token: "revoked" });
    await Promise.all(times(70, () => fails("unauthenticated", () => stranger.put("a", 1))));
    const db = new Client(urls, { timeout, token });
    await fails("invalid_argument", () => db.put("a", 1, { ttl: 4e9 }));
  }
}

export async function aLargeBodyGetsTimeForItsUpload(_, { url, refusing, timeout, token }) {
  const [db, seen] = [new Client([url, refusing], { timeout, token }), intercept(/entry/)];
  for (const size of [1, 3 << 20]) await db.put("a", "x".repeat(size), { timeout: 90 });
  equal(seen.map(({ headers }) => Math.round(headers.get("Request-Timeout"))), [27, 54]);
}

export async function requestReadsResponsesWithoutJSON(db) {
  const headers = { "If-None-Match": `"${await db.put("a", "text")}"` };
  equal(await db.request("GET", "/v1/kv/a", { headers }), undefined);
  equal((await db.request("GET", "/readyz")).trim(), "ok");
  await fails("not_json", () => db.request("GET", "/v1/kv/a"));
  await fails("not_json", () => db.request("GET", "/readyz", { as: "json" }));
}

export async function aHangingNodeIsLeft(_, { url, refusing, timeout, token }) {
  const db = new Client([refusing, url], { timeout, token });
  const seen = intercept(/entry/, hang);
  await fails("no_response", () => db.get("a", { timeout: 0.05 }));
  await db.get("a");
  equal(seen.map((request) => request.url.origin), [refusing, url]);
}

export async function anIncompleteResponseIsNotBlamedOnTheAddress(db) {
  intercept(/entry/, (forward, options) =>
    new Response(new ReadableStream({ pull: () => hang(forward, options) })));
  const { message } = await fails("no_response", () => db.get("a", { timeout: 0.05 }));
  equal(message.includes("raise the timeout"), true);
}

export async function aBrowserMayHaveSentARefusedWriteBefore(db) {
  intercept(/entry/, refuse(503, "not_ready"));
  await fails("window" in globalThis ? "outcome_unknown" : "not_ready", () => db.put("a", 1));
}

export async function aWriteAboveAQuotaIsNotRepeated(db) {
  const seen = intercept(/entry/, refuse(507, "quota_exceeded"));
  await fails("quota_exceeded", () => db.put("a", 1));
  equal(seen.length, 1);
}

export async function requestsTakeTurns(db) {
  const [abort, turns] = [new AbortController(), "window" in globalThis ? 4 : 64];
  const seen = intercept(/entry/, ...times(turns, () => hang));
  const held = times(100, () => fails("AbortError", () => db.get("a", { signal: abort.signal })));
  await fails("overloaded", () => db.put("a", 1, { timeout: 0.01 }));
  equal(seen.length, turns);
  const waiting = db.get("a");
  abort.abort();
  equal((await Promise.all([waiting, ...held]))[0], undefined);
}
