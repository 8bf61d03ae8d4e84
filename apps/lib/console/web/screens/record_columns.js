// The columns of a list of records, for the screen and for a download.

import { jsonMembers } from "../widgets/json.js";

/**
 * Makes a column of each member of the values that are JSON objects. A value that does not fit has no entry in
 * `members`, and is to be shown whole.
 * @param {Api.LogRecord[]} records
 * @param {number} namesMax
 */
export function memberColumns(records, namesMax) {
  /** @type {Set<string>} */
  const names = new Set();
  /** @type {Map<Api.LogRecord, Map<string, string>>} */
  const members = new Map();
  for (const record of records) {
    const { value } = record;
    const found = value && !value.truncated && value.format !== "text" ? jsonMembers(value.text) : null;
    const added = [...found?.keys() ?? []].filter((name) => !names.has(name));
    if (found?.size && names.size + added.length <= namesMax) {
      added.forEach((name) => names.add(name));
      members.set(record, found);
    }
  }
  return { names: [...names], members, hasWholeValues: members.size < records.length };
}

/**
 * Which times the windowed keys have.
 * @param {Api.LogRecord[]} records
 */
export function windowColumns(records) {
  return /** @type {const} */ (["start", "end"]).filter((name) => records.some((record) => record.key?.window?.[name]));
}
