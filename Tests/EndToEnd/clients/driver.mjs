// Runs one operation of failure_table.py with the JavaScript client.
import { readFile } from "node:fs/promises";
import process from "node:process";
import { Client, MartletError } from "../../../Sources/JavaScript/martlet.js";

const [addresses, timeout, operation] = process.argv.slice(2);
const file = process.env.DRIVER_FUNCTION_FILE;
const credentials = file ? { token: () => readFile(file, "latin1") } : {};
const db = new Client(addresses, { timeout: Number(timeout), ...credentials });

async function collect(tx) {
  let seen = (await tx.get("seen"))?.text ?? "";
  for await (const { changes } of db.watch("n", { initial: true })) {
    if (changes[0].kind !== "put") break;
    seen += changes[0].text;
  }
  tx.put("seen", seen);
  return seen;
}

async function run() {
  if (operation === "collect") return db.transact(collect);
  if (operation === "get") return (await db.get("n")).text;
  if (operation === "watch") {
    for await (const { changes } of db.watch("n", { initial: true })) return changes[0].text;
  }
  try {
    return await db.increment("n");
  } catch (error) {
    if (operation !== "repeat" || error.code !== "outcome_unknown") throw error;
    return db.repeat(error);
  }
}

try {
  console.log(`ok ${await run()}`);
} catch (error) {
  if (!(error instanceof MartletError)) throw error;
  console.log(error.code === "no_response" ? "unreachable" : error.code);
}
