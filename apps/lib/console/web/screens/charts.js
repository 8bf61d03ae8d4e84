// The numbers of a topic over time, with a line for each chosen key.

import { h } from "../core/dom.js";
import { ABSENT, big, count, dateTime, plural, sum, timestamp } from "../core/format.js";
import { library } from "../core/libraries.js";
import { poll, serverInfo } from "../core/resource.js";
import { href, hrefWith, navigate, route, setQuery } from "../core/router.js";
import { TIME_EXAMPLE, epochTime, queryForm, submitting } from "../widgets/form.js";
import { icon } from "../widgets/icons.js";
import { link } from "../widgets/links.js";
import { loaded, skeleton } from "../widgets/loaded.js";
import { banners, card, empty, heading, missingLibrary, muted } from "../widgets/parts.js";
import { inlineText } from "../widgets/payload.js";
import { integerColumn, table } from "../widgets/table.js";
import { plain, shorten, text } from "../widgets/text.js";
import { lineColor, timeChart } from "../widgets/time_chart.js";
import { FORMATS, KEY_FORMATS } from "./record_search.js";
import { topicList } from "./topics.js";

/** @typedef {import("../core/dom.js").Child} Child */
/** @typedef {Api.Chart["keys"][number]} KeyRow */

/** The server's limit. */
const KEYS_MAX = 8;
const LABEL_LENGTH_MAX = 60;

/** @param {string} topic */
function storedTopic(topic) {
  return serverInfo().data?.results?.find((one) => one.topic === topic)?.stored;
}

/**
 * What distinguishes the lines of two topics.
 * @param {Api.Chart} chart
 */
function sideNames({ topics }) {
  if (topics.length < 2) return [""];
  return storedTopic(topics[0].topic) === topics[1].topic ? ["replayed", "stored"] : topics.map((one) => one.topic);
}

/**
 * @param {Api.Chart} chart
 * @returns {import("../widgets/time_chart.js").Line[]}
 */
function linesOf(chart) {
  const sides = sideNames(chart);
  return chart.topics.flatMap((topic, side) => topic.lines.map(({ key, points }) => ({
    label: plain(shorten(key === "" ? "value" : key ?? "null", LABEL_LENGTH_MAX) + (sides[side] && `, ${sides[side]}`)),
    color: lineColor(chart.chosen.indexOf(key)),
    isDashed: side > 0,
    points: points.map(([time, y]) => ({ x: Number(time), y })),
  })));
}

/**
 * @param {string} color
 * @param {boolean} [isDashed]
 */
function swatch(color, isDashed) {
  return h("span.swatch", { class: isDashed && "dashed", vars: { swatch: color } });
}

/** @param {Api.Chart} chart */
function legend(chart) {
  const sides = sideNames(chart);
  return h("ul.legend", null,
    chart.chosen.map((key, index) => key !== "" && h("li", null, swatch(lineColor(index)), inlineText(key))),
    sides.length > 1 && sides.map((name, side) => h("li.muted", null, swatch("currentcolor", side > 0), text(name))));
}

/** @param {Api.Chart} chart */
function caption({ topics }) {
  const lines = topics.flatMap((topic) => topic.lines);
  const values = sum(lines, (line) => line.values);
  return h("p.muted", { "data-part": "caption" }, plural(values, "value"),
    topics[0].windowed ? ", each the last result of its window, at the window's start (UTC)."
      : ", at the timestamps of their records (UTC).",
    values > sum(lines, (line) => line.points.length) &&
      " The lines keep the lowest and highest value of each short span. Drag across the chart for more detail.");
}

