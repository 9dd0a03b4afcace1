// Declared indexes, and the refusal of a duplicate.
import { UniqueViolation, equal, fails } from "./support.js";

const columns = { "a.n": "int64" };

export async function anIndexIsCreatedUsedAndRemoved(db) {
  for (const n of [1, 2, 3]) await db.put(`p/${n}`, { a: { n } });
  await fails("TypeError", () => db.createIndex("best", "p/", { columns, descending: ["n"] }));
  await fails("TypeError", () => db.removeIndex(".."));
  const index = await db.createIndex("best", "p/", { columns, descending: ["a.n"] });
  equal([index.state, index.columns[0].descending, await db.indexes()], ["ready", true, [index]]);
  for (const [name, used, scanned] of [["best", "best", 1], ["none", undefined, 3]]) {
    const page = await db.queryPage("p/", { columns, where: [["a.n", "eq", 2]], index: name });
    equal([page.rows, page.index, page.scanned], [[{ "a.n": 2 }], used, scanned]);
  }
  equal([await db.removeIndex("best"), await db.removeIndex("best")], [true, false]);
}

export async function aDuplicateIsNoConflict(db) {
  const declare = () => db.createIndex("one", "u/", { columns, unique: true });
  for (const key of ["u/1", "u/2"]) await db.put(key, { a: { n: 1 } });
  equal((await fails("unique_violation", declare)).index, "one");
  await db.delete("u/2");
  await declare();
  let calls = 0;
  const error = await fails("unique_violation", () => db.transact((tx) => {
    calls += 1;
    tx.put("u/3", { a: { n: 1 } });
  }));
  equal([error instanceof UniqueViolation, error.index, error.key, calls], [true, "one", "u/3", 1]);
  await db.removeIndex("one");
}

export async function anIndexHasConditionsFoldersAndAWarning(db) {
  await db.put("f/u/1", { state: "new" });
  const where = [["state:text", "in", ["new"]], ["a.gone:date", "is_null"]];
  await fails("TypeError", () => db.createIndex("own", "f/", { columns, where: [["n", "eq", 1]] }));
  const index = await db.createIndex("own", "f/", { columns, where, perFolder: true });
  equal([index.where[0].values, index.where[1].path, index.per_folder], [["new"], "a.gone", true]);
  equal([/spelling/.test(index.warning), (await db.indexes())[0].warning], [true, index.warning]);
  await db.removeIndex("own");
}

export async function onlyAPrefixOfBytesMayLookLikeAVariable(db) {
  const [prefix, columns] = ["todo/{sub}/", { a: "text" }];
  await fails("invalid_argument", () => db.createIndex("braces", prefix, { columns }));
  await db.createIndex("braces", new TextEncoder().encode(prefix), { columns });
  equal(await db.removeIndex("braces"), true);
}
