// SPDX-License-Identifier: Apache-2.0
// Formats times, authors, values and changes for display.

import { h, put } from "./dom.js";

const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
// Strings that need quotes: YAML would parse them differently, or they end in white space.
const QUOTED = /^$|^[\s"'{}[\]&*!|>%@`#,]|^[-?:](\s|$)|: | #|\s$|\n|^(true|false|yes|no|on|off|null|~)$|^[-+.]?\d[\d._]*(e[-+]?\d+)?$/i;
const ACCOUNT = /^system:serviceaccount:([^:]+):([^:]+)$/;
const VALUE_MAX = 120;
const FIELDS_SHOWN = 4;

const two = (number) => String(number).padStart(2, "0");

export function clock(date) {
  return `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
}

export const day = (date) => `${date.getDate()} ${MONTHS[date.getMonth()]}`;

// Shows the time of day, with the date unless it is today. The tooltip has the exact timestamp.
export function time(text, now = new Date()) {
  const date = new Date(text);
  const shown = date.toDateString() === now.toDateString() ? clock(date)
    : date.getFullYear() === now.getFullYear() ? `${day(date)} ${clock(date).slice(0, 5)}`
      : `${day(date)} ${date.getFullYear()}`;

  return h("time", { datetime: text, title: text }, shown);
}

// The author of a change: the controller's name, or else the user's.
export const actor = (who) => who.reactor ?? who.user ?? "";

const AUTHOR_SOURCES = { audit: "Audit event", fieldManager: "Field manager", none: "Unknown", initial: "Existed when the mirror started" };

// Describes how a mirror identified the author; undefined if this is not a mirror.
export const authorSource = (who) => AUTHOR_SOURCES[who.authorSource];

// The author for a narrow column. Service accounts lose their common prefix: name, then namespace.
export function actorCell(who) {
  const [, namespace, name] = ACCOUNT.exec(actor(who)) ?? [];
  const rule = who.webhook ?? who.policy;

  if (rule) {
    return h("span", { class: "who", title: `in a write by ${actor(who)}` }, rule,
      h("span", { class: "quiet" }, who.webhook ? " webhook" : " policy"));
  }
  return h("span", { class: "who", title: actor(who) }, name ?? actor(who),
    namespace && h("span", { class: "quiet" }, ` ${namespace}`));
}

// Formats a name such as "deployment/web".
export const nameOf = (object) => `${object.type}/${object.name}`;

// An object's type and name, with its namespace.
export function objectCell(object) {
  return h("span", { class: "object" }, nameOf(object), object.namespace && h("span", { class: "quiet" }, ` ${object.namespace}`));
}

// The name first, since long lists of workloads share their kind.
export function workloadCell({ type, name, namespace }) {
  return h("span", { title: `${type}/${name} in ${namespace}` }, name, h("span", { class: "quiet" }, ` ${type} · ${namespace}`));
}

export const count = (number, word) => `${number} ${word}${number === 1 ? "" : "s"}`;

export const isService = ({ resource }) => resource === "services";

// Formats a duration, such as "45 s", "3 min 20 s", "2 h 5 min" or "3 d".
export function duration(ms) {
  const seconds = Math.max(0, Math.round(ms / 1000));
  const parts = [[Math.floor(seconds / 86400), "d"], [Math.floor(seconds / 3600) % 24, "h"],
    [Math.floor(seconds / 60) % 60, "min"], [seconds % 60, "s"]];
  const first = parts.findIndex(([number]) => number > 0);

  return first < 0 ? "0 s" : parts.slice(first, first + 2).filter(([number]) => number > 0).map((part) => part.join(" ")).join(" ");
}

// The time since `ms`, and the time until it. updateClocks() fills them in.
export const age = (ms) => h("span", { "data-since": ms });
export const countdown = (ms) => h("b", { "data-until": ms, role: "timer" });

export function updateClocks(now) {
  for (const element of document.querySelectorAll("[data-since], [data-until]")) {
    const { since, until } = element.dataset;
    element.textContent = duration(since ? now - since : until - now);
  }
}

// A command or file with a button that copies it.
export function copyable(text) {
  const shown = h("pre", {}, text);
  const copy = ({ target }) => navigator.clipboard.writeText(text).then(
    () => put(target, "Copied"), () => getSelection().selectAllChildren(shown));

  return h("div", { class: "copyable" }, shown, h("button", { type: "button", onclick: copy }, "Copy"));
}

// Renders [[name, value]...] as a table, omitting undefined values.
export function factTable(facts) {
  return h("dl", { class: "facts" }, facts.filter(([, fact]) => fact !== undefined)
    .map(([name, fact]) => [h("dt", {}, name), h("dd", {}, fact)]));
}

// Formats a value as one line of YAML.
export function value(of, field) {
  if (field?.secret) {
    return of?.bytes === 1 ? "1 byte" : `${of?.bytes} bytes`;
  }
  return typeof of === "string" && !QUOTED.test(of) ? of : JSON.stringify(of);
}

function short(text) {
  return text.length > VALUE_MAX ? `${text.slice(0, VALUE_MAX)}…` : text;
}

// Formats a field change, such as "data.colour blue → red".
function fieldInLine(field) {
  const before = "before" in field && h("span", { class: "before" }, short(value(field.before, field)));
  const after = "after" in field && h("span", { class: "after" }, short(value(field.after, field)));

  return [h("span", { class: "path" }, field.path), " ",
    before, before && after ? " → " : "", after,
    !before ? " added" : !after ? " removed" : ""];
}

// What a change did, for one line of a list.
export function sentence(item) {
  const fields = item.fields ?? [];
  const parts = fields.slice(0, FIELDS_SHOWN).flatMap((field, at) => [at > 0 ? ", " : "", fieldInLine(field)]);

  return [
    item.who.back ? `back to ${item.who.back}${fields.length > 0 ? ": " : ""}` : "",
    fields.length === 0 ? h("span", { class: item.change }, item.change) : parts,
    fields.length > FIELDS_SHOWN ? `, ${fields.length - FIELDS_SHOWN} more` : "",
    item.who.reason ? h("q", {}, item.who.reason) : "",
  ];
}

// For narrow places: only the end of each path, from the name of its variable, port, limit or probe
// on, and images without their registry.
function shorten(field) {
  const named = /\.(?:env\[([^\]]*)\](?:\.value$)?(.*)|((?:ports\[|limits\.|requests\.|\w+Probe\.).*))/.exec(field.path);
  const path = named ? named[3] ?? named[1] + named[2] : /(?:^|\.)([^.[\]]+(?:\[[^\]]*\])*)$/.exec(field.path)?.[1] ?? field.path;
  const [before, after] = [field.before, field.after].map((text) => /^(.*\/)([^/]+)$/.exec(text));

  return path === "image" && before && before[1] === after?.[1] ? { path, before: before[2], after: after[2] } : { ...field, path };
}

export const briefSentence = (item) => sentence({ ...item, fields: item.fields?.map(shorten) });
