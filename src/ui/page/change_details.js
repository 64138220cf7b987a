// SPDX-License-Identifier: Apache-2.0
// The details of one change: its author, command, reason and fields, and its rollback.

import { ask, record } from "./api.js";
import { openBack } from "./rollback_dialog.js";
import { h } from "./dom.js";
import { fieldTable } from "./field_diff.js";
import { actor, actorCell, authorSource, briefSentence, factTable, nameOf, objectCell, time } from "./format.js";
import { address } from "./router.js";

const LISTED_MAX = 200;

export function panelHeader(title, close) {
  return h("header", {}, h("h2", {}, title), h("button", { type: "button", class: "close", "aria-label": "Close", onclick: close }, "×"));
}

// Lists changes as buttons, each of which calls open({changes: [change]}).
export function changeList(changes, open) {
  return changes.length === 0 ? h("p", { class: "quiet" }, "No changes in this period.") : h("div", { class: "items" },
    changes.slice(0, LISTED_MAX).map((item) => h("button", { type: "button", onclick: () => open({ changes: [item] }) },
      objectCell(item.object), h("span", { class: "quiet" }, actorCell(item.who), " ", time(item.who.time)),
      h("span", { class: "what" }, briefSentence(item)))),
    changes.length > LISTED_MAX && h("p", { class: "quiet" }, `and ${changes.length - LISTED_MAX} older ones. Zoom in to see them.`));
}

function facts(who) {
  return factTable([
    ["When", who.time], ["User", actor(who)], ["Impersonated by", who.impersonator], ["Known from", authorSource(who)],
    ["From", who.address], ["Client", who.reactor ? undefined : who.with],
    ["Issuer", who.issuer], ["Subject", who.subject],
    ["Reason", who.reason], ["Because of", who.because?.revision], ["Revision", who.revision], ["Entry", who.entry],
  ]);
}

// The revision of the object's previous version. Subtracting 1 is not enough, because the same
// log entry may have changed other objects first.
async function momentBefore({ object: { type, namespace, name }, who: { revision } }) {
  const { items } = await ask(record("history", { type, namespace, name, to: revision, limit: 2 }));
  const before = items.find(({ who }) => who.revision < revision);

  return String(before?.who.revision ?? revision - 1);
}

const isDeletion = ({ change }) => change === "deleted" || change === "removed";

function undo(item) {
  const { group, resource, namespace, name } = item.object;
  const request = { objects: [{ group, resource, namespace, name }] };

  if (isDeletion(item)) {
    openBack(`Undelete ${nameOf(item.object)}`, { ...request, onlyGone: true });
  } else {
    openBack(`Restore ${nameOf(item.object)}`, request, () => momentBefore(item));
  }
}

export function details(item, close) {
  const { who, object, change, fields } = item;
  const { type, name, namespace } = object;
  const view = (tab) => address("object", { type, name, namespace, tab, revision: who.revision });

  return [
    panelHeader(objectCell(object), close),
    h("p", { class: "links" },
      h("a", { href: view("versions") }, "Versions"), h("a", { href: view("why") }, "Why"),
      h("a", { href: address("cluster", { at: who.revision }) }, "Cluster at this revision"),
      h("button", { type: "button", onclick: () => undo(item) }, isDeletion(item) ? "Undelete…" : "Roll back…")),
    facts(who),
    who.session && h("p", {}, h("a", { href: address("changes", { session: who.session }) }, "All changes of this command")),
    h("h3", {}, fields ? "Fields" : `It was ${change}.`),
    fields && fieldTable(fields),
  ];
}
