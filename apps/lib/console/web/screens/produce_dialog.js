// Writes one record.

import { Action } from "../core/action.js";
import { ApiError, post } from "../core/api.js";
import { h } from "../core/dom.js";
import { keep } from "../core/view.js";
import { dialog } from "../widgets/dialog.js";
import { Form } from "../widgets/form.js";
import { recordLink } from "../widgets/links.js";
import { banner } from "../widgets/parts.js";
import { text } from "../widgets/text.js";
import { NUMBER_FORMATS } from "./record_search.js";

/** @type {import("../widgets/form.js").Choice[]} */
const FORMATS = [["text", "Text"], ["json", "JSON"], ["schema", "JSON, by the schema"], ["hex", "Hex"],
  ...NUMBER_FORMATS, ["null", "Null"]];

/**
 * @param {string} format
 * @param {string} typed
 */
function field(format, typed) {
  return format === "null" ? null : { format, text: format === "hex" ? typed.replace(/\s/g, "") : typed };
}

/** @param {string} line */
function header(line) {
  const found = /^([^=]*)=(.*)$/s.exec(line);
  if (!found) throw new ApiError(`The header \`${line}\` has no value. Write it as \`name=value\`.`, 400);
  return { name: found[1], value: found[2] };
}

/** @param {Record<string, string>} values */
function requestOf({ key = "", keyFormat, value = "", format, headers = "", partition = "" }) {
  if (!/^\d*$/.test(partition.trim())) throw new ApiError("The partition must be a number.", 400);
  return {
    key: key === "" ? null : field(keyFormat, key),
    value: field(format, value),
    headers: headers.split("\n").filter((line) => line.trim()).map(header),
    ...(partition.trim() && { partition: Number(partition) }),
  };
}

/** @param {string} topic */
export function produceDialog(topic) {
  /** @type {Action<Api.Produced>} */
  const action = keep(`produce ${topic}`, () => new Action());
  const form = keep(`produce form ${topic}`, () =>
    new Form({ keyFormat: "text", format: "text" }, () => action.clear()));
  const run = () => action.run(() => post(["topics", topic, "records"], requestOf(form.values)));
  const step = action.result ? null : { label: "Produce", writes: true, run };
  return dialog({ title: ["Produce a record to ", text(topic)], action, step },
    h("div.fields", null,
      form.input("key", "Key", { placeholder: "Null", disabled: form.values.keyFormat === "null" }),
      form.select("keyFormat", "Key format", FORMATS)),
    form.textarea("value", "Value", { rows: 6, disabled: form.values.format === "null" }),
    h("div.fields", null,
      form.select("format", "Value format", FORMATS),
      form.input("partition", "Partition", { placeholder: "By the key's hash", inputmode: "numeric" })),
    form.textarea("headers", "Headers", { rows: 2, placeholder: "name=value, one on each line" }),
    action.result && banner("good", "Written to ", recordLink(action.result), "."));
}
