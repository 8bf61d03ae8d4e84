// The subjects of the schema registry and their versions.

import { h } from "../core/dom.js";
import { ONCE, SLOWLY, poll } from "../core/resource.js";
import { href, hrefWith, route } from "../core/router.js";
import { commaList, link } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { banner, card, empty, facts, heading } from "../widgets/parts.js";
import { textBlock } from "../widgets/payload.js";
import { integerColumn, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";

/** @type {Record<string, string>} */
const TYPES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

/** @param {Api.Schemas} schemas */
function subjectList({ subjects, complete }) {
  return [
    card(null, null, table({
      id: "subjects", rows: subjects, key: (row) => row.subject, search: (row) => row.subject,
      columns: [
        textColumn("Subject", (row) => row.subject, (name) => link(href(["schemas", name]), name)),
        textColumn("Type", (row) => TYPES[row.schemaType] ?? row.schemaType),
        integerColumn("Latest version", (row) => row.version),
        integerColumn("Schema id", (row) => row.id, String),
      ],
      empty: empty("schemas", "No schemas yet",
        sentence("A subject appears when a serializer registers its schema, or after `weir schema register`.")),
    })),
    !complete && banner("info", "The registry has more subjects than this list. Use the filter to find them."),
  ];
}

/**
 * @param {Api.Subject} subject
 * @param {Api.Schema} schema
 */
function schemaDetails(subject, schema) {
  const reference = (/** @type {Api.Schema["references"][number]} */ one) =>
    link(href(["schemas", one.subject], { version: one.version }), one.name);
  return card(null, null, h("div.stack.padded", null,
    facts({
      "Type": text(TYPES[schema.schemaType] ?? schema.schemaType),
      "Schema id": schema.id,
      "GUID": schema.guid && text(schema.guid),
      "Compatibility": subject.compatibility && text(subject.compatibility),
      "References": schema.references.length > 0 && commaList(schema.references, reference, Infinity),
    }),
    textBlock("Schema", schema.schema)));
}

/**
 * @param {string} name
 * @param {Api.Subject} subject
 */
function subjectDetails(name, subject) {
  const chosen = route().query.version ?? String(subject.versions.at(-1) ?? "latest");
  return [
    h("nav.tabs", { "aria-label": "Versions" }, [...subject.versions].reverse().map((version) =>
      h("a", { "key": version, "href": hrefWith({ version }), "aria-current": `${version}` === chosen && "true" },
        `Version ${version}`))),
    loaded(poll(["schemas", name, "versions", chosen], {}, ONCE), (schema) => schemaDetails(subject, schema)),
  ];
}

/** @param {string} [name] */
export function schemasScreen(name) {
  if (name == null) {
    const contains = route().query["subjects.filter"];
    return [heading("Schemas"), loaded(poll(["schemas"], { contains }, SLOWLY), subjectList)];
  }
  return [heading(text(name)), loaded(poll(["schemas", name], {}, SLOWLY), (subject) => subjectDetails(name, subject))];
}
