// Watches: their changes, their ends, and their continuation after failures.
import { all, equal, fails, first, intercept, keysOf, refuse, times } from "./support.js";

export async function commitsArriveWhole(db) {
  const since = await db.put("a/1", { n: 1 });
  const puts = ["b/1", "c/1"].map((key) => ({ op: "put", key, value: [2] }));
  const { version } = await db.txn({ then: [{ op: "delete", key: "a/1" }, ...puts] });
  const watch = db.watch(["c/", "a/"], { since, previous: true });
  const { changes: [gone, put, ...others] } = await first(watch);
  equal([gone.kind, gone.previous.key, gone.previous.json()], ["delete", "a/1", { n: 1 }]);
  equal([put.key, put.json(), put.version, watch.version], ["c/1", [2], version, version]);
  equal(others, []);
  equal(await keysOf((await first(db.watch({ key: "b/1" }, { since }))).changes), ["b/1"]);
}

export async function aStreamMayBreakWithinALine(db) {
  const since = await db.version();
  const versions = [await db.put("😀", 1), await db.put("é", 2)];
  const event = { event: "commit", version: versions[0], changes: [{ kind: "put", key: "😀" }] };
  const bytes = new TextEncoder().encode(`${JSON.stringify(event)}\n{"event":"comm`);
  intercept(/watch/, () => new Response(new ReadableStream({
    start(stream) {
      for (const byte of bytes) stream.enqueue(new Uint8Array([byte]));
      stream.close();
    },
  })));
  const keys = [];
  for await (const { changes } of db.watch("", { since })) if (keys.push(changes[0].key) > 1) break;
  equal(keys, ["😀", "é"]);
}

export async function aWatchContinuesAfterAnError(db) {
  const watch = db.watch("");
  intercept(/watch|changes/, refuse(403, "permission_denied"), refuse(403, "permission_denied"));
  await fails("permission_denied", () => first(watch));
  const version = await db.put("a", 1);
  equal((await first(watch)).version, version);
  await fails("history_lost", () => first(db.watch("", { since: "1" })));
}

export async function everyEndClosesTheConnection(db) {
  const since = await db.version();
  await db.put("a", 1);
  const seen = intercept(/watch/);
  await first(db.watch("", { since }));
  for (const end of [(watch) => watch.close(), (_, abort) => abort.abort()]) {
    const abort = new AbortController();
    const watch = db.watch("", { since, signal: abort.signal });
    equal((await all(watch, () => setTimeout(() => end(watch, abort)))).length, 1);
  }
  equal(seen.map(({ signal }) => signal.aborted), [true, true, true]);
}

export async function aWatchBeginsWithThePresentEntries(db) {
  const versions = [];
  for (const key of ["a/1", "a/b/1", "b/1", "c/1"]) versions.push(await db.put(key, { key }));
  const watch = db.watch(["c/", "a/b/", "a/", "c/"], { initial: true });
  intercept(/scan/, (forward) => forward(), refuse(403, "permission_denied"));
  await fails("permission_denied", () => first(watch));
  equal(watch.version, undefined);
  intercept(/scan/, (forward) => db.delete("c/1").then(forward));
  const { isInitial, changes, version } = await first(watch);
  equal([isInitial, watch.version], [true, version]);
  equal(changes.map((change) => [change.kind, change.json().key, change.version]),
    [["put", "a/1", versions[0]], ["put", "a/b/1", versions[1]], ["put", "c/1", versions[3]]]);
  const next = await first(watch);
  equal([next.isInitial, next.changes[0].kind], [undefined, "delete"]);
  const one = async (key) => (await first(db.watch({ key }, { initial: true }))).changes;
  equal([await keysOf(await one("b/1")), await one("b/")], [["b/1"], []]);
}

export async function tenWatchesOfOnePageBlockNoRequest(db) {
  const since = await db.version();
  const watches = times(10, () => db.watch("", { since }));
  const versions = watches.map(() => []);
  const loops = watches.map((watch, index) => all(watch, ({ version }) => {
    if (versions[index].push(version) === 2) watch.close();
  }));
  const written = [await db.put("a", 1), await db.put("a", 2)];
  await Promise.all(loops);
  equal(versions, watches.map(() => written));
}
