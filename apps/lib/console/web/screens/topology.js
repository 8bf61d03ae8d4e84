// A pipeline's graph, operators, tasks and inputs.

import { h } from "../core/dom.js";
import { ABSENT, big, count, dateTime, duration, plural, rate, sum, words } from "../core/format.js";
import { rateOf, track } from "../core/history.js";
import { library } from "../core/libraries.js";
import { SLOWLY, poll } from "../core/resource.js";
import { href, hrefWith, route } from "../core/router.js";
import { link, partitionLink, partitionName } from "../widgets/links.js";
import { loaded, skeleton } from "../widgets/loaded.js";
import { banner, banners, card, meter, missingLibrary, muted, stats, tabs, toned } from "../widgets/parts.js";
import { integerColumn, selectable, table, textColumn } from "../widgets/table.js";
import { sentence } from "../widgets/text.js";
import { applicationScreen, coverageNote } from "./application.js";
import { byUrgency } from "./event_time.js";
import { titleOf, topologyGraph } from "./topology_graph.js";
import { nodePanel } from "./topology_panel.js";

/** @typedef {import("./topology_graph.js").Live} Live */

/** Larger graphs take too long to lay out, and only the table is offered. */
const GRAPH_NODES_MAX = 500;

/** @type {import("./application.js").AppScreen} */
const SCREEN = {
  title: "Topology",
  purpose: "Where records flow, where they are dropped, and what limits the rate.",
  picture: "topology",
  suits: (app) => app.kind === "pipeline",
  absent: ["No pipelines", "A pipeline appears here once it has run on this log. Add `--console PORT` to its program."],
};

/** @param {Live} live */
function operatorTable({ topology, speed }) {
  const open = (/** @type {Api.Operator} */ node) => hrefWith({ node: node.name });
  const reasons = (/** @type {Api.Operator} */ node) => Object.keys(node.drops ?? {}).map(words).join(", ");
  return table({
    id: "operators", rows: topology.nodes, key: (node) => node.name,
    search: (node) => [node.name, ...node.topics].join(" "),
    rowProps: (node) => selectable(open(node), route().query.node === node.name),
    columns: [
      textColumn("Operator", (node) => titleOf(node, topology.application), (title, node) => link(open(node), title)),
      textColumn("Kind", (node) => node.kind),
      integerColumn("Sub-topology", (node) => node.subTopology),
      { title: "Rate", kind: "number", cell: (node) => rate(speed(node)), sort: speed },
      integerColumn("In", (node) => node.recordsIn),
      integerColumn("Out", (node) => node.recordsOut),
      integerColumn("Lag", (node) => node.lag),
      integerColumn("Dropped", (node) => node.dropped, (number) => toned(big(number) > 0n && "warning", count(number))),
      textColumn("Reasons", reasons),
    ],
  });
}

/** @param {Api.Topology} topology */
function taskTable({ tasks, tasksTotal }) {
  return table({
    id: "tasks", rows: tasks, key: (task) => `${task.task} ${task.instance}`,
    tools: tasksTotal > tasks.length && muted(`The ${count(tasks.length)} busiest of ${count(tasksTotal)} tasks`),
    order: "Task",
    columns: [
      textColumn("Task", (task) => task.task),
      { ...textColumn("Instance", (task) => task.instance ?? ABSENT), kind: "mono names" },
      integerColumn("Thread", (task) => task.thread),
      { title: "Event time (UTC)", cell: (task) => dateTime(task.eventTime), sort: (task) => big(task.eventTime) },
      integerColumn("Processed", (task) => task.processed),
      integerColumn("Lag", (task) => task.lag),
      { title: "Busy", kind: "number", cell: (task) => meter(task.busyShare), sort: (task) => task.busyShare },
    ],
  });
}

/** @param {Api.Topology} topology */
function inputTable({ topics }) {
  const rows = topics.flatMap((topic) => topic.partitions.map((row) => ({ ...row, topic: topic.name })));
  const isCut = topics.some((topic) => topic.kind !== "output" && topic.partitionsTotal > topic.partitions.length);
  return table({
    id: "inputs", rows, key: partitionName, order: "-Lag",
    tools: isCut && muted("The partitions of each topic with the most lag"),
    columns: [
      { title: "Partition", cell: partitionLink, sort: partitionName },
      textColumn("Task", (row) => row.task ?? ABSENT),
      integerColumn("Position", (row) => row.position),
      integerColumn("End offset", (row) => row.end),
      integerColumn("Time behind", (row) => row.lagMs, duration),
      integerColumn("Lag", (row) => row.lag),
    ],
  });
}

