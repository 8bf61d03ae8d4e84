// Line icons on a grid of 16 units.

import { h } from "../core/dom.js";

const RING = "M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 0 0 0-12.5";

export const ICONS = {
  overview: "M1.5 8.5h3l2-5.5l3 10l2-4.5h3",
  topology: "M1.5 6h4v4h-4zM10.5 1.5h4v4h-4zM10.5 10.5h4v4h-4zM5.5 8H8M10.5 3.5H8v9h2.5",
  time: `${RING}M8 4.5V8l2.5 1.5`,
  store: "M2.5 4c0-3 11-3 11 0s-11 3-11 0v8c0 3 11 3 11 0V4M2.5 8c0 3 11 3 11 0",
  sessions: "M1.5 3.5h13M1.5 8h7M1.5 12.5h13M11.5 6.25v3.5M14 6.25v3.5",
  dead: "M1.5 9l2-6h9l2 6v4h-13zM1.5 9h4l1 1.5h3l1-1.5h4",
  topic: "M8 1.75L14.5 5L8 8.25L1.5 5zM1.5 8L8 11.25L14.5 8M1.5 11L8 14.25L14.5 11",
  records: "M3 1.5h10v13H3zM5.5 5h5M5.5 8h5M5.5 11h3",
  chart: "M2 2v12h12M4.5 10.5L7 6.5l2.5 2L13.5 3.5",
  groups: "M6 2.5a2.5 2.5 0 1 0 0 5a2.5 2.5 0 0 0 0-5M1.5 13.5c0-5 9-5 9 0M11 2.75c2.5 1 2.5 3.5 0 4.5"
    + "M12.5 10c1.3.6 2 1.8 2 3.5",
  nodes: "M2 2h12v5H2zM2 9h12v5H2zM4.5 4.5h.5M4.5 11.5h.5",
  schemas: "M6 2C3 2 5.5 8 2 8c3.5 0 1 6 4 6M10 2c3 0 .5 6 4 6c-3.5 0-1 6-4 6",
  operator: "M2 4l4 4l-4 4M8 4l4 4l-4 4",
  good: `${RING}M5.25 8.25l2 2l3.5-4`,
  warning: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.01",
  critical: `${RING}M8 4.75v3.75M8 11v.01`,
  info: `${RING}M8 7.5v3.75M8 5v.01`,
  search: "M7 2a5 5 0 1 0 0 10A5 5 0 0 0 7 2M10.75 10.75L14 14",
  sun: "M8 5.25a2.75 2.75 0 1 0 0 5.5a2.75 2.75 0 0 0 0-5.5M8 1v1.5M8 13.5V15M1 8h1.5M13.5 8H15M3 3l1 1"
    + "M12 12l1 1M3 13l1-1M12 4l1-1",
  moon: "M13.75 9.5A6 6 0 1 1 6.5 2.25a5.25 5.25 0 0 0 7.25 7.25",
  pause: "M5.5 3.5v9M10.5 3.5v9",
  play: "M4.5 3l8 5l-8 5z",
  close: "M4 4l8 8M12 4l-8 8",
  right: "M6 3.5L10.5 8L6 12.5",
  left: "M10 3.5L5.5 8l4.5 4.5",
  up: "M8 13V3M4 7l4-4l4 4",
  down: "M8 3v10M4 9l4 4l4-4",
  plus: "M8 3v10M3 8h10",
  minus: "M3 8h10",
  fit: "M2 6V2h4M10 2h4v4M14 10v4h-4M6 14H2v-4",
  redo: "M13.5 8A5.5 5.5 0 1 1 12 4.25l1.5 1.5M13.5 2v3.75H9.75",
  copy: "M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3",
  lock: "M3 7h10v7H3zM5.25 7V5c0-4 5.5-4 5.5 0v2",
  exit: "M6.5 2h-4v12h4M6.5 8H14M11 5l3 3l-3 3",
};

/** @typedef {keyof typeof ICONS} IconName */

/** @param {IconName} name */
export function icon(name) {
  return h("svg.icon", { "viewBox": "0 0 16 16", "aria-hidden": "true" }, h("path", { d: ICONS[name] }));
}
