// Counting and deleting ranges, and the expiry of a single key.
import { equal, fails, keysOf, times } from "./support.js";

export async function boundsNeverLeaveTheirPrefix(db) {
  for (const key of ["a", "b/1", "b/2", "b/3", "c"]) await db.put(key, 1);
  const [at, part] = [await db.version(), { prefix: "b/", start: "b/2" }];
  const { results } = await db.txn({ then: [{ op: "count", ...part }, { op: "scan", ...part }] });
  equal([await db.count(part), results[0], results[1].entries.length], [2, 2, 2]);
  for (const keys of ["", {}, { start: "b" }, { ...part, end: undefined }, { ...part, end: "" }]) {
    await fails("TypeError", () => db.deleteRange(keys, { atomic: false }));
  }
  equal(await db.deleteRange({ prefix: "b/", start: "c" }), 0);
  equal(await db.deleteRange({ prefix: "b/", end: "a" }), 0);
  equal(await db.deleteRange({ ...part, end: "d" }), 2);
  equal([await keysOf(db.scan("")), await db.count("", { at })], [["a", "b/1", "c"], 5]);
}

export async function touchSetsAndRemovesTheExpiry(db) {
  equal(await db.touch("a", { ttl: 3600 }), false);
  await db.put("a", 1);
  await fails("TypeError", () => db.touch("a", {}));
  for (const ttl of [3600, null]) {
    equal([await db.touch("a", { ttl }), !(await db.get("a")).expiresAt], [true, !ttl]);
  }
}

export async function aLargeRangeIsDividedOnlyOnRequest(db) {
  // These keys exceed the 16 MiB that one transaction may delete.
  for (let part = 0; part < 22; part++) {
    const key = (index) => `b/${part}/${index}/`.padEnd(4000, "k");
    const then = times(200, (index) => ({ op: "put", key: key(index), value: "" }));
    await db.request("POST", "/v1/txn", { body: { then } });
  }
  for (const key of ["a", "c"]) await db.put(key, 1);
  await fails("request_too_large", () => db.deleteRange("b/"));
  await fails("TypeError", () => db.deleteRange("b/", { atomic: false, idempotencyKey: "one" }));
  equal([await db.deleteRange("b/", { atomic: false }), await db.count("")], [4400, 2]);
}
