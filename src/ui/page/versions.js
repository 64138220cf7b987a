// SPDX-License-Identifier: Apache-2.0
// The versions of an object, and two of them side by side.

import { ask, pathOf } from "./api.js";
import { compare } from "./side_by_side.js";
import { h, put } from "./dom.js";
import { drawDiff } from "./change_details.js";
import { drawOmissions } from "./omissions.js";
import { List } from "./virtual_list.js";
import { Past } from "./change_pager.js";
import { empty, failed, fill } from "./placeholders.js";
import { actor, actorCell, sentence, time } from "./format.js";

const AROUND = 3; // Context lines around each changed line.

function draw(item) {
  return [
    h("span", { class: "time" }, time(item.who.time)),
    actorCell(item.who),
    h("span", { class: "what" }, sentence(item)),
  ];
}

// -- Side by side ---------------------------------------------------------------------------------

// Long lines wrap with a hanging indent.
function drawSide(text, name) {
  const code = h("code", { class: text === undefined ? null : name, role: "cell" }, text ?? "");
  const indent = (text ?? "").search(/[^ ]|$/) + 2;

  code.style.paddingLeft = `calc(12px + ${indent}ch)`;
  code.style.textIndent = `-${indent}ch`;
  return code;
}

function drawLine({ before, after, isEqual }) {
  return h("div", { class: `line${isEqual ? " equal" : ""}`, role: "row" },
    drawSide(before, isEqual ? null : "before"), drawSide(after, isEqual ? null : "after"));
}

// Collapses unchanged lines outside the context into an expand button.
function fold(lines) {
  const isNear = new Uint8Array(lines.length);
  const shown = [];

  lines.forEach((line, at) => line.isEqual || isNear.fill(1, Math.max(0, at - AROUND), at + AROUND + 1));
  for (let from = 0, to; from < lines.length; from = to) {
    for (to = from + 1; to < lines.length && isNear[to] === isNear[from]; to++);
    const part = lines.slice(from, to);
    shown.push(isNear[from] ? part.map(drawLine) : h("button", {
      type: "button", class: "fold",
      onclick: (event) => event.target.replaceWith(...part.map(drawLine)),
    }, part.length === 1 ? "1 equal line" : `${part.length} equal lines`));
  }
  return shown;
}

function drawPair(heads, lines) {
  return [
    h("div", { class: "line heads", role: "row" }, heads.map((head) => h("span", { role: "columnheader" }, head))),
    lines.every(({ isEqual }) => isEqual) && h("p", { class: "state quiet" }, "They have the same values."),
    h("div", { class: "lines", role: "table", "aria-label": "Two versions side by side" }, fold(lines)),
    h("p", { class: "padded quiet" }, "Not compared: managedFields, version counters, the annotation of kubectl apply, and the order of named list items."),
  ];
}

// -- The view -------------------------------------------------------------------------------------

class Versions {
  constructor(place, way, signal) {
    Object.assign(this, { place, way, signal, documents: new Map() });
    this.past = new Past({ type: way.type, name: way.name, namespace: way.namespace });
    this.pair = h("section", { class: "pane pair", "aria-live": "polite" });
    this.list = new List({
      label: "Versions, newest first", draw,
      onmove: (item) => this.open(item), onend: () => this.read(),
    });
    this.omissions = h("div");
    const box = () => h("input", { type: "checkbox", onchange: () => this.open(this.list.items[this.list.at]) });
    this.withNow = box();
    this.withStatus = box();
    put(place, h("div", { class: "side versions" }, this.list.element, this.omissions, h("div", { class: "status" },
      h("label", {}, this.withNow, "Compare with the newest"), h("label", {}, this.withStatus, "Include status"))), this.pair);
    this.read();
  }

  async read() {
    if (this.isReading || this.past.isOver) {
      return;
    }
    this.isReading = true;
    try {
      await this.past.more(this.signal);
      this.isReading = false;
      this.list.set([...this.past.items]);
      put(this.omissions, drawOmissions(this.past.omissions));
      if (this.list.at < 0) {
        this.choose();
      }
    } catch (error) {
      if (error.name !== "AbortError") {
        put(this.pair, failed(error));
      }
    }
  }

  // Selects the version given in the URL, or else the newest.
  choose() {
    const { items, isOver } = this.past;
    const at = items.findIndex(({ who }) => who.revision <= Number(this.way.revision ?? Infinity));

    if (at >= 0) {
      this.list.element.focus();
      this.list.move(at);
    } else if (isOver) {
      put(this.pair, empty("The log has no change of this object.", "If it exists, “Who set what” shows its fields."));
    }
  }

  // The object after the change `item`, or undefined if it did not exist.
  async readVersion(item) {
    if (item === undefined || item.change === "removed" || (item.change === "deleted" && !item.terminating)) {
      return undefined;
    }
    const { revision } = item.who;
    if (!this.documents.has(revision)) {
      const path = await pathOf(item.object, revision, this.signal);
      this.documents.set(revision, await ask(path, { signal: this.signal }));
    }
    return this.documents.get(revision);
  }

  // Removes the status unless the user has chosen to see it.
  reduce(document) {
    return document && !this.withStatus.checked ? { ...document, status: undefined } : document;
  }

  open(item) {
    const { items } = this.past;
    const isWithNow = this.withNow.checked;
    const other = isWithNow ? items[0] : items[items.indexOf(item) + 1];
    const [old, now] = isWithNow ? [item, other] : [other, item];
    const head = (one) => (one ? [`Revision ${one.who.revision}, `, time(one.who.time), ` by ${actor(one.who)}`,
      one.who.reason && h("q", {}, one.who.reason)] : "Not there");
    const drawChange = (note) => h("div", { class: "padded" }, h("h3", {}, head(item)), drawDiff(item), h("p", { class: "quiet" }, note));

    this.opened = item;
    if (item.object.resource === "secrets") {
      this.withNow.disabled = this.withStatus.disabled = true;
      put(this.pair, drawChange("Values of Secrets are shown as sizes. reckon history --show-secrets prints them."));
      return;
    }
    // Comparing with nothing would show the whole object as this author's work.
    if (!old && item.change !== "created") {
      put(this.pair, drawChange("Only the changed fields are shown, because the previous version is not in the list."));
      return;
    }
    fill(this.pair, Promise.all([this.readVersion(old), this.readVersion(now)]), (both) => {
      if (this.opened !== item) {
        return [...this.pair.childNodes];
      }
      const lines = compare(...both.map((one) => this.reduce(one)));
      const reordered = !isWithNow && item.fields?.filter(({ order }) => order);

      return [drawPair([head(old), head(now)], lines), reordered?.length > 0 && h("div", { class: "padded" }, drawDiff({ fields: reordered }))];
    }, () => this.open(item));
  }
}

export const versions = (place, way, signal) => new Versions(place, way, signal);
