// Sends dead letters back to their groups or gives them up, after a preview.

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

/** @typedef {import("../core/dom.js").Child} Child */

/** @param {Api.Redrive} result */
function redriveOutcome({ executed, complete, redriven, already, held, targets, heldLetters, warnings }) {
  return [
    executed ? banner("good", `${plural(redriven, "record was", "records were")} redriven.`)
      : h("h3", null, "Preview. Nothing has been sent yet."),
    !complete && banner("warning", executed ? "The time for one request ran out. Continue to redrive the rest."
      : "The preview did not reach the end of the topic, so these counts are lower bounds."),
    card(null, null, stats(
      { label: executed ? "Sent" : "To send", value: count(redriven) },
      { label: "Sent or discarded before", value: count(already) },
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

/** @param {Api.Discard} result */
function discardOutcome({ executed, discarded, sessions, kept, warnings }) {
  return [
    executed ? banner("good", `${plural(discarded, "record was", "records were")} discarded.`)
      : h("h3", null, "Preview. Nothing has been discarded yet."),
    card(null, null, stats(
      { label: executed ? "Given up" : "To give up", value: count(discarded) },
      { label: "Quarantines to end", value: count(sessions) },
      { label: "Kept in quarantine", value: count(kept), tone: big(kept) > 0n && "warning" })),
    banners("warning", warnings),
  ];
}

/**
 * By the names of their routes. `done` is also the member of the response that counts the records.
 * @type {Record<string, {verb: string, done: string, purpose: string, outcome: (result: any) => Child}>}
 */
const REPAIRS = {
  redrive: {
    verb: "Redrive", done: "redriven", outcome: redriveOutcome,
    purpose: "Pending dead letters go back to the group that failed. The application can keep running.",
  },
  discard: {
    verb: "Discard", done: "discarded", outcome: discardOutcome,
    purpose: "A discarded record stays in the dead-letter topic, but no redrive sends it. This cannot be undone.",
  },
};

/**
 * The controls that select dead letters by their failure.
 * @param {Form} form
 * @param {Api.Reason[]} reasons
 */
export function failureFields(form, reasons) {
  const messages = reasons.flatMap((row) => row.messages.map((one) => one.errorMessage));
  const classes = reasons.flatMap((row) => row.errors.map((one) => one.errorClass ?? ""));
  const errors = [...new Set([...messages, ...classes])].filter((one) => one && one !== "other");
  return [
    form.select("reason", "Reason", [["", "Any"], ...reasons.map((row) => row.reason).filter(Boolean)]),
    form.select("error", "Error", [["", "Any"], ...errors]),
  ];
}

/**
 * The dialog that the URL names, if any: `redrive` or `discard`, or with `-one` for the letter whose details are open.
 * @param {Api.Letters} letters
 */
export function repairDialog({ topic, reasons }) {
  const { query } = route();
  const [name, isOne] = query.dialog?.split("-") ?? [];
  if (!Object.hasOwn(REPAIRS, name) || (isOne && !query.record)) return null;
  const { verb, done, purpose, outcome } = REPAIRS[name];
  /** @type {Action<any>} */
  const action = keep(query.dialog, () => new Action());
  const form = keep("repair form",
    () => new Form({ reason: query.reason, error: query.error, session: query.session }));
  const [partition, offset = ""] = isOne ? query.record.split(":") : [];
  const selection = isOne ? { partition, offset }
    : Object.fromEntries(Object.entries(form.values).filter(([, value]) => value));
  // A preview counts only for the values that it was made with.
  const values = JSON.stringify([topic, selection]);
  const result = action.result?.values === values ? action.result : null;
  const run = (/** @type {boolean} */ execute) => action.run(async () => {
    const response = await post(["dead-letters", topic, name], { ...selection, execute });
    if (execute) refreshAll();
    return { complete: true, ...response, values };
  });
  const isDone = result?.complete && (result.executed || big(result[done]) === 0n);
  const label = result?.executed ? "Continue"
    : result?.complete ? `${verb} ${plural(result[done], "record")}${isOne ? "" : " and any newer"}`
    : `${verb} all`;
  const step = !result ? { label: "Preview", writes: false, run: () => run(false) }
    : isDone ? null : { label, writes: true, run: () => run(true) };
  const title = text(`${verb} ${isOne ? `offset ${offset} of partition ${partition}` : "dead letters"} in ${topic}`);
  return dialog({ title, action, step },
    h("p.muted", null, purpose),
    !isOne && h("div.fields", null, failureFields(form, reasons),
      form.input("session", "Session", { placeholder: "Any" })),
    result && outcome(result),
    step?.writes && !isOne && !result.executed &&
      h("p.muted", null, `Matching dead letters that arrive after this preview are ${done} as well.`));
}
