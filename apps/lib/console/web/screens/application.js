// What the screens about one application share: the choice of the application, and how much of it the data covers.

import { h } from "../core/dom.js";
import { SLOWLY, poll } from "../core/resource.js";
import { href, navigate, redirect, route } from "../core/router.js";
import { options } from "../widgets/form.js";
import { loaded, skeleton } from "../widgets/loaded.js";
import { banner, banners, card, empty, heading, stateBadge } from "../widgets/parts.js";
import { sentence, text } from "../widgets/text.js";

/**
 * @typedef {object} AppScreen
 * @property {string} title
 * @property {string} purpose
 * @property {import("../widgets/icons.js").IconName} picture
 * @property {(app: Api.App) => boolean} suits
 * @property {[title: string, explanation: string]} absent Shown if no application suits it.
 */

/** The next screen starts with the application that the last one showed. */
let recent = "";

/**
 * @param {AppScreen} screen
 * @param {string | undefined} name From the URL. Without one, a suitable application is chosen.
 * @param {(name: string) => import("../core/dom.js").Child} show
 */
export function applicationScreen(screen, name, show) {
  /** @type {import("../core/resource.js").Resource<Api.Apps>} */
  const apps = poll(["apps"], {}, SLOWLY / 2);
  const suitable = apps.data?.applications.filter(screen.suits) ?? [];
  const [path] = route().path;
  if (name == null) {
    const chosen = suitable.find((app) => app.application === recent) ?? suitable.find((app) => app.live)
      ?? suitable[0];
    if (chosen) redirect(href([path, chosen.application]));
    const [title, explanation] = screen.absent;
    return [heading(screen.title, screen.purpose), chosen ? skeleton() : loaded(apps, ({ errors }) =>
      [banners("warning", errors), card(null, null, empty(screen.picture, title, sentence(explanation)))])];
  }
  recent = name;
  const app = apps.data?.applications.find((one) => one.application === name);
  const onchange = (/** @type {{target: HTMLSelectElement}} */ event) => navigate(href([path, event.target.value]));
  return [
    heading(screen.title, screen.purpose, app && stateBadge(app.state),
      h("select.picker", { "aria-label": "Application", "value": name, onchange },
        options(suitable.map((one) => one.application), name))),
    show(name),
  ];
}

/** @param {Api.Coverage} coverage */
export function coverageNote({ live, partial, note, instances }) {
  if (live && !partial) return null;
  return banner("info",
    h("p", null, h("strong", null, live ? "Partial data. " : "No live data. "), note && sentence(note)),
    instances.slice(0, 5).map((instance) => instance.error &&
      h("p.muted", null, text(instance.address ?? instance.id), ": ", sentence(instance.error))));
}
