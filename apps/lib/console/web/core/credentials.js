// The bearer token. It lives in the tab's session storage; a new tab asks the open ones for it, so that links work.

import { redraw } from "./view.js";

const STORAGE_KEY = "weir.token";
const tabs = new BroadcastChannel(`weir:${location.pathname}`);

/**
 * How to sign in, while the server refuses the token.
 * @type {{methods: string[], hadToken: boolean} | null}
 */
export let challenge = null;

/** @type {Set<() => void>} */
const waiting = new Set();

export function token() {
  return sessionStorage.getItem(STORAGE_KEY);
}

/** @param {string} value */
export function setToken(value) {
  sessionStorage.setItem(STORAGE_KEY, value);
  tabs.postMessage({ offered: value });
  challenge = null;
  waiting.forEach((resume) => resume());
  waiting.clear();
  redraw();
}

/**
 * Asks for other credentials. Resolves when there are some, or when `signal` aborts.
 * @param {string[]} methods
 * @param {AbortSignal} [signal]
 * @returns {Promise<void>}
 */
export function signIn(methods, signal) {
  if (!challenge) {
    challenge = { methods, hadToken: token() != null };
    tabs.postMessage({ refused: token() });
    sessionStorage.removeItem(STORAGE_KEY);
    redraw();
  }
  return new Promise((resolve) => {
    waiting.add(resolve);
    signal?.addEventListener("abort", () => waiting.delete(resolve) && resolve(), { once: true });
  });
}

/** Signs out in every tab. Reloading drops what the page has read. */
export function forgetToken() {
  tabs.postMessage({ signedOut: true });
  sessionStorage.removeItem(STORAGE_KEY);
  location.reload();
}

/**
 * Moves the token from an address such as the program prints into the storage.
 * @param {string} fragment What the address becomes.
 */
export function takeTokenFromAddress(fragment) {
  const found = /^#token=([!-~]+)$/.exec(location.hash);
  if (!found) return;
  history.replaceState(null, "", fragment);
  setToken(found[1]);
}

tabs.onmessage = (/** @type {MessageEvent} */ { data }) => {
  const own = token();
  if (data.signedOut && own) forgetToken();
  else if (data.offered && challenge) setToken(data.offered);
  else if (own && data.refused === own) sessionStorage.removeItem(STORAGE_KEY);
  else if (own && "refused" in data) tabs.postMessage({ offered: own });
};
