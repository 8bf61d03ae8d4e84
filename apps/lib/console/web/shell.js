// The frame of the page: navigation, connection state and the current screen.

import { isPaused, togglePause } from "./core/activity.js";
import { endSession } from "./core/api.js";
import { challenge, forgetToken } from "./core/credentials.js";
import { h } from "./core/dom.js";
import { isDisconnected, serverInfo } from "./core/resource.js";
import { href, redirect, route } from "./core/router.js";
import { isDark, toggleTheme } from "./core/theme.js";
import { keep } from "./core/view.js";
import { chartsScreen } from "./screens/charts.js";
import { deadLettersScreen } from "./screens/dead_letters.js";
import { eventTimeScreen } from "./screens/event_time.js";
import { groupsScreen } from "./screens/groups.js";
import { nodesScreen } from "./screens/nodes.js";
import { overviewScreen } from "./screens/overview.js";
import { recordsScreen } from "./screens/records.js";
import { schemasScreen } from "./screens/schemas.js";
import { sessionsScreen } from "./screens/sessions.js";
import { brand, signInDialog } from "./screens/sign_in.js";
import { stateScreen } from "./screens/state.js";
import { topicsScreen } from "./screens/topics.js";
import { topologyScreen } from "./screens/topology.js";
import { icon } from "./widgets/icons.js";
import { failure } from "./widgets/loaded.js";
import { badge, banner, empty } from "./widgets/parts.js";
import { plain, text } from "./widgets/text.js";

/** @typedef {import("./core/dom.js").Child} Child */

/**
 * @typedef {object} Screen
 * @property {string} path The first segment of its addresses. `show` receives the others.
 * @property {string} title
 * @property {import("./widgets/icons.js").IconName} picture
 * @property {string} section
 * @property {(...names: string[]) => Child} show
 */

/** @type {Screen[]} */
const SCREENS = [
  { section: "", path: "", title: "Overview", picture: "overview", show: overviewScreen },
  { section: "Applications", path: "topology", title: "Topology", picture: "topology", show: topologyScreen },
  { section: "Applications", path: "time", title: "Event time", picture: "time", show: eventTimeScreen },
  { section: "Applications", path: "state", title: "State", picture: "store", show: stateScreen },
  { section: "Applications", path: "sessions", title: "Sessions", picture: "sessions", show: sessionsScreen },
  { section: "Applications", path: "dead-letters", title: "Dead letters", picture: "dead", show: deadLettersScreen },
  { section: "Log", path: "topics", title: "Topics", picture: "topic", show: topicsScreen },
  { section: "Log", path: "records", title: "Records", picture: "records", show: recordsScreen },
  { section: "Log", path: "charts", title: "Charts", picture: "chart", show: chartsScreen },
  { section: "Log", path: "groups", title: "Groups", picture: "groups", show: groupsScreen },
  { section: "Log", path: "nodes", title: "Nodes", picture: "nodes", show: nodesScreen },
  { section: "Log", path: "schemas", title: "Schemas", picture: "schemas", show: schemasScreen },
];

/**
 * A finished run has nothing but its results.
 * @param {Api.Info} info
 */
function screensOf({ results }) {
  return results ? SCREENS.filter(({ path }) => path === "charts" || path === "records")
    .map((screen) => ({ ...screen, section: "Results" })) : SCREENS;
}

/**
 * On a narrow screen the navigation is one row, which scrolls.
 * @param {HTMLElement} nav
 */
function revealCurrent(nav) {
  const current = /** @type {HTMLElement | null} */ (nav.querySelector("[aria-current]"));
  if (!current || nav.dataset.revealed === current.textContent) return;
  nav.dataset.revealed = current.textContent ?? "";
  nav.scrollLeft = current.offsetLeft - nav.offsetLeft - (nav.clientWidth - current.offsetWidth) / 2;
}

/**
 * @param {Api.Info} info
 * @param {Screen | undefined} current
 */
