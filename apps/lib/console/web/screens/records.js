// Seeks, searches and follows the records of a topic.

import { h } from "../core/dom.js";
import { big, bytes, count, plural, timestamp } from "../core/format.js";
import { serverInfo } from "../core/resource.js";
import { address, href, hrefWith, route, setQuery } from "../core/router.js";
import { keep, redraw } from "../core/view.js";
import { dialogButton, isOpen } from "../widgets/dialog.js";
import { checkbox } from "../widgets/form.js";
import { icon } from "../widgets/icons.js";
import { link } from "../widgets/links.js";
import { failure, skeleton } from "../widgets/loaded.js";
import { banner, banners, card, empty, heading, muted } from "../widgets/parts.js";
import { inlineField, inlineText, marker } from "../widgets/payload.js";
import { integerColumn, selectable, table } from "../widgets/table.js";
import { plain, sentence, text } from "../widgets/text.js";
import { produceDialog } from "./produce_dialog.js";
import { memberColumns, windowColumns } from "./record_columns.js";
import { recordDownload } from "./record_download.js";
import { recordId, recordPanel } from "./record_panel.js";
import { RECORDS_MAX, RecordScan } from "./record_scan.js";
import { searchForm, searchOf } from "./record_search.js";
import { topicList } from "./topics.js";

/** @typedef {import("../widgets/table.js").Column<Api.LogRecord>} Column */

const ROWS_PER_PAGE = 250;
const MEMBER_COLUMNS_MAX = 40;
/** A value is divided into columns only if it has been read whole. */
const MEMBER_FIELD_BYTES = 16384;

/** Counts the searches that the user has started, since the same parameters can find newer records. */
let searches = 0;

function searchAgain() {
  searches++;
  redraw();
}

/** @param {RecordScan} scan */
function rangeTable(scan) {
  /** @type {(range: Api.Range) => import("../core/dom.js").Child} */
  const examined = ({ from, to }) => (from === to ? muted("None") : `${count(from)} to ${count(big(to) - 1n)}`);
  return table({
    id: "scanned", rows: [...scan.ranges.values()], key: (range) => range.partition, order: "Partition", pageSize: 10,
    columns: [
      integerColumn("Partition", (range) => range.partition),
      { title: "Offsets scanned", kind: "number", cell: examined },
      integerColumn("Start offset", (range) => range.logStart),
      integerColumn("End offset", (range) => range.end),
    ],
  });
}

/**
 * @param {RecordScan} scan
 * @param {boolean} isNewestFirst
 */
function progress(scan, isNewestFirst) {
  if (scan.isFollowing && scan.error) return [h("span.dot.critical"), "Reconnecting. No record will be skipped."];
  if (scan.isFollowing) {
    const isBehind = scan.backlog > BigInt(RECORDS_MAX);
    return [h("span.dot.good.pulse"), isBehind ? `Following, ${plural(scan.backlog, "offset")} behind` : "Following"];
  }
  if (scan.isSearching) return [h("span.dot.info.pulse"), "Searching"];
  if (scan.isComplete) return isNewestFirst ? "Reached the oldest record" : "Reached the end";
  return isNewestFirst ? "Older records are not scanned yet" : "Newer records are not scanned yet";
}

/**
 * @param {RecordScan} scan
 * @param {boolean} isNewestFirst
 */
function summary(scan, isNewestFirst) {
  return h("details.scan", null,
    h("summary", null,
      h("strong", { "data-part": "found" }, plural(scan.found, "record")),
      h("span.muted", { "data-part": "scanned" }, `Scanned ${count(scan.scannedRecords)} (${bytes(scan.scannedBytes)})`,
        ` in ${plural(scan.ranges.size, "partition")}`),
      h("span.spacer"),
      h("span.row.muted", { "data-part": "progress" }, progress(scan, isNewestFirst))),
    rangeTable(scan));
}

/**
 * @param {RecordScan} scan
 * @param {boolean} isFiltered
 */
function nothing(scan, isFiltered) {
  if (scan.isFollowing) return empty("records", "Waiting for records", "They appear here as they are written.");
  if (!scan.isComplete) return empty("search", "No records so far", "Part of the topic has not been scanned.");
  return isFiltered ? empty("search", "No records match", "The whole range was scanned. The search is case-sensitive.")
    : empty("records", "No records", "The chosen range is empty. Start a live tail to see records as they arrive.");
}

/** @param {string | undefined} json */
function memberCell(json) {
  if (json == null) return null;
  return json === "null" ? marker("null") : inlineText(json.startsWith("\"") ? JSON.parse(json) : json);
}

/**
 * @param {Api.LogRecord[]} records
 * @param {boolean} hasMembers
 * @returns {(Column | false)[]}
 */
function valueColumns(records, hasMembers) {
  const { names, members } = memberColumns(hasMembers ? records : [], MEMBER_COLUMNS_MAX);
  /** @type {(name: string) => Column} */
  const column = (name) => ({
    title: plain(name),
    kind: [...members.values()].every((one) => /^(-?\d|null)/.test(one.get(name) ?? "0")) ? "number" : "names",
    cell: (record) => memberCell(members.get(record)?.get(name)),
  });
  return [
    ...names.map(column),
    members.size < records.length &&
      { title: "Value", kind: "wide", cell: (record) => !members.has(record) && inlineField(record.value) },
  ];
}

/**
 * @param {"start" | "end"} name
 * @returns {Column}
 */
