// Values over time, from the samples that this page has taken.

import { h } from "../core/dom.js";
import { timeOfDay } from "../core/format.js";
import { library } from "../core/libraries.js";
import { keep } from "../core/view.js";
import { card, muted } from "./parts.js";
import { table } from "./table.js";

/** @typedef {{x: number, y: number}} Point */
/** @typedef {(value: number) => string} Label */

const SPAN_MIN_MS = 60000;
/** The line is interrupted where the page took no samples for this long. */
const GAP_MS = 30000;

/** @param {Label} label */
function configuration(label) {
  const title = (/** @type {{parsed: Point}[]} */ [item]) => `${timeOfDay(item.parsed.x)} UTC`;
  return {
    type: "line",
    data: { datasets: [{ data: [], borderWidth: 1.75, fill: "origin", spanGaps: GAP_MS }] },
    options: {
      animation: false,
      maintainAspectRatio: false,
      parsing: false,
      interaction: { mode: "nearest", axis: "x", intersect: false },
      plugins: {
        legend: { display: false },
        tooltip: {
          displayColors: false,
          callbacks: { title, label: (/** @type {{parsed: Point}} */ item) => label(item.parsed.y) },
        },
      },
      scales: {
        x: {
          type: "linear",
          grid: { display: false },
          ticks: { maxTicksLimit: 5, maxRotation: 0, includeBounds: false, callback: timeOfDay },
        },
        y: {
          beginAtZero: true,
          suggestedMax: 1,
          grid: { drawBorder: false, drawTicks: false },
          ticks: { maxTicksLimit: 5, padding: 8, precision: 0, callback: label },
        },
      },
    },
  };
}

/**
 * Colors the axes. The canvas carries the theme's colors in properties that have no visible effect on it.
 * @param {any} plot
 */
export function applyTheme(plot) {
  const { color, borderTopColor, fontFamily } = getComputedStyle(plot.canvas);
  const { x, y } = plot.options.scales;
  x.grid.borderColor = x.grid.color = y.grid.color = borderTopColor;
  x.ticks.color = y.ticks.color = color;
  x.ticks.font = y.ticks.font = { family: fontFamily, size: 11 };
}

/**
 * @param {any} plot
 * @param {Point[]} points
 */
function paint(plot, points) {
  const { outlineColor } = getComputedStyle(plot.canvas);
  const end = points.at(-1)?.x ?? Date.now();
  Object.assign(plot.data.datasets[0], {
    data: points,
    borderColor: outlineColor,
    backgroundColor: outlineColor.replace("rgb(", "rgba(").replace(")", ", 0.1)"),
    pointRadius: points.length === 1 ? 2 : 0,
  });
  Object.assign(plot.options.scales.x, { min: Math.min(points[0]?.x ?? end, end - SPAN_MIN_MS), max: end });
  applyTheme(plot);
  plot.update();
}

/**
 * @param {string} title
 * @param {Point[]} points
 * @param {Label} label
 */
export function chart(title, points, label) {
  const { state, api: Chart } = library("chart");
  const aside = muted("While this page is open");
  if (state === "missing") {
    return card(title, aside, table({
      id: title.toLowerCase().replaceAll(" ", "-"), rows: [...points].reverse(), key: (point) => point.x, pageSize: 5,
      columns: [
        { title: "Time (UTC)", cell: (point) => timeOfDay(point.x) },
        { title: "Value", kind: "number", cell: (point) => label(point.y) },
      ],
      empty: h("p.note", null, "No samples yet."),
    }));
  }
  const held = keep(`chart ${title}`, () => ({ label, chart: /** @type {any} */ (null) }),
    (one) => one.chart?.destroy());
  held.label = label;
  const hook = (/** @type {HTMLCanvasElement} */ canvas) => {
    if (held.chart?.canvas !== canvas) {
      held.chart?.destroy();
      held.chart = new Chart(canvas, configuration((value) => held.label(value)));
    }
    paint(held.chart, points);
  };
  const last = points.at(-1);
  const description = `${title}: ${last ? `${label(last.y)} at ${timeOfDay(last.x)} UTC` : "no samples yet"}`;
  return card(title, aside,
    h("div.chart", null, state === "ready" && h("canvas", { "role": "img", "aria-label": description, hook }),
      !last && h("p", null, "Waiting for samples")));
}

/** @param {Point[]} points */
export function sparkline(points) {
  const recent = points.slice(-30);
  const top = Math.max(1, ...recent.map((point) => point.y));
  const step = 84 / (recent.length - 1 || 1);
  const line = recent.map((point, index) => `${index ? "L" : "M"}${index * step} ${19 - (16 * point.y) / top}`);
  return h("svg.sparkline", { "viewBox": "0 0 84 20", "aria-hidden": "true" },
    recent.length > 1 && [h("path.area", { d: `${line.join("")}V19H0z` }), h("path", { d: line.join("") })]);
}