/**
 * The sum of the known values; null if there is none.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => string | null} pick
 */
function total(items, pick) {
  return items.some((item) => pick(item) != null) ? sum(items, pick) : null;
}

/** @param {Live} live */
function totals({ topology, speed }) {
  const { nodes, topics, stores } = topology;
  const inputs = topics.filter((topic) => topic.kind === "input").map((topic) => topic.name);
  const sources = nodes.filter((node) => node.kind === "source" && node.topics.some((name) => inputs.includes(name)));
  const speeds = sources.map(speed).filter((one) => one != null);
  const read = topics.filter((topic) => topic.kind !== "output");
  const behind = read.flatMap((topic) => (topic.lagMs == null ? [] : [Number(topic.lagMs)]));
  const dropped = total(nodes, (node) => node.dropped);
  return card(null, null, stats(
    { label: "Input rate", value: rate(speeds.length > 0 ? speeds.reduce((a, b) => a + b) : null) },
    { label: "Records read", value: count(total(sources, (node) => node.recordsIn)) },
    { label: "Lag", value: count(total(read, (topic) => topic.lag)) },
    { label: "Time behind", value: duration(behind.length > 0 ? Math.max(...behind) : null) },
    { label: "Dropped", value: count(dropped), tone: big(dropped) > 0n && "warning" },
    { label: "Store entries", value: count(total(stores, (store) => store.entries)) }));
}

/** @param {Live} live */
function delays({ topology: { application, bottleneck }, held: [first, ...others] }) {
  return (bottleneck || first) && banner("warning",
    bottleneck && h("p", null, h("strong", null, "Bottleneck. "), sentence(bottleneck.text)),
    first && h("p", null, h("strong", null, "A window is held open. "), sentence(first.text), " ",
      link(href(["time", application], { operator: first.operator, task: first.task }),
        others.length > 0 ? `See it and ${plural(others.length, "other")}` : "See details")));
}

/**
 * @param {Api.Topology} topology
 * @param {Api.OperatorTime[]} times
 */
function topologyDetails(topology, times) {
  const { application, coverage, nodes, sampledAt } = topology;
  // Counters jump when instances or tasks come and go.
  const instances = coverage.instances.filter((one) => one.live).map((one) => one.id);
  const epoch = `${application} ${topology.rebalances} ${instances}`;
  const speeds = new Map(nodes.map((node) =>
    [node, rateOf(track(`node ${epoch} ${node.name}`, sampledAt, node.recordsIn))]));
  /** @type {Live} */
  const live = { topology, speed: (node) => speeds.get(node) ?? null, held: times.filter((entry) => entry.held) };
  const selected = nodes.find((node) => node.name === route().query.node);
  const withPanel = (/** @type {import("../core/dom.js").Child} */ content) =>
    h("div.split", null, content, selected && nodePanel(selected, live, times));
  const dagre = library("dagre");
  return [
    coverageNote(coverage),
    banners("critical", [topology.error, ...topology.problems]),
    delays(live),
    totals(live),
    dagre.state === "missing" && missingLibrary("dagre", "graph"),
    nodes.length > GRAPH_NODES_MAX && banner("info", `A graph is drawn for at most ${GRAPH_NODES_MAX} operators.`),
    tabs(
      dagre.state !== "missing" && nodes.length > 0 && nodes.length <= GRAPH_NODES_MAX &&
        { name: "Graph", content: () => withPanel(dagre.api ? topologyGraph(dagre.api, live) : skeleton()) },
      { name: "Operators", count: nodes.length, content: () => withPanel(card(null, null, operatorTable(live))) },
      { name: "Tasks", count: count(topology.tasksTotal), content: () => card(null, null, taskTable(topology)) },
      { name: "Inputs", content: () => card(null, null, inputTable(topology)) }),
  ];
}

/** @param {string} [application] */
export function topologyScreen(application) {
  return applicationScreen(SCREEN, application, (name) => {
    const time = poll(["apps", name, "time"], {}, SLOWLY / 2);
    const times = byUrgency(time.data?.operators ?? []);
    return loaded(poll(["apps", name, "topology"]), (topology) => topologyDetails(topology, times));
  });
}
