// A table whose filter, order and page are in the URL. It draws one page, however many rows there are.

import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { navigate, route, setQuery } from "../core/router.js";
import { icon } from "./icons.js";
import { text } from "./text.js";

/** @typedef {import("../core/dom.js").Child} Child */
/** @typedef {string | number | bigint | null | undefined} SortValue */

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => Child} cell
 * @property {(row: Row) => SortValue} [sort] Makes the column sortable.
 * @property {string} [kind] CSS classes: `number`, `mono`, `wide` or `wrap`.
 * @property {string} [help]
 */

/**
 * @template Row
 * @typedef {object} Table
 * @property {string} id Names the table and prefixes its parameters in the URL.
 * @property {Row[]} rows
 * @property {(Column<Row> | false)[]} columns
 * @property {(row: Row) => string | number} key
 * @property {(row: Row) => string} [search] Adds a filter on this text.
 * @property {string} [order] The title of the column that is sorted at first, after `-` for descending order.
 * @property {(row: Row) => import("../core/dom.js").Props} [rowProps]
 * @property {Child} [tools] Further controls beside the filter.
 * @property {Child} [empty]
 * @property {number} [pageSize]
 * @property {boolean} [stacks] On a narrow screen, each row becomes a block of labeled cells.
 * @property {number} [total] Set if the server filters and pages the rows, as `serverPage` asks it to. They can then be
 *   sorted only if they fit on one page.
 */

const PAGE_SIZE = 50;
export const SERVER_PAGE_SIZE = 100;
const COLLATOR = new Intl.Collator("en", { numeric: true });

/**
 * @template Row
 * @param {string} title
 * @param {(row: Row) => SortValue} pick An integer, possibly as a string.
 * @param {(value: SortValue, row: Row) => Child} [show]
 * @returns {Column<Row>}
 */
export function integerColumn(title, pick, show = count) {
  const sort = (/** @type {Row} */ row) => {
    const value = pick(row);
    return typeof value === "string" ? BigInt(value) : value;
  };
  return { title, kind: "number", cell: (row) => show(pick(row), row), sort };
}

/**
 * @template Row
 * @param {string} title
 * @param {(row: Row) => string} pick
 * @param {(value: string, row: Row) => Child} [show]
 * @returns {Column<Row>}
 */
export function textColumn(title, pick, show = text) {
  return { title, cell: (row) => show(pick(row), row), sort: pick };
}

/**
 * Rows without a value come last in both directions.
 * @template Row
 * @param {Row[]} rows
 * @param {(row: Row) => SortValue} pick
 * @param {number} direction
 */
function sorted(rows, pick, direction) {
  return rows.map((row) => ({ row, value: pick(row) })).sort(({ value: a }, { value: b }) => {
    if (a == null || b == null) return Number(a == null) - Number(b == null);
    if (typeof a === "string" && typeof b === "string") return direction * COLLATOR.compare(a, b);
    return direction * (Number(a > b) - Number(a < b));
  }).map(({ row }) => row);
}

/**
 * @template Row
 * @param {string} id
 * @param {Column<Row>} column
 * @param {string} order
 */
function heading(id, column, order) {
  const { title, kind, help } = column;
  const state = order === title ? "ascending" : order === `-${title}` ? "descending" : null;
  const descendsNext = state ? state === "ascending" : kind === "number";
  const onclick = () => setQuery({ [`${id}.sort`]: descendsNext ? `-${title}` : title, [`${id}.page`]: null });
  const arrow = state && icon(state === "ascending" ? "up" : "down");
  return h("th", { "key": title, "scope": "col", "class": kind, "title": help, "aria-sort": state },
    column.sort ? h("button", { type: "button", onclick }, title, arrow) : title);
}

/**
 * @param {string} id
 * @param {string} value
 */
function filterBox(id, value) {
  /** @param {{target: HTMLInputElement}} event */
  const oninput = (event) => setQuery({ [`${id}.filter`]: event.target.value || null, [`${id}.page`]: null });
  const label = `Filter ${id.replaceAll("-", " ")}`;
  return h("label.search", null, icon("search"),
    h("input", { "type": "search", "placeholder": label, "aria-label": label, "data-search": true, value, oninput }));
}

/**
 * @param {string} id
 * @param {number} page
 * @param {number} pageSize
 * @param {number} total
 */
