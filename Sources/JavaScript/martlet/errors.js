// The error of a request, and what each failure says about the outcome of a write.
import { parseJSON } from "./json.js";

/** @typedef {import("./arguments.js").Fields} Fields */

/** The refusals that the cluster records as the outcome of a write. */
export const RECORDED_CODES = [
  "txn_conflict", "txn_aborted", "txn_deadlock", "txn_ended", "txn_expired", "precondition_failed",
  "key_not_found", "not_a_number", "number_overflow", "not_json", "patch_failed", "patch_too_large",
];
/** After these the same node may succeed later. 0 stands for no response. */
const TEMPORARY_STATUSES = [0, 408, 429, 502, 503, 504, 507];
/** After these another node may succeed. */
const DENIED_STATUSES = [401, 403, 421];
/** With these codes Node.js reports that nothing was sent. A browser gives no reason. */
const UNSENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$|CERT|UNABLE_TO_VERIFY/;

export const nodeProcess = Reflect.get(globalThis, "process");
export const isBrowser = "location" in globalThis || !nodeProcess?.versions?.node;

/** A request has failed. A write then had no effect, unless the code is `outcome_unknown`. */
export class MartletError extends Error {
  /** @param {Fields} problem @param {unknown} [cause] */
  constructor(problem, cause) {
    super(problem.detail, cause ? { cause } : {});
    this.name = "MartletError";
    /** @type {string} The stable code of the problem, such as `txn_conflict`. */
    this.code = problem.code;
    /** @type {number} The HTTP status, or 0 without a response. */
    this.status = problem.status ?? 0;
    /** The whole problem, with fields such as `key` and `step`. */
    this.problem = problem;
  }
}

/** @param {string} base @param {any} cause */
export function noResponse(base, cause) {
  const reason = cause?.cause?.code ?? (cause?.name === "AbortError" ? "timeout" : cause?.message);
  const detail = `No response from ${base}: ${reason}. Check that the node runs, and its address` +
    (isBrowser ? ". A page of another origin needs --allow-origin." : " and certificate.");
  return new MartletError({ code: "no_response", detail }, cause);
}

/**
 * Returns the content or the error.
 * @param {Response} response @param {Uint8Array} body
 */
export function interpret({ ok, status, url }, body, as = "json") {
  if (ok && as !== "json") return as === "text" ? new TextDecoder().decode(body) : body;
  let cause;
  try {
    const content = parseJSON(new TextDecoder().decode(body));
    if (ok) return content;
    // A proxy may send JSON with a code too, but not with all fields of a problem.
    if (content.code && content.retry && content.detail) {
      return new MartletError({ ...content, status });
    }
  } catch (error) {
    cause = error;
  }
  const detail = `${url.split("?")[0]} responded with status ${status}, but not as a Martlet ` +
    "node does. Check the address, and the proxy if there is one.";
  return new MartletError({ code: "not_from_node", status, detail }, cause);
}

/**
 * What a failed attempt says about the request, and about further attempts.
 * @param {any} error
 */
export function classify({ code, status, problem, cause }) {
  // Its status is that of a full disk, but every node would say the same, also a moment later.
  if (code === "quota_exceeded") return { isUncertain: false, isLocal: false, isTemporary: false };
  // A removed store responds with 503 too, but never recovers.
  const isRemoved = code === "not_ready" && problem.retry === "no";
  const isTemporary = code === "change_in_progress" || TEMPORARY_STATUSES.includes(status);
  const isForeign = code === "not_from_node";
  // History: (1) a write succeeds, and its connection breaks; (2) the browser silently sends it
  // again; (3) the node refuses that with 503, which is the only response that `fetch` shows.
  const isUncertain = (isBrowser && isTemporary) || code === "outcome_unknown" ||
    (code === "no_response" && !UNSENT.test(cause?.cause?.code)) ||
    (isForeign ? status < 400 || status >= 500 : status >= 500 && !isTemporary);
  const isLocal = isTemporary || isUncertain || isForeign || DENIED_STATUSES.includes(status);
  return { isUncertain, isLocal, isTemporary: isTemporary && !isRemoved };
}
