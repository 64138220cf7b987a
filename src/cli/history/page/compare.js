// SPDX-License-Identifier: Apache-2.0
// Two versions of an object as lines of YAML that stand beside each other: a field has one line,
// whichever side has it.

import { value } from "./words.js";

// What says nothing by itself, or is told elsewhere.
const NOISE = new Set(["managedFields", "resourceVersion", "generation", "selfLink"]);
const APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

// By what elements of a list are known again, the first that all of them have.
const NAMES = ["name", "type", "key", "mountPath", "containerPort", "port", "uid", "ip"];
const LINES_COMPARED = 2000; // Of longer texts, what is between equal beginnings and ends is one piece.

const isTree = (one) => one !== null && typeof one === "object";
const isText = (one) => typeof one === "string" && one.includes("\n");

function nameOfElements(lists) {
  const has = (name) => (one) => isTree(one) && one[name] !== undefined && !isTree(one[name]);
  const isUnique = (list, name) => new Set(list.map((one) => one[name])).size === list.length;

  return NAMES.find((name) => lists.every((list) => list.every(has(name)) && isUnique(list, name)));
}

// [[label, before, after]...]: the parts of two trees that belong together.
function pairs(before, after) {
  if (Array.isArray(before ?? after)) {
    const [old, now] = [before ?? [], after ?? []];
    const name = nameOfElements([old, now]);
    const key = (one, at) => (name === undefined ? at : one[name]);
    const gone = new Map(old.map((one, at) => [key(one, at), one]));
    const there = now.map((one, at) => ["", gone.get(key(one, at)), one]);
    const kept = new Set(now.map(key));

    return [...there, ...old.filter((one, at) => !kept.has(key(one, at))).map((one) => ["", one, undefined])];
  }
  const names = new Set([...Object.keys(after ?? {}), ...Object.keys(before ?? {})]);

  return [...names].filter((name) => !NOISE.has(name) && name !== APPLIED)
    .map((name) => [name, before?.[name], after?.[name]]).filter(([, old, now]) => old !== undefined || now !== undefined);
}

// The longest common lines, for pieces that are short enough; else none.
function common(a, b) {
  const lengths = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));

  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      lengths[i][j] = a[i] === b[j] ? lengths[i + 1][j + 1] + 1 : Math.max(lengths[i + 1][j], lengths[i][j + 1]);
    }
  }
  return lengths;
}

// [[before, after]...] of two texts; undefined where a side lacks the line.
export function alignLines(before, after) {
  const [a, b] = [before, after];
  const found = [];
  const end = [];
  let from = 0;
  let [i, j] = [a.length, b.length];

  while (from < i && from < j && a[from] === b[from]) {
    found.push([a[from], b[from]]);
    from++;
  }
  while (i > from && j > from && a[i - 1] === b[j - 1]) {
    end.unshift([a[--i], b[--j]]);
  }
  const [old, now] = [a.slice(from, i), b.slice(from, j)];
  const lengths = old.length + now.length <= LINES_COMPARED ? common(old, now) : undefined;

  for (i = 0, j = 0; i < old.length || j < now.length;) {
    if (i < old.length && j < now.length && old[i] === now[j]) {
      found.push([old[i++], now[j++]]);
    } else if (j >= now.length || (i < old.length && (!lengths || lengths[i + 1][j] >= lengths[i][j + 1]))) {
      found.push([old[i++], undefined]);
    } else {
      found.push([undefined, now[j++]]);
    }
  }
  return [...found, ...end];
}

class Comparison {
  constructor() {
    this.lines = []; // {before, after}: texts; undefined where a side has no such line.
  }

  add(before, after) {
    this.lines.push({ before, after, isEqual: before === after });
  }

  // The texts of a list's element begin with a dash, which takes the place of two blanks.
  walk(label, before, after, indent, dash) {
    const isThere = [before !== undefined, after !== undefined];
    const margin = " ".repeat(indent) + (dash ? "- " : "");
    const head = label === "" ? margin : `${margin}${label}: `;
    const text = (one, at) => (isThere[at] ? one : undefined);

    if (isText(before) || isText(after)) {
      this.addText(head, before, after, indent + 2);
    } else if (isTree(before) || isTree(after)) {
      this.addTree(label, before, after, indent, dash);
    } else {
      this.add(text(head + value(before), 0), text(head + value(after), 1));
    }
  }

  addText(head, before, after, indent) {
    const lines = (one) => (one === undefined ? [] : String(one).split("\n"));
    const line = (one) => (one === undefined ? undefined : " ".repeat(indent) + one);

    this.add(before === undefined ? undefined : `${head}|`, after === undefined ? undefined : `${head}|`);
    for (const [old, now] of alignLines(lines(before), lines(after))) {
      this.add(line(old), line(now));
    }
  }

  addTree(label, before, after, indent, dash) {
    // A value that became a tree, or a list that became a map: one after the other.
    if (before !== undefined && after !== undefined &&
        (isTree(before) !== isTree(after) || Array.isArray(before) !== Array.isArray(after))) {
      this.walk(label, before, undefined, indent, dash);
      this.walk(label, undefined, after, indent, dash);
      return;
    }
    const parts = pairs(before, after);
    const isList = Array.isArray(before ?? after);
    const empty = isList ? "[]" : "{}";
    const margin = " ".repeat(indent) + (dash ? "- " : "");
    const head = (one) => (one === undefined ? undefined
      : `${margin}${label}${label ? ":" : ""}${parts.length === 0 ? ` ${empty}` : ""}`);

    if (label !== "" || parts.length === 0) {
      this.add(head(before), head(after));
    }
    parts.forEach(([name, old, now], at) => {
      const isFirst = label === "" && dash && at === 0;
      const deeper = label === "" ? indent + (dash && !isFirst ? 2 : 0) : indent + (isList ? 0 : 2);
      this.walk(name, old, now, deeper, isList || isFirst);
    });
  }
}

// The lines of two documents; undefined is none.
export function compare(before, after) {
  const comparison = new Comparison();

  for (const [name, old, now] of pairs(before ?? {}, after ?? {})) {
    comparison.walk(name, old, now, 0, false);
  }
  return comparison.lines;
}
