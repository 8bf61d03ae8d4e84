// The nodes of the cluster, their disks, and the partitions that lack replicas.

import { h } from "../core/dom.js";
import { ABSENT, bytes, count } from "../core/format.js";
import { poll } from "../core/resource.js";
import { commaList, partitionLink, partitionName } from "../widgets/links.js";
import { loaded } from "../widgets/loaded.js";
import { badge, banners, card, heading, meter, muted, stateBadge, stats, toned } from "../widgets/parts.js";
import { integerColumn, serverPage, table, textColumn } from "../widgets/table.js";
import { sentence, text } from "../widgets/text.js";

/** @returns {import("../widgets/table.js").Column<Api.Replicas>[]} */
export function replicaColumns() {
  const replicas = (/** @type {Api.Replicas} */ row) =>
    commaList(row.replicas, (node) => toned(!row.isr.includes(node) && "critical", node), 9);
  return [
    textColumn("State", (row) => row.state, stateBadge),
    { title: "Leader", cell: (row) => row.leader ?? toned("critical", "None"), sort: (row) => row.leader },
    { title: "Replicas", cell: replicas },
    { title: "In sync", cell: (row) => row.isr.join(", ") || toned("critical", "None") },
  ];
}

/** @param {Api.Cluster} cluster */
function nodeTable({ nodes, controller }) {
  return table({
    id: "nodes", rows: nodes, key: (node) => node.id,
    columns: [
      { title: "Node", cell: (node) => h("strong", null, node.id), sort: (node) => node.id },
      textColumn("State", (node) => node.state, stateBadge),
      { title: "Address", cell: (node) => (node.address ? text(node.address) : muted("Data directory")) },
      { title: "Role", cell: (node) => (node.id === controller ? badge("info", "Controller") : node.role ?? ABSENT) },
      nodes.some((node) => node.rack) && textColumn("Rack", (node) => node.rack ?? ABSENT),
      integerColumn("Leaders", (node) => node.leaders),
      integerColumn("Replicas", (node) => node.replicas),
      integerColumn("Metadata lag", (node) => node.metadataLag),
      nodes.some((node) => node.problems.length > 0) &&
        { title: "Problems", kind: "wrap", cell: (node) => node.problems.map((one) => h("p", null, sentence(one))) },
    ],
  });
}

/** @param {Api.Cluster} cluster */
function diskCard({ nodes }) {
  const rows = nodes.flatMap((node) => (node.disks ?? []).map((disk) => ({ ...disk, node: node.id })));
  const used = (/** @type {Api.Disk} */ disk) =>
    (Number(disk.totalBytes) > 0 && disk.usableBytes ? 1 - Number(disk.usableBytes) / Number(disk.totalBytes) : null);
  return rows.length > 0 && card("Disks", null, table({
    id: "disks", rows, key: (disk) => `${disk.node} ${disk.path}`,
    columns: [
      { title: "Node", cell: (disk) => h("strong", null, disk.node), sort: (disk) => disk.node },
      textColumn("Path", (disk) => disk.path),
      integerColumn("Log", (disk) => disk.logBytes, bytes),
      integerColumn("Free", (disk) => disk.usableBytes, bytes),
      integerColumn("Capacity", (disk) => disk.totalBytes, bytes),
      { title: "Used", kind: "number", cell: (disk) => meter(used(disk)), sort: used },
      rows.some((disk) => disk.error) && { title: "Error", kind: "wrap", cell: (disk) => sentence(disk.error ?? "") },
    ],
  }));
}

/** @param {Api.Cluster} cluster */
function clusterDetails(cluster) {
  /** @type {(label: string, value: number, tone: "warning" | "critical") => import("../widgets/parts.js").Stat} */
  const alarm = (label, value, tone) => ({ label, value: count(value), tone: value > 0 && tone });
  return [
    banners("critical", cluster.problems),
    banners("warning", cluster.warnings),
    card(null, null, stats(
      { label: "Nodes", value: count(cluster.nodes.length) },
      { label: "Partitions", value: count(cluster.partitions), note: "Including internal topics" },
      alarm("Offline", cluster.offline, "critical"),
      alarm("Under min ISR", cluster.underMinIsr, "critical"),
      alarm("Under-replicated", cluster.underReplicated, "warning"))),
    card(null, null, nodeTable(cluster)),
    cluster.total > 0 && card("Affected partitions", muted("Worst first"), table({
      id: "affected", rows: cluster.affectedPartitions, total: cluster.total, key: partitionName,
      columns: [
        { title: "Partition", cell: partitionLink, sort: partitionName },
        ...replicaColumns(),
        { title: "Eligible leaders", cell: (row) => row.elr.join(", ") || ABSENT },
        integerColumn("Min ISR", (row) => row.minIsr),
      ],
    })),
    diskCard(cluster),
  ];
}

export function nodesScreen() {
  /** @type {import("../core/resource.js").Resource<Api.Cluster>} */
  const cluster = poll(["cluster"], serverPage("affected"));
  const id = cluster.data?.clusterId;
  return [heading("Nodes", id && ["Cluster ", text(id)]), loaded(cluster, clusterDetails)];
}
