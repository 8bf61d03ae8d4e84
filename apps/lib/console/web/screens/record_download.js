// Saves the records of a search as CSV. It scans again, because the list has only some records and the start of each.

import { Action } from "../core/action.js";
import { ApiError, get } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, plural, timestamp } from "../core/format.js";
import { address } from "../core/router.js";
import { keep } from "../core/view.js";
import { icon } from "../widgets/icons.js";
import { banner, banners } from "../widgets/parts.js";
import { sentence } from "../widgets/text.js";
import { memberColumns, windowColumns } from "./record_columns.js";

/** @typedef {import("../core/router.js").Query} Query */
/** @typedef {{records: Api.LogRecord[], isComplete: boolean, notices: string[]}} Found */

/** A download ends at the first of these limits, and says so. */
const RECORDS_MAX = 100000;
const CHARACTERS_MAX = 64 << 20;
const REQUESTS_MAX = 400;
const MEMBERS_MAX = 200;
const PAGE = { limit: 500, fieldBytes: 1 << 20 };

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
/** The same rule as in the programs' CSV. The last four are the full-width forms. */
const FORMULA = /^[' ]*[=+\-@\t\r\n\uFF1D\uFF0B\uFF0D\uFF20]/;

/** @param {string | null | undefined} value */
function cell(value) {
  if (value == null) return "";
  const isFormula = FORMULA.test(value) && !NUMBER.test(value);
  const isPlain = !isFormula && /^[^\s",;]([^",;\t\r\n]*[^\s",;])?$/.test(value);
  return isPlain ? value : `"${isFormula ? "'" : ""}${value.replaceAll("\"", "\"\"")}"`;
}

/** @param {Api.Field | null} field */
function fieldText(field) {
  return field && (field.window?.key ?? (field.format === "hex" ? `0x${field.text}` : field.text));
}

/** @param {string | undefined} json */
function memberText(json) {
  return json === "null" ? null : json?.startsWith("\"") ? String(JSON.parse(json)) : json;
}

/** @param {Api.LogRecord[]} records */
function csvLines(records) {
  const { names, members, hasWholeValues } = memberColumns(records, MEMBERS_MAX);
  const windows = windowColumns(records);
  const own = ["timestamp", "partition", "offset", "key", ...windows.map((name) => `window_${name}`), "value"];
  const titles = [...own.slice(0, -1),
    ...names.map((name) => (own.includes(name) || name.startsWith("value.") ? `value.${name}` : name)),
    ...(hasWholeValues ? ["value"] : [])];
  const rows = records.map((record) => [
    record.timestamp && timestamp(record.timestamp).replace(/ (.*)/, "T$1Z"), `${record.partition}`, record.offset,
    fieldText(record.key), ...windows.map((name) => record.key?.window?.[name]),
    ...names.map((name) => memberText(members.get(record)?.get(name))),
    ...(hasWholeValues ? [members.has(record) ? null : fieldText(record.value)] : []),
  ]);
  return [titles, ...rows].map((row) => `${row.map(cell).join()}\n`);
}

/**
 * @param {string} topic
 * @param {{position: Query, filter: Query}} search
 * @param {AbortSignal} signal
 * @returns {Promise<Found>}
 */
async function readAll(topic, { position, filter }, signal) {
  /** @type {Api.LogRecord[]} */
  const records = [];
  /** @type {Set<string>} */
  const notices = new Set();
  let start = position;
  let isComplete = false;
  for (let requests = 0, characters = 0;
    !isComplete && requests < REQUESTS_MAX && records.length < RECORDS_MAX && characters < CHARACTERS_MAX; requests++) {
    const limit = Math.min(PAGE.limit, RECORDS_MAX - records.length);
    /** @type {Api.Records} */
    const page = await get(["topics", topic, "records"], { ...start, ...filter, ...PAGE, limit }, signal);
    for (const record of page.records) {
      if (record.key?.truncated || record.value?.truncated) {
        throw new ApiError(`The record at offset ${record.offset} of partition ${record.partition} has more than 1 MiB `
          + "of text, so nothing was saved. Use `weir consume` for this topic.", 400);
      }
      records.push({ ...record, headers: [] });
      characters += (record.key?.text.length ?? 0) + (record.value?.text.length ?? 0);
    }
    page.notices.forEach((notice) => notices.add(notice.message));
    isComplete = page.complete;
    start = { cursor: page.next };
    if (page.scanned.records === "0" && page.notices.length > 0) break;
  }
  return { records, isComplete, notices: [...notices] };
}

/**
 * @param {string} name
 * @param {string[]} lines
 */
function save(name, lines) {
  const target = URL.createObjectURL(new Blob(lines, { type: "text/csv" }));
  Object.assign(document.createElement("a"), { href: target, download: name }).click();
  URL.revokeObjectURL(target);
}

/**
 * The button that starts a download, and what there is to say about the last one. Another search cancels it.
 * @param {string} topic
 * @param {{position: Query, filter: Query}} search
 */
export function recordDownload(topic, search) {
  const { action, running } = keep(`download ${address([topic], { ...search.position, ...search.filter })}`, () => ({
    action: /** @type {Action<{saved: number, isComplete: boolean, notices: string[]}>} */ (new Action()),
    running: new AbortController(),
  }), (one) => one.running.abort());
  const onclick = () => action.run(async () => {
    const { records, isComplete, notices } = await readAll(topic, search, running.signal);
    save(`${topic}${isComplete ? "" : "-partial"}.csv`, csvLines(records));
    return { saved: records.length, isComplete, notices };
  });
  const { result, error, isBusy } = action;
  return {
    button: h("button.button", { "type": "button", "aria-disabled": `${isBusy}`, onclick }, icon("down"),
      isBusy ? "Reading…" : "Download CSV"),
    outcome: [
      error && banner("critical", sentence(error.message)),
      result?.isComplete && banner("good", `Saved ${plural(result.saved, "record")}.`),
      result && banners("warning", [...result.notices, result.isComplete ? null
        : `The file has only the first ${count(result.saved)} records. Narrow the search, or use \`weir export\`.`]),
    ],
  };
}
