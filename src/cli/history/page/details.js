// SPDX-License-Identifier: Apache-2.0
// One change: who, how, why, all fields, and the way back from it.

import { ask, record } from "./api.js";
import { openBack } from "./back.js";
import { h } from "./dom.js";
import { actor, fieldTable, nameOf } from "./words.js";
import { address } from "./way.js";

function facts(who) {
  const known = [
    ["When", who.time], ["Who", actor(who)], ["From", who.address], ["With", who.reactor ? undefined : who.with],
    ["Issuer", who.issuer], ["Subject", who.subject],
    ["Reason", who.reason], ["Because of", who.because?.revision], ["Revision", who.revision], ["Entry", who.entry],
  ];

  return h("dl", { class: "facts" }, known.filter(([, fact]) => fact !== undefined)
    .map(([name, fact]) => [h("dt", {}, name), h("dd", {}, fact)]));
}

// The moment before a change: that of the object's version before it, since an entry may have
// changed others first.
async function momentBefore({ object: { type, namespace, name }, who: { revision } }) {
  const { items } = await ask(record("history", { type, namespace, name, to: revision, limit: 2 }));
  const before = items.find(({ who }) => who.revision < revision);

  return String(before?.who.revision ?? revision - 1);
}

function undo(item) {
  const { group, resource, namespace, name } = item.object;
  const request = { objects: [{ group, resource, namespace, name }] };

  if (item.change === "deleted") {
    openBack(`Make ${nameOf(item.object)} again`, { ...request, onlyGone: true });
  } else {
    openBack(`Restore ${nameOf(item.object)}`, request, () => momentBefore(item));
  }
}

export function details(item, close) {
  const { who, object, change, fields } = item;
  const { type, name, namespace } = object;
  const view = (tab) => address("object", { type, name, namespace, tab, revision: who.revision });

  return [
    h("header", {},
      h("h2", {}, nameOf(object), namespace && h("span", { class: "quiet" }, ` ${namespace}`)),
      h("button", { type: "button", class: "close", "aria-label": "Close", onclick: close }, "×")),
    h("p", { class: "links" },
      h("a", { href: view("versions") }, "Versions"), h("a", { href: view("why") }, "Why"),
      h("a", { href: address("cluster", { at: who.revision }) }, "Cluster at this revision"),
      h("button", { type: "button", onclick: () => undo(item) }, change === "deleted" ? "Undelete…" : "Roll back…")),
    facts(who),
    who.session && h("p", {}, h("a", { href: address("changes", { session: who.session }) }, "All changes of this command")),
    h("h3", {}, fields ? "Fields" : `It was ${change}.`),
    fields && fieldTable(fields),
  ];
}
