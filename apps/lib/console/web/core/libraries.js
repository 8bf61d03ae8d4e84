// Loads dagre and Chart.js on first use. A build can lack either.

import { serverInfo } from "./resource.js";
import { redraw } from "./view.js";

const GLOBALS = { dagre: "dagre", chart: "Chart" };

/** @type {Map<string, "loading" | "ready" | "missing">} */
const states = new Map();

/**
 * @param {keyof typeof GLOBALS} name
 * @returns {{state: "loading" | "ready" | "missing", api: any}}
 */
export function library(name) {
  if (!serverInfo().data?.libraries.includes(name)) return { state: "missing", api: null };
  if (!states.has(name)) {
    states.set(name, "loading");
    import(`../vendor/${name}.min.js`).catch(() => {}).then(() => {
      states.set(name, GLOBALS[name] in globalThis ? "ready" : "missing");
      redraw();
    });
  }
  return { state: states.get(name) ?? "missing", api: Reflect.get(globalThis, GLOBALS[name]) };
}
