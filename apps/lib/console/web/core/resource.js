// The latest response of a route, which is refreshed for as long as the page shows it.

import { nextTurn } from "./activity.js";
import { asApiError, get } from "./api.js";
import { address } from "./router.js";
import { keep, redraw } from "./view.js";

export const ONCE = Infinity;
export const SLOWLY = 10000;
const INTERVAL_MS = 2000;
/** The pause after a slow request is this many times its duration, which bounds the load on the server. */
const REST_FACTOR = 3;
const REST_MAX_MS = 15000;
const CONTINUATION_MS = 100;

/** @type {Set<Resource<any>>} */
const open = new Set();

/** @template T */
export class Resource {
  /** @type {T | null} */
  data = null;
  /** @type {import("./api.js").ApiError | null} */
  error = null;
  /** False while `data` belongs to earlier parameters. */
  isCurrent = false;
  /** @type {(data: T) => boolean} Whether the next request continues the work of this one, and so follows at once. */
  isUnfinished = () => false;

  #path;
  #intervalMs;
  /** @type {import("./router.js").Query | null} */
  #query = null;
  #running = new AbortController();

  /**
   * @param {string[]} path
   * @param {number} intervalMs
   */
  constructor(path, intervalMs) {
    this.#path = path;
    this.#intervalMs = intervalMs;
    open.add(this);
  }

  /** @param {import("./router.js").Query} query */
  select(query) {
    if (this.#query && address([], query) === address([], this.#query)) return;
    this.#query = query;
    this.isCurrent = false;
    this.error = null;
    this.refresh();
  }

  refresh() {
    this.#running.abort();
    this.#running = new AbortController();
    void this.#run(this.#running.signal);
  }

  close() {
    this.#running.abort();
    open.delete(this);
  }

  /** @param {AbortSignal} signal */
  async #run(signal) {
    while (!signal.aborted) {
      const start = performance.now();
      const outcome = await get(this.#path, this.#query ?? {}, signal).then(
        (data) => ({ data, error: null }),
        (error) => ({ data: null, error: asApiError(error) }));
      if (signal.aborted) return;
      this.error = outcome.error;
      // During an outage the last response stays on the screen.
      if (!this.error?.isTransient || !this.isCurrent) this.data = outcome.data;
      this.isCurrent = true;
      redraw();
      const interval = this.error?.isTransient ? INTERVAL_MS : this.#intervalMs;
      if (interval === ONCE) return;
      const rest = Math.max(interval, Math.min(REST_FACTOR * (performance.now() - start), REST_MAX_MS));
      await nextTurn(outcome.data && this.isUnfinished(outcome.data) ? CONTINUATION_MS : rest, signal);
    }
  }
}

/**
 * Call it in every drawing that needs the response, and once for each path.
 * @param {string[]} path
 * @param {import("./router.js").Query} [query]
 * @param {number} [intervalMs]
 * @returns {Resource<any>}
 */
export function poll(path, query = {}, intervalMs = INTERVAL_MS) {
  const resource = keep(`${intervalMs} ${address(path)}`, () => new Resource(path, intervalMs), (one) => one.close());
  resource.select(query);
  return resource;
}

export function refreshAll() {
  open.forEach((resource) => resource.refresh());
}

export function isDisconnected() {
  return [...open].some((resource) => resource.error?.status === 0);
}

/**
 * The server's capabilities and the caller's identity.
 * @returns {Resource<Api.Info>}
 */
export function serverInfo() {
  return poll(["info"], {}, SLOWLY);
}
