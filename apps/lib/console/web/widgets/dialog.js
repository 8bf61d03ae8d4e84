// Modal dialogs for the operations that write. The parameter `dialog` of the URL says which one is open.

import { h } from "../core/dom.js";
import { serverInfo } from "../core/resource.js";
import { route, setQuery } from "../core/router.js";
import { submitting } from "./form.js";
import { icon } from "./icons.js";
import { banner } from "./parts.js";
import { sentence } from "./text.js";

/** @typedef {import("../core/dom.js").Child} Child */

/**
 * @typedef {object} Dialog
 * @property {Child} title
 * @property {import("../core/action.js").Action<unknown>} action
 * @property {{label: string, writes: boolean, run: () => void} | null} step Null once nothing is left to do.
 */

/** @param {string} name */
export function isOpen(name) {
  return route().query.dialog === name;
}

/**
 * @param {string} name
 * @param {import("./icons.js").IconName} picture
 * @param {string} label
 */
export function dialogButton(name, picture, label) {
  const onclick = () => setQuery({ dialog: name });
  return h("button.button", { "type": "button", "aria-haspopup": "dialog", onclick }, icon(picture), label);
}

/** @param {HTMLDialogElement} element */
export function showModal(element) {
  if (!element.open && !element.dataset.shown) element.showModal();
  element.dataset.shown = "true";
}

/**
 * @param {Dialog} options
 * @param {Child[]} content
 */
export function dialog({ title, action, step }, ...content) {
  const isRefused = Boolean(step?.writes) && !serverInfo().data?.writes;
  const flag = serverInfo().data?.program === "weir console" ? "--allow-writes" : "--console-allow-writes";
  const isDisabled = isRefused || action.isBusy;
  const close = (/** @type {{target: Element}} */ event) => event.target.closest("dialog")?.close();
  // A write takes a click or a key on its own button: not Enter in a field, nor the second half of a double click.
  const write = (/** @type {MouseEvent} */ event) => !isDisabled && event.detail < 2 && step?.run();
  const button = step && h("button.button.primary", {
    "key": step.writes, "type": step.writes ? "button" : "submit", "aria-disabled": `${isDisabled}`,
    "onclick": step.writes ? write : null,
  }, step.label);
  const onclose = () => setQuery({ dialog: null });
  return h("dialog", { "hook": showModal, onclose, "aria-labelledby": "dialog-title" },
    h("form", { onsubmit: submitting(() => step && !step.writes && step.run()) },
      h("header", null, h("h2", { id: "dialog-title" }, title)),
      h("div.stack", { "aria-live": "polite" },
        h("fieldset.stack", { inert: action.isBusy && step?.writes }, content),
        action.error && banner("critical", sentence(action.error.message)),
        isRefused && banner("info", "This console is read-only. To enable writes, start the program with ",
          h("code", null, flag), ".")),
      h("footer", null, h("button.button", { type: "button", onclick: close }, step ? "Cancel" : "Close"), button)));
}
