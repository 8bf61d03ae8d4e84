// The list of topics, and one topic with its partitions, consumers and settings.

import { h } from "../core/dom.js";
import { atLeast, bytes, compact, count, plural, rate } from "../core/format.js";
import { rateOf, ratePoints, track } from "../core/history.js";
import { poll, serverInfo } from "../core/resource.js";
import { href, route, setQuery } from "../core/router.js";
import { chart, sparkline } from "../widgets/chart.js";
import { checkbox } from "../widgets/form.js";
import { icon } from "../widgets/icons.js";
import { link } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { badge, banner, banners, card, empty, heading, muted, stats, tabs } from "../widgets/parts.js";
import { inlineText } from "../widgets/payload.js";
import { integerColumn, serverPage, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";
import { groupColumns } from "./groups.js";
import { replicaColumns } from "./nodes.js";

/**
 * @param {Api.TopicTotals} topic
 * @param {string} sampledAt
 */
function written(topic, sampledAt) {
  return track(`topic ${topic.topic} ${topic.id} ${topic.unknownPartitions}`, sampledAt, topic.endOffsets);
}

/** @param {Api.TopicTotals} topic */
function health(topic) {
  if (topic.offline > 0) return badge("critical", `${count(topic.offline)} offline`);
  if (topic.underMinIsr > 0) return badge("critical", `${count(topic.underMinIsr)} under min ISR`);
  if (topic.unknownPartitions > 0) return badge("warning", `${count(topic.unknownPartitions)} not answering`);
  if (topic.underReplicated > 0) return badge("warning", `${count(topic.underReplicated)} under-replicated`);
  return badge("good", "Online");
}

/**
 * @param {string} screen
 * @param {Api.RunResult[]} results
 */
function resultList(screen, results) {
  const rows = results.flatMap(({ topic, stored }) => (stored && screen === "records" ? [topic, stored] : [topic]));
  return card(null, null, table({
    id: "results", rows, key: (name) => name,
    columns: [textColumn("Result", (name) => name, (name) => link(href([screen, name]), name))],
    empty: empty("topic", "No results",
      sentence("The program has no output topic. Show a store with `--print-store`.")),
  }));
}

/** @param {"topics" | "records" | "charts"} screen The one that the names link to. */
export function topicList(screen) {
  const results = serverInfo().data?.results;
  if (results) return resultList(screen, results);
  const internal = route().query.internal === "true";
  /** @type {import("../core/resource.js").Resource<Api.Topics>} */
  const topics = poll(["topics"], { ...serverPage("topics"), internal });
  const toggle = (/** @type {boolean} */ checked) => setQuery({ "internal": checked, "topics.page": null });
  return loaded(topics, ({ topics: rows, total, sampledAt, warnings }) => {
    const samples = new Map(rows.map((topic) => [topic, written(topic, sampledAt)]));
    const speed = (/** @type {Api.TopicSummary} */ topic) => rateOf(samples.get(topic) ?? []);
    return [banners("warning", warnings), card(null, null, table({
      id: "topics", rows, total, key: (topic) => topic.topic, search: (topic) => topic.topic,
      tools: [checkbox("Show internal topics", internal, toggle), h("span.spacer"), muted(plural(total, "topic"))],
      columns: [
        textColumn("Topic", (topic) => topic.topic, (name) => link(href([screen, name]), name)),
        { title: "Status", cell: health },
        integerColumn("Partitions", (topic) => topic.partitions),
        integerColumn("Replicas", (topic) => topic.replicationFactor),
        integerColumn("Records", (topic) => topic.records, (value, topic) => atLeast(topic, count(value))),
        integerColumn("Size", (topic) => topic.sizeBytes, (value, topic) => atLeast(topic, bytes(value))),
        {
          title: "Write rate", kind: "number", help: "Offsets per second, including transaction markers",
          cell: (topic) => rate(speed(topic)), sort: speed,
        },
        { title: "Trend", cell: (topic) => sparkline(ratePoints(samples.get(topic) ?? [])) },
      ],
      empty: empty("topic", "No topics yet", sentence("Create one with `weir topic create NAME`.")),
    }))];
  });
}

/** @param {HTMLElement} row */
function revealOnce(row) {
  if (!row.dataset.revealed) row.scrollIntoView({ block: "nearest" });
  row.dataset.revealed = "true";
}

/** @param {Api.Topic} topic */
function partitionTable(topic) {
  const highlighted = route().query.partition;
  const records = (/** @type {Api.Partition} */ { partition }) =>
    link(href(["records", topic.topic], { partition }), `${partition}`);
  return table({
    id: "partitions", rows: topic.partitions, total: topic.total, key: (row) => row.partition,
    rowProps: (row) => (String(row.partition) === highlighted ? { class: "selected", hook: revealOnce } : {}),
    columns: [
      { title: "Partition", cell: records, sort: (row) => row.partition },
      ...replicaColumns(),
      integerColumn("Start offset", (row) => row.logStartOffset),
      topic.tiered && integerColumn("Local start", (row) => row.localLogStartOffset),
      integerColumn("High watermark", (row) => row.highWatermark),
      integerColumn("Size", (row) => row.sizeBytes, bytes),
      topic.partitions.some((row) => row.error) &&
        { title: "Error", kind: "wrap", cell: (row) => sentence(row.error ?? "") },
    ],
  });
}

/** @param {Api.Setting[] | null} settings */
function settingsTable(settings) {
  if (!settings) return empty("lock", "Settings are hidden", "Reading them requires DescribeConfigs on the topic.");
  return table({
    id: "settings", rows: settings, key: (setting) => setting.name, search: (setting) => setting.name, order: "Source",
    columns: [
      textColumn("Setting", (setting) => setting.name),
      { title: "Value", kind: "wrap", cell: (setting) => inlineText(setting.value) },
      {
        title: "Source", sort: (setting) => Number(setting.isDefault),
        cell: (setting) => (setting.isDefault ? muted("Default") : badge("info", "Set for this topic")),
      },
    ],
  });
}

/** @param {Api.Topic} topic */
function topicDetails(topic) {
  const samples = written(topic, topic.sampledAt);
  const consumers = () => table({
    id: "consumers", rows: topic.groups, key: (group) => group.group, order: "-Lag",
    columns: groupColumns(topic.groups, topic.sampledAt, topic.topic),
    empty: empty("groups", "No consumers", "No group reads this topic or has committed offsets for it."),
  });
  return [
    banners("warning", topic.warnings),
    topic.offline > 0 && banner("critical", `${plural(topic.offline, "partition has", "partitions have")} no leader`,
      " and cannot be read or written. ", link(href(["nodes"]), "See which nodes are down"), "."),
    card(null, null, stats(
      { label: "Records", value: atLeast(topic, count(topic.records)), note: "Including transaction markers" },
      { label: "Size", value: atLeast(topic, bytes(topic.sizeBytes)), note: "On the leaders' disks" },
      { label: "Write rate", value: rate(rateOf(samples)), note: "Including transaction markers" },
      { label: "Partitions", value: count(topic.total), note: health(topic) },
      { label: "Replicas", value: count(topic.replicationFactor), note: `Minimum ISR ${count(topic.minIsr)}` })),
    tabs(
      {
        name: "Partitions", count: count(topic.total),
        content: () =>
          [card(null, null, partitionTable(topic)), chart("Offsets per second", ratePoints(samples), compact)],
      },
      { name: "Consumers", count: topic.groups.length, content: () => card(null, null, consumers()) },
      { name: "Settings", content: () => card(null, null, settingsTable(topic.settings)) }),
  ];
}

/** @param {string} [name] */
export function topicsScreen(name) {
  if (name == null) return [heading("Topics"), topicList("topics")];
  return [
    heading(text(name), null, h("a.button", { href: href(["records", name]) }, icon("records"), "Browse records")),
    loaded(poll(["topics", name], serverPage("partitions")), topicDetails),
  ];
}
