// Indents and colors JSON. It works on the text, because parsing would round large numbers and merge repeated keys.

import { h } from "../core/dom.js";
import { lines, text } from "./text.js";

/** @typedef {import("../core/dom.js").Child} Child */

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
/** Longer text is shown as it is, and deeper levels are not indented further. */
const LENGTH_MAX = 100000;
const DEPTH_MAX = 32;

/** @param {string} source */
export function isJson(source) {
  if (source.length > LENGTH_MAX || !/^\s*[{[]/.test(source)) return false;
  try {
    JSON.parse(source);
    return true;
  } catch {
    return false;
  }
}

/**
 * @param {string} source A JSON object or array; any other text is returned without formatting.
 * @returns {Child}
 */
export function prettyJson(source) {
  if (!isJson(source)) return lines(source);
  const tokens = source.match(TOKEN) ?? [];
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  return tokens.map((token, index) => {
    if (token === "{" || token === "[") {
      depth++;
      return /^[}\]]$/.test(tokens[index + 1]) ? token : token + newLine();
    }
    if (token === "}" || token === "]") {
      depth--;
      return /^[{[]$/.test(tokens[index - 1]) ? token : newLine() + token;
    }
    if (token === ",") return token + newLine();
    if (token === ":") return ": ";
    const kind = tokens[index + 1] === ":" ? "key" : token.startsWith("\"") ? "string" : "literal";
    return h(`span.json-${kind}`, null, text(token));
  });
}

/**
 * The members of an object, each as JSON text. Null for any other text, and if a name is repeated.
 * @param {string} source
 */
export function jsonMembers(source) {
  if (!/^\s*\{/.test(source) || !isJson(source)) return null;
  /** @type {Map<string, string>} */
  const members = new Map();
  /** @type {string[]} */
  let member = [];
  let depth = 0;
  for (const token of source.match(TOKEN)?.slice(1) ?? []) {
    if (depth > 0 || (token !== "," && token !== "}")) {
      depth += Number(token === "{" || token === "[") - Number(token === "}" || token === "]");
      member.push(token);
    } else if (member.length > 0) {
      const name = JSON.parse(member[0]);
      if (members.has(name)) return null;
      members.set(name, member.slice(2).join(""));
      member = [];
    }
  }
  return members;
}
