// Starts the console and connects it to the browser's address and keyboard.

import { takeTokenFromAddress } from "./core/credentials.js";
import { restoreTheme } from "./core/theme.js";
import { mount, redraw } from "./core/view.js";
import { shell } from "./shell.js";

/** @param {string} selector */
function find(selector) {
  return /** @type {HTMLElement | null} */ (document.querySelector(selector));
}

/** @param {HashChangeEvent} event */
function onAddressChange({ oldURL }) {
  const before = new URL(oldURL).hash;
  takeTokenFromAddress(before || "#/");
  const hadPanel = find(".panel") != null;
  const selected = find("tr.selected a, a.selected");
  redraw();
  queueMicrotask(() => {
    if (before.split("?")[0] !== location.hash.split("?")[0]) {
      find("main")?.focus({ preventScroll: true });
      scrollTo(0, 0);
    } else if (hadPanel && !find(".panel")) {
      selected?.focus({ preventScroll: true });
    } else if (!hadPanel) {
      find(".panel")?.focus({ preventScroll: true });
    }
  });
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  const isTyping = event.target instanceof Element && event.target.matches("input, textarea, select");
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey || find("dialog[open]")) return;
  if (event.key === "Escape") find("[data-close]")?.click();
  if (event.key === "/" && find("[data-search]")) {
    event.preventDefault();
    find("[data-search]")?.focus();
  }
}

restoreTheme();
takeTokenFromAddress("#/");
addEventListener("hashchange", onAddressChange);
addEventListener("keydown", onKey);
mount(find("#root") ?? document.body, shell);
