// Places the operators of a topology. Each sub-topology is a box that flows downwards, the boxes stand side by side,
// and a topic that joins two of them is a line through the gaps. Sizes do not depend on live data, so nothing moves.

/**
 * @typedef {{x: number, y: number}} Point
 * @typedef {Point & {width: number, height: number}} Rectangle
 * @typedef {{points: Point[], isTopic: boolean}} Edge
 * @typedef {Rectangle & {id: number | null}} Box
 * @typedef {{width: number, height: number, boxes: Box[], nodes: Map<string, Rectangle>, edges: Edge[]}} Layout
 */

const NODE = { width: 216, height: 50, storeHeight: 21 };
const BOX = { padding: 14, header: 40, gap: 30 };
const RANK_GAP = 24;
/** Lines between boxes take turns among this many parallel tracks. */
const TRACKS = 3;
const TRACK_GAP = 6;

/** @param {Api.Operator} node */
export function storesOf(node) {
  return [...new Set([...node.stores, ...node.readStores])];
}

/**
 * The length of the longest path from a source to each node.
 * @param {Api.Operator[]} nodes
 */
function depthsOf(nodes) {
  const depths = new Map(nodes.map((node) => [node.name, 0]));
  for (let round = 0, changed = true; changed && round < nodes.length; round++) {
    changed = false;
    for (const node of nodes) {
      const depth = (depths.get(node.name) ?? 0) + 1;
      for (const child of node.children.filter((name) => (depths.get(name) ?? Infinity) < depth)) {
        depths.set(child, depth);
        changed = true;
      }
    }
  }
  return depths;
}

/**
 * Lays out one box, and reserves a way to its bottom for each node in `leaving`.
 * @param {any} dagre
 * @param {Api.Operator[]} nodes
 * @param {Set<Api.Operator>} leaving
 * @param {Point} origin
 */
function layOutBox(dagre, nodes, leaving, origin) {
  const graph = new dagre.graphlib.Graph().setGraph({ ranksep: RANK_GAP, nodesep: 14, edgesep: 14 });
  const depths = depthsOf(nodes);
  const depth = (/** @type {string} */ name) => depths.get(name) ?? 0;
  const bottom = Math.max(...depths.values());
  for (const node of nodes) {
    const id = `node ${node.name}`;
    graph.setNode(id, { width: NODE.width, height: NODE.height + storesOf(node).length * NODE.storeHeight });
    for (const child of node.children.filter((name) => depths.has(name))) {
      graph.setEdge(id, `node ${child}`, { minlen: Math.max(1, depth(child) - depth(node.name)) });
    }
    if (leaving.has(node) && depth(node.name) < bottom) {
      graph.setNode(`exit ${node.name}`, { width: 1, height: 1 });
      graph.setEdge(id, `exit ${node.name}`, { minlen: bottom - depth(node.name) });
    }
  }
  dagre.layout(graph);
  const shift = (/** @type {Point} */ { x, y }) => ({ x: x + origin.x + BOX.padding, y: y + origin.y + BOX.header });
  /** @type {(id: string, side: number) => Point} */
  const port = (id, side) => shift({ x: graph.node(id).x, y: graph.node(id).y + (side * graph.node(id).height) / 2 });
  /** @type {(from: string, to: string) => Point[]} */
  const way = (from, to) => [port(from, 1), ...graph.edge(from, to).points.slice(1, -1).map(shift), port(to, -1)];
  return {
    width: graph.graph().width + 2 * BOX.padding,
    height: graph.graph().height + BOX.header + BOX.padding,
    placed: nodes.map((node) => {
      const id = `node ${node.name}`;
      const { width, height } = graph.node(id);
      const top = port(id, -1);
      return {
        node,
        rectangle: { x: top.x - width / 2, y: top.y, width, height },
        ways: node.children.filter((name) => depths.has(name)).map((child) => way(id, `node ${child}`)),
        exit: graph.hasNode(`exit ${node.name}`) ? way(id, `exit ${node.name}`) : [port(id, 1)],
      };
    }),
  };
}

/**
 * Replaces each slanted step by a vertical, a horizontal and a vertical one.
 * @param {Point[]} points
 */
function squared(points) {
  return points.flatMap((point, index) => {
    const before = points[index - 1];
    if (!before || Math.abs(before.x - point.x) < 1) return [point];
    const y = index === points.length - 1 ? before.y : index === 1 ? point.y : (before.y + point.y) / 2;
    return [{ x: before.x, y }, { x: point.x, y }, point];
  });
}

/**
 * The line from a sink, below the boxes in between and up the gap before the source's box.
 * @param {{exit: Point[], box: number}} sink
 * @param {{rectangle: Rectangle, box: number}} source
 * @param {Box[]} boxes
 * @param {number} track
 */
function topicLine(sink, source, boxes, track) {
  const passed = boxes.slice(Math.min(sink.box, source.box), Math.max(sink.box + 1, source.box));
  const below = Math.max(...passed.map((box) => box.y + box.height)) + 10 + track * TRACK_GAP;
  const beside = boxes[source.box].x - BOX.gap / 2 + (track % 2 ? 1 : -1) * Math.ceil(track / 2) * TRACK_GAP;
  const { x, y, width, height } = source.rectangle;
  const isFirst = x - boxes[source.box].x <= BOX.padding + NODE.width / 2 + 8;
  const entry = isFirst ? [{ x: beside, y: y + height / 2 }, { x, y: y + height / 2 }]
    : [{ x: beside, y: y - 9 }, { x: x + width / 2, y: y - 9 }, { x: x + width / 2, y }];
  const last = sink.exit[sink.exit.length - 1];
  return [...squared(sink.exit), { x: last.x, y: below }, { x: beside, y: below }, ...entry];
}

/**
 * @param {any} dagre
 * @param {Api.Operator[]} operators
 * @returns {Layout}
 */
export function layOut(dagre, operators) {
  const sources = operators.filter((node) => node.kind === "source" || node.kind === "global");
  const links = operators.filter((node) => !sources.includes(node)).flatMap((from) =>
    sources.filter((to) => to.topics.some((topic) => from.topics.includes(topic))).map((to) => ({ from, to })));
  const leaving = new Set(links.map(({ from }) => from));
  const ids = [...new Set(operators.map((node) => node.subTopology))].sort((a, b) => (a ?? Infinity) - (b ?? Infinity));
  /** @type {Box[]} */
  const boxes = [];
  let x = links.some(({ to }) => to.subTopology === ids[0]) ? BOX.gap : 1;
  const placed = new Map(ids.flatMap((id, box) => {
    const content = layOutBox(dagre, operators.filter((node) => node.subTopology === id), leaving, { x, y: 1 });
    boxes.push({ id, x, y: 1, width: content.width, height: content.height });
    x += content.width + BOX.gap;
    return content.placed.map((one) => [one.node, { ...one, box }]);
  }));
  const all = [...placed.values()];
  const edges = all.flatMap(({ ways }) => ways.map((points) => ({ points: squared(points), isTopic: false })));
  for (const [index, { from, to }] of links.entries()) {
    const [sink, source] = [placed.get(from), placed.get(to)];
    if (sink && source) edges.push({ points: topicLine(sink, source, boxes, index % TRACKS), isTopic: true });
  }
  const lowest = edges.flatMap(({ points }) => points.map(({ y }) => y));
  return {
    width: x - BOX.gap + 1,
    height: Math.max(0, ...boxes.map((box) => box.height), ...lowest) + 4,
    boxes,
    nodes: new Map(all.map(({ node, rectangle }) => [node.name, rectangle])),
    edges,
  };
}
