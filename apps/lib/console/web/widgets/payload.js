// Keys, values and headers. Null, empty, binary and truncated data are marked, so none can be mistaken for text.

import { h } from "../core/dom.js";
import { plural } from "../core/format.js";
import { icon } from "./icons.js";
import { prettyJson } from "./json.js";
import { banners, muted } from "./parts.js";
import { shorten, text } from "./text.js";

/** @typedef {import("../core/dom.js").Child} Child */

const CELL_LENGTH_MAX = 240;

/** @param {string} label */
export function marker(label) {
  return h("span.token", null, label);
}

/**
 * @param {string | null} value
 * @returns {Child}
 */
export function inlineText(value) {
  if (value == null) return marker("null");
  return value === "" ? marker("empty") : h("span.mono.payload", null, text(shorten(value, CELL_LENGTH_MAX)));
}

/** @param {Api.Field} field */
function content(field) {
  return field.format === "hex" ? field.text.replace(/(..)(?=.)/g, "$1 ") : field.text;
}

/**
 * A field on one line.
 * @param {Api.Field | null} field
 * @returns {Child}
 */
export function inlineField(field) {
  if (!field) return marker("null");
  if (field.size === "0") return marker("empty");
  return [field.format === "hex" && marker("hex"), field.truncated && marker("truncated"), inlineText(content(field))];
}

/** @param {Api.Session} session */
export function sessionName(session) {
  return session && typeof session === "object" ? [marker("hex"), inlineText(session.hex)] : inlineText(session);
}

/**
 * @param {string} title
 * @param {string | null} value
 * @param {Child} [description]
 */
export function textBlock(title, value, description) {
  const copy = { "type": "button", "aria-label": `Copy ${title.toLowerCase()}`, "title": "Copy" };
  const onclick = () => navigator.clipboard.writeText(value ?? "");
  return h("section", { "data-part": title },
    h("div.row", null, h("h3", null, title), h("small", null, description), h("span.spacer"),
      value && isSecureContext && h("button.button.quiet", { ...copy, onclick }, icon("copy"))),
    value ? h("pre.code", { tabindex: 0 }, prettyJson(value)) : h("p", null, inlineText(value)));
}

/**
 * A whole field.
 * @param {string} title
 * @param {Api.Field | null} field
 */
export function fieldBlock(title, field) {
  if (!field) return textBlock(title, null);
  const schema = field.schemaId == null ? "" : ` · schema ${field.schemaId}`;
  const description = [muted(text(field.format), `${schema} · ${plural(field.size, "byte")} `),
    field.truncated && marker("truncated")];
  return [textBlock(title, content(field), description), banners("warning", [field.error])];
}
