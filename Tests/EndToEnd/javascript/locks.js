// Locks: exclusion, renewal, loss and release.
import { equal, fails, first, intercept, lose, refuse, times } from "./support.js";

const aborted = (signal) => new Promise((resolve) => signal.addEventListener("abort", resolve));

export async function holdersTakeTurnsWithRisingTokens(db, { timeout }) {
  const tokens = [];
  await db.put("n", 0);
  await Promise.all(times(8, () => db.lock("lock", async ({ token }) => {
    tokens.push(BigInt(token));
    await db.put("n", Number((await db.get("n")).text) + 1);
  }, { wait: timeout })));
  equal(tokens.every((token, index) => !index || token > tokens[index - 1]), true);
  equal([(await db.get("n")).text, await db.count("lock")], ["8", 0]);
}

export async function aWaiterGivesUpAndAnErrorReleases(db) {
  await fails("RangeError", () => db.lock("lock", async () => {
    await fails("lock_timeout", () => db.lock("lock", () => {}, { wait: 0 }));
    const signal = AbortSignal.timeout(50);
    await fails("TimeoutError", () => db.lock("lock", () => {}, { signal }));
    throw new RangeError("The work fails.");
  }));
  intercept(/txn/, (forward) => forward(), lose, (forward) => forward(), lose);
  equal([await db.lock("lock", () => 7, { wait: 0 }), await db.count("lock")], [7, 0]);
}

export async function aRenewalExtendsTheLockOrFindsItLost(db) {
  await fails("lock_lost", () => db.lock("lock", async ({ token, condition, signal }) => {
    const loss = aborted(signal);
    equal((await first(db.watch({ key: "lock" }, { since: token }))).changes[0].kind, "put");
    equal((await db.txn({ compare: [condition] })).succeeded, true);
    await db.put("lock", "other");
    equal((await db.txn({ compare: [condition] })).succeeded, false);
    await loss;
    equal(signal.reason.code, "lock_lost");
  }, { ttl: 6 }));
  equal((await db.get("lock")).text, "other");
  await fails("lock_lost", () => db.lock("second", () => db.delete("second")));
}

export async function aLockWithoutRenewalsIsLost(db) {
  await fails("lock_lost", () => db.lock("lock", ({ signal }) => {
    intercept(/txn/, ...times(1000, () => refuse(503, "no_leader")));
    return aborted(signal);
  }, { ttl: 1 }));
}
