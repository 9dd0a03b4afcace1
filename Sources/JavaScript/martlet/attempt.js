// One request to one node: how it is sent, how long it may be silent, and what its response means.
import { MartletError, UniqueViolation, isBrowser, noResponse, nodeProcess } from "./errors.js";
import { decoder } from "./values.js";
import { setAlarm } from "./waiting.js";

/** @typedef {import("./transport.js").Call} Call */
/** @typedef {Record<string, string | undefined>} Defaults Header fields that a call may replace. */
/** @typedef {(text: string) => any} Parser */

/**
 * Wrong arguments throw at once, so that they do not pass for a failed connection.
 * @param {string} base @param {Call} call @param {AbortSignal} signal @param {Defaults} defaults
 */
export function start(base, { method, path, query = {}, body, headers: own }, signal, defaults) {
  const [url, headers] = [new URL(base + path), new Headers()];
  for (const [name, values] of Object.entries(query)) {
    for (const value of [values ?? []].flat()) url.searchParams.append(name, String(value));
  }
  if (body !== undefined) headers.set("Content-Type", "application/json");
  for (const [name, value] of Object.entries({ ...defaults, ...own })) {
    if (value) headers.set(name, value);
  }
  // A redirect could turn a write into a GET, whose success would pass for that of the write.
  // eslint-disable-next-line no-restricted-globals
  return fetch(url, { method, headers, body, signal, cache: "no-store", redirect: "manual" });
}

/**
 * Returns the content or the error. It gives up after `silence` seconds without a byte, and after
 * `total` seconds in any case.
 * @param {string} base @param {Call} call @param {Defaults} defaults
 * @param {{silence: number, total: number, signal?: AbortSignal, parse: Parser}} options
 */
export async function attempt(base, call, defaults, { silence, total, signal, parse }) {
  const abort = new AbortController();
  const pending = start(base, call, abort.signal, defaults);
  const cancel = setAlarm(total, signal, () => abort.abort());
  /** @template T @param {Promise<T>} step */
  const timed = (step) => step.finally(setAlarm(silence, undefined, () => abort.abort()));
  let response;
  try {
    response = await timed(pending);
    return interpret(response, await bodyOf(response, timed), call, parse);
  } catch (cause) {
    if (!response) await enableAllAddresses(base);
    if (!response || !abort.signal.aborted) return noResponse(base, cause);
    const detail = `The response of ${base} has begun, but did not end in time. On a slow link, ` +
      "raise the timeout, or request less at a time.";
    return new MartletError({ code: "no_response", detail }, cause);
  } finally {
    cancel();
  }
}

/**
 * Node.js 18 tries only the first address of a name, such as ::1 for localhost. Its `fetch` has no
 * option for that, so after a failure the process gets the default of later versions.
 * @param {string} base
 */
async function enableAllAddresses(base) {
  const isName = !/^(\[.*|[\d.]+)$/.test(new URL(base).hostname);
  if (isBrowser || !isName || !nodeProcess?.versions?.node?.startsWith("18.")) return;
  const module = "node:net";
  const net = await import(/* webpackIgnore: true */ /* @vite-ignore */ module);
  net.setDefaultAutoSelectFamily?.(true);
}

/** @param {Response} response @param {<T>(step: Promise<T>) => Promise<T>} timed */
async function bodyOf(response, timed) {
  const reader = response.body?.getReader?.();
  if (!reader) return new Uint8Array(await response.arrayBuffer());
  const pieces = [];
  for (let read; !(read = await timed(reader.read())).done;) pieces.push(read.value);
  const body = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const piece of pieces) {
    body.set(piece, offset);
    offset += piece.length;
  }
  return body;
}

/**
 * The body may be a stored value, so it keeps its byte order mark, and no byte is replaced.
 * @param {Uint8Array} body @param {number} status @param {string} address
 */
function textOf(body, status, address) {
  try {
    return decoder.decode(body);
  } catch (cause) {
    const detail = `The response of ${address} is no UTF-8. Request it as "bytes".`;
    return new MartletError({ code: "not_text", status, detail }, cause);
  }
}

/**
 * @param {Response} response @param {Uint8Array} body @param {Call} call @param {Parser} parse
 */
function interpret({ ok, status, url, headers }, body, { method, as }, parse) {
  const [isFromNode, address] = [headers.has("Martlet-Request-Id"), url.split("?")[0]];
  if (isFromNode && status === 304) return undefined;
  if (ok && as === "bytes") return body;
  if (ok && as === "text") return textOf(body, status, address);
  const text = new TextDecoder().decode(body);
  let cause;
  try {
    const content = parse(text);
    if (ok) return content;
    // A proxy may send JSON with a code too, but not with all fields of a problem.
    if (content.code && content.retry && content.detail) {
      const Kind = content.code === "unique_violation" ? UniqueViolation : MartletError;
      return new Kind({ ...content, status });
    }
  } catch (error) {
    cause = error;
  }
  if (ok && isFromNode && method === "GET") {
    if (!as && headers.get("Content-Type")?.startsWith("text/")) {
      return textOf(body, status, address);
    }
    const detail = `The response of ${address} is no JSON. Request it as "text" or "bytes".`;
    return new MartletError({ code: "not_json", status, detail }, cause);
  }
  const detail = `${address} responded with status ${status}, but not as a Martlet node does. ` +
    "Check the address, and the proxy if there is one.";
  return new MartletError({ code: "not_from_node", status, detail }, cause);
}
