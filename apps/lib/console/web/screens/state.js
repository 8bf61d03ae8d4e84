// The stores of a pipeline, and lookups by key, range and window.

import { h } from "../core/dom.js";
import { ABSENT, bytes, capitalize, count, dateTime, duration, plural, timestamp, words } from "../core/format.js";
import { ONCE, poll } from "../core/resource.js";
import { href, hrefWith, route } from "../core/router.js";
import { TIME_EXAMPLE, epochTime, queryForm, submitting } from "../widgets/form.js";
import { icon } from "../widgets/icons.js";
import { commaList, link, topicLink } from "../widgets/links.js";
import { loaded, skeleton } from "../widgets/loaded.js";
import { banner, card, empty, facts, meter, muted, panel, stateBadge } from "../widgets/parts.js";
import { inlineText, marker, textBlock } from "../widgets/payload.js";
import { integerColumn, selectable, table, textColumn } from "../widgets/table.js";
import { text } from "../widgets/text.js";
import { applicationScreen, coverageNote } from "./application.js";

/** @type {import("./application.js").AppScreen} */
const SCREEN = {
  title: "State",
  purpose: "The contents of the stores.",
  picture: "store",
  suits: (app) => app.stores.length > 0,
  absent: ["No stores", "Stores appear here once a pipeline that aggregates, joins or keeps a table has run."],
};

/** Parameters that the server returned for the next page carry this prefix in the URL. */
const NEXT = "next.";
const PAGE_SIZE = 50;

/** @param {Api.Store} store */
function kindOf({ kind }) {
  return kind === "keyValue" ? "Key-value" : capitalize(words(kind));
}

/** @param {Api.Stores} list */
function storeTable({ application, stores, coverage }) {
  const [, , chosen] = route().path;
  const open = (/** @type {Api.Store} */ store) => href(["state", application, store.name]);
  const status = (/** @type {Api.Store} */ store) =>
    (store.ready ? "ready" : store.restoring.some((one) => !one.standby) ? "restoring" : "not_running");
  return table({
    id: "stores", rows: stores, key: (store) => store.name, pageSize: 8,
    rowProps: (store) => selectable(open(store), store.name === chosen),
    columns: [
      textColumn("Store", (store) => store.name, (name, store) => link(open(store), name)),
      textColumn("Kind", kindOf),
      coverage.live && textColumn("Status", status, stateBadge),
      { title: "Changelog", cell: (store) => (store.changelogTopic ? topicLink(store.changelogTopic) : ABSENT) },
      integerColumn("Retention", (store) => store.retentionMs, duration),
      {
        ...integerColumn("In memory", (store) => store.entries, (entries, store) =>
          [count(entries), entries != null && store.retentionMs != null && muted(" including expired")]),
        help: "Entries in memory. A checkpoint can hold more, and expired ones count until their segment is dropped",
      },
      integerColumn("Size", (store) => store.memoryBytes, bytes),
    ],
    empty: empty("store", "No stores", "This application keeps no state."),
  });
}

/** @param {Api.Store} store */
function restoreCard({ restoring }) {
  const done = (/** @type {Api.Store["restoring"][number]} */ row) =>
    (row.position != null && Number(row.end) > 0 ? Number(row.position) / Number(row.end) : null);
  return restoring.length > 0 && card("Restoring", null, table({
    id: "restoring", rows: restoring, key: (row) => `${row.partition} ${row.instance}`, pageSize: 8,
    columns: [
      integerColumn("Partition", (row) => row.partition),
      textColumn("Instance", (row) => row.instance),
      textColumn("Role", (row) => (row.standby ? "Standby" : "Active")),
      integerColumn("Position", (row) => row.position),
      integerColumn("End offset", (row) => row.end),
      { title: "Progress", kind: "number", cell: (row) => meter(done(row), "info"), sort: done },
    ],
  }));
}

/** The uses of weir.memory.max.bytes, by their names in the API. */
const MEMORY_USES = {
  stores: "Hot tiers", rocksdb: "RocksDB", ordering: "Ordering", sessions: "Sessions", fetch: "Fetch",
  produce: "Produce", log: "Log", connections: "Connections",
};

/** @param {Api.Stores} list */
function memoryCard({ memory }) {
  const share = (/** @type {Api.Memory} */ row) =>
    Object.values(row.usedBytes).map(Number).reduce((sum, used) => sum + used, 0) / Number(row.maxBytes);
  return memory.length > 0 && card("Memory budget", null, table({
    id: "memory", rows: memory, key: (row) => row.instance, pageSize: 8,
    columns: [
      memory.length > 1 && textColumn("Instance", (row) => row.instance),
      integerColumn("Budget", (row) => row.maxBytes, bytes),
      { title: "Used", kind: "number", cell: (row) => meter(share(row), "info"), sort: share },
      ...Object.entries(MEMORY_USES).map(([use, title]) =>
        integerColumn(title, (/** @type {Api.Memory} */ row) => row.usedBytes[use], bytes)),
    ],
  }));
}

/** @param {Api.Store} store */
function parametersOf({ kind }) {
  return ["key", "reverse", "instance", ...(kind === "keyValue" ? ["prefix", "from", "to"] : ["fromTime", "toTime"])];
}

/** Changes that remove the position of the current page from the URL. */
function firstPage() {
  const names = Object.keys(route().query).filter((name) => name.startsWith(NEXT));
  return Object.fromEntries([...names, "row"].map((name) => [name, null]));
}

/**
 * @param {Api.Store} store
 * @param {() => void} again
 */
