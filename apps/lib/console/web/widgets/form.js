// Labeled controls that edit the members of a plain object.

import { h } from "../core/dom.js";
import { address, hrefWith, navigate, route } from "../core/router.js";
import { keep, redraw } from "../core/view.js";
import { plain } from "./text.js";

/** @typedef {import("../core/dom.js").Child} Child */
/** @typedef {import("../core/dom.js").Props} Props */
/** @typedef {string | [value: string, label: string]} Choice */

export class Form {
  #onChange;

  /**
   * @param {Record<string, string>} values
   * @param {() => void} [onChange]
   */
  constructor(values, onChange = () => {}) {
    this.values = values;
    this.#onChange = onChange;
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {Props} [props]
   */
  input(name, label, props) {
    return this.#field("input", name, label, { type: "text", autocomplete: "off", spellcheck: "false", ...props });
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {Props} [props]
   */
  textarea(name, label, props) {
    return this.#field("textarea", name, label, { spellcheck: "false", ...props });
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {Choice[]} choices
   */
  select(name, label, choices) {
    return this.#field("select", name, label, {}, options(choices, this.values[name] ?? ""));
  }

  /**
   * @param {string} tag
   * @param {string} name
   * @param {string} label
   * @param {Props} props
   * @param {Child} [content]
   */
  #field(tag, name, label, props, content) {
    /** @param {{target: HTMLInputElement}} event */
    const edit = (event) => {
      this.values[name] = event.target.value;
      this.#onChange();
      redraw();
    };
    const listener = tag === "select" ? { onchange: edit } : { oninput: edit };
    return h("label.field", { "key": name, "data-field": name }, h("span", null, label),
      h(tag, { name, value: this.values[name] ?? "", ...listener, ...props }, content));
  }
}

/**
 * @param {Choice[]} choices
 * @param {string} chosen Added if it is not among them, as when it comes from a link.
 */
export function options(choices, chosen) {
  const pairs = choices.map((choice) => (typeof choice === "string" ? [choice, choice] : choice));
  if (!pairs.some(([value]) => value === chosen)) pairs.push([chosen, chosen]);
  return pairs.map(([value, label]) => h("option", { key: value, value }, plain(label)));
}

/**
 * @param {() => void} action
 * @returns {(event: Event) => void}
 */
export function submitting(action) {
  return (event) => {
    event.preventDefault();
    action();
  };
}

/**
 * A form that edits parameters of the URL. `apply` writes them, together with `changes`.
 * @param {string[]} names
 */
export function queryForm(names) {
  const { path, query } = route();
  const current = Object.fromEntries(names.map((name) => [name, query[name]]));
  const form = keep(`form ${address(path, current)}`, () => new Form(current));
  const apply = (changes = {}) => {
    const values = Object.fromEntries(names.map((name) => [name, form.values[name] || null]));
    navigate(hrefWith({ ...values, ...changes }));
  };
  return { form, apply };
}

/**
 * Accepts a time as the console shows it, which is in UTC, and returns it in ISO 8601. Other text is left for the
 * server to judge.
 * @param {string} typed
 */
export function isoTime(typed) {
  const found = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d)(:\d\d(?:\.\d+)?)?)?$/.exec(typed.trim());
  return found ? `${found[1]}T${found[2] ?? "00:00"}${found[3] ?? ":00"}Z` : typed.trim();
}

/**
 * The same as milliseconds since 1970.
 * @param {string} typed
 */
export function epochTime(typed) {
  const time = /^\d{4}-\d\d-\d\d/.test(typed) ? Date.parse(isoTime(typed)) : NaN;
  return Number.isNaN(time) ? typed : time;
}

export const TIME_EXAMPLE = "YYYY-MM-DD hh:mm:ss";

/**
 * A checkbox for a parameter of the URL.
 * @param {string} label
 * @param {boolean} checked
 * @param {(checked: boolean) => void} change
 */
export function checkbox(label, checked, change) {
  return h("label.check", null, h("input", { type: "checkbox", checked, onchange: () => change(!checked) }), label);
}
