// The loading and error states of a response.

import { h } from "../core/dom.js";
import { banner, empty } from "./parts.js";
import { sentence } from "./text.js";

/** @typedef {import("../core/dom.js").Child} Child */

/** @type {Record<number, string>} */
const TITLES = {
  0: "No connection",
  400: "The request is not valid",
  403: "Not authorized",
  404: "Not found",
  501: "Not available for this log",
  503: "Temporarily unavailable",
};

export function skeleton() {
  return h("div.card.skeleton", { "role": "status", "aria-label": "Loading" }, h("span"), h("span"), h("span"));
}

/**
 * @param {import("../core/api.js").ApiError} error
 * @param {() => void} retry
 */
export function failure(error, retry) {
  const action = h("button.button", { type: "button", onclick: retry }, "Try again");
  return h("div.card", { role: "alert" }, empty(error.status === 403 ? "lock" : "critical",
    TITLES[error.status] ?? "The request failed", sentence(error.message), { tone: "critical", action }));
}

/**
 * @template T
 * @param {import("../core/resource.js").Resource<T>} resource
 * @param {(data: T) => Child} show
 * @returns {Child}
 */
export function loaded(resource, show) {
  const { data, error } = resource;
  if (data == null) return error ? failure(error, () => resource.refresh()) : skeleton();
  return [
    // The frame of the page reports a lost connection.
    error && error.status !== 0 && banner("warning", "This data is out of date: ", sentence(error.message)),
    show(data),
  ];
}
