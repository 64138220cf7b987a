// SPDX-License-Identifier: Apache-2.0
// A release as one page: who deployed what, a summary, and the diffs of all of its objects.

import { ask, record } from "./api.js";
import { drawMembers } from "./change_details.js";
import { h, put } from "./dom.js";
import { capitalize, count, factTable, fullTime, objectCell } from "./format.js";
import { drawOmissions, omissionsOf } from "./omissions.js";
import { fill } from "./placeholders.js";
import { openBack } from "./rollback_dialog.js";

const CHANGES_MAX = 1000;
const LISTS = { images: "Images", settings: "Settings", created: "Created", deleted: "Deleted" };
const COUNTED = { metadata: "other metadata field", versionLabels: "version label", checksums: "checksum" };

function drawSummary(summary) {
  const { counts } = summary;
  const counted = Object.entries(COUNTED).filter(([key]) => counts[key] > 0).map(([key, noun]) => count(counts[key], noun));

  return factTable([
    ...Object.entries(LISTS).filter(([key]) => counts[key] > 0).map(([key, label]) => [label, [
      summary[key].map(({ object, text }) => h("p", {}, objectCell(object), " ", text)),
      counts[key] > summary[key].length && `${counts[key] - summary[key].length} more`]]),
    ["Also", counted.join(", ") || undefined],
  ]);
}

function drawFacts({ tool, action, result, version, link, repository, previous, user, initiator, requester, automated, start }, who) {
  return factTable([
    ["Result", `${tool === "apply" ? "reckon" : tool} ${action}, ${result}`],
    [tool === "helm" ? "Number" : "Commit", link?.startsWith("https://") ? h("a", { href: link, rel: "noreferrer" }, version) : version],
    ["Previous", previous], ["Repository", repository], ["Started by", initiator ?? (automated && "Automatically")],
    ["Requested by", requester === (initiator ?? user) ? undefined : requester],
    ["Written by", user === initiator ? undefined : user], ["Client", who?.with],
    ["When", start?.time && fullTime(start.time)], ["Reason", who?.reason],
  ]);
}

function draw(answer, namespace) {
  const { release, items, more } = answer;
  const changes = items.filter(({ renamedTo }) => !renamedTo).reverse();
  const hooks = changes.filter(({ who }) => who.release?.role === "hook");
  const members = changes.filter(({ who }) => who.release?.role !== "hook");
  const revert = () => openBack(`Revert ${release.title}`, { release: release.id, namespace: namespace ?? release.namespace });

  return [
    h("p", { class: "links" }, h("b", {}, release.title), h("button", { type: "button", onclick: revert }, "Revert…")),
    drawFacts(release, items[0]?.who),
    drawOmissions([...omissionsOf(answer), ...(more ? [`Only the newest ${items.length} changes are shown. Use reckon show.`] : [])]),
    h("h3", {}, "Summary"), drawSummary(release.summary),
    h("h3", {}, capitalize(count(members.length, "change"))), drawMembers(members, true),
    hooks.length > 0 && [h("h3", {}, "Hooks"), drawMembers(hooks, false)],
  ];
}

export function show(view, { id, namespace }) {
  const canceller = new AbortController();
  const page = h("div", { class: "release padded scroll" });
  const question = record("history", { release: id, namespace, whole: "true", hunks: "true", limit: CHANGES_MAX });
  const read = () => fill(page, ask(question, { signal: canceller.signal }), (answer) => draw(answer, namespace), read);

  put(view, page);
  read();
  return { end: () => canceller.abort() };
}
