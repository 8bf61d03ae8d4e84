// Draws a topology with its live numbers.

import { h } from "../core/dom.js";
import { big, bytes, compact, count, percent, plural, rate } from "../core/format.js";
import { hrefWith, route, setQuery } from "../core/router.js";
import { keep } from "../core/view.js";
import { icon } from "../widgets/icons.js";
import { badge, toned } from "../widgets/parts.js";
import { plain, text } from "../widgets/text.js";
import { layOut, storesOf } from "./topology_layout.js";

/** @typedef {import("../core/dom.js").View} View */
/** @typedef {import("./topology_layout.js").Point} Point */

/**
 * @typedef {object} Live
 * @property {Api.Topology} topology
 * @property {(node: Api.Operator) => number | null} speed
 * @property {Api.OperatorTime[]} held The entries whose oldest window needs attention.
 */

const ZOOMS = [0.4, 0.6, 0.8, 1, 1.25];
/** A graph that would have to shrink further to fit is scrolled instead, until the user asks for it to fit. */
const FIT_MIN = 0.68;
const CORNER = 8;

/**
 * A generated name such as `KSTREAM-FLATMAPVALUES-0000000003` is shortened. Sources and sinks go by their topics.
 * @param {Api.Operator} node
 * @param {string} application
 */
export function titleOf({ name, kind, topics }, application) {
  if (topics.length > 0 && kind !== "lanes" && kind !== "processor") {
    return topics.map((topic) => (topic.startsWith(`${application}-`) && topic.endsWith("-repartition")
      ? topic.slice(application.length + 1) : topic)).join(", ");
  }
  if (name.endsWith("-repartition-filter")) return "repartition";
  const generated = /^K(?:STREAM|TABLE)-(.+)-0*(\d+)$/.exec(name);
  return generated ? `${generated[1].toLowerCase().replace("tostream", "to-stream")} ${generated[2]}` : name;
}

/**
 * A path through `points` with rounded corners.
 * @param {Point[]} all
 */
function pathOf(all) {
  /** @type {(a: Point, b: Point) => number} */
  const distance = (a, b) => Math.hypot(a.x - b.x, a.y - b.y);
  const points = all.filter((point, index) => index === 0 || distance(point, all[index - 1]) > 0.5);
  /** @type {(from: Point, to: Point) => string} */
  const toward = (from, to) => {
    const share = Math.min(0.5, CORNER / distance(from, to));
    return `${from.x + (to.x - from.x) * share} ${from.y + (to.y - from.y) * share}`;
  };
  return points.map((point, index) => {
    const [before, after, at] = [points[index - 1], points[index + 1], `${point.x} ${point.y}`];
    if (!before) return `M${at}`;
    return after ? `L${toward(point, before)}Q${at} ${toward(point, after)}` : `L${at}`;
  }).join("");
}

/**
 * The one thing about a node that most deserves attention.
 * @param {Api.Operator} node
 * @param {Live} live
 */
function remark(node, { held, topology }) {
  const lanes = node.kind === "lanes" && topology.lanes.find((one) => one.subTopology === node.subTopology);
  if (big(node.dropped) > 0n) return toned("warning", `${compact(node.dropped)} dropped`);
  if (held.some((entry) => entry.operator === node.name)) return toned("warning", "window held");
  if (node.lag != null) return `lag ${compact(node.lag)}`;
  return lanes && lanes.workers != null && `${count(lanes.workersBusy)} of ${lanes.workers} busy`;
}

/**
 * @param {Api.Operator} node
 * @param {Live} live
 */
