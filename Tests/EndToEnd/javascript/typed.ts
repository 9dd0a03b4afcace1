// Uses the declarations of the installed package. Each marked line must be refused.
import { Client, Commit, Decimal, Entry, MartletError, Page, Transaction } from "martlet";

interface Post {
  title: string;
}

export async function use(db: Client, post: Post, error: MartletError): Promise<unknown[]> {
  const { key, version } = await db.insert("posts/", post, { ttl: 5 });
  const entry: Entry | undefined = (await db.merge(key, post, { returnEntry: true })).entry;
  await db.patch(key, [{ op: "increment", path: "/price", value: new Decimal("0.1") }]);
  const count: number = await db.transact(async (tx: Transaction) => (await tx.getMany([])).length);
  const commits: AsyncIterable<Commit> = db.watch("posts/", { since: version });
  db.query("posts/", { where: [["a", "in", [1]], ["b", "is_null"]], orderBy: ["a"], limit: 1 });
  await db.txn({ compare: [{ key, path: "/a", op: "ge", value: 1 }], then: [{ op: "get", key }] });
  const next: number = (await db.increment(key)) + (await db.increment(key, 2)) + 1;
  const page: Page = await db.page({ prefix: "posts/", start: key }, { limit: next });
  const titles: string[] = page.entries.map((each) => each.json<Post>().title + each.json().other);
  db.query("posts/", { dates: true }).missingColumns.concat(titles);
  const rows = { prefix: "posts/", matching: { where: [["_key", "ne", key]] } } as const;
  await db.txn({ compare: [{ ...rows, exists: false }], then: [{ op: "delete", ...rows }] });
  const taken: Entry[] = await db.take({ op: "merge", ...rows, value: post, limit: 2 });
  await db.page("posts/", { limit: await db.changeAll({ op: "delete", ...rows }), at: "latest" });
  // @ts-expect-error
  await db.changeAll({ op: "delete", prefix: "posts/" });
  // @ts-expect-error
  await db.txn({ compare: [{ ...rows, exists: true }] });
  // @ts-expect-error
  entry?.json<Post>().likes;
  // @ts-expect-error
  (await db.increment(key, 1n)) + 1;
  // @ts-expect-error
  (await db.get(key)).text;
  // @ts-expect-error
  await db.put(key, post, { if_version: version });
  // @ts-expect-error
  await db.patch(key, [{ op: "move", path: "/a" }]);
  // @ts-expect-error
  db.watch("posts/", { since: 5 });
  // @ts-expect-error
  for await (const each of db.scan("")) each.keyText;
  // @ts-expect-error
  error.status.length;
  return [entry, count, commits, taken];
}
