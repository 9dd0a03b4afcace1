// A transaction with locks whose commit is first sent with an expired JWT.
import { Client, intercept } from "./support.js";

/** Returns the last part of the path of each request to the open transaction. */
export async function commitAfterExpiry({ url, timeout, first, later }) {
  let jwts = [first];
  const db = new Client(url, { timeout, token: () => (jwts.length > 1 ? jwts.shift() : jwts[0]) });
  const sent = intercept(/txns/);
  await db.transact(async (tx) => {
    await tx.get("n");
    if (sent.length) jwts = later;
    else await db.increment("n");
    tx.put("n", "done");
  });
  return sent.map((request) => request.url.pathname.split("/").pop());
}
