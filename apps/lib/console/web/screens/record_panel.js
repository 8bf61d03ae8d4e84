// One whole record, and its resending.

import { Action } from "../core/action.js";
import { post } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, plural, timestamp } from "../core/format.js";
import { ONCE, poll, serverInfo } from "../core/resource.js";
import { keep } from "../core/view.js";
import { dialog, dialogButton, isOpen } from "../widgets/dialog.js";
import { recordLink } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { banner, facts, muted, panel } from "../widgets/parts.js";
import { fieldBlock, inlineText, marker } from "../widgets/payload.js";
import { text } from "../widgets/text.js";

/**
 * Names a record in the URL.
 * @param {{partition: number, offset: string}} record
 */
export function recordId({ partition, offset }) {
  return `${partition}:${offset}`;
}

/** @param {Api.LogRecord} record */
function headerList({ headers, headersOmitted }) {
  const value = (/** @type {Api.Field | null} */ field) => (field?.text
    ? [field.format === "hex" && marker("hex"), field.truncated && marker("truncated"), text(field.text)]
    : inlineText(field && ""));
  return h("section", { "data-part": "Headers" }, h("h3", null, "Headers"),
    headers.length === 0 ? muted("None") : h("dl.headers", null, headers.map((header) =>
      [h("dt", null, header.name ? text(header.name) : marker("empty")), h("dd", null, value(header.value))])),
    Number(headersOmitted) > 0 && muted(`${plural(headersOmitted, "more header")} not shown`));
}

/**
 * The key, value and headers of a record.
 * @param {Api.LogRecord} record
 */
export function recordParts(record) {
  return [fieldBlock("Key", record.key), fieldBlock("Value", record.value), headerList(record)];
}

/**
 * @param {string} topic
 * @param {string} id
 * @param {import("../core/router.js").Query} [query]
 * @returns {import("../core/resource.js").Resource<Api.LogRecord>}
 */
export function readRecord(topic, id, query) {
  return poll(["topics", topic, "records", ...id.split(":", 2)], query, ONCE);
}

/**
 * @param {string} topic
 * @param {Api.LogRecord} record
 */
function resendDialog(topic, { partition, offset }) {
  /** @type {Action<Api.Produced>} */
  const action = keep("resend", () => new Action());
  const run = () => action.run(() => post(["topics", topic, "records"], { resend: { partition, offset } }));
  const step = action.result ? null : { label: "Resend", writes: true, run };
  return dialog({ title: "Resend this record", action, step },
    action.result ? banner("good", "Written to ", recordLink(action.result), ".")
      : h("p", null, `This appends a copy of offset ${count(offset)} to partition ${partition} of `, text(topic),
        ", with the same key, value and headers and the current time. Consumers process it again."));
}

/**
 * @param {string} topic
 * @param {Record<string, string>} query
 */
export function recordPanel(topic, { record: id, format, keyFormat, isolation }) {
  return panel("Record", "record", loaded(readRecord(topic, id, { format, keyFormat, isolation }), (record) => [
    facts({
      "Partition": record.partition,
      "Offset": count(record.offset),
      "Timestamp": `${timestamp(record.timestamp)} UTC`,
    }),
    recordParts(record),
    !serverInfo().data?.results && h("div.row", null, dialogButton("resend", "redo", "Resend")),
    isOpen("resend") && resendDialog(topic, record),
  ]));
}
