// Formats numbers and times. 64-bit integers arrive as decimal strings and pass through BigInt, never through Number,
// wherever all of their digits are shown.

/** @typedef {string | number | bigint | null | undefined} Quantity */

export const ABSENT = "–";

const EXACT = new Intl.NumberFormat("en-US");
const COMPACT = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

/** @param {Quantity} value */
export function big(value) {
  return BigInt(value ?? 0);
}

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => Quantity} pick
 */
export function sum(items, pick) {
  return items.reduce((total, item) => total + big(pick(item)), 0n);
}

/** @param {Quantity} value */
export function count(value) {
  return value == null ? ABSENT : EXACT.format(BigInt(value));
}

/** @param {Quantity} value */
export function compact(value) {
  if (value == null) return ABSENT;
  return Math.abs(Number(value)) < 10000 ? EXACT.format(Math.round(Number(value))) : COMPACT.format(Number(value));
}

/**
 * @param {Quantity} value
 * @param {string} noun
 * @param {string} [nouns]
 */
export function plural(value, noun, nouns = `${noun}s`) {
  return `${count(value)} ${big(value) === 1n ? noun : nouns}`;
}

/**
 * A sum that lacks some partitions is a lower bound.
 * @param {{unknownPartitions: number}} totals
 * @param {string} shown
 */
export function atLeast(totals, shown) {
  return totals.unknownPartitions > 0 && shown !== ABSENT ? `≥ ${shown}` : shown;
}

/** @param {number | null | undefined} perSecond */
export function rate(perSecond) {
  if (perSecond == null) return ABSENT;
  if (perSecond > 0 && perSecond < 0.1) return "<0.1/s";
  return `${perSecond < 10 ? Number(perSecond.toFixed(1)) : compact(perSecond)}/s`;
}

/** @param {number | null | undefined} share */
export function percent(share) {
  return share == null ? ABSENT : `${Math.round(share * 100)}%`;
}

/** @param {Quantity} value */
export function bytes(value) {
  if (value == null) return ABSENT;
  let size = Number(value);
  let unit = 0;
  for (; size >= 1024; unit++) size /= 1024;
  return `${unit === 0 || size >= 100 ? Math.round(size) : size.toFixed(1)} ${BYTE_UNITS[unit]}`;
}

/** @param {Quantity} milliseconds */
export function duration(milliseconds) {
  if (milliseconds == null) return ABSENT;
  const total = Number(milliseconds);
  if (total < 0) return `-${span(-total)}`;
  return span(total);
}

/** @param {number} total */
function span(total) {
  if (total === 0) return "0 s";
  if (total < 1000) return `${Math.round(total)} ms`;
  if (total < 10000) return `${Number((total / 1000).toFixed(1))} s`;
  const seconds = Math.floor(total / 1000);
  /** @type {(major: number, unit: string, minor: number, subunit: string) => string} */
  const pair = (major, unit, minor, subunit) =>
    `${count(Math.floor(major))} ${unit}${minor >= 1 ? ` ${Math.floor(minor)} ${subunit}` : ""}`;
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return pair(seconds / 60, "min", seconds % 60, "s");
  if (seconds < 86400) return pair(seconds / 3600, "h", (seconds / 60) % 60, "min");
  return pair(seconds / 86400, "d", (seconds / 3600) % 24, "h");
}

/**
 * In UTC, like the server's messages and the command line. A value outside the calendar is shown as it is.
 * @param {Quantity} milliseconds Since 1970.
 */
export function timestamp(milliseconds) {
  if (milliseconds == null) return ABSENT;
  const date = new Date(Number(milliseconds));
  if (Number.isNaN(date.getTime()) || Number(milliseconds) < 0) return String(milliseconds);
  return date.toISOString().replace("T", " ").replace("Z", "");
}

/** @param {Quantity} milliseconds Since 1970. */
export function dateTime(milliseconds) {
  return timestamp(milliseconds).replace(/\.\d{3}$/, "");
}

/** @param {Quantity} milliseconds Since 1970. */
export function timeOfDay(milliseconds) {
  return dateTime(milliseconds).replace(/^\S+ /, "");
}

/**
 * Turns `null_key`, `nullKey` or `NULL_KEY` into `null key`.
 * @param {string} name
 */
export function words(name) {
  return name.replace(/([a-z])([A-Z])/g, "$1 $2").replace(/[_-]/g, " ").toLowerCase();
}

/** @param {string} text */
export function capitalize(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
