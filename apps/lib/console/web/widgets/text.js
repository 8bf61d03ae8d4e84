// Shows text from records and servers. Characters that are invisible or reorder their neighbors appear as escapes,
// marked so that they differ from the same escape typed as text.

import { h } from "../core/dom.js";

/** @typedef {import("../core/dom.js").Child} Child */

const HIDDEN = /([\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/u;
const HIDDEN_BUT_LAYOUT = /((?![\n\t])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/u;
/** @type {Record<string, string>} */
const SHORT_ESCAPES = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };
/** Each marked escape is an element. Beyond this many in one text, the rest are unmarked. */
const MARKED_MAX = 500;

/** @param {string} character */
function escapeOf(character) {
  const digits = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
  return SHORT_ESCAPES[character] ?? (digits.length > 4 ? `\\u{${digits}}` : `\\u${digits.padStart(4, "0")}`);
}

/**
 * For attributes, titles, options and SVG, which cannot hold marked escapes.
 * @param {string} value
 */
export function plain(value) {
  return value.split(HIDDEN).map((part, index) => (index % 2 ? escapeOf(part) : part)).join("");
}

/**
 * @param {string} value
 * @param {RegExp} hidden
 * @returns {Child}
 */
function marked(value, hidden) {
  const parts = value.split(hidden);
  if (parts.length === 1) return value;
  const first = parts.splice(0, 2 * MARKED_MAX);
  return [
    first.map((part, index) => (index % 2 ? h("span.escape", null, escapeOf(part)) : part)),
    plain(parts.join("")),
  ];
}

/**
 * Text on one line.
 * @param {string} value
 */
export function text(value) {
  return marked(value, HIDDEN);
}

/**
 * Text that keeps its line breaks and tabs.
 * @param {string} value
 */
export function lines(value) {
  return marked(value, HIDDEN_BUT_LAYOUT);
}

/**
 * @param {string} value
 * @param {number} lengthMax In code points.
 */
export function shorten(value, lengthMax) {
  const characters = [...value.slice(0, 2 * lengthMax + 2)];
  return characters.length > lengthMax ? `${characters.slice(0, lengthMax - 1).join("")}…` : value;
}

/**
 * A server's message, in which backticks enclose names and commands.
 * @param {string} value
 * @returns {Child}
 */
export function sentence(value) {
  return value.split(/`([^`]+)`/).map((part, index) => (index % 2 ? h("code", null, text(part)) : text(part)));
}
