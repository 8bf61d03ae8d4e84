// The drawing loop. The whole page is a function of the address and of the objects that it keeps between drawings.

import { render } from "./dom.js";

/** @type {Map<string, {value: unknown, used: boolean, dispose: () => void}>} */
const kept = new Map();
let draw = () => {};
let scheduled = false;

/**
 * @param {Element} root
 * @param {() => import("./dom.js").Child} page
 */
export function mount(root, page) {
  draw = () => {
    scheduled = false;
    kept.forEach((entry) => (entry.used = false));
    render(root, page());
    for (const [key, entry] of kept) {
      if (!entry.used && kept.delete(key)) entry.dispose();
    }
  };
  draw();
}

/** Draws the page once the current event has been handled. */
export function redraw() {
  if (!scheduled) queueMicrotask(draw);
  scheduled = true;
}

/**
 * Returns the same object in every drawing. It is disposed of after the first drawing that does not ask for it.
 * @template T
 * @param {string} key
 * @param {() => T} create
 * @param {(value: T) => void} [dispose]
 * @returns {T}
 */
export function keep(key, create, dispose) {
  let entry = kept.get(key);
  if (!entry) {
    const value = create();
    entry = { value, used: true, dispose: () => dispose?.(value) };
    kept.set(key, entry);
  }
  entry.used = true;
  return /** @type {T} */ (entry.value);
}
