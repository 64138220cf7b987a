// SPDX-License-Identifier: Apache-2.0
// The parts of the record in words: times, people, values, changes.

import { h } from "./dom.js";

const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
// Text that YAML would read as something else, or that ends where nobody sees it.
const QUOTED = /^$|^[\s"'{}[\]&*!|>%@`#,]|^[-?:](\s|$)|: | #|\s$|\n|^(true|false|yes|no|on|off|null|~)$|^[-+.]?\d[\d._]*(e[-+]?\d+)?$/i;
const ACCOUNT = /^system:serviceaccount:([^:]+):([^:]+)$/;
const VALUE_MAX = 120;
const FIELDS_SHOWN = 4;

const two = (number) => String(number).padStart(2, "0");

export function clock(date) {
  return `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
}

// Today's changes by the clock, older ones with their day; the log's own time stands behind it.
export function time(text, now = new Date()) {
  const date = new Date(text);
  const day = `${date.getDate()} ${MONTHS[date.getMonth()]}`;
  const shown = date.toDateString() === now.toDateString() ? clock(date)
    : date.getFullYear() === now.getFullYear() ? `${day} ${clock(date).slice(0, 5)}`
      : `${day} ${date.getFullYear()}`;

  return h("time", { datetime: text, title: text }, shown);
}

// Who it was: a reactor by its name, else the user.
export const actor = (who) => who.reactor ?? who.user ?? "";

// The same for a narrow column, where all accounts would begin alike: the name, then its namespace.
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

// "deployment/web"
export const nameOf = (object) => `${object.type}/${object.name}`;

// A value as YAML would have it, on one line.
export function value(of, field) {
  if (field?.secret) {
    return of?.bytes === 1 ? "1 byte" : `${of?.bytes} bytes`;
  }
  return typeof of === "string" && !QUOTED.test(of) ? of : JSON.stringify(of);
}

function short(text) {
  return text.length > VALUE_MAX ? `${text.slice(0, VALUE_MAX)}…` : text;
}

// "data.colour blue → red"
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

// The fields of a change, each with its values one over the other.
export function fieldTable(fields) {
  return h("dl", { class: "fields" }, fields.map((field) => [
    h("dt", {}, field.path),
    "before" in field && h("dd", { class: "before" }, value(field.before, field)),
    "after" in field && h("dd", { class: "after" }, value(field.after, field)),
  ]));
}
