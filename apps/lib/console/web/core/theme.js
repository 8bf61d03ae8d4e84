// The color scheme: the system's, until the user chooses one.

import { redraw } from "./view.js";

const STORAGE_KEY = "weir.theme";
const system = matchMedia("(prefers-color-scheme: dark)");

export function isDark() {
  const chosen = document.documentElement.dataset.theme;
  return chosen ? chosen === "dark" : system.matches;
}

export function restoreTheme() {
  const saved = localStorage.getItem(STORAGE_KEY);
  if (saved) document.documentElement.dataset.theme = saved;
  system.addEventListener("change", redraw);
}

export function toggleTheme() {
  const theme = isDark() ? "light" : "dark";
  document.documentElement.dataset.theme = theme;
  localStorage.setItem(STORAGE_KEY, theme);
  redraw();
}