function sidebar(info, current) {
  const item = (/** @type {Screen} */ screen) => h("li", null,
    h("a", { "href": href([screen.path]), "aria-current": screen.path === current?.path && "page" },
      icon(screen.picture), screen.title));
  const screens = screensOf(info);
  const sections = [...new Set(screens.map((screen) => screen.section))].map((section) => [
    section && h("h3", null, section),
    h("ul", null, screens.filter((screen) => screen.section === section).map(item)),
  ]);
  return h("div.sidebar", null, h("div", null,
    h("a.brand", { href: href([]) }, brand()),
    h("nav", { "aria-label": "Screens", "hook": revealCurrent }, sections),
    h("footer", null,
      info.program && h("p", null, h("strong", null, text(info.program))),
      info.log.name && h("p", { title: plain(info.log.name) }, text(info.log.name)),
      h("p", null, `Weir ${info.version} · `, h("a", { href: "third_party_licenses.txt" }, "Licenses")))));
}

/** @param {Api.Info} info */
async function signOut(info) {
  if (info.authentication === "password") await endSession().catch(() => {});
  forgetToken();
}

/**
 * @param {Api.Info} info
 * @param {string} title
 */
function topbar(info, title) {
  const { path } = route();
  const crumbs = [title, ...path.slice(1)].map((name, index, all) => [
    index > 0 && icon("right"),
    index + 1 < all.length ? h("a", { href: href(path.slice(0, index + 1)) }, text(name)) : h("span", null, text(name)),
  ]);
  const [tone, status] = isDisconnected() ? ["critical", "Disconnected"] : isPaused ? ["warning", "Paused"]
    : ["good", info.results ? "Finished" : "Live"];
  /** @type {(label: string, onclick: () => void, ...content: Child[]) => Child} */
  const tool = (label, onclick, ...content) =>
    h("button.button.quiet", { "type": "button", "title": label, "aria-label": label, onclick }, content);
  return h("header.topbar", null,
    h("nav.crumbs", { "aria-label": "Breadcrumbs" }, crumbs),
    info.writes ? badge("info", "Writes enabled") : badge("neutral", "Read-only"),
    tool(isPaused ? "Resume refreshing" : "Pause refreshing", togglePause,
      h("span.dot", { class: tone }), status, icon(isPaused ? "play" : "pause")),
    tool(isDark() ? "Use the light theme" : "Use the dark theme", toggleTheme, icon(isDark() ? "sun" : "moon")),
    info.authentication !== "certificate" &&
      tool("Sign out", () => signOut(info), info.user && text(info.user.replace(/^User:/, "")), icon("exit")));
}

/**
 * An error in one screen leaves the navigation usable.
 * @param {Screen | undefined} screen
 * @param {string[]} names
 */
function screenContent(screen, names) {
  if (!screen) return empty("search", "No such page", "Choose a screen from the navigation.");
  try {
    return screen.show(...names);
  } catch (error) {
    reportError(error);
    return empty("critical", "This screen cannot be shown", text(`${error}. Reload the page.`), { tone: "critical" });
  }
}

/** @param {Api.Info} info */
function frame(info) {
  // Nothing that one user has read may remain for the next.
  if (keep("user", () => info.user) !== info.user) location.reload();
  const { path } = route();
  if (info.results && path.length === 0) {
    redirect(href(info.results.length === 1 ? ["charts", info.results[0].topic] : ["charts"]));
  }
  const screen = screensOf(info).find((one) => one.path === (path[0] ?? ""));
  const title = screen?.title ?? "Not found";
  const main = screenContent(screen, path.slice(1));
  document.title = plain([...path.slice(1).reverse(), title, "Weir"].join(" · "));
  const skip = () => document.querySelector("main")?.focus();
  return h("div.shell", null,
    h("button.button.skip", { type: "button", onclick: skip }, "Skip to content"),
    sidebar(info, screen),
    h("div", null, topbar(info, title),
      h("main", { key: title, tabindex: -1 },
        isDisconnected() && banner("critical", h("strong", { role: "alert" }, "The server does not answer."),
          " This is the last data that it sent. The console reconnects by itself."),
        main)));
}

export function shell() {
  const info = serverInfo();
  return [
    info.data ? frame(info.data) : info.error && h("main", null, failure(info.error, () => info.refresh())),
    challenge && signInDialog(challenge),
  ];
}
