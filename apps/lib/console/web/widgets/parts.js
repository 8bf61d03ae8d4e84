// The small building blocks of every screen.

import { h } from "../core/dom.js";
import { capitalize, percent, words } from "../core/format.js";
import { hrefWith, route } from "../core/router.js";
import { icon } from "./icons.js";
import { sentence, text } from "./text.js";

/** @typedef {import("../core/dom.js").Child} Child */
/** @typedef {"good" | "warning" | "critical" | "info" | "neutral"} Tone */
/** @typedef {{label: string, value: Child, note?: Child, tone?: Tone | false}} Stat */

/** @type {Record<string, Tone>} */
const STATE_TONES = {
  "active": "good", "online": "good", "reachable": "good", "ready": "good", "redriven": "good", "running": "good",
  "stable": "good",
  "assigning": "info", "completing rebalance": "info", "preparing rebalance": "info", "reassigning": "info",
  "rebalancing": "info", "reconciling": "info", "restoring": "info",
  "at min isr": "warning", "pending": "warning", "retrying": "warning", "unconfirmed": "warning",
  "under replicated": "warning",
  "dead letter": "critical", "error": "critical", "failed": "critical", "fenced": "critical", "offline": "critical",
  "under min isr": "critical", "unreachable": "critical", "unreadable": "critical", "unregistered": "critical",
  "unresponsive": "critical",
};

/**
 * @param {Child} title
 * @param {Child} [subtitle]
 * @param {Child[]} tools
 */
export function heading(title, subtitle, ...tools) {
  return h("div.heading", null, h("div", null, h("h1", null, title), subtitle && h("p", null, subtitle)),
    h("div.row", null, tools));
}

/**
 * @param {Child} title
 * @param {Child} aside
 * @param {Child[]} content
 */
export function card(title, aside, ...content) {
  return h("section.card", null, title && h("header", null, h("h2", null, title), aside), content);
}

/** @param {Child[]} content */
export function muted(...content) {
  return h("span.muted", null, content);
}

/**
 * @param {Tone | false} tone
 * @param {Child} content
 */
export function toned(tone, content) {
  return h("span", { class: tone && `toned ${tone}` }, content);
}

/**
 * @param {Tone} tone
 * @param {Child} label
 */
export function badge(tone, label) {
  return h("span.badge", { class: tone }, label);
}

/** @param {string | null} state A state of any object, as the API names it. */
export function stateBadge(state) {
  const label = words(state ?? "unknown");
  return badge(STATE_TONES[label] ?? "neutral", text(capitalize(label).replace(/ isr$/, " ISR")));
}

/** @param {(Stat | false)[]} items */
export function stats(...items) {
  return h("dl.stats", null, items.map((item) => item && h("div", { "data-stat": item.label },
    h("dt", null, item.label), h("dd", { class: item.tone }, item.value), item.note && h("dd", null, item.note))));
}

/** @param {Record<string, Child>} entries Those without a value are left out. */
export function facts(entries) {
  return h("dl.facts", null, Object.entries(entries).map(([label, value]) => (value || value === 0) &&
    h("div", { "data-fact": label }, h("dt", null, label), h("dd", null, value))));
}

/**
 * @param {Exclude<Tone, "neutral">} tone
 * @param {Child[]} content
 */
export function banner(tone, ...content) {
  return h("div.banner", { class: tone }, icon(tone), h("div", null, content));
}

/**
 * @param {Exclude<Tone, "neutral">} tone
 * @param {(string | null | undefined)[]} messages The server's.
 */
export function banners(tone, messages) {
  const present = messages.filter((message) => message != null).filter(Boolean);
  return present.length > 0 && banner(tone, present.map((message) => h("p", null, sentence(message))));
}

/**
 * @param {string} library
 * @param {string} picture What it would draw.
 */
export function missingLibrary(library, picture) {
  return banner("info", sentence(`The ${picture} needs ${library}, which this program lacks or the browser could not `
    + "load. Run `scripts/setup --console` in Weir's sources, and build again."));
}

/**
 * @param {import("./icons.js").IconName} name
 * @param {string} title
 * @param {Child} explanation
 * @param {{tone?: Tone, action?: Child}} [options]
 */
export function empty(name, title, explanation, { tone = "neutral", action } = {}) {
  return h("div.empty", { class: tone }, icon(name), h("h2", null, title), h("p", null, explanation), action);
}

/**
 * @param {number | null} share From 0 to 1.
 * @param {Tone} [tone] By default, a warning from 80%.
 */
export function meter(share, tone = (share ?? 0) >= 0.8 ? "warning" : "info") {
  return [percent(share), share != null && h("span.meter", { class: tone, vars: { share: percent(share) } })];
}

/**
 * Links that choose a part of the screen by the parameter `tab`, and that part.
 * @param {({name: string, count?: Child, content: () => Child} | false)[]} choices
 */
export function tabs(...choices) {
  const all = choices.filter((choice) => choice !== false);
  const chosen = all.find(({ name }) => name.toLowerCase() === route().query.tab) ?? all[0];
  return [
    h("nav.tabs", { "aria-label": "Sections" }, all.map((tab) =>
      h("a", { "href": hrefWith({ tab: tab.name.toLowerCase() }), "aria-current": tab === chosen && "true" },
        tab.name, tab.count != null && badge("neutral", tab.count)))),
    h("div.stack", { key: chosen.name }, chosen.content()),
  ];
}

/**
 * Details beside a list or graph. Escape follows the link that closes it.
 * @param {Child} title
 * @param {string} parameter The one that opened it.
 * @param {Child[]} content
 */
export function panel(title, parameter, ...content) {
  const close = { "href": hrefWith({ [parameter]: null }), "aria-label": "Close details", "data-close": true };
  return h("aside.card.panel", { "aria-label": "Details", "tabindex": -1 },
    h("header", null, h("h2", null, title), h("a.button.quiet", close, icon("close"))),
    h("div.stack.padded", null, content));
}