function windowColumn(name) {
  return { title: `Window ${name}`, cell: ({ key }) => key?.window?.[name]?.replace("T", " ") };
}

/**
 * @param {RecordScan} scan
 * @param {Record<string, string>} query
 */
function recordTable(scan, query) {
  const hasMembers = query.columns === "true";
  const hasObjects = scan.records.some(({ value }) => value?.text.trimStart().startsWith("{"));
  const open = (/** @type {Api.LogRecord} */ record) => hrefWith({ record: recordId(record) });
  return table({
    id: "records", rows: scan.records, key: recordId, pageSize: ROWS_PER_PAGE, stacks: true,
    tools: (hasMembers || hasObjects) &&
      checkbox("Members as columns", hasMembers, (checked) => setQuery({ "columns": checked, "records.page": null })),
    rowProps: (record) => selectable(open(record), recordId(record) === query.record),
    columns: [
      !query.record && { title: "Timestamp (UTC)", cell: (record) => muted(timestamp(record.timestamp)) },
      { title: "Partition", kind: "number", cell: (record) => record.partition },
      { title: "Offset", kind: "number", cell: (record) => link(open(record), count(record.offset)) },
      { title: "Key", kind: "names", cell: ({ key }) => (key?.window ? inlineText(key.window.key) : inlineField(key)) },
      ...windowColumns(scan.records).filter((name) => name === "start" || !query.record).map(windowColumn),
      ...valueColumns(scan.records, hasMembers),
    ],
    empty: nothing(scan, query.key != null || query.contains != null),
  });
}

/** @param {RecordScan} scan */
function footer(scan) {
  /** @type {(label: string, onclick: () => void) => import("../core/dom.js").View} */
  const button = (label, onclick) => h("button.button", { type: "button", onclick }, label);
  const more = async () => {
    const screen = href(route().path);
    await scan.more();
    const last = Math.ceil(scan.records.length / ROWS_PER_PAGE);
    if (last > 1 && href(route().path) === screen) setQuery({ "records.page": last });
  };
  const next = scan.isSearching ? button("Stop", () => scan.stop())
    : !scan.isComplete && !scan.isFollowing && !scan.hasGap && button("Load more", more);
  const note = scan.found > scan.records.length && muted(`Only the last ${count(RECORDS_MAX)} found are listed.`);
  return (next || note) && h("footer.row.padded", null, next, note);
}

/** @param {RecordScan} scan */
function longOffer({ records }) {
  const values = records.flatMap((record) => record.value ?? []);
  return values.some((value) => value.format === "hex") && values.every((value) => value.size === "8") &&
    banner("info", "Each value has 8 binary bytes. ", link(hrefWith({ format: "long" }), "Show them as long"));
}

/** @param {RecordScan} scan */
function timeHint({ ranges, found }) {
  return found > 0 && [...ranges.values()].every((range) => range.from === range.logStart) &&
    banner("info", sentence("This time skips no record. It is compared with their timestamps, which after `--load` are "
      + "the time of loading. To select by event time, run the program with `--replay --from-time`."));
}

/**
 * @param {RecordScan} scan
 * @param {Record<string, string>} query
 */
function results(scan, query) {
  if (!scan.hasAnswer) return scan.error ? failure(scan.error, searchAgain) : skeleton();
  return h("div.stack", null,
    scan.error && scan.error.status !== 0 && banner("critical", sentence(scan.error.message)),
    scan.error?.status === 0 && !scan.isFollowing && banner("critical", scan.error.message),
    banners("warning", scan.notices.map((notice) => notice.message)),
    !query.format && longOffer(scan),
    query.start === "time" && timeHint(scan),
    card(null, null, summary(scan, !query.start), recordTable(scan, query), footer(scan)));
}

/** @param {string} [topic] */
export function recordsScreen(topic) {
  if (topic == null) return [heading("Records", "Choose a topic to search or follow."), topicList("records")];
  const { query } = route();
  const search = searchOf(query);
  const { position } = search;
  const filter = { ...search.filter, ...(query.columns === "true" && { fieldBytes: MEMBER_FIELD_BYTES }) };
  const download = recordDownload(topic, search);
  const isRun = serverInfo().data?.results != null;
  const isLive = query.live === "true" && !query.start;
  const scan = keep(`scan ${searches} ${address([topic], { ...position, ...filter })}`, () => {
    const started = new RecordScan(topic, position, filter);
    void (isLive ? started.follow() : started.more());
    return started;
  }, (one) => one.stop());
  if (scan.isFollowing && !isLive) scan.stop();
  const toggle = () => {
    if (!scan.isFollowing) searchAgain();
    setQuery({ "live": !scan.isFollowing, "start": null, "at": null, "records.page": null });
  };
  return [
    heading(text(topic), !isRun && link(href(["topics", topic]), "Partitions, consumers and settings"),
      h("a.button", { href: href(["charts", topic], { format: query.format, keyFormat: query.keyFormat }) },
        icon("chart"), "Chart"),
      download.button,
      !isRun && [
        h("button.button", { "type": "button", "aria-pressed": `${scan.isFollowing}`, "onclick": toggle },
          icon(scan.isFollowing ? "pause" : "play"), "Live tail"),
        dialogButton("produce", "plus", "Produce"),
      ]),
    searchForm(searchAgain),
    download.outcome,
    h("div.split", null, results(scan, query), query.record && recordPanel(topic, query)),
    isOpen("produce") && produceDialog(topic),
  ];
}
