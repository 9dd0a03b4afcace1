// The `Authorization` header of a client. No message contains a secret.
import { need } from "./arguments.js";
import { isBrowser, nodeProcess } from "./errors.js";

/**
 * @typedef {object} Credentials
 * @property {string | (() => string | undefined)} [token] A secret, or its source.
 * @property {string} [tokenFile] A file with the secret. It is read again for each request.
 * @property {string} [authorization] The header of this name instead, for a proxy.
 */

/**
 * Returns an environment variable, unless Deno would have to ask the user for it.
 * @param {string} variable @returns {string | undefined}
 */
function permittedVariable(variable) {
  const permission = Reflect.get(globalThis, "Deno")?.permissions
    .querySync({ name: "env", variable });
  return permission && permission.state !== "granted" ? undefined : nodeProcess?.env?.[variable];
}

/** @param {unknown} secret @param {string} advice */
function toBearer(secret, advice) {
  need(typeof secret === "string" && /^[!-~]+$/.test(secret.trim()), advice);
  return `Bearer ${secret.trim()}`;
}

/** @param {string} file */
async function readBearer(file) {
  const module = "node:fs";
  const { readFileSync } = await import(/* webpackIgnore: true */ /* @vite-ignore */ module);
  return toBearer(readFileSync(file, "latin1"),
    `The file ${file} must contain a secret and nothing else, as martlet token create prints it.`);
}

/**
 * Returns a function that returns the current header.
 * @param {Credentials} credentials @returns {() => Promise<string | undefined>}
 */
export function authorizationOf(credentials) {
  const { token, tokenFile, authorization } = credentials;
  const given = [token, tokenFile, authorization];
  need(given.filter(Boolean).length <= 1, "Give only one of token, tokenFile and authorization.");
  need(/^[ -~]*$/.test(authorization ?? ""), "authorization must be one line of ASCII.");
  need(!(tokenFile && isBrowser), "A browser cannot read tokenFile. Use token.");
  // History: (1) a server passes on the token of each visitor; (2) one has none, so the option is
  // undefined; (3) that visitor gets the rights of the server's own file.
  const usesDefault = !isBrowser && Object.keys(credentials).length === 0;
  const file = usesDefault ? permittedVariable("MARTLET_TOKEN_FILE") : tokenFile;
  need(!/^mlt_[0-9a-f]{16}/.test(file ?? ""), "A secret is given in place of a file. Use token.");
  if (file) return () => readBearer(file);
  return async () => {
    const secret = typeof token === "function" ? token() : token;
    return secret ? toBearer(secret,
      "token must be a secret of one word, or a function that returns one without a promise.")
      : authorization;
  };
}
