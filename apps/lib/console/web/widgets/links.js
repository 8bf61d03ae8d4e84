// Links to the objects that screens mention.

import { h } from "../core/dom.js";
import { href } from "../core/router.js";
import { SERVER_PAGE_SIZE } from "./table.js";
import { text } from "./text.js";

/**
 * @param {string} target
 * @param {string} label
 */
export function link(target, label) {
  return h("a", { href: target }, text(label));
}

/** @param {string} topic */
export function topicLink(topic) {
  return link(href(["topics", topic]), topic);
}

/** @param {string} group */
export function groupLink(group) {
  return link(href(["groups", group]), group);
}

/**
 * The page of the topic that has the partition, which is highlighted.
 * @param {Api.TopicPartition} where
 */
export function partitionHref({ topic, partition }) {
  const page = Math.floor(partition / SERVER_PAGE_SIZE) + 1;
  return href(["topics", topic], { partition, "partitions.page": page > 1 && page });
}

/** @param {Api.TopicPartition} where */
export function partitionName({ topic, partition }) {
  return `${topic}-${partition}`;
}

/** @param {Api.TopicPartition} where */
export function partitionLink(where) {
  return link(partitionHref(where), partitionName(where));
}

/**
 * The records of a partition from an offset on.
 * @param {Api.TopicPartition} where
 * @param {string} offset
 */
export function recordsHref({ topic, partition }, offset) {
  return href(["records", topic], { partition, start: "offset", at: offset });
}

/**
 * @param {Api.TopicPartition & {offset: string}} record
 * @param {string} [label]
 */
export function recordLink(record, label = `${partitionName(record)} at offset ${record.offset}`) {
  return link(`${recordsHref(record, record.offset)}&record=${record.partition}:${record.offset}`, label);
}

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => import("../core/dom.js").Child} show
 * @param {number} [shownMax]
 * @param {number} [total]
 */
export function commaList(items, show, shownMax = 3, total = items.length) {
  const shown = items.slice(0, shownMax);
  return [
    shown.map((item, index) => [index > 0 && ", ", show(item)]),
    total > shown.length && h("span.muted", null, ` and ${total - shown.length} more`),
  ];
}
