// A transfer, a scan, a query, a raw key and refusals, by the client that openapi-generator makes.
// The test copies this file beside the generated sources.
import { Configuration, KvOp, KvPage, KVApi, RawApi, ResponseError, TransactionsApi } from ".";

declare const process: { argv: string[] };

function same<Value>(actual: Value, expected: Value) {
    const [found, wanted] = [JSON.stringify(actual), JSON.stringify(expected)];
    if (found !== wanted) throw new Error(`${found} is not ${wanted}`);
}

function put(key: string, value: string): KvOp {
    return { op: "put", key, value };
}

async function pages(kv: KVApi, page: KvPage): Promise<string[]> {
    const found = page.entries.map((entry) => `${entry.key}=${entry.value}`);
    if (page.nextCursor === undefined) return found;
    return found.concat(await pages(kv, await kv.scanKeys({ cursor: page.nextCursor })));
}

/** Each mistake is in a variable, where TypeScript by itself accepts an unknown field. */
async function misspell(kv: KVApi, transactions: TransactionsApi) {
    const refused = async (name: string, call: Promise<unknown>) => same(
        await call.then(() => "sent", (error) => error.message.split(".")[0]),
        `The field ${name} is unknown`);
    const txn = { compares: [{ key: "a", value: "1" }], then: [put("a", "2")] };
    // @ts-expect-error
    await refused("compares", transactions.runTxn({ txn }));
    const then = [{ ...put("a", "2"), ttl_seconds: 5 }];
    // @ts-expect-error
    await refused("ttl_seconds", transactions.runTxnRaw({ txn: { then } }));
    const deletion = { key: "a", if_version: "1" };
    // @ts-expect-error
    await refused("if_version", kv.withMiddleware().deleteEntry(deletion));
}

async function openTransaction(kv: KVApi, transactions: TransactionsApi) {
    const { txnId } = await transactions.beginTxn();
    await kv.runBatch({ kvBatch: { ops: [put("open", "1")] }, txn: txnId });
    same((await transactions.commitTxn({ txnId })).state, "committed");
}

async function query(kv: KVApi) {
    const value = '{"n":[9007199254740993,0.10000000000000000001,1e999,-2.50,"\\"1e999"]}';
    const { version } = await kv.putEntry({ kvWrite: { key: "rows/1", value } });
    const columns = [{ name: "n", type: "json" }];
    const { rows, scanned } =
        await kv.runQuery({ tableQuery: { prefix: "rows/", columns, select: ["n", "_version"] } });
    const n = ["9007199254740993", "0.10000000000000000001", "1e999", -2.5, '"1e999'];
    same(rows, [{ n, _version: version }]);
    same(scanned, 1);
}

async function main() {
    const configuration = new Configuration({ basePath: process.argv[2] });
    const kv = new KVApi(configuration);
    const raw = new RawApi(configuration);
    const transactions = new TransactionsApi(configuration);
    const accounts = { prefix: "ts/", limit: 1 };

    await transactions.runTxn({ txn: { then: [put("ts/ada", "100"), put("ts/bob", "0")] } });
    const before = await kv.scanKeys(accounts);
    const txn = {
        compare: [{ key: "ts/ada", value: "100" }],
        then: [put("ts/ada", "70"), put("ts/bob", "30")],
    };
    same((await transactions.runTxn({ txn })).succeeded, true);
    same((await transactions.runTxn({ txn })).succeeded, false);
    same(await pages(kv, before), ["ts/ada=100", "ts/bob=0"]);
    same(await pages(kv, await kv.scanKeys(accounts)), ["ts/ada=70", "ts/bob=30"]);

    const key = "a/../b +é";
    await raw.rawPutValue({ key, body: new Blob([key]) });
    same((await raw.rawGetEntry({ key })).value, key);

    const code = await raw.rawGetEntry({ key: "missing" }).then(
        () => "found",
        async (error: ResponseError) => (await error.response.json()).code,
    );
    same(code, "key_not_found");
    const post = { key: "post", valueJson: { tags: ["a"], by: { name: "ada" } } };
    await kv.putEntry({ kvWrite: post });
    await kv.patchValue({ key: "post", body: { by: null } });
    same((await kv.getEntry({ key: "post", encoding: "json" })).valueJson, { tags: ["a"] });
    await misspell(kv, transactions);
    await query(kv);
    await openTransaction(kv, transactions);
    console.log("transferred");
}

main();
