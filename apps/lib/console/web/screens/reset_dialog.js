// Moves a group's committed offsets, after a preview.

import { Action } from "../core/action.js";
import { ApiError, post } from "../core/api.js";
import { h } from "../core/dom.js";
import { ABSENT, big, count, plural } from "../core/format.js";
import { refreshAll } from "../core/resource.js";
import { keep } from "../core/view.js";
import { dialog } from "../widgets/dialog.js";
import { Form, TIME_EXAMPLE, isoTime } from "../widgets/form.js";
import { partitionName } from "../widgets/links.js";
import { banner, card, muted } from "../widgets/parts.js";
import { integerColumn, table, textColumn } from "../widgets/table.js";
import { text } from "../widgets/text.js";

/** @param {Record<string, string>} values */
function requestOf({ to, offset = "", time = "", topic, partitions = "" }) {
  const numbers = topic ? partitions.split(/[\s,]+/).filter(Boolean) : [];
  if (!numbers.every((number) => /^\d+$/.test(number))) {
    throw new ApiError("Partitions must be numbers, separated by commas.", 400);
  }
  return {
    to,
    ...(to === "offset" && { offset: offset.replace(/[\s,]/g, "") }),
    ...(to === "time" && { time: isoTime(time) }),
    ...(topic && { topics: [topic] }),
    ...(numbers.length > 0 && { partitions: numbers.map(Number) }),
  };
}

/** @param {Api.Reset["offsets"][number]} row */
function effect({ currentOffset, newOffset }) {
  if (currentOffset == null) return ABSENT;
  const distance = big(newOffset) - big(currentOffset);
  if (distance === 0n) return muted("No change");
  return distance < 0n ? `Rereads ${count(-distance)}` : `Skips ${count(distance)}`;
}

/** @param {Api.Reset} result */
function outcome({ executed, offsets }) {
  return [
    executed ? banner("good", `The offsets of ${plural(offsets.length, "partition")} were reset.`)
      : h("h3", null, "Preview. Nothing has changed yet."),
    card(null, null, table({
      id: "reset", rows: offsets, key: partitionName, pageSize: 8,
      columns: [
        textColumn("Partition", partitionName),
        integerColumn(executed ? "Previous offset" : "Current offset", (row) => row.currentOffset),
        integerColumn("New offset", (row) => row.newOffset),
        { title: "Effect", kind: "number", cell: effect },
      ],
    })),
  ];
}

/** @param {Api.Group} group */
export function resetDialog(group) {
  /** @type {Action<Api.Reset & {values: string}>} */
  const action = keep("reset", () => new Action());
  const form = keep("reset form", () => new Form({ to: "earliest" }));
  const { to, topic } = form.values;
  // A preview counts only for the values that it was made with.
  const values = JSON.stringify(form.values);
  const result = action.result?.values === values ? action.result : null;
  const run = (/** @type {boolean} */ execute) => action.run(async () => {
    const response = await post(["groups", group.group, "reset"], { ...requestOf(form.values), execute });
    if (execute) refreshAll();
    return { ...response, values };
  });
  const step = !result ? { label: "Preview", writes: false, run: () => run(false) }
    : result.executed ? null : { label: "Reset offsets", writes: true, run: () => run(true) };
  return dialog({ title: ["Reset the offsets of ", text(group.group)], action, step },
    group.memberCount > 0 &&
      banner("warning", `The group has ${plural(group.memberCount, "member")}. Only an empty group can be reset.`),
    h("div.fields", null,
      form.select("to", "Move to", [["earliest", "The earliest offset"], ["latest", "The latest offset"],
        ["offset", "An offset"], ["time", "A time"]]),
      to === "offset" && form.input("offset", "Offset", { required: true, inputmode: "numeric" }),
      to === "time" && form.input("time", "Time (UTC)", { required: true, placeholder: TIME_EXAMPLE })),
    h("div.fields", null,
      form.select("topic", "Topic", [["", "All topics of the group"], ...group.topics]),
      topic && form.input("partitions", "Partitions", { placeholder: "All, or 0, 1, 2" })),
    result && outcome(result));
}
