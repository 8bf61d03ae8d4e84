// Every view and filter is in the URL's fragment, `#/topics/orders?tab=settings`, which works behind any proxy prefix.

import { redraw } from "./view.js";

/** @typedef {Record<string, string | number | boolean | null | undefined>} Query */

/** @param {string} part */
function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** @returns {{path: string[], query: Record<string, string>}} */
export function route() {
  const [path, ...query] = location.hash.slice(1).split("?");
  return {
    path: path.split("/").filter(Boolean).map(decode),
    query: Object.fromEntries(new URLSearchParams(query.join("?"))),
  };
}

/**
 * Joins path segments and a query, from which it leaves out null, undefined and false.
 * @param {string[]} path
 * @param {Query} [query]
 */
export function address(path, query = {}) {
  const pairs = Object.entries(query).filter(([, value]) => value != null && value !== false);
  const search = pairs.map((pair) => pair.map((part) => encodeURIComponent(String(part))).join("="))
    .join("&").replaceAll("%2C", ",");
  return path.map(encodeURIComponent).join("/") + (search && `?${search}`);
}

/**
 * @param {string[]} path
 * @param {Query} [query]
 */
export function href(path, query) {
  return `#/${address(path, query)}`;
}

/**
 * The current view with some parameters changed.
 * @param {Query} changes
 */
export function hrefWith(changes) {
  const { path, query } = route();
  return href(path, { ...query, ...changes });
}

/** @param {string} target */
export function navigate(target) {
  history.pushState(null, "", target);
  redraw();
}

/**
 * Like `navigate`, without a new history entry.
 * @param {string} target
 */
export function redirect(target) {
  history.replaceState(null, "", target);
  redraw();
}

/**
 * Changes parameters without a new history entry, for filters that change with every key.
 * @param {Query} changes
 */
export function setQuery(changes) {
  redirect(hrefWith(changes));
}
