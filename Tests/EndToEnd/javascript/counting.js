// Counts with four kinds of writes, while the test kills nodes and a watch follows.
import { Client, equal, times } from "./support.js";

const POLL_MS = 100;
const ADD = [{ op: "increment", path: "", value: 1 }];

export async function count({ urls, timeout, key, kills, total }) {
  const db = new Client(urls, { timeout });
  const since = await db.put(key, 0);
  const insert = { op: "insert", prefix: `${key}/`, value: "" };
  const writes = [
    () => db.increment(key),
    () => db.patch(key, ADD),
    () => db.txn({ then: [insert, { op: "patch", key, value: ADD }] }),
  ];
  const transact = () => db.transact(async (tx) => tx.put(key, (await tx.get(key)).json() + 1));
  let [begun, inserts] = [0, 0];
  async function write() {
    let killed = 0;
    while (begun < total) {
      const number = begun++;
      // The count must not end before the last kill.
      while (number >= total * (killed + 1) / (kills + 1)) {
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
        killed = (await db.get("kills")).json();
      }
      const next = number % 50 ? writes[number % 3] : transact;
      inserts += Number(next === writes[2]);
      await next();
    }
  }
  async function follow() {
    let expected = 0;
    for await (const { changes } of db.watch({ key }, { since })) {
      equal(changes[0].json(), ++expected);
      if (expected === total) return;
    }
  }
  await Promise.all([follow(), ...times(4, write)]);
  const { results } = await db.txn({ then: [{ op: "count", prefix: insert.prefix }] });
  equal(results, [inserts]);
  return (await db.get(key)).json();
}
