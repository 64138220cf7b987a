// SPDX-License-Identifier: Apache-2.0
// The diff of a change: each field with its old and new value. Files are compared line by line.

import { alignLines } from "./side_by_side.js";
import { h } from "./dom.js";
import { value } from "./format.js";

const CONTEXT = 2; // Equal lines around each one that differs.

const isFile = ({ before = "", after = "" }) =>
  typeof before === "string" && typeof after === "string" && [before, after].some((text) => /\n./.test(text));

function drawFile({ before, after }) {
  const pairs = alignLines(before?.split("\n") ?? [], after?.split("\n") ?? []);
  const isShown = (at) => pairs.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(([old, now]) => old !== now);

  return pairs.map(([old, now], at) => (isShown(at)
    ? h("dd", { class: old === now ? "equal" : now === undefined ? "before" : "after" }, now ?? old)
    : (at === 0 || isShown(at - 1)) && h("dd", { class: "equal" }, "…")));
}

function drawValues(field) {
  return ["before", "after"].map((side) => side in field && h("dd", { class: side }, value(field[side], field)));
}

export function fieldTable(fields) {
  return h("dl", { class: "fields" }, fields.map((field) => [h("dt", {}, field.path), isFile(field) ? drawFile(field) : drawValues(field)]));
}
