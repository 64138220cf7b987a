// SPDX-License-Identifier: Apache-2.0
// The way back: first what would happen, then exactly that.

import { ask } from "./api.js";
import { h, put } from "./dom.js";
import { fill } from "./state.js";
import { fieldTable, time } from "./words.js";
import { address } from "./way.js";

const OPTIONS = [
  { name: "keepNew", label: "Leave what was made since" },
  { name: "restart", label: "Restart pods that read changed settings only when they begin" },
  { name: "replace", label: "Delete what cannot be changed, so that it can be made again" },
];

const ACTIONS = {
  restore: "becomes what it was", undelete: "is made again", delete: "was made since, and is deleted",
  replace: "is deleted, to be made again", restart: "gets new pods", refuse: "cannot be what it was",
};

function drawChange(change) {
  const { action, kind, name, namespace, why, keptBy, fields } = change;

  return h("li", { class: action },
    h("p", {}, h("span", { class: "object" }, `${kind}/${name}`), namespace && h("span", { class: "quiet" }, ` ${namespace}`),
      ` ${ACTIONS[action] ?? action}`, why && `: ${why}`),
    fields?.length > 0 && fieldTable(fields),
    keptBy && h("p", { class: "quiet" }, `These pods keep what they began with: ${keptBy.join(", ")}`));
}

function count(number, word) {
  return `${number} ${word}${number === 1 ? "" : "s"}`;
}

class Back {
  // request: what POST /record/rollback takes; findMoment(): to when, where it does not say so.
  constructor(title, request, findMoment) {
    Object.assign(this, { request, findMoment });
    this.canceller = new AbortController();
    this.plan = h("div", { class: "plan", "aria-live": "polite" });
    this.go = h("button", { type: "button", class: "main", disabled: true, onclick: () => this.carryOut() }, "Do this");
    this.leave = h("button", { type: "button", onclick: () => this.dialog.close() }, "Cancel");
    this.moment = h("input", {
      name: "to", value: request.to, placeholder: "-15m, 4703, 2026-12-21T02:06:05Z", autocomplete: "off",
      "aria-label": "As it was at", onchange: () => this.look(),
    });
    this.boxes = OPTIONS.map(({ name }) => h("input", { type: "checkbox", name, onchange: () => this.look() }));
    this.dialog = h("dialog", { "aria-labelledby": "back-title", onclose: () => this.end() },
      h("header", {}, h("h2", { id: "back-title" }, title),
        h("button", { type: "button", class: "close", "aria-label": "Close", onclick: () => this.dialog.close() }, "×")),
      !request.onlyGone && [
        h("label", { class: "moment" }, "As it was ", this.moment),
        h("details", {}, h("summary", {}, "Options"), OPTIONS.map(({ label }, at) => h("label", {}, this.boxes[at], label))),
      ],
      this.plan,
      h("footer", {}, this.go, this.leave));
    document.body.append(this.dialog);
    this.dialog.showModal();
    this.look();
  }

  // What is asked for now.
  body(more) {
    const to = this.moment.value.trim();
    const chosen = this.boxes.filter((box) => box.checked).map((box) => [box.name, true]);

    return { ...this.request, ...(to && { to }), ...Object.fromEntries(chosen), ...more };
  }

  // The dry run. Only what it has shown can be done.
  async look() {
    this.go.disabled = true;
    this.shown = undefined;
    if (this.findMoment) {
      await fill(this.plan, this.findMoment(), (to) => {
        this.moment.value = to;
        this.findMoment = undefined;
      }, () => this.look());
    }
    if (this.findMoment) {
      return; // It failed, and says so.
    }
    if (!this.request.onlyGone && !this.moment.value.trim()) {
      put(this.plan, h("p", { class: "quiet" }, "To when? How long ago (-15m), a revision, or a time."));
      this.moment.focus();
      return;
    }
    this.canceller.abort(); // What was asked before something else was chosen.
    this.canceller = new AbortController();
    const asked = ask("/record/rollback", { body: this.body({ dryRun: true }), signal: this.canceller.signal });
    await fill(this.plan, asked, (answer) => {
      this.shown = answer;
      this.go.disabled = answer.changes.length === 0 || answer.refused > 0;
      return this.draw(answer);
    }, () => this.look());
    if (!this.go.disabled) {
      this.go.focus();
    }
  }

  draw({ changes, refused, restarts, to, time: when }) {
    if (changes.length === 0) {
      return h("p", {}, "Nothing to do: it is what it was.");
    }
    return [
      h("p", {}, `${count(changes.length, "change")}, as of revision ${to}, `, time(when), ". ",
        restarts > 0 ? `${count(restarts, "object")} will make pods anew.` : "No pod restarts."),
      refused > 0 && h("p", { class: "removed" }, `${count(refused, "object")} cannot be what they were: nothing can be done unless an option helps.`),
      h("ul", {}, changes.map(drawChange)),
    ];
  }

  async carryOut() {
    const { plan, to } = this.shown;

    this.go.disabled = true;
    await fill(this.plan, ask("/record/rollback", { body: this.body({ plan, ...(!this.request.onlyGone && { to: String(to) }) }) }),
      ({ revision, changes }) => {
        this.isDone = this.go.hidden = true;
        put(this.leave, "Close").focus();
        return h("p", {}, `Done, in one entry: ${count(changes.length, "change")}, revision ${revision}. `,
          h("a", { href: address("changes", {}), onclick: () => this.dialog.close() }, "See it among the changes"));
      }, () => this.look());
  }

  end() {
    this.canceller.abort();
    this.dialog.remove();
    if (this.isDone) {
      dispatchEvent(new Event("recorded")); // What is shown is older than what was done.
    }
  }
}

export const openBack = (title, request, findMoment) => new Back(title, request, findMoment);