function lookupForm(store, again) {
  const { form, apply } = queryForm(parametersOf(store));
  const onsubmit = submitting(() => {
    apply(firstPage());
    again();
  });
  const time = { placeholder: TIME_EXAMPLE };
  return h("form.card.search-form", { onsubmit, role: "search" }, h("div.fields", null,
    form.input("key", "Key", { "placeholder": store.keyType, "data-search": true }),
    store.kind === "keyValue"
      ? [form.input("prefix", "Or a prefix"), form.input("from", "Or keys from"), form.input("to", "To")]
      : [form.input("fromTime", "From (UTC)", time), form.input("toTime", "To (UTC)", time)],
    form.select("reverse", "Order", [["", "Ascending"], ["true", "Descending"]]),
    store.owners.length > 1 && form.select("instance", "Instance", [["", "Any"], ...store.owners.map(
      (owner) => /** @type {[string, string]} */ ([owner.instance, owner.address ?? owner.instance]))]),
    h("button.button.primary", { type: "submit" }, icon("search"), "Look up")));
}

/** @param {Api.Store} store */
function requestOf(store) {
  const { query } = route();
  const given = parametersOf(store).filter((name) => name in query)
    .map((name) => [name, name.endsWith("Time") ? epochTime(query[name]) : query[name]]);
  const next = Object.keys(query).filter((name) => name.startsWith(NEXT))
    .map((name) => [name.slice(NEXT.length), query[name]]);
  return { ...Object.fromEntries([...given, ...next]), limit: PAGE_SIZE };
}

/** @param {Api.Row} row */
function rowId({ key, start, end, timestamp: time }) {
  return `${start ?? time ?? ""}/${end ?? ""}/${key}`;
}

/** @param {Api.Row} row */
function rowPanel(row) {
  return panel("Entry", "row",
    facts({
      "Start": row.start != null && `${timestamp(row.start)} UTC`,
      "End": row.end != null && `${timestamp(row.end)} UTC`,
      "Timestamp": row.timestamp != null && `${timestamp(row.timestamp)} UTC`,
    }),
    textBlock("Key", row.key), textBlock("Value", row.value, row.truncated && marker("truncated")));
}

/**
 * @param {Api.Store} store
 * @param {Api.Rows} page
 */
function rowCard(store, { rows, next, complete, source, instance }) {
  const { query } = route();
  const open = (/** @type {Api.Row} */ row) => hrefWith({ row: rowId(row) });
  const selected = rows.find((row) => rowId(row) === query.row);
  const isLater = Object.keys(query).some((name) => name.startsWith(NEXT));
  const following = next && Object.fromEntries(Object.entries(next).map(([name, value]) => [NEXT + name, value]));
  const owner = store.owners.find((one) => one.instance === instance);
  const origin = source === "changelog" ? "From the checkpoint and the changelog" : owner
    ? [owner.local ? "From this instance" : ["From ", text(owner.address ?? owner.instance)],
      store.owners.length > 1 && [", partitions ", commaList(owner.partitions, String, 8)]] : null;
  const expiry = store.retentionMs != null && "Entries expire after the store's retention of "
    + `${duration(store.retentionMs)} in event time. Older results are only in the output topics.`;
  return [
    !complete && banner("warning", "Other instances have further partitions of this store. Choose one to scan it."),
    h("div.split", null, card(plural(rows.length, "entry", "entries"), muted(origin), table({
      id: "entries", rows, key: rowId, stacks: true,
      rowProps: (row) => selectable(open(row), row === selected),
      columns: [
        { title: "Key", kind: "names", cell: (row) => h("a", { href: open(row) }, inlineText(row.key)) },
        rows.some((row) => row.start != null) && { title: "Start (UTC)", cell: (row) => dateTime(row.start) },
        !selected && rows.some((row) => row.end != null) && { title: "End", cell: (row) => dateTime(row.end) },
        { title: "Value", kind: "wide", cell: (row) => [row.truncated && marker("truncated"), inlineText(row.value)] },
        !selected && { title: "Timestamp (UTC)", cell: (row) => muted(timestamp(row.timestamp)) },
      ],
      empty: empty("search", "No entries",
        ["key" in query ? "Nothing is stored for this key. " : "This range is empty. ", expiry]),
    }), rows.length > 0 && expiry && h("footer.note", null, expiry),
    (isLater || following) && h("footer.row.padded", null,
      isLater && h("a.button", { href: hrefWith(firstPage()) }, "First page"),
      following && h("a.button", { href: hrefWith({ ...firstPage(), ...following }) }, "Next page"))),
    selected && rowPanel(selected)),
  ];
}

/**
 * @param {string} application
 * @param {Api.Store} store
 */
function lookup(application, store) {
  /** @type {import("../core/resource.js").Resource<Api.Rows>} */
  const rows = poll(["apps", application, "stores", store.name], requestOf(store), ONCE);
  return [
    restoreCard(store),
    lookupForm(store, () => rows.refresh()),
    rows.isCurrent ? loaded(rows, (page) => rowCard(store, page)) : skeleton(),
  ];
}

/**
 * @param {string} [application]
 * @param {string} [storeName]
 */
export function stateScreen(application, storeName) {
  return applicationScreen(SCREEN, application, (name) => loaded(poll(["apps", name, "stores"]), (list) => {
    const store = /** @type {Api.Stores} */ (list).stores.find((one) => one.name === storeName);
    return [
      coverageNote(list.coverage),
      card(null, null, storeTable(list)),
      storeName == null && memoryCard(list),
      store ? lookup(name, store) : list.stores.length > 0 && card(null, null, storeName == null
        ? empty("search", "Choose a store", "Then look up a key, a range of keys or the windows of a period.")
        : empty("search", "No such store", ["This application has no store named ", text(storeName), "."])),
    ];
  }));
}
