// What needs attention now.

import { h } from "../core/dom.js";
import { count, dateTime, duration, plural, rate } from "../core/format.js";
import { rateOf, ratePoints, track } from "../core/history.js";
import { SLOWLY, poll, serverInfo } from "../core/resource.js";
import { href } from "../core/router.js";
import { sparkline } from "../widgets/chart.js";
import { icon } from "../widgets/icons.js";
import { commaList, link, partitionHref, topicLink } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { badge, banners, card, empty, heading, stateBadge, stats } from "../widgets/parts.js";
import { integerColumn, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";

/** @type {Record<string, [path: string, label: string]>} */
const VIEWS = {
  cluster: ["nodes", "Nodes"],
  topic: ["topics", "Topic"],
  group: ["groups", "Group"],
  topology: ["topology", "Topology"],
  time: ["time", "Event time"],
  sessions: ["sessions", "Sessions"],
  deadLetters: ["dead-letters", "Dead letters"],
};

/** The kinds that name something that could not be read. */
const UNCHECKED = /^notChecked$|^uncounted|Unchecked$/;

/** @param {Api.Finding["target"]} target */
function causeLink(target) {
  if (!target || !(target.view in VIEWS)) return null;
  const { view, name, partition } = target;
  const [path, label] = VIEWS[view];
  const cause = view === "topic" && name != null && partition != null ? partitionHref({ topic: name, partition })
    : href(name == null || view === "cluster" ? [path] : [path, name]);
  return h("a", { href: cause }, label, icon("right"));
}

/**
 * @param {Api.Finding} finding
 * @param {Api.Int} now
 */
function start({ since, firstSeen }, now) {
  if (since != null) return `Since ${dateTime(since)} (${duration(Math.max(0, Number(now) - Number(since)))})`;
  return `Since ${dateTime(firstSeen)} or earlier`;
}

/**
 * @param {Api.Finding} finding
 * @param {Api.Int} now
 */
function findingItem(finding, now) {
  const { severity, kind, object, advice, target } = finding;
  const tone = severity === "notice" ? "info" : severity;
  const [lead, ...rest] = finding.text.split(/(?<=\.) (?=[A-Z])/);
  const key = `${kind} ${object} ${target?.partition}`;
  return h("li.finding", { key, "class": tone, "data-kind": kind },
    h("span", { "role": "img", "aria-label": severity }, icon(tone)),
    h("div", null, h("p", null, h("strong", null, sentence(lead)), " ", sentence(rest.join(" "))),
      finding.symptoms.map((symptom) => h("p.muted", null, "Effect: ", sentence(symptom.text))),
      advice && h("p", null, h("span.muted", null, "Next step: "), sentence(advice)),
      h("p.muted", null, h("span.object", null, text(object)), " · ", start(finding, now))),
    causeLink(target));
}

/** @param {Api.Finding[]} notices */
function allClear(notices) {
  return notices.some((finding) => UNCHECKED.test(finding.kind))
    ? empty("info", "No problem in what could be checked", "The notes below name what is unknown.")
    : empty("good", "Nothing needs attention",
      "The console checks nodes, partitions, groups, applications and dead letters while this page is open.",
      { tone: "good" });
}

/** @param {Api.Overview} overview */
function findingCards({ findings, sampledAt }) {
  const list = (/** @type {Api.Finding[]} */ some) => h("ul", null, some.map((one) => findingItem(one, sampledAt)));
  const having = (/** @type {string} */ severity) => findings.filter((finding) => finding.severity === severity);
  const [critical, warnings, notices] = [having("critical"), having("warning"), having("notice")];
  const counts = [
    critical.length > 0 && badge("critical", `${critical.length} critical`),
    warnings.length > 0 && badge("warning", plural(warnings.length, "warning")),
  ];
  return [
    critical.length + warnings.length > 0
      ? card("Needs attention", counts, list([...critical, ...warnings])) : card(null, null, allClear(notices)),
    notices.length > 0 && card("Worth knowing", null, list(notices)),
  ];
}

/**
 * The sum jumps when partitions appear, as after a rebalance, so their number is part of the series' name.
 * @param {Api.App} app
 */
function consumed({ application, live, progress }) {
  return track(`app ${application} ${live} ${progress.partitions}`, progress.sampledAt, progress.offsets);
}

/** @param {string} topic */
function resultsLink(topic) {
  return link(href(["records", topic]), topic);
}

/** @param {Api.Apps} apps */
function applications({ applications: rows, errors }) {
  const samples = new Map(rows.map((app) => [app, consumed(app)]));
  const speed = (/** @type {Api.App} */ app) => rateOf(samples.get(app) ?? []);
  return (rows.length > 0 || errors.length > 0) && card("Applications", null, banners("warning", errors), table({
    id: "applications", rows, key: (app) => app.application, pageSize: 10,
    columns: [
      textColumn("Application", (app) => app.application,
        (name, app) => link(href([app.kind === "sessions" ? "sessions" : "topology", name]), name)),
      textColumn("State", (app) => app.state, stateBadge),
      textColumn("Kind", (app) => (app.kind === "sessions" ? "Session processor" : "Pipeline")),
      { title: "Input", cell: (app) => commaList(app.inputTopics, topicLink) },
      { title: "Latest results", cell: (app) => commaList(app.outputTopics, resultsLink) },
      {
        title: "Throughput", kind: "number", help: "Input offsets per second, including transaction markers",
        cell: (app) => rate(speed(app)), sort: speed,
      },
      { title: "Trend", cell: (app) => sparkline(ratePoints(samples.get(app) ?? [])) },
      integerColumn("Instances", (app) => app.instances),
      integerColumn("Lag", (app) => app.lag),
      integerColumn("Dropped", (app) => app.dropped),
    ],
  }));
}

export function overviewScreen() {
  /** @type {import("../core/resource.js").Resource<Api.Overview>} */
  const overview = poll(["overview"]);
  const apps = poll(["apps"], {}, SLOWLY / 2);
  /** @type {(label: string, value: number | null, path: string) => import("../widgets/parts.js").Stat} */
  const total = (label, value, path) => ({ label, value: link(href([path]), count(value)) });
  return [
    heading("Overview", serverInfo().data?.restricted && "Only what your ACLs allow you to describe is shown."),
    // An earlier response could say that all is well.
    overview.error && overview.data ? card(null, null, empty("critical", "The state is unknown",
      [sentence(overview.error.message), ` The last reading is from ${dateTime(overview.data.sampledAt)}.`],
      { tone: "critical" })) : loaded(overview, (data) => [
      card(null, null, stats(total("Nodes", data.nodes, "nodes"), total("Topics", data.topics, "topics"),
        total("Partitions", data.partitions, "topics"), total("Groups", data.groups, "groups"))),
      findingCards(data),
      apps.data && applications(apps.data),
    ]),
  ];
}
