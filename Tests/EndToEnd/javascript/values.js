// Keys, values, ranges and the checks of arguments.
import { Client, Decimal, all, equal, fails, first, intercept, keysOf, times } from "./support.js";

export async function everyKeyAndValueKeepsItsBytes(db) {
  for (const text of ["..", "a/../b", "%2F?&#+ ", "\ufeffmark", "\0\n", "😀", "k".repeat(4096)]) {
    const version = await db.put(text, text);
    const entry = await db.get(text);
    equal([entry.key, entry.text, entry.version], [text, text, version]);
    await db.delete(text);
    equal(await db.get(text), undefined);
  }
  const bytes = new Uint8Array(times(20000, (index) => 255 - index));
  await db.put(bytes.subarray(0, 256), bytes, { ttl: 3600 });
  const [entry] = await all(db.scan(new Uint8Array([255])));
  equal([entry.keyBytes, entry.value], [bytes.subarray(0, 256), bytes]);
  equal(entry.expiresAt > new Date(), true);
  await fails("TypeError", () => entry.key);
  await fails("SyntaxError", () => entry.json());
}

export async function aResponseAsTextIsNeverAltered(db) {
  const read = () => db.request("GET", "/v1/kv/a", { as: "text" });
  await db.put("a", "\ufeffmark");
  equal(await read(), "\ufeffmark");
  await db.put("a", new Uint8Array([255]));
  await fails("not_text", read);
}

export async function numbersKeepTheirDigits(db) {
  const decimals = ["0.10000000000000000001", "1e400", "-1E-400", "9007199254740993.0"];
  const text = `{"a":[9007199254740993,-9007199254740991,0.1,1e+21,${decimals}],` +
    '"zero":-0,"\\ud800":"\\udc00",' +
    '"__proto__":123456789012345678901234567890,"b\\\\":"\\":1e5\\u0001"}';
  await db.put("exact", text);
  const value = (await db.get("exact")).json();
  const exact = decimals.map((each) => new Decimal(each));
  equal(value.a, [BigInt("9007199254740993"), -9007199254740991, 0.1, 1e21, ...exact]);
  await db.put("exact", value);
  equal((await db.get("exact")).text, text);
  equal(await db.increment("sum"), 1);
  equal(await db.increment("sum", value.a[0]), BigInt("9007199254740994"));
}

export async function aNegativeZeroCountsAsZero(db) {
  await db.put("sum", -0);
  equal(await db.increment("sum", -0), 0);
  await db.put("row", { n: -0 });
  const where = [["n", "eq", -0]];
  equal(await all(db.query("row", { columns: { n: "int64" }, where })), [{ n: 0 }]);
  await db.patch("row", [-0, 1].map((value) => ({ op: "increment", path: "/n", value })));
  equal((await db.get("row")).text, '{"n":1}');
}

export async function anExactSumCalculatesAsANumber(db) {
  await db.put("cart", { total: 100 });
  await db.patch("cart", [{ op: "increment", path: "/total", value: 3 * 1.1 }]);
  const { total } = (await db.get("cart")).json();
  equal([total.text, `${total}`], ["103.3000000000000003", "103.3000000000000003"]);
  equal([total > 5, total + 1, Number(total), total.toFixed(2)], [true, 104.3, 103.3, "103.30"]);
  equal(new total.constructor(total).text, total.text);
  equal(JSON.stringify([total]), JSON.rawJSON ? "[103.3000000000000003]" : "[103.3]");
}

export async function plainNumbersAreAlwaysNumbers(exact, { url, timeout, token }) {
  const db = new Client(url, { timeout, token, numbers: "plain" });
  const [text, rounded] = ['{"a":0.10000000000000000001,"b":9007199254740993}', [0.1, 2 ** 53]];
  const since = await db.put("n", text);
  await db.put("n", text);
  const [change] = (await first(db.watch("n", { since, previous: true }))).changes;
  const entries = [
    await db.get("n"), ...await db.getMany(["n", "n"]), await first(db.scan("n")),
    ...(await db.page("n")).entries, (await db.merge("n", {}, { returnEntry: true })).entry,
    change, change.previous, ...(await first(db.watch("n", { initial: true }))).changes,
    ...await db.transact(async (tx) => {
      tx.put("n", text);
      return [await tx.get("n"), await first(tx.scan("n"))];
    }),
  ];
  for (const entry of entries) equal(Object.values(entry.json()), rounded);
  const rows = db.query("n", { columns: { a: "decimal", b: "int64" } });
  equal(await all(rows, Object.values), [rounded]);
  equal(await db.increment("sum", BigInt("9007199254740993")), 2 ** 53);
  equal(Object.values((await exact.get("n")).json({ numbers: "plain" })), rounded);
  equal(entries[0].json({ numbers: "exact" }).b, BigInt("9007199254740993"));
}

export async function anEntryIsShownAsText(db) {
  const [version, bytes] = [await db.put("é", { a: 1 }), new Uint8Array([255])];
  const entry = await db.get("é");
  equal(JSON.parse(JSON.stringify(entry)), { key: "é", text: '{"a":1}', version });
  equal(entry[Symbol.for("nodejs.util.inspect.custom")](), entry.toJSON());
  await fails("TypeError", () => db.put("copy", entry));
  const binary = { keyBase64: "/w==", base64: "/w==", version: await db.put(bytes, bytes) };
  equal((await db.get(bytes)).toJSON(), binary);
}

