// Assertions and faults for the cases, which run unchanged in Node.js and in a browser.
import { Client, Decimal } from "../../../Sources/JavaScript/martlet.js";

export * from "../../../Sources/JavaScript/martlet.js";

export const realFetch = globalThis.fetch.bind(globalThis);

function shown(value) {
  return JSON.stringify(value, function (name, part) {
    if (this[name] instanceof Decimal) return `Decimal ${this[name].text}`;
    return typeof part === "bigint" ? `bigint ${part}` : part;
  });
}

export function equal(actual, expected) {
  if (shown(actual) === shown(expected)) return;
  throw new Error(`${shown(actual)?.slice(0, 999)} is not ${shown(expected)?.slice(0, 999)}`);
}

/** Returns the error of `work`, which must have this code or name. */
export async function fails(expected, work) {
  try {
    await work();
  } catch (error) {
    if (error.code === expected || error.name === expected) return error;
    throw new Error(`${work} has thrown ${error.code} instead of ${expected}: ${error.stack}`);
  }
  throw new Error(`${work} has not thrown ${expected}`);
}

export async function all(items, convert = (item) => item) {
  const list = [];
  for await (const item of items) list.push(convert(item));
  return list;
}

export async function first(items) {
  for await (const item of items) return item;
}

export const keysOf = (entries) => all(entries, ({ key }) => key);
export const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));

/**
 * Lets each request to a matching path take the next of `steps`, if there is one. A step gets a
 * function that forwards the request. Returns a growing list of the matching requests.
 */
export function intercept(pattern, ...steps) {
  const seen = [];
  globalThis.fetch = async (url, options) => {
    const forward = () => realFetch(url, options);
    if (!pattern.test(url.pathname)) return forward();
    seen.push({ url, ...options });
    return steps.length ? steps.shift()(forward, options) : forward();
  };
  return seen;
}

export async function lose(forward) {
  await (await forward()).text();
  throw new TypeError("The response is lost");
}

export const refuse = (status, code) => () =>
  new Response(JSON.stringify({ code, detail: "Injected.", retry: "no" }), { status });

/** Runs each exported function of a file on an empty node, and returns their outcomes. */
export async function runCases({ file, url, timeout, token, ...more }) {
  const outcomes = {};
  for (const [name, run] of Object.entries(await import(`./${file}`))) {
    const db = new Client(url, { timeout, token });
    await db.request("POST", "/v1/delete-range", { body: { all: true } });
    outcomes[name] = await run(db, { url, timeout, token, ...more })
      .then(() => "passed", (error) => `${error.code} ${error.stack}`);
    globalThis.fetch = realFetch;
  }
  return outcomes;
}
