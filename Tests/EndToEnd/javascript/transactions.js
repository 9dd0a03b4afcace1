// What `transact` reads, when it repeats its function, and how a loser gets its turn.
import { Client, all, equal, fails, first, intercept, lose, refuse, times } from "./support.js";

const add = async (tx) => tx.put("n", ((await tx.get("n"))?.json() ?? 0) + 1);

/** Returns how often the function has run, if `key` changes during its first calls. */
async function disturbed(db, key, work, conflicts = 1) {
  let calls = 0;
  return db.transact(async (tx) => {
    await work(tx, ++calls);
    tx.put("out", calls);
    if (calls <= conflicts) await db.put(key, 0);
    return calls;
  });
}

export async function readsShowOwnWritesInTheOrderOfBytes(db) {
  await Promise.all(["a", "b", "\uffff"].map((key) => db.put(key, "-")));
  let ended;
  await fails("RangeError", () => db.transact(async (tx) => {
    tx.delete("a");
    for (const key of ["😀", "b"]) tx.put(key, "+");
    const list = (options) => all(tx.scan("", options), ({ key, text }) => key + text);
    equal(await list({ limit: 2 }), ["b+", "\uffff-"]);
    equal(await list({ reverse: true }), ["😀+", "\uffff-", "b+"]);
    const entries = await tx.getMany(["a", "\uffff", "b", "c"]);
    equal(entries.map((entry) => entry?.text), [undefined, "-", "+", undefined]);
    ended = tx;
    throw new RangeError();
  }));
  await fails("TypeError", () => ended.put("b", 1));
  equal((await db.get("b")).text, "-");
}

export async function aMissingAwaitWritesNothing(db) {
  let late;
  await fails("TypeError", () => db.transact((tx) => {
    tx.put("a", 1);
    late = fails("TypeError", () => add(tx));
  }));
  await late;
  equal(await db.get("a"), undefined);
}

export async function onlyWhatWasSeenConflicts(db) {
  equal(await disturbed(db, "q/5", (tx) => tx.get("q/5")), 2);
  equal(await disturbed(db, "q/6", (tx) => all(tx.scan("q/"))), 2);
  equal(await disturbed(db, "q/6", (tx) => first(tx.scan("q/"))), 1);
  equal(await disturbed(db, "q/5", (tx) => first(tx.scan("q/"))), 2);
  equal(await disturbed(db, "q/7", (tx) => first(tx.scan("q/", { reverse: true }))), 2);
}

export async function concurrentFunctionsLoseNoUpdate(db) {
  intercept(/commit/, lose, lose);
  await Promise.all(times(12, () => db.transact(add)));
  equal((await db.get("n")).json(), 12);
}

export async function aScanGetsItsTurnBesideNewKeys(db) {
  const seen = intercept(/txns$/);
  let calls = 0;
  await db.transact(async (tx) => {
    tx.put("count", (await all(tx.scan("new/"))).length);
    // Every call sends a new key into the range, and only a reservation holds it back.
    await db.request("PUT", `/v1/kv/new/${++calls}`, {
      body: "", retry: false, query: { timeout_ms: seen.length ? 100 : undefined },
    }).catch((error) => equal(error.status, 504));
  });
  equal([calls > 1, seen.length > 0], [true, true]);
}

export async function aLostCommitWithLocksTakesEffectOnce(db) {
  intercept(/txns.*commit/, lose);
  await disturbed(db, "n", add, 3);
  equal((await db.get("n")).json(), 1);
}

export async function lostLocksDoNotRepeatTheFunction(db) {
  const seen = intercept(/txns.*commit/, refuse(410, "txn_expired"));
  equal([await disturbed(db, "n", add, 3), seen.length], [4, 1]);
}

export async function anExceptionReleasesTheLocks(db) {
  const seen = intercept(/rollback/);
  await fails("RangeError", () => disturbed(db, "out", (_, call) => new Array(3 - call), 3));
  equal(seen.length, 1);
}

export async function aKeyThatMayOnlyBeReadIsNotLocked(db, { url, timeout, limited }) {
  const client = new Client(url, { timeout, token: limited });
  const [seen, calls] = [intercept(/txns.*commit/), []];
  await client.transact(async (tx) => {
    tx.put("out", calls.push(await tx.get("in")));
    if (calls.length < 5) await db.put("in", 0);
  });
  equal([(await db.get("out")).json(), seen.length > 0], [5, true]);
}
