// Sends dead letters back to their groups, after a preview.

import { Action } from "../core/action.js";
import { post } from "../core/api.js";
import { h } from "../core/dom.js";
import { big, count, plural } from "../core/format.js";
import { refreshAll } from "../core/resource.js";
import { route } from "../core/router.js";
import { keep } from "../core/view.js";
import { dialog } from "../widgets/dialog.js";
import { Form } from "../widgets/form.js";
import { banner, banners, card, stats } from "../widgets/parts.js";
import { sessionName } from "../widgets/payload.js";
import { integerColumn, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";
import { recordId } from "./record_panel.js";

/** @param {Api.Redrive} result */
function outcome({ executed, complete, redriven, already, held, targets, heldLetters, warnings }) {
  return [
    executed ? banner("good", `${plural(redriven, "record was", "records were")} redriven.`)
      : h("h3", null, "Preview. Nothing has been sent yet."),
    !executed && big(redriven) > 0n &&
      h("p.muted", null, "Matching dead letters that arrive after this preview are redriven as well."),
    !complete && banner("warning", executed ? "The time for one request ran out. Continue to redrive the rest."
      : "The preview did not reach the end of the topic, so these counts are lower bounds."),
    card(null, null, stats(
      { label: executed ? "Sent" : "To send", value: count(redriven) },
      { label: "Sent before", value: count(already) },
      { label: "Held back", value: count(held), tone: big(held) > 0n && "warning" })),
    targets.length > 0 && card(null, null, table({
      id: "targets", rows: targets, key: (row) => row.topic, pageSize: 5,
      columns: [textColumn("Destination", (row) => row.topic), integerColumn("Records", (row) => row.records)],
    })),
    heldLetters.length > 0 && card(null, null, table({
      id: "held", rows: heldLetters, key: recordId, pageSize: 5,
      columns: [
        { title: "Held back", cell: (row) => `Partition ${row.partition}, offset ${count(row.offset)}` },
        { title: "Session", kind: "names", cell: (row) => sessionName(row.session) },
        { title: "Why", kind: "wrap", cell: (row) => sentence(row.why) },
      ],
    })),
    banners("info", warnings),
  ];
}

/** @param {Api.Letters} letters */
export function redriveDialog({ topic, reasons }) {
  /** @type {Action<Api.Redrive & {values: string}>} */
  const action = keep("redrive", () => new Action());
  const { query } = route();
  const form = keep("redrive form", () => new Form({ reason: query.reason, session: query.session }));
  const { reason, session } = form.values;
  // A preview counts only for the values that it was made with.
  const values = JSON.stringify(form.values);
  const result = action.result?.values === values ? action.result : null;
  const run = (/** @type {boolean} */ execute) => action.run(async () => {
    const body = { ...(reason && { reason }), ...(session && { session }), execute };
    const response = await post(["dead-letters", topic, "redrive"], body);
    if (execute) refreshAll();
    return { ...response, values };
  });
  const isDone = result?.complete && (result.executed || big(result.redriven) === 0n);
  const label = result?.executed ? "Continue"
    : result?.complete ? `Redrive ${plural(result.redriven, "record")} and any newer`
    : "Redrive all";
  const step = !result ? { label: "Preview", writes: false, run: () => run(false) }
    : isDone ? null : { label, writes: true, run: () => run(true) };
  return dialog({ title: ["Redrive ", text(topic)], action, step },
    h("p.muted", null, "Pending dead letters go back to the group that failed. The application can keep running."),
    h("div.fields", null,
      form.select("reason", "Reason", [["", "Any"], ...reasons.map((row) => row.reason).filter(Boolean)]),
      form.input("session", "Session", { placeholder: "Any" })),
    result && outcome(result));
}
