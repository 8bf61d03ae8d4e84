// The details of one node of a topology.

import { h } from "../core/dom.js";
import { bytes, capitalize, count, duration, plural, rate, words } from "../core/format.js";
import { href } from "../core/router.js";
import { commaList, link, recordsHref, topicLink } from "../widgets/links.js";
import { banner, facts, muted, panel } from "../widgets/parts.js";
import { sentence, text } from "../widgets/text.js";
import { titleOf } from "./topology_graph.js";
import { storesOf } from "./topology_layout.js";

/** @typedef {import("../core/dom.js").Child} Child */

/**
 * @param {string} title
 * @param {Child[]} content
 */
function section(title, ...content) {
  return h("section", { "data-part": title }, h("h3", null, title), content);
}

/**
 * @param {string} name
 * @param {Api.Topology} topology
 */
function storeLine(name, { application, stores }) {
  const { entries, memoryBytes } = stores.find((store) => store.name === name) ?? {};
  return h("p", null, link(href(["state", application, name]), name),
    entries != null && muted(` ${plural(entries, "entry", "entries")}, ${bytes(memoryBytes)} in memory`));
}

/** @param {Api.AppTopic} topic */
function laggingPartitions({ name, partitions }) {
  const behind = partitions.filter((row) => row.lag != null && row.lag !== "0").slice(0, 8);
  return behind.length > 0 && section("Partitions with the most lag", behind.map((row) =>
    h("p", null, link(recordsHref({ topic: name, ...row }, row.position ?? "0"), `${name}-${row.partition}`),
      muted(` ${plural(row.lag, "record")}`, row.lagMs != null && `, ${duration(row.lagMs)}`))));
}

/**
 * @param {Api.Operator} node
 * @param {import("./topology_graph.js").Live} live
 * @param {Api.OperatorTime[]} times
 */
export function nodePanel(node, { topology, speed }, times) {
  const { application } = topology;
  const drops = Object.entries(node.drops ?? {}).map(([reason, number]) => [capitalize(words(reason)), count(number)]);
  const time = times.find((entry) => entry.operator === node.name);
  const lanes = node.kind === "lanes" && topology.lanes.find((one) => one.subTopology === node.subTopology);
  const stores = storesOf(node);
  return panel(text(titleOf(node, application)), "node",
    facts({
      "Name": text(node.name),
      "Kind": capitalize(node.kind),
      "Topics": node.topics.length > 0 && commaList(node.topics, topicLink, 10),
      "Rate": rate(speed(node)),
      "Records in": count(node.recordsIn),
      "Records out": count(node.recordsOut),
      "Lag": node.lag != null && count(node.lag),
      "Time behind": node.lagMs != null && duration(node.lagMs),
      "Sessions": lanes && link(href(["sessions", application]), lanes.group),
    }),
    drops.length > 0 && section("Dropped records", facts(Object.fromEntries(drops))),
    time && section("Event time",
      time.held ? banner("warning", sentence(time.text)) : h("p", null, sentence(time.text)),
      link(href(["time", application], { operator: time.operator, task: time.task }), "See every task")),
    stores.length > 0 && section("Stores", stores.map((name) => storeLine(name, topology))),
    node.kind === "source" &&
      topology.topics.filter((topic) => node.topics.includes(topic.name)).map(laggingPartitions));
}
