// Reads the records of one search: page by page, and then as they arrive. Each request continues at the server's
// cursor, so neither an outage nor a pause skips or repeats a record.

import { nextTurn } from "../core/activity.js";
import { asApiError, get } from "../core/api.js";
import { big, sum } from "../core/format.js";
import { redraw } from "../core/view.js";

/** @typedef {import("../core/router.js").Query} Query */

/** Beyond this many, the records that were listed first are dropped from the list. */
export const RECORDS_MAX = 1000;
const PAGE_SIZE = 50;
const FIELD_BYTES = 512;
/** A search pauses after this many requests, of a second at most, until the user continues it. */
const REQUESTS_MAX = 20;
const NOTICES_MAX = 20;
const TAIL = { limit: 500, waitMs: 10000 };
const TAIL_PAUSE_MS = 250;
const RETRY_MS = 1000;

/** @param {Api.Notice} notice */
function lasts({ kind }) {
  return kind !== "unavailable" && kind !== "damaged";
}

export class RecordScan {
  /** @type {Api.LogRecord[]} */
  records = [];
  /** Records that were found, including those dropped from the list. */
  found = 0;
  scannedRecords = 0n;
  scannedBytes = 0n;
  /** @type {Map<number, Api.Range>} */
  ranges = new Map();
  /** @type {Api.Notice[]} */
  notices = [];
  /** @type {import("../core/api.js").ApiError | null} */
  error = null;
  hasAnswer = false;
  isComplete = false;
  isSearching = false;
  isFollowing = false;
  /** Whether the list lacks records between its end and the cursor of the next page. */
  hasGap = false;

  #path;
  #position;
  #filter;
  /** @type {string | null} */
  #next = null;
  /** @type {string | null} */
  #tail = null;
  #running = new AbortController();

  /**
   * @param {string} topic
   * @param {Query} position The parameters that a cursor replaces.
   * @param {Query} filter The others.
   */
  constructor(topic, position, filter) {
    this.#path = ["topics", topic, "records"];
    this.#position = position;
    this.#filter = { fieldBytes: FIELD_BYTES, ...filter };
  }

  /** The offsets that a live tail has yet to read. */
  get backlog() {
    return sum([...this.ranges.values()], (range) => big(range.end) - big(range.to));
  }

  /** Reads the next page, however many requests it takes to fill it. */
  async more() {
    const signal = this.#begin();
    this.isSearching = true;
    const wanted = this.found + PAGE_SIZE;
    for (let requests = 0; requests < REQUESTS_MAX && this.found < wanted && !this.isComplete; requests++) {
      const page = await this.#page(wanted - this.found, signal);
      if (signal.aborted) return;
      if (!page || (page.scanned.records === "0" && !page.notices.every(lasts))) break;
    }
    this.isSearching = false;
    redraw();
  }

  /** Lists the newest page, and then each new record before the others. */
  async follow() {
    const signal = this.#begin();
    this.isFollowing = true;
    while (!signal.aborted) {
      const page = await (this.#tail ? this.#tailPage(signal) : this.#page(PAGE_SIZE, signal));
      if (signal.aborted) return;
      // After a restart the topic can be missing for a moment.
      if (this.error && !this.error.isTransient && !(this.error.status === 404 && this.hasAnswer)) break;
      await nextTurn(page ? Math.max(TAIL_PAUSE_MS, Number(page.retryAfterMs)) : RETRY_MS, signal);
    }
    if (!signal.aborted) this.stop();
  }

  stop() {
    this.#running.abort();
    this.isSearching = this.isFollowing = false;
    redraw();
  }

  #begin() {
    this.stop();
    this.#running = new AbortController();
    return this.#running.signal;
  }

  /**
   * @param {number} limit
   * @param {AbortSignal} signal
   */
  async #page(limit, signal) {
    const page = await this.#request({ ...(this.#next ? { cursor: this.#next } : this.#position), limit }, signal);
    if (page) {
      this.#next = page.next;
      this.#tail ??= page.tail;
      this.isComplete = page.complete;
      this.records = [...this.records, ...page.records].slice(-RECORDS_MAX);
      redraw();
    }
    return page;
  }

  /** @param {AbortSignal} signal */
  async #tailPage(signal) {
    // After an error the request does not wait, so that the page learns at once that the server is back.
    const page = await this.#request({ cursor: this.#tail, ...TAIL, ...(this.error && { waitMs: 0 }) }, signal);
    if (page) {
      this.#tail = page.next;
      this.hasGap ||= this.found > RECORDS_MAX;
      this.records = [...page.records.reverse(), ...this.records].slice(0, RECORDS_MAX);
      redraw();
    }
    return page;
  }

  /**
   * @param {Query} query
   * @param {AbortSignal} signal
   * @returns {Promise<Api.Records | null>}
   */
  async #request(query, signal) {
    try {
      const page = await get(this.#path, { ...query, ...this.#filter }, signal);
      if (signal.aborted) return null;
      this.#account(page);
      return page;
    } catch (error) {
      if (!signal.aborted) this.error = asApiError(error);
      redraw();
      return null;
    }
  }

  /** @param {Api.Records} page */
  #account({ records, scanned, notices }) {
    this.error = null;
    this.hasAnswer = true;
    this.found += records.length;
    this.scannedRecords += big(scanned.records);
    this.scannedBytes += big(scanned.bytes);
    for (const { kind, partition } of notices) {
      if (kind === "recreated") this.ranges.clear();
      if (kind === "truncated" && partition != null) this.ranges.delete(partition);
    }
    for (const range of scanned.partitions) {
      const known = this.ranges.get(range.partition) ?? range;
      const from = big(known.from) < big(range.from) ? known.from : range.from;
      const to = big(known.to) > big(range.to) ? known.to : range.to;
      this.ranges.set(range.partition, { ...range, from, to });
    }
    const all = new Map([...this.notices.filter(lasts), ...notices].map((notice) => [notice.message, notice]));
    this.notices = [...all.values()].slice(-NOTICES_MAX);
  }
}
