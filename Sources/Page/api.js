// Requests to the public API of the node that served the page. Addresses are relative, so that the
// page also works behind a path prefix.
import { field } from "./bytes.js";

/** @typedef {Record<string, string | number | boolean | undefined>} Query */
/** @typedef {"kv" | "raw"} Space */

/** The node gives up on a read after this time, for example while the key is locked. */
export const READ_TIMEOUT_MS = 5000;
/** The page gives up later than the node, whose error says more. A POST has 30 seconds there. */
const READ_ABORT_MS = 10000;
const WRITE_ABORT_MS = 35000;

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

/** An error response, or the lack of a response. */
export class Problem extends Error {
  /** @param {string} code @param {string} detail @param {string} key The key at fault, if any. */
  constructor(code, detail, key = "") {
    super(detail);
    this.code = code;
    this.key = key;
  }
}

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}

/** @param {unknown} error @param {string} code */
export function hasCode(error, code) {
  return error instanceof Problem && error.code === code;
}

/** @param {Response} response @param {string} text */
function problemOf(response, text) {
  if (response.headers.get("Content-Type") === "application/problem+json") {
    const problem = JSON.parse(text);
    return new Problem(problem.code, problem.detail, field(problem, "key"));
  }
  const detail = `The response has status ${response.status}. Check the proxy before the node.`;
  return new Problem("not_from_node", detail);
}

/**
 * @param {string} method @param {string} path @param {Query} query @param {object} [body]
 * @param {Record<string, string>} fields
 */
export async function requestText(method, path, query = {}, body = undefined, fields = {}) {
  const url = new URL(`../${path}`, location.href);
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) url.searchParams.set(name, String(value));
  }
  const isRead = method === "GET";
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), isRead ? READ_ABORT_MS : WRITE_ABORT_MS);
  const headers = new Headers(fields);
  if (body) headers.set("Content-Type", "application/json");
  if (hasToken()) headers.set("Authorization", `Bearer ${storedToken()}`);
  let response, text;
  try {
    response = await fetch(url, {
      method, headers, body: body && JSON.stringify(body), signal: abort.signal,
    });
    text = await response.text();
  } catch {
    const next = isRead || path === "v1/query" ? "Check that it runs."
      : "The change may have happened: read it again.";
    throw new Problem("no_response", `The node does not respond. ${next}`);
  } finally {
    clearTimeout(timer);
  }
  if (response.ok) return text;
  const problem = problemOf(response, text);
  if (problem.code === "unauthenticated") window.dispatchEvent(new Event("unauthenticated"));
  throw problem;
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
