// The search form of the records screen, and the request that its parameters stand for.

import { h } from "../core/dom.js";
import { serverInfo } from "../core/resource.js";
import { TIME_EXAMPLE, isoTime, queryForm, submitting } from "../widgets/form.js";
import { icon } from "../widgets/icons.js";

/** @typedef {import("../widgets/form.js").Choice} Choice */

export const NUMBER_FORMATS = ["long", "integer", "short", "double", "float"];

/** @type {Choice[]} */
export const FORMATS = [["", "Automatic"], ["text", "Text"], ["json", "JSON"], ["avro", "Avro"],
  ["protobuf", "Protobuf"], ["hex", "Hex"], ...NUMBER_FORMATS];
export const KEY_FORMATS = [...FORMATS, "windowed<string>", "windowed<long>", "session_windowed<string>"];
/** @type {Choice[]} */
const STARTS = [["", "Newest"], ["oldest", "Oldest"], ["offset", "An offset"], ["time", "A time"]];
/** @type {Choice[]} */
const PLACES = [["", "Anywhere"], ["key", "Key"], ["value", "Value"], ["headers", "Headers"]];
const PARTITIONS_MAX = 1000;
const ADVANCED = ["key", "in", "keyFormat", "format", "isolation"];

/**
 * Expands ranges such as `5-9`, up to one partition more than the server scans, so that it can say so.
 * @param {string} [typed]
 */
function partitionsOf(typed) {
  return typed?.replace(/\s/g, "").replace(/(\d+)-(\d+)/g, (range, first, last) => {
    const length = Math.min(last - first + 1, PARTITIONS_MAX + 1);
    return length > 0 ? Array.from({ length }, (_, index) => Number(first) + index).join() : range;
  });
}

/** @param {Record<string, string>} query The parameters of the URL. */
export function searchOf(query) {
  const { start, at = "", partition, isolation, key, contains, format, keyFormat } = query;
  const from = start === "offset" ? `offset:${at.replace(/[\s,]/g, "")}`
    : start === "time" ? `time:${isoTime(at)}` : null;
  return {
    position: { order: start ? "oldest" : "newest", from, partition: partitionsOf(partition), isolation },
    filter: { key, contains, in: contains && query.in, format, keyFormat },
  };
}

/** @param {() => void} again Repeats the search. */
export function searchForm(again) {
  const { form, apply } = queryForm(["contains", "start", "at", "partition", ...ADVANCED]);
  const { start } = form.values;
  const seeks = start === "offset" || start === "time";
  const onsubmit = submitting(() => {
    apply({ "record": null, "records.page": null, ...(start && { live: null }), ...(!seeks && { at: null }) });
    again();
  });
  return h("form.card.search-form", { onsubmit, role: "search" },
    h("div.fields", null,
      form.input("contains", "Contains", { "placeholder": "Text to find; case matters", "data-search": true }),
      form.select("start", "Start from", serverInfo().data?.results ? STARTS.slice(0, -1) : STARTS),
      start === "offset" && form.input("at", "Offset", { required: true, inputmode: "numeric" }),
      start === "time" && form.input("at", "Time (UTC)", { required: true, placeholder: TIME_EXAMPLE }),
      form.input("partition", "Partitions", { placeholder: "All, or 0, 2, 5-9" }),
      h("button.button.primary", { type: "submit" }, icon("search"), "Search")),
    h("details", { hook: openOnce(ADVANCED.some((name) => form.values[name])) },
      h("summary", null, "Key, formats and isolation"),
      h("div.fields", null,
        form.input("key", "Exact key"),
        form.select("in", "Look for the text in", PLACES),
        form.select("keyFormat", "Key format", KEY_FORMATS),
        form.select("format", "Value format", FORMATS),
        form.select("isolation", "Isolation", [["", "Committed"], ["read_uncommitted", "Also uncommitted"]]))));
}

/**
 * Opens the element when `isNeeded` becomes true, and otherwise leaves it to the user.
 * @param {boolean} isNeeded
 * @returns {(element: HTMLDetailsElement) => void}
 */
function openOnce(isNeeded) {
  return (element) => {
    if (isNeeded && element.dataset.needed !== "true") element.open = true;
    element.dataset.needed = `${isNeeded}`;
  };
}
