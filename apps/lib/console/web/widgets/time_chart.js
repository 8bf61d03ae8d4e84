// Several lines over any span of time. Dragging across it selects a part of that span.

import { h } from "../core/dom.js";
import { dateTime, timestamp } from "../core/format.js";
import { isDark } from "../core/theme.js";
import { keep } from "../core/view.js";
import { applyTheme } from "./chart.js";

/** @typedef {import("./chart.js").Point} Point */
/** @typedef {{label: string, color: string, isDashed: boolean, points: Point[]}} Line */

const LIGHT_COLORS = ["#0b6f8a", "#d9730d", "#2e8b3d", "#c2337a", "#7443b8", "#8a6d1f", "#3b6fe0", "#5c6877"];
const DARK_COLORS = ["#56bfdc", "#f5a352", "#6fcf7f", "#f283b6", "#c3a2f5", "#d8c65a", "#82a7ff", "#aab4c0"];
const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const STEPS = [1, 10, 100, ...[1, 5, 15].flatMap((n) => [n * SECOND, n * MINUTE]), HOUR, 3 * HOUR, 6 * HOUR, 12 * HOUR,
  DAY, 2 * DAY, 7 * DAY, 14 * DAY].sort((a, b) => a - b);
const TICK_PIXELS = 90;
const DRAG_PIXELS_MIN = 8;
/** A line with at most this many points shows each as a dot. */
const DOTTED_MAX = 60;
/** A denser line can fill an area, and must not hide the others. */
const OPAQUE_MAX = 400;

/** @param {number} index */
export function lineColor(index) {
  return (isDark() ? DARK_COLORS : LIGHT_COLORS)[index % LIGHT_COLORS.length];
}

/**
 * At most about `most` round times in UTC, with labels that omit what the step does not need.
 * @param {number} min
 * @param {number} max
 * @param {number} most
 * @returns {{value: number, text: string | string[]}[]}
 */
function timeTicks(min, max, most) {
  const least = (max - min) / most;
  const step = STEPS.find((one) => one >= least);
  const ticks = [];
  if (step) {
    for (let value = Math.ceil(min / step) * step; value <= max && ticks.length <= most; value += step) {
      const [date, time = ""] = timestamp(value).split(" ");
      const clock = time.slice(0, step < SECOND ? 12 : step < MINUTE ? 8 : 5);
      /** @type {boolean} */
      const startsDay = ticks.length === 0 || value % DAY < step;
      ticks.push({ value, text: step >= DAY ? date : startsDay ? [clock, date] : clock });
    }
    return ticks;
  }
  const months = [1, 3, 6].find((one) => one * 31 * DAY >= least) ?? 12 * Math.ceil(least / (365 * DAY));
  for (let month = 0, value = 0; value <= max && ticks.length <= most; month += months) {
    value = Date.UTC(new Date(min).getUTCFullYear(), month);
    if (value >= min && value <= max) ticks.push({ value, text: dateTime(value).slice(0, months < 12 ? 7 : 4) });
  }
  return ticks;
}

function configuration() {
  /** @typedef {{parsed: Point, dataset: {label: string}}} Item */
  const callbacks = {
    title: (/** @type {Item[]} */ [item]) => `${timestamp(item.parsed.x).replace(/\.000$/, "")} UTC`,
    label: (/** @type {Item} */ item) => ` ${item.dataset.label}: ${item.parsed.y}`,
  };
  const afterBuildTicks = (/** @type {any} */ axis) => {
    axis.ticks = timeTicks(axis.min, axis.max, Math.max(2, Math.floor(axis.chart.width / TICK_PIXELS)));
  };
  /** @type {(value: number, index: number, ticks: {text: string}[]) => string} */
  const callback = (_, index, ticks) => ticks[index].text;
  return {
    type: "line",
    data: { datasets: [] },
    options: {
      animation: false,
      locale: "en-US",
      maintainAspectRatio: false,
      parsing: false,
      interaction: { mode: "nearest", axis: "xy", intersect: false },
      plugins: { legend: { display: false }, tooltip: { callbacks } },
      scales: {
        x: {
          type: "linear", bounds: "data", afterBuildTicks, grid: { drawOnChartArea: false },
          ticks: { maxRotation: 0, callback },
        },
        y: { grid: { drawBorder: false, drawTicks: false }, ticks: { maxTicksLimit: 7, padding: 8 } },
      },
    },
  };
}

