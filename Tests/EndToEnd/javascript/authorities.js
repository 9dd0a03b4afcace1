// The addresses of a process that names a certificate authority. No request leaves the process.
import process from "node:process";
import { Client, fails, intercept } from "./support.js";

/** Returns the origin to which a client sends its first request, for each of the addresses. */
export async function originsWithAuthority({ accepted, refused }) {
  process.env.MARTLET_TLS_CA = "ca.crt";
  for (const url of refused) await fails("TypeError", () => new Client(url));
  const seen = intercept(/./, ...accepted.map(() => () => new Response('{"version":"1"}')));
  for (const url of accepted) await new Client(url).version();
  return seen.map(({ url }) => url.origin);
}
