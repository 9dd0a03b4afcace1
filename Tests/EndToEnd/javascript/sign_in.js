// A transaction with locks whose commit is refused because its JWT has expired.
import { Client, intercept, refuse } from "./support.js";

/** Returns the last part of the path of each request to the open transaction. */
export async function commitAfterExpiry({ url, timeout, first, later }) {
  let jwt = first;
  const db = new Client(url, { timeout, token: () => jwt });
  const sent = intercept(/txns/, (forward) => forward(), refuse(401, "unauthenticated"));
  await db.transact(async (tx) => {
    await tx.get("n");
    if (sent.length) jwt = later;
    else await db.increment("n");
    tx.put("n", "done");
  });
  return sent.map((request) => request.url.pathname.split("/").pop());
}

/** Returns the subject or the error of each call, while the function returns the JWTs in turn. */
export async function subjectsOfCalls({ url, timeout, jwts, calls }) {
  const db = new Client(url, { timeout, token: () => (jwts.length > 1 ? jwts.shift() : jwts[0]) });
  const ask = () => db.request("GET", "/v1/token").then((own) => own.subject, ({ code }) => code);
  return Promise.all(Array.from({ length: calls }, ask));
}
