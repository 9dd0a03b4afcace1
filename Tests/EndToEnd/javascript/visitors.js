// A server has one client, whose token function returns the secret of the latest visitor.
import { Client, all, equal, fails, first, intercept, times } from "./support.js";

/** Returns a function that starts a call for a visitor. An administrator visits right after it. */
function serve({ url, timeout, token }) {
  let visitor;
  const db = new Client(url, { timeout, token: () => visitor });
  return (secret, call) => {
    visitor = secret;
    const result = call(db);
    visitor = token;
    return result;
  };
}

const create = async (admin, name) =>
  (await admin.request("PUT", `/v1/tokens/${name}`, { body: { role: "admin" } })).secret;

export async function aRefusedVisitorStaysRefused(_, settings) {
  const visit = serve(settings);
  const calls = [(db) => db.get("a"), (db) => db.put("a", 1), (db) => first(db.watch("a"))];
  for (const secret of [undefined, "wrong", "a.b.c"]) {
    for (const call of calls) await fails("unauthenticated", () => visit(secret, call));
  }
}

export async function allRequestsOfACallHaveItsSecret(admin, settings) {
  const [visit, secret] = [serve(settings), await create(admin, "ada")];
  for (const prefix of ["a", "b"]) {
    await admin.txn({ then: times(600, (n) => ({ op: "put", key: prefix + n, value: { n } })) });
  }
  const seen = intercept(/v1/);
  await all(visit(secret, (db) => db.scan("")));
  await first(visit(secret, (db) => db.watch("a", { initial: true })));
  await first(visit(secret, (db) => db.follow("a", { columns: { n: "int64" } })));
  await visit(secret, (db) => db.transact(async (tx) => tx.put("c", (await tx.get("a1")).text)));
  await visit(secret, (db) => db.lock("lock", () => {}));
  await visit(secret, (db) => db.deleteRange("b"));
  const others = seen.filter(({ headers }) => headers.get("authorization") !== `Bearer ${secret}`);
  equal(others.map(({ url }) => url.pathname), []);
}

export async function aWatchEndsWithItsToken(admin, settings) {
  const [secret, since] = [await create(admin, "bob"), await admin.version()];
  const commits = serve(settings)(secret, (db) => db.watch("a", { since }))[Symbol.asyncIterator]();
  equal(await admin.put("a", 1), (await commits.next()).value.version);
  await admin.request("DELETE", "/v1/tokens/bob");
  await admin.put("a", 2);
  await fails("unauthenticated", () => commits.next());
}
