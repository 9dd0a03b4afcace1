// A client whose secret is rotated while it works.
import { Client, equal, fails, first, intercept, lose } from "./support.js";

async function rotatingClient(admin, { url, timeout }) {
  const state = {};
  const put = async (more) => Object.assign(state,
    await admin.request("PUT", "/v1/tokens/app", { body: { role: "admin", ...more } }));
  const rotate = () => put({ rotate: true });
  await put({});
  await rotate();
  return [new Client(url, { timeout, token: async () => state.secret }), rotate];
}

export async function aWatchMissesNothing(admin, settings) {
  const [db, rotate] = await rotatingClient(admin, settings);
  const commits = db.watch("n", { since: await db.version() })[Symbol.asyncIterator]();
  for (const expected of ["1", "2", "3", "4"]) {
    const [{ value }] = await Promise.all([commits.next(), rotate().then(() => db.increment("n"))]);
    equal(value.changes[0].text, expected);
  }
  await commits.return();
}

export async function aWatchWaitsForASecretOfItsOwner(admin, { url, timeout, token }) {
  const [, rotate] = await rotatingClient(admin, { url, timeout });
  const secrets = [(await rotate()).secret];
  const db = new Client(url, { timeout, token: () => secrets.shift() });
  const [since, version] = [await admin.version(), await admin.put("a", 1)];
  intercept(/changes/, async (forward) => {
    secrets.push("ended", token, (await rotate()).secret);
    return forward();
  });
  equal((await first(db.watch("a", { since }))).version, version);
  equal(secrets, []);
}

export async function aWriteWithALostResponseCountsOnce(admin, settings) {
  const [db, rotate] = await rotatingClient(admin, settings);
  intercept(/txn/, (forward) => lose(forward).finally(rotate));
  equal([await db.increment("n"), (await db.get("n")).text], [1, "1"]);
}

export async function aTransactionKeepsItsLocks(admin, settings) {
  const [db, rotate] = await rotatingClient(admin, settings);
  const begun = intercept(/txns/);
  await db.transact(async (tx) => {
    await tx.get("n");
    await (begun.length ? rotate() : admin.increment("n"));
    tx.put("n", "done");
  });
  equal(begun.map(({ url }) => url.pathname.split("/").pop()), ["txns", "commit", "commit"]);
  equal((await db.get("n")).text, "done");
}

export async function aRequestFailsWithItsTokenFunction(_, { url }) {
  const hanging = new Client(url, { token: () => new Promise(() => {}) });
  await fails("unauthenticated", () => hanging.version({ timeout: 0.01 }));
  await fails("AbortError", () => hanging.version({ signal: AbortSignal.abort() }));
  const failing = new Client(url, { token: () => Promise.reject(new RangeError("It is down.")) });
  await fails("RangeError", () => failing.put("a", 1));
  const seen = intercept(/version/);
  const endless = new Client(url, { token: () => `wrong${seen.length}` });
  await fails("unauthenticated", () => endless.version());
  equal(seen.length, 1);
}
