// The steps of test_generated_values.py in TypeScript.
import { Configuration, ExactNumber, FetchError, KVApi, TransactionsApi } from ".";

declare const process: { argv: string[] };

const configuration = new Configuration({ basePath: process.argv[2] });
const kv = new KVApi(configuration);
const transactions = new TransactionsApi(configuration);

function same(actual: unknown, expected: unknown) {
    if (actual !== expected) throw new Error(`${actual} is not ${expected}`);
}

function outcome(call: Promise<unknown>) {
    return call.then(() => "done", (error) => {
        if (error instanceof FetchError) return "unknown";
        return /^The (empty list|bound|condition)/.test(error.message) ? "refused" : error;
    });
}

async function copyCell() {
    const id = "9007199254740993";
    await kv.putEntry({ kvWrite: { key: "cell", valueJson: { id: new ExactNumber(id) } } });
    same((await kv.getEntry({ key: "cell" })).value, `{"id":${id}}`);
    const columns = [{ name: "id", type: "int64" }];
    same((await kv.runQuery({ tableQuery: { prefix: "cell", columns } })).rows[0].id, id);
}

async function loseBounds() {
    const range = { start: "a", end: undefined };
    same(await outcome(kv.deleteRange({ rawRangeDeletion: range })), "refused");
    const ops = [{ op: "delete_range" as const, ...range }];
    same(await outcome(kv.runBatch({ kvBatch: { ops } })), "refused");
    const matching = { where: [{ column: "_key", op: "not_null" }] };
    const then = [{ op: "delete" as const, ...range, matching }];
    same(await outcome(transactions.runTxn({ txn: { then } })), "refused");
    const compare = [{ ...range, _exists: false }];
    same(await outcome(transactions.runTxn({ txn: { compare } })), "refused");
    same(await outcome(kv.deleteRange({ rawRangeDeletion: { start: "z" } })), "done");
}

async function loseConditions(key: string) {
    for (const call of [
        () => kv.putEntry({ kvWrite: { key, value: "", ifVersion: undefined } }),
        () => kv.deleteValue({ key, ifMatch: undefined }),
        () => transactions.runTxn({ txn: { compare: undefined, then: [{ op: "delete", key }] } }),
    ]) same(await outcome(call()), "refused");
    same(await outcome(kv.getValue({ key, ifNoneMatch: undefined })), "done");
}

async function main() {
    const prefix = "in/document";
    const { rows } = await kv.runQuery({ tableQuery: { prefix, select: ["_value"] } });
    await kv.putEntry({ kvWrite: { key: "out/row", valueJson: { ...rows[0]._value as object } } });
    const { valueJson, version: since } = await kv.getEntry({ key: prefix, encoding: "json" });
    same((valueJson as any).price, 19.99);
    same((valueJson as any).long[2].n + 0.1, 0);
    await transactions.runTxn({ txn: { then: [{ op: "put", key: "out/entry", valueJson }] } });
    for (const name of ["bytes", "empty"]) {
        await kv.putValue({ key: `out/${name}`, body: await kv.getValue({ key: `in/${name}` }) });
    }
    await copyCell();
    await loseBounds();
    await loseConditions("out/row");

    const { txnId } = await transactions.beginTxn();
    await kv.patchValue({ key: "out/merged", body: { a: null }, txn: txnId });
    await kv.deleteValue({ key: "out/deleted", txn: txnId });
    await transactions.commitTxn({ txnId });

    const { commits } = await kv.listChanges({ prefix: "in/e", orPrefix: [], orKey: [], since });
    console.log("changes:", ...commits.map((commit) => commit.changes[0].key));
    console.log("no prefix:", await outcome(kv.listChanges({ orPrefix: [], since })));
    console.log("no alternative:", await outcome(kv.streamQuery({ prefix, whereAny: [] })));
    console.log("first page:", (await kv.scanKeys({ prefix: "in/", cursor: "" })).entries.length);
    const body = new Blob(["1"]);
    console.log("lost put:", await outcome(kv.putValue({ key: "lost", body, ifNoneMatch: "*" })));
    console.log("lost delete:", await outcome(kv.deleteValue({ key: "lost", ifMatch: "*" })));
}

main();