/** @param {Api.Chart} chart */
function warnings({ topics, member }) {
  const skipped = sum(topics, (topic) => topic.skipped);
  const late = sum(topics.flatMap((topic) => topic.lines), (line) => line.lateUpdates);
  return banners("warning", [
    ...topics.flatMap((topic) => topic.notices),
    skipped > 0n && member != null ? `${plural(skipped, "record is", "records are")} not drawn, for lack of a number`
      + `${member && ` in \`${member}\``} or of a time, or because the key or the value is too long.` : null,
    late > 0n ? `${plural(late, "result")} arrived for windows that were already reduced, so a replaced value may `
      + "still show. Choose a shorter time range." : null,
  ]);
}

/** @param {Api.Chart} chart */
function nothing({ topics, member, keys, chosen, complete }) {
  if (!complete) return skeleton();
  if (keys.length === 0) {
    return empty("chart", "No records", sum(topics, (topic) => topic.records) > 0n
      ? "This time range has none." : "The chart starts with the first one that is written.");
  }
  if (chosen.length === 0) return empty("chart", "No key is chosen", "Choose one below.");
  return empty("chart", "No numbers", member == null
    ? "The values are neither numbers nor JSON with a number. If they are binary, choose their format."
    : "The chosen keys have no such number in this time range.");
}

/** @param {Api.Chart} chart */
function plotCard(chart) {
  const { state, api } = library("chart");
  const lines = linesOf(chart);
  const left = sum(chart.topics, (topic) => topic.offsetsLeft);
  const progress = !chart.complete && h("span.row.muted", { "data-part": "progress" },
    h("span.dot.info.pulse"), `Incomplete: ${plural(left, "offset")} left to read`);
  const description = `${plural(lines.length, "line")}: ${lines.map((line) => line.label).join("; ")}`;
  /** @type {(from: number, to: number) => void} */
  const zoom = (from, to) => navigate(hrefWith(
    { from: timestamp(from), to: timestamp(to), keys: JSON.stringify(chart.chosen), member: chart.member || null }));
  return card(text(chart.member || "Value"), progress, lines.every((line) => line.points.length === 0) ? nothing(chart)
    : state === "missing" ? missingLibrary("Chart.js", "chart")
    : [legend(chart), api ? timeChart(api, { lines, description, zoom }) : skeleton(),
      h("footer.padded", null, caption(chart))]);
}

/**
 * The lowest and the highest value of each key in one topic.
 * @param {Api.ChartTopic} topic
 * @param {string} side
 * @returns {import("../widgets/table.js").Column<KeyRow>[]}
 */
function extremeColumns({ lines }, side) {
  return ["Lowest", "Highest"].map((name, index) => {
    const extreme = (/** @type {KeyRow} */ row) => lines.find((line) => line.key === row.key)?.points.reduce(
      (best, point) => (best == null || (index ? point[1] > best[1] : point[1] < best[1]) ? point : best),
      /** @type {Api.ChartPoint | null} */ (null));
    const cell = (/** @type {KeyRow} */ row) => {
      const point = extreme(row);
      return point ? h("span", { title: `${dateTime(point[0])} UTC` }, point[1]) : ABSENT;
    };
    return { title: side ? `${name}, ${plain(side)}` : name, kind: "number", cell, sort: (row) => extreme(row)?.[1] };
  });
}

/** @param {Api.Chart} chart */
function keyCard(chart) {
  const { chosen, keys, moreKeys } = chart;
  const choose = (/** @type {Api.ChartKey[]} */ list) => setQuery({ keys: JSON.stringify(list) });
  const control = (/** @type {KeyRow} */ { key }) => {
    const checked = chosen.includes(key);
    const onchange = () => choose(checked ? chosen.filter((one) => one !== key) : [...chosen, key]);
    return h("label.check", null,
      h("input", { type: "checkbox", checked, onchange, disabled: !checked && chosen.length >= KEYS_MAX }),
      checked && swatch(lineColor(chosen.indexOf(key))), inlineText(key));
  };
  const unlisted = chosen.filter((key) => !keys.some((row) => row.key === key)).map((key) => ({ key, records: null }));
  const rows = [...unlisted, ...keys];
  const typed = route().query["keys.filter"];
  const canAdd = moreKeys && typed && chosen.length < KEYS_MAX && !rows.some((row) => row.key === typed);
  /** @type {(label: Child, list: Api.ChartKey[]) => Child} */
  const button = (label, list) => h("button.button", { type: "button", onclick: () => choose(list) }, label);
  return card(null, null, table({
    id: "keys", rows, key: (row) => JSON.stringify(row.key), search: (row) => row.key ?? "", order: "Key", pageSize: 12,
    tools: [
      canAdd && button(["Draw ", text(shorten(typed, LABEL_LENGTH_MAX))], [...chosen, typed]),
      chosen.length > 0 && button("Clear", []),
      h("span.spacer"),
      muted(`${chosen.length} of ${moreKeys ? "more than " : ""}${plural(rows.length, "key")}, at most ${KEYS_MAX}`),
    ],
    columns: [
      { title: "Key", kind: "names", cell: control, sort: (row) => row.key },
      ...sideNames(chart).flatMap((side, index) => extremeColumns(chart.topics[index], side)),
      integerColumn("Records", (row) => row.records, count),
    ],
  }));
}

/** @param {Api.Chart | null} chart */
function chartForm(chart) {
  const isRun = serverInfo().data?.results != null;
  const { form, apply } = queryForm(["member", "from", "to", "compare", "keyFormat", "format"]);
  const time = { placeholder: TIME_EXAMPLE };
  const members = chart?.members.filter(Boolean) ?? [];
  const { from, to } = route().query;
  return h("form.card.search-form", { onsubmit: submitting(() => apply()), role: "search" },
    h("div.fields", null,
      (members.length > 1 || form.values.member) && form.select("member", "Number", [["", "The first"], ...members]),
      form.input("from", "From (UTC)", time), form.input("to", "Before (UTC)", time),
      h("button.button.primary", { type: "submit" }, icon("chart"), "Draw"),
      (from || to) && h("a.button", { href: hrefWith({ from: null, to: null }) }, "All times")),
    !isRun && h("details", null, h("summary", null, "Comparison and formats"),
      h("div.fields", null, form.input("compare", "Compare with topic"),
        form.select("keyFormat", "Key format", KEY_FORMATS), form.select("format", "Value format", FORMATS))));
}

/** @param {Api.Chart} chart */
function isCatchingUp({ topics }) {
  return topics.some((topic) => big(topic.offsetsLeft) > 0n && topic.notices.length === 0);
}

/** @param {string} [topic] */
export function chartsScreen(topic) {
  if (topic == null) return [heading("Charts", "Choose a topic whose values have numbers."), topicList("charts")];
  const { keys, member, from, to, compare = storedTopic(topic), format, keyFormat } = route().query;
  /** @type {import("../core/resource.js").Resource<Api.Chart>} */
  const chart = poll(["topics", topic, "chart"],
    { keys, member, fromTime: from && epochTime(from), toTime: to && epochTime(to), compare, format, keyFormat });
  chart.isUnfinished = isCatchingUp;
  return [
    heading(text(topic), link(href(["records", topic], { format, keyFormat }), "Browse its records")),
    chartForm(chart.data),
    loaded(chart, (data) => [warnings(data), plotCard(data), (data.keys.length > 0 || keys) && keyCard(data)]),
  ];
}
