// SPDX-License-Identifier: Apache-2.0
// The call graph of an outage, with callers to the left of what they call.

import { h, s } from "./dom.js";
import { keyOf } from "./health_feed.js";
import { nameOf } from "./format.js";
import { address } from "./router.js";

const [WIDTH, HEIGHT, GAP_X, GAP_Y] = [106, 54, 24, 14];
const SOURCES = {
  env: "an environment variable", args: "the command line", config: "a ConfigMap", secret: "a Secret",
  dns: "a DNS lookup", webhook: "an admission webhook", route: "a route", selector: "the selector",
};

// Returns {object, x, y} by key. A node's column is its longest chain of callers, ignoring cycles.
export function layOut(calls) {
  const nodes = new Map(calls.flatMap(({ from, to }) => [from, to]).map((object) => [keyOf(object), { object, callers: [] }]));
  const rows = [];
  const columnOf = (node) => {
    if (node.column === undefined) {
      node.column = -1; // Marks the node as visited, which ends the recursion in a cycle.
      node.column = 1 + Math.max(-1, ...node.callers.map(columnOf));
      rows[node.column] = (rows[node.column] ?? -1) + 1;
      node.x = GAP_X / 2 + node.column * (WIDTH + GAP_X);
      node.y = rows[node.column] * (HEIGHT + GAP_Y);
    }
    return node.column;
  };

  calls.forEach(({ from, to }) => nodes.get(keyOf(to)).callers.push(nodes.get(keyOf(from))));
  nodes.forEach(columnOf);
  return nodes;
}

const describe = ({ from, to, port }) => `${nameOf(from)} → ${nameOf(to)}${port ? `:${port}` : ""}`;

// An edge to any column but the next one runs between the rows, so it crosses no node.
function drawEdge(call, nodes) {
  const [from, to] = [call.from, call.to].map((object) => nodes.get(keyOf(object)));
  const y = to.y + HEIGHT / 2;
  const route = to.column === from.column + 1 ? `h3 L${to.x - 9},${y}` : `h6 v${(HEIGHT + GAP_Y) / 2} H${to.x - 11} V${y}`;

  return s("path", { class: call.problem ? "edge failing" : "edge", d: `M${from.x + WIDTH},${from.y + HEIGHT / 2} ${route} H${to.x - 1} m-5,-4 l5,4 l-5,4` },
    s("title", {}, `${describe(call)}, known from ${SOURCES[call.via] ?? call.via}`));
}

// An affected node opens its incident; any other opens its history.
function drawNode({ object, x, y }, shown, members, open) {
  const { type, name, namespace } = object;
  const own = members.filter(({ workload }) => keyOf(workload) === keyOf(object));
  const incident = own.find(({ end }) => !end) ?? own[0];
  const isChanged = shown.cause && keyOf(shown.cause.object) === keyOf(object);
  const health = incident?.end ? "Recovered" : incident?.symptom;
  const status = incident ? health : isChanged && "Changed";
  const attributes = {
    class: `step${incident && !incident.end ? " failing" : ""}${isChanged ? " culprit" : ""}`,
    title: `${nameOf(object)}${namespace ? ` in ${namespace}` : ""}${status ? `: ${status}` : ""}`,
    "aria-current": keyOf(object) === keyOf(shown.workload) && "true",
    ...(incident ? { type: "button", onclick: () => open({ incident }) } : { href: address("object", { type, name, namespace }) }),
  };

  return s("foreignObject", { x, y, width: WIDTH, height: HEIGHT }, h(incident ? "button" : "a", attributes,
    h("span", {}, h("b", {}, name), namespace && namespace !== shown.workload.namespace && ` ${namespace}`),
    h("span", { class: "quiet" }, type), status && h("span", { class: "symptom" }, status)));
}

// Scrolls a graph that is too wide to the workload of the open incident.
export function revealCurrent(place) {
  const node = place.querySelector("[aria-current]")?.parentNode;
  const scroller = node?.closest(".scroll");

  scroller?.scrollTo(node.x.baseVal.value + (WIDTH - scroller.clientWidth) / 2, 0);
}

// members: all incidents of the same outage.
export function drawGraph(incident, members, open) {
  const { calls } = incident;
  const nodes = layOut(calls);
  const extent = (axis) => Math.max(...[...nodes.values()].map((node) => node[axis]));

  return [
    h("h3", {}, "Call graph"),
    h("div", { class: "scroll" }, s("svg", { width: extent("x") + WIDTH + GAP_X / 2, height: extent("y") + HEIGHT + GAP_Y },
      calls.map((call) => drawEdge(call, nodes)), [...nodes.values()].map((node) => drawNode(node, incident, members, open)))),
    calls.filter(({ problem }) => problem).map((call) => h("p", { class: "removed" }, `${describe(call)}: ${call.problem}`)),
  ];
}
