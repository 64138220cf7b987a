// SPDX-License-Identifier: Apache-2.0
// One incident: its symptom, the change that caused it, and the plan that undoes that change.

import { ask } from "./api.js";
import { drawPlan, openBack } from "./back.js";
import { changeList, panelHeader } from "./details.js";
import { h } from "./dom.js";
import { fieldTable } from "./fields.js";
import { fill } from "./state.js";
import { actor, age, authorSource, copyable, duration, factTable, nameOf, objectCell, time } from "./words.js";
import { address } from "./way.js";

const SYMPTOMS = {
  Unavailable: "Replicas unavailable", CrashLoop: "Crash loop", ImagePull: "Image pull failure",
  ConfigError: "Configuration error", Unschedulable: "Unschedulable", OutOfMemory: "Out of memory",
  CreateFailed: "Cannot create pods", RolloutStuck: "Rollout stuck", JobFailed: "Job failed", NoEndpoints: "No endpoints",
};

const EVIDENCE = { recorded: "Recorded cause", dependency: "Dependency" };

export const symptomOf = ({ symptom }) => SYMPTOMS[symptom] ?? symptom;

const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);

function drawCause({ object, change, fields, who, evidence }) {
  const { type, name, namespace } = object;

  return [
    factTable([
      ["Object", h("a", { href: address("object", { type, name, namespace, revision: who.revision }) }, objectCell(object))],
      ["Who", actor(who)], ["Known from", authorSource(who)], ["With", who.reactor ? undefined : who.with], ["Reason", who.reason],
      ["When", [time(who.time), `, revision ${who.revision}`]], ["Evidence", EVIDENCE[evidence] ?? evidence],
    ]),
    h("h3", {}, "Diff"),
    fields?.length > 0 ? fieldTable(fields) : h("p", { class: change }, `${nameOf(object)} was ${change}.`),
  ];
}

// The dry run of the rollback. The dialog repeats it, so it applies no outdated plan.
function drawUndo({ object, who, undo: { command, request, then } }, signal) {
  const plan = h("div", { class: "plan" });
  const button = h("button", {
    type: "button", class: "main", hidden: true,
    onclick: () => openBack(`Undo revision ${who.revision} of ${nameOf(object)}`, request),
  }, "Roll back…");
  const read = () => fill(plan, ask("/record/rollback", { body: { ...request, dryRun: true }, signal }), (answer) => {
    button.hidden = answer.changes.length === 0 || answer.mirror === true;
    return drawPlan(answer);
  }, read);

  if (request) {
    read();
  }
  return [h("div", { class: "heading" }, h("h3", {}, "Rollback plan"), button), request && plan, copyable(command),
    then && [h("p", {}, "Afterwards, run:"), copyable(then)]];
}

// actions: {close(), zoom(), open(target)}, with targets as the timeline's.
export function incidentPanel(incident, lane, actions, signal) {
  const { workload, start, end, from, to, message, pod, through, explanation, cause, candidates = [] } = incident;

  return [
    panelHeader(objectCell(workload), actions.close),
    h("p", { class: `condition ${end ? "good" : "bad"}` }, h("b", {}, symptomOf(incident)),
      end ? [" from ", time(start.time), " to ", time(end.time), `, for ${duration(to - from)}`]
        : [" since ", time(start.time), ", for ", age(from)]),
    message && h("p", { class: "quiet" }, pod && `Pod ${pod}: `, message),
    h("p", { class: "links" },
      h("button", { type: "button", class: "link", onclick: actions.zoom }, "Zoom to incident"),
      lane && h("button", { type: "button", class: "link", onclick: () => actions.open({ lane }) }, "All incidents and changes")),
    h("h3", {}, "Cause"),
    through && h("p", {}, "Its pods belong to ", objectCell(through), ", which is unhealthy."),
    h("p", {}, capitalize(explanation), "."),
    cause && drawCause(cause),
    cause?.undo && drawUndo(cause, signal),
    candidates.length > 0 && [h("h3", {}, "Other changes to its dependencies"), changeList(candidates, actions.open)],
  ];
}

export function lanePanel({ object, incidents, changes }, actions) {
  const { type, name, namespace } = object;

  return [
    panelHeader(objectCell(object), actions.close),
    h("p", { class: "links" }, h("a", { href: address("object", { type, name, namespace }) }, "Versions"),
      h("a", { href: address("object", { type, name, namespace, tab: "blame" }) }, "Who set what")),
    h("h3", {}, "Incidents"),
    incidents.length === 0 ? h("p", { class: "quiet" }, "None in this period.") : h("div", { class: "items" },
      incidents.map((incident) => h("button", { type: "button", onclick: () => actions.open({ incident }) },
        h("span", { class: `condition ${incident.end ? "good" : "bad"}` }, symptomOf(incident)),
        h("span", { class: "quiet" }, time(incident.start.time), incident.end ? `, for ${duration(incident.to - incident.from)}` : ", ongoing")))),
    h("h3", {}, "Changes"),
    changeList(changes, actions.open),
  ];
}
