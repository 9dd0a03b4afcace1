// Node.js with the globals of Deno, and the errors that `fetch` of Deno 2 throws.
const PREFIX = "error sending request for url (http://127.0.0.1/v1/entry): client error";

export async function codesOfFailedWrites() {
  const permissions = { querySync: () => ({ state: "prompt" }) };
  Object.assign(globalThis, { Deno: { permissions }, location: undefined });
  const { Client } = await import("./support.js");
  const codes = [];
  for (const reason of ["(Connect): tcp connect error", "(SendRequest): connection closed"]) {
    const cause = new Error(`${PREFIX} ${reason}`);
    globalThis.fetch = () => Promise.reject(new TypeError("fetch failed", { cause }));
    const db = new Client("http://127.0.0.1", { timeout: 0.1 });
    codes.push(await db.put("a", 1).catch((error) => error.code));
  }
  return codes;
}