function nodeCard(node, live) {
  const { topology } = live;
  const title = titleOf(node, topology.application);
  const isTopic = node.kind !== "processor" && node.kind !== "lanes";
  const isHeld = live.held.some((entry) => entry.operator === node.name);
  const isSelected = route().query.node === node.name;
  const lag = node.kind === "source" && big(node.dropped) > 0n && node.lag != null;
  const total = node.recordsIn == null ? node.kind : `${compact(node.recordsIn)} ${node.kind === "source" ? "read"
    : node.kind === "sink" ? "written" : "in"}`;
  const store = (/** @type {string} */ name) => {
    const { entries, memoryBytes } = topology.stores.find((one) => one.name === name) ?? {};
    return h("div.store", null, icon("store"), h("span", null, text(name)),
      entries != null && h("span", null, `${compact(entries)} · ${bytes(memoryBytes)}`));
  };
  return h("a.node", {
    "href": hrefWith({ node: node.name }), "title": plain(title), "data-node": node.name,
    "class": [isTopic && "topic", isHeld && "held", isSelected && "selected"].filter(Boolean).join(" "),
  },
  h("div", null, icon(isHeld ? "time" : isTopic ? "topic" : node.kind === "lanes" ? "sessions" : "operator"),
    h("strong", null, text(title)), node.recordsIn != null && h("span.rate", null, rate(live.speed(node)))),
  h("div.muted", null, h("span", null, lag ? `lag ${compact(node.lag)}` : total), h("span", null, remark(node, live))),
  storesOf(node).map(store));
}

/**
 * @param {import("./topology_layout.js").Box} box
 * @param {Api.Topology} topology
 */
function boxOf({ id, x, y, width, height }, { subTopologies, bottleneck }) {
  const { tasks, busyShare } = subTopologies.find((one) => one.id === id) ?? {};
  const isBottleneck = id != null && bottleneck?.subTopology === id;
  const busy = busyShare == null ? null : `${percent(busyShare)} busy`;
  return h("g.box", { "key": `${id}`, "class": isBottleneck && "bottleneck", "data-box": id },
    h("rect", { x, y, width, height, rx: 10 }),
    h("foreignObject", { x, y, width, height: 32 }, h("div.box-title", null,
      h("strong", null, id == null ? "Global tables" : `Sub-topology ${id}`),
      isBottleneck ? badge("warning", `Bottleneck ${percent(busyShare)}`)
        : [tasks != null && plural(tasks, "task"), busy].filter(Boolean).join(" · "))));
}

/** @param {number} zoom 0 if the graph follows the width of the page. */
function zoomButtons(zoom) {
  /** @type {(label: string, picture: "plus" | "minus" | "fit", target?: number | "fit") => View} */
  const button = (label, picture, target) => h("button.button.quiet", {
    "type": "button", "title": label, "aria-label": label, "onclick": () => setQuery({ zoom: target }),
  }, icon(picture));
  return h("div.zoom", null,
    button("Zoom out", "minus", ZOOMS.filter((step) => step < (zoom || 0.8)).at(-1) ?? ZOOMS[0]),
    button("Zoom in", "plus", ZOOMS.find((step) => step > (zoom || 0.8)) ?? ZOOMS.at(-1)),
    button("Fit to the width", "fit", "fit"));
}

/**
 * @param {any} dagre
 * @param {Live} live
 */
export function topologyGraph(dagre, live) {
  const { nodes } = live.topology;
  const shape = JSON.stringify(nodes.map((node) =>
    [node.name, node.subTopology, node.children, node.topics, storesOf(node)]));
  const layout = keep(`layout ${shape}`, () => layOut(dagre, nodes));
  const zoom = ZOOMS.find((step) => `${step}` === route().query.zoom) ?? 0;
  const least = route().query.zoom === "fit" ? 0 : zoom || FIT_MIN;
  const vars = { least: `${layout.width * least}px`, most: `${layout.width * (zoom || 1)}px` };
  const arrow = { id: "arrow", viewBox: "0 0 8 8", refX: 8, refY: 4, markerWidth: 5, markerHeight: 5, orient: "auto" };
  return h("div.card.graph", null,
    h("div.scroll", null,
      h("svg", { "viewBox": `0 0 ${layout.width} ${layout.height}`, "role": "group", "aria-label": "Topology", vars },
        h("marker", arrow, h("path", { d: "M0 0L8 4L0 8z" })),
        layout.boxes.map((box) => boxOf(box, live.topology)),
        layout.edges.map((edge) => h("path.edge", { class: edge.isTopic && "topic", d: pathOf(edge.points) })),
        nodes.map((node) =>
          h("foreignObject", { key: node.name, ...layout.nodes.get(node.name) }, nodeCard(node, live))))),
    h("footer", null, h("span.muted", null, "Dashed lines are topics between sub-topologies. Select a node for more."),
      zoomButtons(zoom)));
}
