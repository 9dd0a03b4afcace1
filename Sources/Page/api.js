// Requests to the public API of the node that served the page. Addresses are relative, so that the
// page also works behind a path prefix.
import { Client, MartletError } from "./martlet.js";

/** @typedef {Record<string, string | number | boolean | undefined>} Query */
/** @typedef {"kv" | "raw"} Space */

/** The node gives up on a read after this time, for example while the key is locked. */
export const READ_TIMEOUT_MS = 5000;
/** The page gives up later than the node, whose error says more. */
const [READ_SECONDS, WRITE_SECONDS] = [10, 35];

/** The name of the token in the tab's storage. Several nodes may be behind one proxy. */
const TOKEN_ITEM = `token ${location.pathname}`;

function storedToken() {
  try {
    return sessionStorage.getItem(TOKEN_ITEM) ?? "";
  } catch {
    // A browser that blocks all storage can still use a cluster without tokens.
    return "";
  }
}

export function hasToken() {
  return storedToken() !== "";
}

/**
 * Returns the previous secret. The empty text means none.
 * @param {string} secret
 */
export function setToken(secret) {
  const before = storedToken();
  sessionStorage.setItem(TOKEN_ITEM, secret);
  return before;
}

const client = new Client("../", { token: storedToken });

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}

/** @param {unknown} error @param {string} code */
export function hasCode(error, code) {
  return error instanceof MartletError && error.code === code;
}

/**
 * Makes one attempt, because the page has to show a failure instead of hiding it.
 * @param {string} method @param {string} path @param {Query} query @param {object} [body]
 * @param {Record<string, string>} headers @returns {Promise<string>}
 */
export async function requestText(method, path, query = {}, body = undefined, headers = {}) {
  const isRead = method === "GET";
  const timeout = isRead ? READ_SECONDS : WRITE_SECONDS;
  try {
    return await client.request(method, `/${path}`,
      { query, body, headers, timeout, retry: false, as: "text" });
  } catch (error) {
    if (!(error instanceof MartletError)) throw error;
    // The client's advice for an unknown outcome is meant for programs.
    const cause = error.cause instanceof MartletError ? error.cause : error;
    if (cause.code === "unauthenticated") window.dispatchEvent(new Event("unauthenticated"));
    if (cause.code !== "no_response") throw cause;
    const next = isRead || path === "v1/query" ? "Check that it runs."
      : "The change may have happened: read it again.";
    throw new MartletError({ code: cause.code, detail: `The node does not respond. ${next}` });
  }
}

/**
 * @param {string} method @param {string} path @param {Query} query @param {object} [body]
 * @param {Record<string, string>} fields @returns {Promise<any>}
 */
export async function request(method, path, query = {}, body = undefined, fields = {}) {
  return JSON.parse(await requestText(method, path, query, body, fields));
}

/**
 * Reads stored data.
 * @param {string} path @param {Query} query
 */
export function read(path, query = {}) {
  return request("GET", path, { ...query, timeout_ms: READ_TIMEOUT_MS });
}

/**
 * The path of an endpoint that both key spaces have.
 * @param {Space} space @param {string} name
 */
export function pathIn(space, name) {
  return space === "raw" ? `v1/raw/${name}` : `v1/${name}`;
}