export async function pagesContinueAtTheirCursor(db) {
  const keys = ["o", "p/1", "p/2", "p/3", "q"];
  await db.txn({ then: keys.map((key) => ({ op: "put", key, value: {} })) });
  const { entries, cursor, version } = await db.page("p/", { limit: 2, cursor: null });
  equal(await keysOf((await db.page("p/", { limit: 2, cursor: "" })).entries), ["p/1", "p/2"]);
  await db.delete("p/3");
  const last = await db.page("p/", { limit: 2, cursor });
  equal(await keysOf([...entries, ...last.entries]), ["p/1", "p/2", "p/3"]);
  equal([last.cursor, last.version], [undefined, version]);
  for (const other of ["q", "", {}]) {
    await fails("cursor_mismatch", () => db.page(other, { cursor }));
  }
  const ofAll = { limit: 1, cursor: (await db.page("", { limit: 1 })).cursor };
  equal(await keysOf((await db.page("", ofAll)).entries), ["p/1"]);
  equal(await keysOf((await db.page("p/", { reverse: true })).entries), ["p/2", "p/1"]);
  for (const [bounds, expected] of [
    [{ start: "p/2" }, ["p/2"]], [{ end: "p/2" }, ["p/1"]], [{ start: "r" }, []],
    [{ start: "a", end: "z" }, ["p/1", "p/2"]], [{ end: "a" }, []],
  ]) equal(await keysOf(db.scan({ prefix: "p/", ...bounds })), expected);
}

export async function conditionsDecideAWrite(db) {
  const version = await db.put("a", { at: new Date(0), none: undefined }, { ifAbsent: true });
  equal((await fails("precondition_failed", () => db.put("a", 2, { ifAbsent: true }))).status, 412);
  await db.put("a", 2, { ifVersion: version });
  await fails("precondition_failed", () => db.delete("a", { ifVersion: version }));
  equal((await db.get("a", { at: version })).json(), { at: "1970-01-01T00:00:00.000Z" });
  const txn = {
    compare: [{ key: "a", notEqual: "x" }, { key: "a", atLeast: 2 }],
    then: [{ op: "increment", key: "a", delta: -2 }, { op: "touch", key: "b", ttl: 9 }],
    otherwise: [{ op: "scan", prefix: "a" }, { op: "deleteRange", prefix: "a" }, { op: "count" }],
  };
  equal((await db.txn(txn)).results, [0, false]);
  const { succeeded, failedCompare, results: [page, ...counts] } = await db.txn(txn);
  equal([succeeded, failedCompare, page.entries[0].text, counts], [false, 1, "0", [1, 0]]);
}

export async function allPagesShowOneVersion(db) {
  const keys = times(1003, (index) => `p/${1000 + index}`);
  await db.txn({ then: keys.map((key) => ({ op: "put", key, value: {} })) });
  equal((await db.getMany(["none", ...keys])).map((entry) => entry?.key), [undefined, ...keys]);
  const rows = db.query("p/", { select: ["_key"], limit: 1002 });
  equal(await all(rows, (row) => row._key), keys.slice(0, 1002));
  const scan = db.scan("p/", { keysOnly: true });
  await scan.next();
  await db.delete("p/2002");
  equal(await keysOf(scan), keys.slice(1));
  equal(await keysOf(db.scan({ end: "p/1005" }, { reverse: true, limit: 1 })), ["p/1004"]);
}

export async function aMistakeSendsNothing(db, { url }) {
  const [seen, cycle] = [intercept(/./), []];
  cycle.push(cycle);
  const values = [undefined, NaN, [undefined], new Map(), new ArrayBuffer(1), cycle, "\ud800"];
  for (const mistake of [
    ...[...values, Promise.resolve()].map((value) => () => db.put("a", value)),
    () => db.put("a", { at: new Date(NaN) }),
    () => db.put("a", 1, { if_version: "1" }),
    () => db.put("a", 1, { ifVersion: undefined }),
    () => db.put("a", 1, { ttl: NaN }),
    () => db.merge("a", {}, { ifVersion: undefined }),
    () => db.merge("a", []),
    () => db.merge("a", {}, { ttl: 60 }),
    () => db.txn({ then: [{ op: "patch", key: "a", value: [], create: false, ttl: 60 }] }),
    () => db.patch("a", {}),
    () => db.get("a", { at: 4e17 }),
    () => db.get(7),
    () => db.getMany("abc"),
    () => db.scan(undefined),
    () => db.scan({ prefix: undefined }),
    () => db.page("a", { cursor: {} }),
    () => db.watch("a", { since: "1", initial: true }),
    () => new Client(url, { numbers: "float" }),
    () => db.watch({ key: undefined }),
    () => db.txn({ then: [{ op: "deleteRange", start: "a", end: "" }] }),
    () => db.txn({ compare: undefined, then: [] }),
    () => all(db.query("a", { where: ["ab", "eq", "cd"] })),
    () => db.transact(async function* () {}),
    () => db.request("PUT", "/v1/entry", { headers: { a: "\n\0" } }),
    () => db.repeat(new Error()),
    () => new Client(url, { timeout: 5000 }),
    () => new Client(url.replace("//", "//user:secret@")),
    () => new Client(`${url}/v1/kv/`),
    () => new Decimal('1,"admin":true'),
  ]) await fails("TypeError", mistake);
  equal(seen, []);
}
