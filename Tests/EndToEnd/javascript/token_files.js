// A token from a file, which only Node.js can read.
import { execFileSync } from "node:child_process";
import { unlinkSync, writeFileSync } from "node:fs";
import process from "node:process";
import { Client, equal, fails } from "./support.js";

export async function readEachSecret({ url, timeout, token, file }) {
  process.env.MARTLET_TOKEN_FILE = file;
  const db = new Client(url, { timeout });
  await fails("ENOENT", () => db.version());
  writeFileSync(file, "two words");
  equal((await fails("TypeError", () => db.version())).message.includes("two words"), false);
  writeFileSync(file, "revoked\n");
  await fails("unauthenticated", () => db.version());
  writeFileSync(file, `${token}\n`);
  await db.version();
  unlinkSync(file);
  await db.version();
  // Reading this pipe would never return.
  execFileSync("mkfifo", [file]);
  await db.version();
  unlinkSync(file);
  writeFileSync(file, "");
  const version = await db.put("a", 1);
  await fails("unauthenticated", () => new Client(url, { timeout, token: "revoked" }).version());
  for (const name of ["token", "tokenFile", "authorization"]) {
    for (const missing of [undefined, null, ""]) {
      await fails("unauthenticated", () => new Client(url, { timeout, [name]: missing }).version());
    }
  }
  await fails("TypeError", () => new Client(url, { tokenFile: token }));
  await fails("TypeError", () => new Client(url, { tokenFile: "eyJhbGc.eyJzdWI.c2ln" }));
  writeFileSync(file, token);
  delete process.env.MARTLET_TOKEN_FILE;
  return (await new Client(url, { timeout, tokenFile: file }).get("a")).version === version;
}
