// Why each window is still open, and which partition holds event time back.

import { h } from "../core/dom.js";
import { ABSENT, big, capitalize, count, dateTime, duration, percent, timeOfDay, words } from "../core/format.js";
import { poll } from "../core/resource.js";
import { hrefWith, route } from "../core/router.js";
import { link, partitionLink, recordLink } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { badge, banner, card, empty, facts, muted, toned } from "../widgets/parts.js";
import { integerColumn, selectable, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";
import { applicationScreen, coverageNote } from "./application.js";

/** @type {import("./application.js").AppScreen} */
const SCREEN = {
  title: "Event time",
  purpose: "Windows close by the timestamps of records, not by the clock.",
  picture: "time",
  suits: (app) => app.kind === "pipeline",
  absent: ["No pipelines", "A pipeline appears here once it has run on this log. Add `--console PORT` to its program."],
};

/** @type {Record<string, string>} */
const REASONS = {
  nothing_open: "No open window",
  filtered: "Input is filtered out",
  upstream: "Waits for upstream",
  empty_input: "Waits for an empty input",
  clock: "Waits for the clock",
};

/**
 * The held entries first, and among them the one with the oldest window.
 * @param {Api.OperatorTime[]} entries
 */
export function byUrgency(entries) {
  return [...entries].sort((a, b) =>
    Number(b.held) - Number(a.held) || (a.held ? Number(big(a.closesAt) - big(b.closesAt)) : 0));
}

/** @param {Api.OperatorTime} entry */
function reasonBadge({ reason, held }) {
  const tone = held ? "warning" : reason === "advancing" ? "good" : "neutral";
  return badge(tone, REASONS[reason] ?? capitalize(words(reason)));
}

/**
 * The oldest open window, its grace period, and how far the operator's time has come.
 * @param {Api.OperatorTime} entry
 */
function timeline({ windowStart, windowEnd, closesAt, operatorTime, held }) {
  if (windowStart == null || windowEnd == null || closesAt == null || operatorTime == null) return null;
  const length = Number(closesAt) - Number(windowStart);
  if (length <= 0) return null;
  const at = (/** @type {string} */ time) =>
    percent(Math.max(0, Math.min(1, (Number(time) - Number(windowStart)) / length)));
  return h("div.timeline", { class: held ? "warning" : "info", vars: { now: at(operatorTime), end: at(windowEnd) } },
    h("span.now", null, `Operator time ${timeOfDay(operatorTime)}`),
    h("div.bar"),
    h("div.row.muted", null, `Starts ${timeOfDay(windowStart)}`, h("span.spacer"), `Closes ${timeOfDay(closesAt)}`));
}

/** @param {Api.OperatorTime} entry */
function explanation(entry) {
  const { advancedBy, heldBy, lateRecords } = entry;
  return h("div.columns.padded", { "data-part": "explanation" },
    h("div.stack", null,
      banner(entry.held ? "warning" : "info", h("strong", null, "Task ", text(entry.task), ". "), sentence(entry.text)),
      timeline(entry)),
    facts({
      "Oldest window": entry.windowStart != null && `${dateTime(entry.windowStart)} to ${dateTime(entry.windowEnd)}`,
      "Grace period": entry.graceMs != null && duration(entry.graceMs),
      "Results": entry.withholdsResults ? "Emitted when the window closes" : "Emitted with each update",
      "Held back by": heldBy && partitionLink(heldBy),
      "Last advanced by": advancedBy && recordLink(advancedBy),
      "Late records": [count(lateRecords),
        big(lateRecords) > 0n && entry.latenessMaxMs != null && muted(`, up to ${duration(entry.latenessMaxMs)} late`)],
    }));
}

/**
 * @param {Api.OperatorTime[]} entries Of one operator, those that are held first.
 * @param {number} index
 */
function operatorCard(entries, index) {
  const { query } = route();
  const [{ operator, kind }] = entries;
  const shown = entries.find((entry) => query.operator === operator && entry.task === query.task) ?? entries[0];
  const held = entries.filter((entry) => entry.held).length;
  const open = (/** @type {Api.OperatorTime} */ entry) => hrefWith({ operator, task: entry.task });
  const aside = held > 0 && badge("warning", `Held in ${held} of ${entries.length}`);
  return card([text(operator), " ", badge("neutral", kind)], aside, explanation(shown), table({
    id: `windows-${index + 1}`, rows: entries, key: (entry) => entry.task, pageSize: 10,
    rowProps: (entry) => selectable(open(entry), entry === shown),
    columns: [
      textColumn("Task", (entry) => entry.task, (task, entry) => link(open(entry), task)),
      textColumn("Status", (entry) => entry.reason, (_, entry) => reasonBadge(entry)),
      { title: "Held back by", cell: (entry) => (entry.heldBy ? partitionLink(entry.heldBy) : ABSENT) },
      integerColumn("Operator time (UTC)", (entry) => entry.operatorTime, dateTime),
      integerColumn("Closes at", (entry) => entry.closesAt, dateTime),
      integerColumn("Idle", (entry) => entry.idleMs, duration),
      integerColumn("Late", (entry) => entry.lateRecords, (late) => toned(big(late) > 0n && "warning", count(late))),
    ],
  }));
}

/** @param {Api.Time} time */
function taskCard({ tasks, tasksTotal }) {
  const aside = tasksTotal > tasks.length && muted(`${count(tasks.length)} of ${count(tasksTotal)}`);
  return card("Tasks", aside, table({
    id: "tasks", rows: tasks, key: (task) => task.task, pageSize: 20,
    columns: [
      textColumn("Task", (task) => task.task),
      integerColumn("Event time (UTC)", (task) => task.eventTime, dateTime),
      integerColumn("Held records", (task) => task.heldRecords),
      { title: "Waits for", cell: (task) => (task.waitsFor ? partitionLink(task.waitsFor) : ABSENT) },
      { title: "Explanation", kind: "wrap", cell: (task) => sentence(task.text ?? "") },
    ],
  }));
}

/** @param {Api.Time} time */
function timeDetails(time) {
  const { operatorsTotal, coverage } = time;
  const operators = byUrgency(time.operators);
  const names = [...new Set(operators.map((entry) => entry.operator))].sort();
  const isHeld = (/** @type {string} */ name) => operators.some((entry) => entry.held && entry.operator === name);
  const cards = [...names.filter(isHeld), ...names.filter((name) => !isHeld(name))].map((name) =>
    h("div", { key: name }, operatorCard(operators.filter((entry) => entry.operator === name), names.indexOf(name))));
  return [
    coverageNote(coverage),
    operatorsTotal > operators.length &&
      banner("info", `Showing ${count(operators.length)} of ${count(operatorsTotal)} entries, the held ones first.`),
    cards,
    coverage.live && names.length === 0 &&
      card(null, null, empty("time", "No windows", "No operator of this pipeline waits for event time.")),
    taskCard(time),
  ];
}

/** @param {string} [application] */
export function eventTimeScreen(application) {
  return applicationScreen(SCREEN, application, (name) => loaded(poll(["apps", name, "time"]), timeDetails));
}
