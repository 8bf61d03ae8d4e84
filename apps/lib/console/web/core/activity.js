// Whether the page refreshes. It does not while the tab is hidden or the user has paused it.

import { redraw } from "./view.js";

export let isPaused = false;

const changes = new EventTarget();
document.addEventListener("visibilitychange", () => changes.dispatchEvent(new Event("change")));

export function togglePause() {
  isPaused = !isPaused;
  changes.dispatchEvent(new Event("change"));
  redraw();
}

/**
 * Resolves once the time has passed and the page refreshes, or when `signal` aborts.
 * @param {number} milliseconds
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
export function nextTurn(milliseconds, signal) {
  return new Promise((resolve) => {
    let isDue = false;
    const check = () => {
      if (!signal.aborted && (!isDue || isPaused || document.hidden)) return;
      clearTimeout(timer);
      changes.removeEventListener("change", check);
      signal.removeEventListener("abort", check);
      resolve();
    };
    const timer = setTimeout(() => {
      isDue = true;
      check();
    }, milliseconds);
    changes.addEventListener("change", check);
    signal.addEventListener("abort", check);
    check();
  });
}
