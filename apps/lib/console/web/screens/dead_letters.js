// The dead-letter topics, and the records of one by reason.

import { h } from "../core/dom.js";
import { ABSENT, big, count, dateTime, timestamp } from "../core/format.js";
import { SLOWLY, poll } from "../core/resource.js";
import { href, hrefWith, route } from "../core/router.js";
import { dialogButton } from "../widgets/dialog.js";
import { queryForm, submitting } from "../widgets/form.js";
import { icon } from "../widgets/icons.js";
import { link, recordLink } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { banner, card, empty, facts, heading, muted, panel, stateBadge, stats, toned } from "../widgets/parts.js";
import { inlineField, marker, sessionName, textBlock } from "../widgets/payload.js";
import { integerColumn, selectable, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";
import { readRecord, recordId, recordParts } from "./record_panel.js";
import { failureFields, repairDialog } from "./repair_dialog.js";

const PAGE_SIZE = 50;
const ERRORS_MAX = 3;

/** @returns {import("../widgets/table.js").Column<Api.LetterCounts>[]} */
function countColumns() {
  return [
    integerColumn("Pending", (row) => row.pending, (number) => toned(big(number) > 0n && "warning", count(number))),
    integerColumn("Redriven", (row) => row.redriven),
    integerColumn("Discarded", (row) => row.discarded),
    integerColumn("Total", (row) => row.total),
  ];
}

/** @param {{topics: Api.LetterTopic[]}} list */
function topicTable({ topics }) {
  return card(null, null, table({
    id: "topics", rows: topics, key: (row) => row.topic, order: "-Pending",
    columns: [
      textColumn("Topic", (row) => row.topic, (name) => link(href(["dead-letters", name]), name)),
      ...countColumns(),
      topics.some((row) => !row.complete) &&
        { title: "Note", kind: "wrap", cell: (row) => !row.complete && ["Lower bounds. ", sentence(row.error ?? "")] },
    ],
    empty: empty("dead", "No dead letters", "A topic appears here when an application gives up on a record."),
  }));
}

/** @param {Api.Reason[]} reasons */
function reasonTable(reasons) {
  const { reason: chosen } = route().query;
  const open = (/** @type {Api.Reason} */ row) =>
    hrefWith({ reason: row.reason === chosen ? null : row.reason, cursor: null, record: null });
  const errors = (/** @type {Api.Reason} */ row) => (row.messages.length > 0 ? row.messages
    : row.errors.map((one) => ({ errorMessage: one.errorClass, total: one.count })))
    .slice(0, ERRORS_MAX).map(({ errorMessage: error, total }) => h("p", null,
      error ? link(hrefWith({ reason: null, error, cursor: null, record: null }), error) : ABSENT,
      muted(` ×${count(total)}`)));
  return table({
    id: "reasons", rows: reasons, key: (row) => row.reason, order: "-Pending", pageSize: 10, stacks: true,
    rowProps: (row) => selectable(open(row), row.reason === chosen),
    columns: [
      textColumn("Reason", (row) => row.reason, (reason, row) => link(open(row), reason || "(none)")),
      { title: "Most frequent errors", kind: "wrap", cell: errors },
      ...countColumns(),
    ],
  });
}

/** @param {Api.Reason[]} reasons */
function filters(reasons) {
  const { form, apply } = queryForm(["reason", "error", "state", "session"]);
  return h("form.fields.spacer", { onsubmit: submitting(() => apply({ cursor: null, record: null })), role: "search" },
    failureFields(form, reasons),
    form.select("state", "State",
      [["", "Any"], ["pending", "Pending"], ["redriven", "Redriven"], ["discarded", "Discarded"]]),
    form.input("session", "Session", { "data-search": true }),
    h("button.button", { type: "submit" }, icon("search"), "Filter"));
}

/** @param {Api.Letter} letter */
function sourceLink({ sourceTopic: topic, sourcePartition: partition, sourceOffset: offset }) {
  return topic != null && partition != null && offset != null && recordLink({ topic, partition, offset });
}

/** @param {Api.Letters} page */
function letterCard({ letters, reasons, next }) {
  const { query } = route();
  const open = (/** @type {Api.Letter} */ letter) => hrefWith({ record: recordId(letter) });
  return card(null, null, table({
    id: "letters", rows: letters, key: recordId, tools: filters(reasons), stacks: true,
    rowProps: (letter) => selectable(open(letter), recordId(letter) === query.record),
    columns: [
      { title: "Time (UTC)", cell: (letter) => link(open(letter), dateTime(letter.timestamp)) },
      !query.record && { title: "Partition", kind: "number", cell: (letter) => letter.partition },
      !query.record && { title: "Offset", kind: "number", cell: (letter) => count(letter.offset) },
      { title: "State", cell: (letter) => stateBadge(letter.state) },
      { title: "Session", kind: "names", cell: (letter) => sessionName(letter.session) },
      !query.record && { title: "Error", kind: "names", cell: (letter) => text(letter.errorMessage || letter.reason) },
      { title: "Value", kind: "wide", cell: (row) => (row.valueOmitted ? marker("omitted") : inlineField(row.value)) },
    ],
    empty: h("p.note", null, "No dead letter matches."),
  }), (query.cursor || next) && h("footer.row.padded", null,
    query.cursor && h("a.button", { href: hrefWith({ cursor: null, record: null }) }, "First page"),
    next && h("a.button", { href: hrefWith({ cursor: next, record: null }) }, "Next page")));
}

/**
 * @param {Api.Letters} page
 * @param {string} id
 */
function letterPanel({ topic, letters }, id) {
  const letter = letters.find((one) => recordId(one) === id);
  return panel("Dead letter", "record",
    letter && [
      letter.state === "pending" && h("div.row", null,
        dialogButton("redrive-one", "redo", "Redrive this one"),
        dialogButton("discard-one", "close", "Discard this one")),
      facts({
        "State": stateBadge(letter.state),
        "Reason": text(letter.reason),
        "Session": sessionName(letter.session),
        "Source": sourceLink(letter),
        "Attempts": letter.attempts != null && count(letter.attempts),
        "Earlier redrives": count(letter.redriveCount),
        "Time": `${timestamp(letter.timestamp)} UTC`,
      }),
      letter.errorMessage && textBlock("Error", letter.errorMessage, muted(text(letter.errorClass ?? ""))),
    ],
    loaded(readRecord(topic, id), recordParts));
}

/** @param {Api.Letters} page */
function letterDetails(page) {
  const { query } = route();
  return [
    !page.complete && banner("warning", "These counts are lower bounds. ", sentence(page.error ?? "")),
    card(null, null, stats(
      { label: "Pending", value: count(page.pending), tone: big(page.pending) > 0n && "warning" },
      { label: "Redriven", value: count(page.redriven) },
      { label: "Discarded", value: count(page.discarded) },
      { label: "Total", value: count(page.total) })),
    page.total === "0" && page.complete
      ? card(null, null, empty("good", "No dead letters", "This topic is empty.", { tone: "good" }))
      : [
        card(null, null, reasonTable(page.reasons)),
        h("div.split", null, letterCard(page), query.record && letterPanel(page, query.record)),
      ],
    repairDialog(page),
  ];
}

/** @param {string} [topic] */
export function deadLettersScreen(topic) {
  if (topic == null) {
    return [heading("Dead letters", "Records that an application gave up on."),
      loaded(poll(["dead-letters"], {}, SLOWLY / 2), topicTable)];
  }
  const { reason, error, state, session, cursor } = route().query;
  const page = poll(["dead-letters", topic], { reason, error, state, session, cursor, limit: PAGE_SIZE }, SLOWLY);
  return [
    heading(text(topic), link(href(["records", topic]), "Search its records"),
      page.data && [dialogButton("redrive", "redo", "Redrive"), dialogButton("discard", "close", "Discard")]),
    loaded(page, letterDetails),
  ];
}
