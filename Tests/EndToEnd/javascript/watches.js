// Watches: their changes, their ends, and their continuation after failures.
import { all, equal, fails, first, intercept, keysOf, refuse } from "./support.js";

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