function pager(id, page, pageSize, total) {
  const last = Math.ceil(total / pageSize);
  /** @type {(label: string, name: "left" | "right", target: number) => Child} */
  const step = (label, name, target) => {
    const exists = target >= 1 && target <= last;
    const onclick = () => exists && setQuery({ [`${id}.page`]: target > 1 && target });
    return h("button.button.quiet", { "type": "button", "aria-label": label, "aria-disabled": `${!exists}`, onclick },
      icon(name));
  };
  return h("div.pager", null,
    page > last ? "This page is past the end."
      : `${count((page - 1) * pageSize + 1)}–${count(Math.min(page * pageSize, total))} of ${count(total)}`,
    step("Previous page", "left", Math.min(page - 1, last)), step("Next page", "right", page + 1));
}

/** @param {string} id */
function pageOf(id) {
  return Math.max(1, Math.trunc(Number(route().query[`${id}.page`])) || 1);
}

/**
 * The parameters that ask the server for the current page of a table.
 * @param {string} id
 */
export function serverPage(id) {
  const search = route().query[`${id}.filter`];
  return { offset: (pageOf(id) - 1) * SERVER_PAGE_SIZE, limit: SERVER_PAGE_SIZE, search };
}

/**
 * Makes a row open the page's detail panel. The row must also contain a link to `target`, for the keyboard.
 * @param {string} target
 * @param {boolean} selected
 */
export function selectable(target, selected) {
  /** @param {{target: Element}} event */
  const onclick = (event) => {
    if (!event.target.closest("a, button") && document.getSelection()?.isCollapsed) navigate(target);
  };
  return { class: selected ? "selectable selected" : "selectable", onclick };
}

/**
 * @template Row
 * @param {Table<Row>} options
 * @param {Column<Row>[]} columns
 * @param {string} filter
 * @param {string} order
 */
function visibleRows(options, columns, filter, order) {
  const { id, search } = options;
  const pick = columns.find((column) => column.title === order.replace(/^-/, ""))?.sort;
  const arrange = (/** @type {Row[]} */ rows) => (pick ? sorted(rows, pick, order.startsWith("-") ? -1 : 1) : rows);
  if (options.total != null) {
    return { rows: arrange(options.rows), page: pageOf(id), pageSize: SERVER_PAGE_SIZE, total: options.total };
  }
  const needle = filter.toLowerCase();
  const all = options.rows.filter((row) => !search || !filter || search(row).toLowerCase().includes(needle));
  const pageSize = options.pageSize ?? PAGE_SIZE;
  const page = Math.max(1, Math.min(pageOf(id), Math.ceil(all.length / pageSize)));
  return { rows: arrange(all).slice((page - 1) * pageSize, page * pageSize), page, pageSize, total: all.length };
}

/**
 * @template Row
 * @param {Table<Row>} options
 */
export function table(options) {
  const { id, search } = options;
  const { query } = route();
  const isSortable = (options.total ?? 0) <= options.rows.length;
  const columns = options.columns.filter((column) => column !== false)
    .map((column) => (isSortable ? column : { ...column, sort: undefined }));
  const filter = query[`${id}.filter`] ?? "";
  const order = isSortable ? query[`${id}.sort`] ?? options.order ?? "" : "";
  const { rows, page, pageSize, total } = visibleRows(options, columns, filter, order);
  const body = rows.map((row) => h("tr", { key: options.key(row), ...options.rowProps?.(row) },
    columns.map((column) =>
      h("td", { "key": column.title, "class": column.kind, "data-label": column.title }, column.cell(row)))));
  const nothing = filter ? h("p.note", null, "Nothing matches “", text(filter), "”.")
    : options.empty ?? h("p.note", null, "None.");
  return h("div.table", { "key": id, "data-table": id, "class": options.stacks && "stacks" },
    (search || options.tools) && h("div.toolbar", null, search && filterBox(id, filter), options.tools),
    total === 0 ? nothing : h("div.scroll", { key: "rows" }, h("table", { "aria-label": id.replaceAll("-", " ") },
      h("thead", null, h("tr", null, columns.map((column) => heading(id, column, order)))), h("tbody", null, body))),
    (total > pageSize || (page > 1 && total > 0)) && pager(id, page, pageSize, total));
}
