// The error of a request, and what each failure says about the outcome of a write.

/** @typedef {import("./arguments.js").Fields} Fields */

/** The refusals that the cluster records as the outcome of a write. */
const RECORDED_CODES = [
  "txn_conflict", "txn_aborted", "txn_deadlock", "txn_ended", "txn_expired", "precondition_failed",
  "key_not_found", "not_a_number", "number_overflow", "not_json", "patch_failed", "patch_too_large",
  "unique_violation", "type_mismatch",
];
/** The refusals that follow from the bytes of a request alone, so that every attempt gets them. */
const MALFORMED_CODES = [
  "body_required", "invalid_base64", "invalid_range", "key_empty", "key_too_large",
  "malformed_json", "target_too_long", "value_too_large",
];
/**
 * The places of the mistakes that another release may accept during an upgrade: an operation, which
 * a later one may know, and a whole patch, whose shape an earlier one does not check.
 */
const DISPUTED_POINTER = /\/op$|^body$|^\/(then|otherwise|ops)\/\d+\/value[^/]*$/;
/** After these the same node may succeed later. 0 stands for no response. */
const TEMPORARY_STATUSES = [0, 408, 429, 502, 503, 504, 507];
/** After these another node may succeed. */
const DENIED_STATUSES = [401, 403, 421];
/** With these codes Node.js reports that nothing was sent. A browser gives no reason. */
const UNSENT_CODES = [
  /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$|CERT|UNABLE_TO_VERIFY/,
  /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/,
];
/** Deno reports it only in the text of its error, after the address. */
const UNSENT_IN_DENO = /\): (client error \(Connect\)|error trying to connect)/;

export const nodeProcess = Reflect.get(globalThis, "process");
export const isBrowser = !("Deno" in globalThis) &&
  ("location" in globalThis || !nodeProcess?.versions?.node);

/**
 * Returns an environment variable, unless Deno would have to ask the user for it.
 * @param {string} variable @returns {string | undefined}
 */
export function permittedVariable(variable) {
  const permission = Reflect.get(globalThis, "Deno")?.permissions
    .querySync({ name: "env", variable });
  return permission && permission.state !== "granted" ? undefined : nodeProcess?.env?.[variable];
}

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

/** Another row has the same values in a unique index. A repetition does not help. */
export class UniqueViolation extends MartletError {
  /** @param {Fields} problem */
  constructor(problem) {
    super(problem);
    /** @type {string} */
    this.index = problem.index;
    /** @type {string | undefined} The key of the refused row, if that is text. */
    this.key = problem.key;
  }
}

/** @param {string} base @param {any} cause */
export function noResponse(base, cause) {
  const reason = cause?.name === "AbortError" ? "timeout"
    : cause?.cause?.code ?? cause?.cause?.message ?? cause?.message;
  const detail = `No response from ${base}: ${reason}. Check that the node runs, and its address` +
    (isBrowser ? ". A page of another origin needs --allow-origin."
      : " and certificate. Node.js trusts the authorities in NODE_EXTRA_CA_CERTS.");
  return new MartletError({ code: "no_response", detail }, cause);
}

/** @param {any} error The rejection of `fetch`. */
function isUnsent(error) {
  const { code, syscall, message, errors } = error?.cause ?? {};
  // A host name with several addresses has an error for each address.
  const calls = Array.isArray(errors) ? errors.map((each) => each?.syscall) : [syscall];
  return calls.includes("connect") || UNSENT_CODES.some((pattern) => pattern.test(code)) ||
    [error?.message, message].some((text) => UNSENT_IN_DENO.test(text));
}

/**
 * Whether a refusal also decides the earlier attempts of a write.
 * @param {MartletError} error
 */
export function isFinal({ code, problem }) {
  // Without `actual`, the stored keys have exceeded the limit, and they change between attempts.
  if (code === "request_too_large") return "actual" in problem;
  if (code === "invalid_argument") {
    /** @type {Fields[]} */
    const mistakes = problem.errors ?? [];
    return !mistakes.some(({ pointer }) => DISPUTED_POINTER.test(pointer));
  }
  return RECORDED_CODES.includes(code) || MALFORMED_CODES.includes(code);
}

/**
 * Whether the token or one of its rights is refused.
 * @param {MartletError} error
 */
export const isDenial = ({ status }) => status === 401 || status === 403;

/**
 * Chooses the error that a request reports. A node that is down must not hide why another one has
 * refused it.
 * @param {MartletError | undefined} earlier @param {MartletError} later
 */
export function moreTelling(earlier, later) {
  if (!earlier || !classify(later).isLocal) return later;
  /** @param {MartletError} error */
  const weight = (error) => (isDenial(error) ? 2 : Math.sign(error.status));
  return weight(earlier) > weight(later) ? earlier : later;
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
    (code === "no_response" && !isUnsent(cause)) ||
    (isForeign ? status < 400 || status >= 500 : status >= 500 && !isTemporary);
  const isLocal = isTemporary || isUncertain || isForeign || DENIED_STATUSES.includes(status);
  return { isUncertain, isLocal, isTemporary: isTemporary && !isRemoved };
}
