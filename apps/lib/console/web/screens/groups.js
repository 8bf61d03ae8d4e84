// The list of groups, and one group with its lag and members.

import { h } from "../core/dom.js";
import { ABSENT, atLeast, big, compact, count, duration, plural, rate } from "../core/format.js";
import { rateOf, track, valuePoints } from "../core/history.js";
import { SLOWLY, poll } from "../core/resource.js";
import { href } from "../core/router.js";
import { chart, sparkline } from "../widgets/chart.js";
import { dialogButton, isOpen } from "../widgets/dialog.js";
import { icon } from "../widgets/icons.js";
import {
  commaList, groupLink, link, partitionLink, partitionName, recordLink, recordsHref, topicLink,
} from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { badge, banner, banners, card, empty, heading, muted, stateBadge, stats, tabs } from "../widgets/parts.js";
import { integerColumn, serverPage, table, textColumn } from "../widgets/table.js";
import { plain, sentence, text } from "../widgets/text.js";
import { resetDialog } from "./reset_dialog.js";

/** A group with members is judged once it is this far behind, and the page has watched it for longer than a commit. */
const BEHIND_MS = 60000;
const OBSERVED_MS = 12000;

/**
 * @param {Api.GroupTotals} group
 * @param {string} sampledAt
 * @param {string} [topic] Set if the totals cover only this topic.
 */
function history(group, sampledAt, topic = "") {
  const name = `${group.group} ${topic}`;
  const covered = `${name} ${group.partitions} ${group.unknownPartitions}`;
  return {
    lag: track(`lag ${name}`, sampledAt, group.lag),
    lagMs: track(`lagMs ${name}`, sampledAt, group.lagMs),
    read: track(`read ${covered}`, sampledAt, group.currentOffsets),
    written: track(`written ${covered}`, sampledAt, group.endOffsets),
  };
}

/**
 * @param {Api.GroupSummary[]} groups
 * @param {string} sampledAt
 * @param {string} [topic]
 * @returns {(import("../widgets/table.js").Column<Api.GroupSummary> | false)[]}
 */
export function groupColumns(groups, sampledAt, topic) {
  const histories = new Map(groups.map((group) => [group, history(group, sampledAt, topic)]));
  const speed = (/** @type {Api.GroupSummary} */ group) => rateOf(histories.get(group)?.read ?? []);
  return [
    textColumn("Group", (group) => group.group, groupLink),
    textColumn("State", (group) => group.state ?? "", (_, { error, state }) =>
      (error ? h("span", { title: plain(error) }, badge("critical", "Unreadable")) : stateBadge(state))),
    integerColumn("Members", (group) => group.members),
    topic == null && { title: "Topics", kind: "names", cell: (group) => commaList(group.topics, topicLink, 1) },
    {
      title: "Read rate", kind: "number", help: "Offsets per second, including transaction markers",
      cell: (group) => rate(speed(group)), sort: speed,
    },
    integerColumn("Time behind", (group) => group.lagMs, duration),
    integerColumn("Lag", (group) => group.lag, (lag, group) => atLeast(group, count(lag))),
    { title: "Lag trend", cell: (group) => sparkline(valuePoints(histories.get(group)?.lag ?? [])) },
  ];
}

/** @param {Api.Groups} list */
function groupList({ groups, total, sampledAt, warnings }) {
  return [banners("warning", warnings), card(null, null, table({
    id: "groups", rows: groups, total, key: (group) => group.group, search: (group) => group.group,
    tools: [h("span.spacer"), muted(plural(total, "group"))],
    columns: groupColumns(groups, sampledAt),
    empty: empty("groups", "No groups yet", "A group appears when a consumer joins it or commits an offset."),
  }))];
}

/**
 * Says why a group is behind.
 * @param {Api.Group} group
 * @param {ReturnType<typeof history>} samples
 */
function diagnosis(group, samples) {
  if (/^weir\.(export|backup)\./.test(group.group)) {
    return banner("info", "This group shows the progress of an export or a backup, and never has members. ",
      link(href([]), "The overview"), " says if it has stopped.");
  }
  if (big(group.lag) === 0n) return null;
  const worst = group.offsets.find((row) => row.lag != null);
  const series = `commit ${group.group} ${worst && partitionName(worst)}`;
  const commits = track(series, group.sampledAt, worst?.currentOffset);
  const isFlat = rateOf(commits, BEHIND_MS) === 0;
  const where = worst && group.total > 1 && serverPage("offsets").offset === 0 &&
    [" The largest lag is on ", partitionLink(worst), ` (${count(worst.lag)}).`];
  if (group.memberCount === 0) {
    return banner("warning", h("strong", null, "This group has no members,"),
      ` so nobody reads its ${plural(group.lag, "unread record")}.`, where, " Start a consumer.");
  }
  const [read, written] = [rateOf(samples.read, BEHIND_MS), rateOf(samples.written, BEHIND_MS)];
  if (read == null || written == null || Number(group.lagMs) < BEHIND_MS) return null;
  if (Number(group.sampledAt) - samples.read[0].time < OBSERVED_MS) return null;
  if (worst?.currentOffset && commits[0].time <= Number(group.sampledAt) - OBSERVED_MS && isFlat) {
    return banner("warning", h("strong", null, "The committed offset of ", partitionLink(worst), " is not advancing."),
      " Its member may be blocked on ", recordLink({ ...worst, offset: worst.currentOffset }, "the next record"), ".");
  }
  return read > written
    ? banner("info", "The group is catching up and needs about ",
      duration((1000 * Number(group.lag)) / (read - written)), ".")
    : banner("warning", h("strong", null, "The group reads more slowly than its topics grow."), where);
}

