// Formats and divides JSON as text. The tokens stay as they were written: `JSON.parse` would round
// large numbers and drop repeated names. Only `syntaxErrorOf` and `isDocument` take invalid JSON.

/** Deeper levels are not indented further, or the text would grow quadratically. */
const INDENT_LEVELS_MAX = 16;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[{}[\],:]|[^\s{}[\],:"]+/g;

/**
 * Returns the empty text for valid JSON.
 * @param {string} text
 */
export function syntaxErrorOf(text) {
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    if (error instanceof SyntaxError) return error.message;
    throw error;
  }
}

/**
 * The bracket with which a text begins, if any.
 * @param {string} text
 */
export function bracketOf(text) {
  return text.match(/^\s*([[{])/)?.[1];
}

/**
 * Whether a text is a JSON object or array.
 * @param {string} text
 */
export function isDocument(text) {
  return Boolean(bracketOf(text)) && !syntaxErrorOf(text);
}

/** @param {string} text */
export function compact(text) {
  return (text.match(TOKEN) ?? []).join("");
}

/**
 * The tokens, with line breaks and indentation between them.
 * @param {string} text
 */
export function indented(text) {
  let depth = 0;
  const lineBreak = () => `\n${"  ".repeat(Math.min(depth, INDENT_LEVELS_MAX))}`;
  return (text.match(TOKEN) ?? []).map((token) => {
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") {
      depth -= 1;
      return lineBreak() + token;
    }
    return token === ":" ? ": " : /^[{[,]$/.test(token) ? token + lineBreak() : token;
  });
}

/**
 * The texts of the elements of an array, or of the names and values of an object in turn.
 * @param {string} text
 */
export function partsOf(text) {
  const parts = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index = 0 } of text.matchAll(TOKEN)) {
    if (depth === 1 && ",:]}".includes(token)) parts.push(text.slice(start, index).trim());
    if (token === "{" || token === "[") depth += 1;
    if (depth === 1 && ",:[{".includes(token)) start = index + 1;
    if (token === "}" || token === "]") depth -= 1;
  }
  return parts;
}

/**
 * The text of each member of an object. The last of equal names counts, as in a query.
 * @param {string} text
 */
export function membersOf(text) {
  const parts = partsOf(text);
  /** @type {Map<string, string>} */
  const members = new Map();
  for (let i = 0; i < parts.length; i += 2) members.set(JSON.parse(parts[i]), parts[i + 1]);
  return members;
}
