// Comparisons of ranges, writes by a condition, and cursors that continue at the newest version.
import { all, equal, fails, intercept, keysOf, lose, times } from "./support.js";

const columns = { n: "int64" };
const rows = (...where) => ({ prefix: "r/", matching: { columns, where } });
const key = (n) => `r/${String(n).padStart(5, "0")}`;
const numbers = (db) => all(db.scan("r/"), (entry) => entry.json().n);
const ADD = [{ op: "increment", path: "/n", value: 100 }];

function fill(db, count) {
  return db.txn({ then: times(count, (n) => ({ op: "put", key: key(n), value: { n } })) });
}

export async function oneOfManyBookingsSucceeds(db) {
  const compare = [{ ...rows(["n", "eq", 7]), exists: false }];
  const then = [{ op: "insert", prefix: "r/", value: { n: 7 } }];
  await fill(db, 3);
  const outcomes = await Promise.all(times(8, () => db.txn({ compare, then })));
  equal(outcomes.filter(({ succeeded }) => succeeded).length, 1);
  const ranges = [{ prefix: "r/", start: "r/x" }, { start: "a", end: "r" }, { prefix: "r/" }];
  const empty = await db.txn({ compare: ranges.map((range) => ({ ...range, exists: false })) });
  equal(empty.failedCompare, 2);
}

export async function aTransactionChangesTheMatchingRows(db) {
  await fill(db, 4);
  const { results } = await db.txn({ then: [
    { op: "patch", ...rows(["n", "gt", 0]), end: key(2), value: ADD },
    { op: "delete", ...rows(["n", "ne", 2]), start: key(2) },
  ] });
  equal(results, times(2, () => ({ count: 1, entries: [] })));
  equal(await numbers(db), [0, 101, 2]);
}

export async function nextContinuesWithKeysThatAreNoTextAndWithoutAnEnd(db) {
  for (const n of [1, 2, 3]) await db.put(Uint8Array.of(255, n), { n });
  const write = { op: "delete", ...rows(["n", "gt", 0]), prefix: Uint8Array.of(255), limit: 1 };
  const { results: [first] } = await db.txn({ then: [{ ...write, returnPrevious: true }] });
  equal([first.count, first.entries[0].json(), Object.keys(first.next)], [1, { n: 1 }, ["start"]]);
  await db.put(Uint8Array.of(255, 0), { n: 9 });
  equal([await db.changeAll({ ...write, ...first.next }), await db.count("")], [2, 1]);
}

export async function eachRowIsTakenOnceAlthoughResponsesAreLost(db) {
  await fill(db, 9);
  const write = { op: "patch", ...rows(["n", "lt", 100]), value: ADD };
  intercept(/txn/, lose, lose);
  const taken = await Promise.all(times(10, () => db.take(write)));
  equal(taken.flat().map((entry) => entry.json().n).sort(), times(9, (n) => n + 100));
  const deleted = await db.take({ op: "delete", ...rows(["n", "gt", 103]), limit: 2 });
  equal(deleted.map((entry) => entry.json().n), [104, 105]);
}

export async function changeAllMeetsEachRowOnce(db) {
  await fill(db, 2500);
  const seen = intercept(/txn/, lose);
  equal(await db.changeAll({ op: "patch", ...rows(["n", "ge", 0]), value: ADD }), 2500);
  equal([await numbers(db), seen.length >= 4], [times(2500, (n) => n + 100), true]);
}

export async function aRowOfAnotherTypeIsNamedOrSkipped(db) {
  await fill(db, 2);
  await db.put("r/odd", { n: "one" });
  const write = { op: "delete", ...rows(["n", "ge", 0]) };
  equal((await fails("type_mismatch", () => db.changeAll(write))).problem.key, "r/odd");
  equal(await db.changeAll({ ...write, matching: { ...write.matching, invalid: "null" } }), 2);
}

export async function noMistakeWidensAWrite(db) {
  await fill(db, 2);
  const write = { op: "delete", ...rows(["n", "ge", 0]) };
  const mistakes = [
    { matching: undefined }, { matching: { columns, wehre: [] } }, { prefix: "" }, { key: "r/1" },
    { prefix: undefined }, { end: undefined }, { start: "" }, { op: "deleteRange" }, { ttl: 1 },
  ];
  for (const mistaken of mistakes.map((mistake) => ({ ...write, ...mistake }))) {
    await fails("TypeError", () => db.txn({ then: [mistaken] }));
    await fails("TypeError", () => db.changeAll(mistaken));
  }
  await fails("TypeError", () => db.take({ op: "merge", key: key(0), value: { n: 5 } }));
  await fails("TypeError", () => db.take(write, { idempotencyKey: "one" }));
  await fails("TypeError", () => db.changeAll({ ...write, returnPrevious: true }));
  await fails("TypeError", () => db.txn({ compare: [{ prefix: "r/", exists: true }] }));
  await fails("invalid_argument", () => db.changeAll({ op: "delete", ...rows() }));
  equal(await numbers(db), [0, 1]);
}

export async function aCursorContinuesAtTheNewestVersion(db) {
  await fill(db, 3);
  const query = { columns, orderBy: ["n.desc"], limit: 1 };
  const [page, sorted] = [await db.page("r/", { limit: 1 }), await db.queryPage("r/", query)];
  await db.delete(key(1));
  const { entries } = await db.page("r/", { cursor: page.cursor, at: "latest" });
  const later = await db.queryPage("r/", { ...query, cursor: sorted.cursor, at: "latest" });
  equal([await keysOf(entries), later.rows], [[key(2)], [{ n: 0 }]]);
  await fails("TypeError", () => db.getMany(["a", "b"], { at: "latest" }));
}