/** @param {Api.Group} group */
function offsetTable({ offsets, total, members }) {
  const clients = new Map(members.map((member) => [member.memberId, `${member.clientId} ${member.host}`]));
  const reader = (/** @type {Api.GroupOffset} */ { memberId }) =>
    (memberId ? text(clients.get(memberId) ?? memberId) : muted("Unassigned"));
  return table({
    id: "offsets", rows: offsets, total, key: partitionName,
    columns: [
      { title: "Partition", cell: partitionLink, sort: partitionName },
      { title: "Member", cell: reader },
      integerColumn("Committed offset", (row) => row.currentOffset, (_, row) =>
        (row.currentOffset == null ? ABSENT : link(recordsHref(row, row.currentOffset), count(row.currentOffset)))),
      integerColumn("End offset", (row) => row.logEndOffset),
      integerColumn("Time behind", (row) => row.lagMs, duration),
      integerColumn("Lag", (row) => row.lag),
      offsets.some((row) => row.error) && { title: "Error", kind: "wrap", cell: (row) => sentence(row.error ?? "") },
    ],
    empty: h("p.note", null, "The group has no assigned partitions and no committed offsets."),
  });
}

/** @param {Api.Member[]} members */
function memberTable(members) {
  return table({
    id: "members", rows: members, key: (member) => member.memberId,
    columns: [
      textColumn("Client", (member) => member.clientId),
      textColumn("Host", (member) => member.host),
      { ...textColumn("Member id", (member) => member.groupInstanceId ?? member.memberId), kind: "mono names" },
      {
        title: "Partitions", kind: "wrap", sort: (member) => member.partitionCount,
        cell: (member) => commaList(member.partitions, partitionLink, 8, member.partitionCount),
      },
    ],
    empty: empty("groups", "No members", "No consumer of this group is running."),
  });
}

/**
 * Plots milliseconds in a unit that gives round labels.
 * @param {{x: number, y: number}[]} points
 */
function timeChart(points) {
  const unit = [86400000, 3600000, 60000].find((size) => points.some(({ y }) => y >= 2 * size)) ?? 1000;
  return chart("Time behind", points.map(({ x, y }) => ({ x, y: y / unit })), (value) => duration(value * unit));
}

/** @param {Api.Group} group */
function groupDetails(group) {
  const samples = history(group, group.sampledAt);
  const [read, written] = [rateOf(samples.read), rateOf(samples.written)];
  return [
    banners("warning", [group.error, ...group.warnings]),
    diagnosis(group, samples),
    card(null, null, stats(
      {
        label: "Lag", value: atLeast(group, count(group.lag)),
        note: group.type === "share" ? "Unfinished offsets" : "Unread offsets; 0 if only aborted records remain",
      },
      { label: "Time behind", value: duration(group.lagMs), note: "Age of the oldest unread record" },
      { label: "Read rate", value: rate(read), note: `Written: ${rate(written)}, both with transaction markers` },
      { label: "Members", value: count(group.memberCount), note: stateBadge(group.state) })),
    h("div.columns", null,
      chart("Lag in records", valuePoints(samples.lag), compact),
      timeChart(valuePoints(samples.lagMs))),
    tabs(
      { name: "Partitions", count: count(group.total), content: () => card(null, null, offsetTable(group)) },
      { name: "Members", count: group.memberCount, content: () => card(null, null, memberTable(group.members)) }),
    isOpen("reset") && resetDialog(group),
  ];
}

/**
 * If the group belongs to an application, the screen that can explain its lag.
 * @param {string} group
 */
function applicationButton(group) {
  /** @type {Api.App[]} */
  const apps = poll(["apps"], {}, SLOWLY).data?.applications ?? [];
  const app = apps.find((one) => one.application === group || one.lanes.includes(group));
  const [path, label] = app?.kind === "pipeline" && app.application === group
    ? /** @type {const} */ (["topology", "Topology"]) : /** @type {const} */ (["sessions", "Sessions"]);
  return app && h("a.button", { href: href([path, app.application]) }, icon(path), label);
}

/** @param {string} [name] */
export function groupsScreen(name) {
  if (name == null) return [heading("Groups"), loaded(poll(["groups"], serverPage("groups")), groupList)];
  /** @type {import("../core/resource.js").Resource<Api.Group>} */
  const group = poll(["groups", name], serverPage("offsets"));
  const { type, topics = [] } = group.data ?? {};
  const kind = type === "share" ? "Share group" : "Consumer group";
  return [
    heading(text(name), group.data && [kind, topics.length > 0 && [" of ", commaList(topics, topicLink)]],
      applicationButton(name), group.data && dialogButton("reset", "redo", "Reset offsets")),
    loaded(group, groupDetails),
  ];
}
