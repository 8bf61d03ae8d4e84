// The record that blocks each commit of a session processor or of a pipeline's lanes.

import { h } from "../core/dom.js";
import { ABSENT, big, count, duration, plural } from "../core/format.js";
import { poll } from "../core/resource.js";
import { href, hrefWith, route } from "../core/router.js";
import { queryForm, submitting } from "../widgets/form.js";
import { icon } from "../widgets/icons.js";
import { groupLink, link, partitionLink, partitionName, recordLink } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { badge, banners, card, empty, facts, muted, stateBadge, stats, tabs } from "../widgets/parts.js";
import { inlineText } from "../widgets/payload.js";
import { integerColumn, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";
import { applicationScreen, coverageNote } from "./application.js";

/** @type {import("./application.js").AppScreen} */
const SCREEN = {
  title: "Sessions",
  purpose: "A partition commits only up to its first unfinished record.",
  picture: "sessions",
  suits: (app) => app.kind === "sessions" || app.lanes.length > 0,
  absent: ["No session processors", "A `SessionProcessor`, or a pipeline with `in_lanes`, appears once it has run."],
};

/** A record that has not failed counts as blocking once it is this old. */
const SLOW_MS = 10000;
const BLOCKERS_MAX = 5;

/** @param {Api.Unfinished} record */
function sessionLink({ session }) {
  return session == null ? inlineText(null)
    : h("a", { href: hrefWith({ session, tab: "unfinished" }) }, inlineText(session));
}

/** @param {Api.Unfinished} record */
function blockerItem(record) {
  return h("li.blocker", { key: partitionName(record) },
    h("div.row", null, h("strong", null, recordLink(record)), stateBadge(record.state)),
    facts({
      "Session": sessionLink(record),
      "Failures": count(record.failures),
      "Unfinished for": duration(record.ageMs),
      "Next retry": record.retryInMs != null && `in ${duration(Math.max(0, Number(record.retryInMs)))}`,
      "Waiting behind it": plural(record.behind, "record"),
    }),
    record.cause ? h("pre.code", null, text(record.cause)) : h("p", null, sentence(record.text)));
}

/** @param {Api.SessionGroup} group */
function blockerCard({ partitions }) {
  const blockers = partitions.map((row) => row.blocker).filter((record) => record != null)
    .filter((record) => big(record.failures) > 0n || record.state === "dead_letter" || Number(record.ageMs) >= SLOW_MS);
  return blockers.length > 0 && card("Records that block a commit",
    badge("warning", plural(blockers.length, "partition")),
    h("ul", null, blockers.slice(0, BLOCKERS_MAX).map(blockerItem)));
}

/**
 * @param {Api.SessionGroup} group
 * @param {string} suffix
 */
function partitionTable({ partitions, partitionsTotal, waiting, unseen }, suffix) {
  const absent = { committed: null, end: null, lag: null, unfinished: null, blocker: null };
  const rows = [
    ...partitions.map((row) => ({ ...row, note: row.paused ? `Paused: ${row.paused}` : "" })),
    ...waiting.map((row) => ({ ...absent, ...row, note: `Waiting for ${duration(row.ageMs)}: ${row.cause}` })),
    ...unseen.map((row) => ({ ...absent, ...row, note: "No current status" })),
  ];
  return table({
    id: `partitions${suffix}`, rows, key: partitionName, order: "Partition",
    tools: partitionsTotal > partitions.length &&
      muted(`Showing ${count(partitions.length)} of ${count(partitionsTotal)} partitions`),
    columns: [
      { title: "Partition", cell: partitionLink, sort: partitionName },
      integerColumn("Committed offset", (row) => row.committed),
      integerColumn("End offset", (row) => row.end),
      integerColumn("Lag", (row) => row.lag),
      integerColumn("Unfinished", (row) => row.unfinished),
      {
        title: "First unfinished record", sort: (row) => row.blocker && Number(row.blocker.ageMs),
        cell: ({ blocker }) =>
          (blocker ? [recordLink(blocker, count(blocker.offset)), stateBadge(blocker.state)] : ABSENT),
      },
      rows.some((row) => row.note) && { title: "Note", kind: "wrap", cell: (row) => sentence(row.note) },
    ],
  });
}

function sessionFilter() {
  const { form, apply } = queryForm(["session"]);
  return h("form.fields", { onsubmit: submitting(apply), role: "search" },
    form.input("session", "Only this session", { "data-search": true }),
    h("button.button", { type: "submit" }, icon("search"), "Filter"));
}

/**
 * @param {Api.SessionGroup} group
 * @param {string} suffix
 */
function unfinishedTable({ stuck }, suffix) {
  return table({
    id: `unfinished${suffix}`, rows: stuck, key: (row) => `${partitionName(row)} ${row.offset}`, tools: sessionFilter(),
    columns: [
      { title: "Record", cell: (row) => recordLink(row) },
      { title: "Session", kind: "names", cell: sessionLink, sort: (row) => row.session },
      textColumn("State", (row) => row.state, stateBadge),
      integerColumn("Age", (row) => row.ageMs, duration),
      integerColumn("Failures", (row) => row.failures),
      { title: "Last error", kind: "wide", cell: (row) => text(row.cause ?? "") },
    ],
    empty: h("p.note", null, "No unfinished record is reported."),
  });
}

/**
 * @param {Api.SessionGroup} group
 * @param {string} suffix
 */
function quarantineTable({ quarantined }, suffix) {
  return table({
    id: `quarantined${suffix}`, rows: quarantined, key: (row) => `${partitionName(row)} ${row.session}`,
    columns: [
      textColumn("Session", (row) => row.session, inlineText),
      { title: "Partition", cell: partitionLink, sort: partitionName },
      textColumn("First dead letter", (row) => row.head),
      integerColumn("Records", (row) => row.records),
    ],
    empty: h("p.note", null, "No session is quarantined."),
  });
}

/**
 * @param {Api.SessionGroup} group
 * @param {number} index
 */
function groupSection(group, index) {
  const suffix = index === 0 ? "" : `-${index + 1}`;
  const { deadLetterTopic, sessionsRetrying, workers } = group;
  const title = ["Group ", groupLink(group.group), " ", stateBadge(group.state)];
  return h("div.stack", { key: `${group.group}${suffix}` },
    banners("critical", [group.failure]),
    banners("warning", group.problems),
    card(title, !group.live && muted(`As of ${duration(group.ageMs)} ago`), stats(
      { label: "Active sessions", value: count(group.sessions) },
      { label: "Retrying", value: count(sessionsRetrying), tone: big(sessionsRetrying) > 0n && "warning" },
      { label: "Busy workers", value: workers == null ? ABSENT : `${count(group.workersBusy)} of ${workers}` },
      { label: "Handled", value: count(group.handled) },
      { label: "Failed attempts", value: count(group.failures) },
      {
        label: "Dead letters",
        value: deadLetterTopic ? link(href(["dead-letters", deadLetterTopic]), count(group.deadLetters))
          : count(group.deadLetters),
      })),
    blockerCard(group),
    tabs(
      { name: "Partitions", content: () => card(null, null, partitionTable(group, suffix)) },
      {
        name: "Unfinished", count: group.stuck.length,
        content: () => card(null, null, unfinishedTable(group, suffix)),
      },
      {
        name: "Quarantined", count: group.quarantined.length,
        content: () => card(null, null, quarantineTable(group, suffix)),
      }));
}

/** @param {Api.Sessions} sessions */
function sessionDetails({ coverage, groups }) {
  return [
    coverageNote(coverage),
    groups.map(groupSection),
    groups.length === 0 && card(null, null, empty("sessions", "No sessions", "The application reports no groups.")),
  ];
}

/** @param {string} [application] */
export function sessionsScreen(application) {
  const { session } = route().query;
  return applicationScreen(SCREEN, application, (name) =>
    loaded(poll(["apps", name, "sessions"], { session }), sessionDetails));
}