/**
 * @param {any} plot
 * @param {Line[]} lines
 */
function paint(plot, lines) {
  plot.data.datasets = lines.map(({ label, color, isDashed, points }) => ({
    label, data: points, borderColor: points.length > OPAQUE_MAX ? `${color}99` : color,
    backgroundColor: isDashed ? "transparent" : color,
    borderWidth: 1.5, borderJoinStyle: "round", borderDash: isDashed ? [4, 3] : [],
    pointRadius: points.length > DOTTED_MAX ? 0 : isDashed ? 4 : 2,
  }));
  // A single time would have an axis of no length.
  const times = new Set(lines.flatMap((line) => [line.points[0]?.x, line.points.at(-1)?.x].filter((x) => x != null)));
  const [only] = times.size === 1 ? times : [];
  Object.assign(plot.options.scales.x,
    only == null ? { min: undefined, max: undefined } : { min: Math.max(0, only - MINUTE), max: only + MINUTE });
  applyTheme(plot);
  plot.update();
}

/**
 * @param {{chart: any, dragStart: number | null}} held
 * @param {(from: number, to: number) => void} zoom
 */
function dragListeners(held, zoom) {
  /** @type {(event: PointerEvent, from: number, to: number) => void} */
  const shade = ({ currentTarget }, from, to) => {
    const style = /** @type {HTMLElement} */ (currentTarget).parentElement?.style;
    style?.setProperty("--drag-left", `${Math.min(from, to)}px`);
    style?.setProperty("--drag-width", `${Math.abs(to - from)}px`);
  };
  return {
    onpointerdown: (/** @type {PointerEvent} */ event) => {
      if (event.pointerType !== "mouse" || event.button !== 0) return;
      held.dragStart = event.offsetX;
      held.chart.canvas.setPointerCapture(event.pointerId);
    },
    onpointermove: (/** @type {PointerEvent} */ event) =>
      held.dragStart != null && shade(event, held.dragStart, event.offsetX),
    onpointerup: (/** @type {PointerEvent} */ event) => {
      const start = held.dragStart ?? event.offsetX;
      held.dragStart = null;
      shade(event, 0, 0);
      if (Math.abs(event.offsetX - start) < DRAG_PIXELS_MIN) return;
      const [from, to] = [start, event.offsetX].map((pixel) => held.chart.scales.x.getValueForPixel(pixel))
        .sort((a, b) => a - b);
      zoom(Math.max(0, Math.floor(from)), Math.max(0, Math.ceil(to)));
    },
  };
}

/**
 * @param {any} Chart The API of Chart.js.
 * @param {{lines: Line[], description: string, zoom: (from: number, to: number) => void}} options
 */
export function timeChart(Chart, { lines, description, zoom }) {
  const held = keep("time chart", () => ({ chart: /** @type {any} */ (null), dragStart: null, painted: "" }),
    (one) => one.chart?.destroy());
  const hook = (/** @type {HTMLCanvasElement} */ canvas) => {
    if (held.chart?.canvas !== canvas) {
      held.chart?.destroy();
      Object.assign(held, { chart: new Chart(canvas, configuration()), painted: "" });
    }
    // Painting the same again would close the tooltip.
    const content = JSON.stringify(lines);
    if (content !== held.painted) paint(held.chart, lines);
    held.painted = content;
  };
  return h("div.chart.large", null,
    h("canvas", { "role": "img", "aria-label": description, hook, ...dragListeners(held, zoom) }));
}
