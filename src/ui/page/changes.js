// SPDX-License-Identifier: Apache-2.0
// The list of changes with their authors, newest first.

import { bookkeepingBox, hiddenNote, visible } from "./bookkeeping.js";
import { h, put } from "./dom.js";
import { List, columns } from "./virtual_list.js";
import { Past } from "./change_pager.js";
import { details } from "./change_details.js";
import { empty, failed } from "./placeholders.js";
import { actor, actorCell, count, nameOf, objectCell, sentence, time } from "./format.js";
import { change } from "./router.js";

const TYPING_MS = 200;
const NEWER_MS = 5000;

// Caches the last loaded history, because each search filters the same items again.
const kept = { name: "", past: null };

addEventListener("recorded", () => { kept.name = ""; });

function pastOf({ namespace, type, user, session, all }) {
  const filter = { namespace, type, user, session, all };
  const name = JSON.stringify(filter);

  if (kept.name !== name) {
    Object.assign(kept, { name, past: new Past(filter) });
  }
  return kept.past;
}

const FILTERS = [
  { name: "namespace", label: "Namespace", of: (item) => item.object.namespace },
  { name: "type", label: "Kind", of: (item) => item.object.type },
  { name: "user", label: "User", of: (item) => actor(item.who) },
];

function draw(item) {
  return [
    h("span", { class: "time" }, time(item.who.time)),
    actorCell(item.who),
    h("span", { class: "with" }, item.who.reactor ? "" : item.who.with),
    objectCell(item.object),
    h("span", { class: "what" }, sentence(item)),
    h("span", { class: "revision" }, item.who.revision),
  ];
}

// The text of an item that the client-side search matches.
function textOf(item) {
  const { who, object, fields = [] } = item;

  return [nameOf(object), object.namespace, who.user, who.reactor, who.with, who.reason, who.session,
    item.change, who.revision, ...fields.map((field) => JSON.stringify(field))].join(" ").toLowerCase();
}

class Changes {
  constructor(view, way) {
    this.way = way;
    this.words = (way.q ?? "").toLowerCase().split(/\s+/).filter(Boolean);
    this.canceller = new AbortController();
    this.past = pastOf(way);
    this.list = new List({
      label: "Changes, newest first",
      head: columns("Time", "User", "Client", "Object", "Change", "Revision"),
      draw,
      onopen: (item) => this.open(item),
      onmove: (item) => !this.side.hidden && this.open(item),
      onend: () => this.read(),
    });
    this.status = h("p", { class: "status", role: "status" });
    this.side = h("aside", { class: "side", hidden: true, "aria-label": "The change" });
    this.known = FILTERS.map(({ name }) => h("datalist", { id: `known-${name}` }));
    put(view, this.makeFilters(), h("div", { class: "panes changes" },
      h("div", { class: "pane" }, this.list.element, this.status), this.side));
    this.clock = setInterval(() => this.readNewer(), NEWER_MS);
    if (this.past.items.length > 0) {
      this.learn();
      this.show();
    } else {
      this.read();
    }
  }

  // -- Filters ------------------------------------------------------------------------------------

  makeFilters() {
    const typed = (name) => (event) => {
      clearTimeout(this.timer);
      this.timer = setTimeout(() => change({ [name]: event.target.value.trim() }), TYPING_MS);
    };
    const field = (name, attributes) => h("input", {
      name, value: this.way[name], autocomplete: "off", spellcheck: "false", oninput: typed(name), ...attributes,
    });

    return h("search", { class: "filters" },
      field("q", { type: "search", placeholder: "Search", "aria-label": "Search", "aria-keyshortcuts": "/" }),
      FILTERS.map(({ name, label }) => field(name,
        { placeholder: label, "aria-label": label, list: `known-${name}` })),
      this.known,
      this.way.session && h("button", { type: "button", onclick: () => change({ session: "" }) },
        "One command only ×"),
      h("label", {}, h("input", {
        type: "checkbox", checked: this.way.all === "true",
        onchange: (event) => change({ all: event.target.checked ? "true" : "" }),
      }), "Include automatic changes"),
      bookkeepingBox(this.way));
  }

  // Offers the values in the loaded changes as filter suggestions.
  learn() {
    FILTERS.forEach(({ of }, at) => {
      const names = [...new Set(this.past.items.map(of))].filter(Boolean).sort();
      put(this.known[at], names.map((name) => h("option", { value: name })));
    });
  }

  // -- Reading ------------------------------------------------------------------------------------

  // Loads the next page, unless a request is already pending.
  async read() {
    if (this.isReading || this.past.isOver || this.canceller.signal.aborted) {
      return;
    }
    this.isReading = true;
    this.status.textContent = `${this.list.items.length} changes so far. Loading more${this.past.to ? ` from revision ${this.past.to}` : ""}…`;
    try {
      await this.past.more(this.canceller.signal);
      this.isReading = false;
      this.learn();
      this.show();
    } catch (error) {
      if (error.name !== "AbortError") {
        kept.name = "";
        this.past.isOver = true;
        put(this.status, failed(error, () => change({})));
      }
    }
  }

  // Adds the changes that were made since the view was loaded.
  async readNewer() {
    if (document.hidden || this.isReading) {
      return;
    }
    this.isReading = true;
    try {
      const added = await this.past.newer(this.canceller.signal);
      this.isReading = false;
      if (added === Infinity) {
        clearInterval(this.clock);
        put(this.status, h("button", { type: "button", onclick: () => dispatchEvent(new Event("recorded")) },
          "Many new changes: show the newest"));
      } else if (added > 0) {
        this.learn();
        this.show(true);
      }
    } catch {
      this.isReading = false; // Ignore the failure; loading the next page reports it.
    }
  }

  explainEmpty(hidden) {
    if (!["q", "session", ...FILTERS.map(({ name }) => name)].some((name) => this.way[name])) {
      return empty("Nobody has changed anything yet.", `Changes appear here as they are made.${hidden}`);
    }
    return empty("The log has no matching change.",
      `Remove a filter${this.way.all === "true" ? "" : ", or include automatic changes"}.${hidden}`);
  }

  show(isNewer = false) {
    const { items, isOver } = this.past;
    const matching = items.filter((item) => {
      const text = this.words.length > 0 ? textOf(item) : "";
      return this.words.every((word) => text.includes(word));
    });
    const found = visible(matching, this.way);
    const hidden = hiddenNote(matching.length - found.length);

    if (isOver && found.length === 0) {
      put(this.status, this.explainEmpty(hidden));
    } else {
      this.status.textContent = `${count(found.length, "change")} ${isOver ? "in the log" : "so far"}.${hidden}`;
    }
    this.list.set(found, isNewer ? found.length - this.list.items.length : 0);
  }

  // -- One change ---------------------------------------------------------------------------------

  open(item) {
    this.side.hidden = false;
    put(this.side, details(item, () => this.close()));
  }

  // Closes the side panel, and returns whether it was open.
  close() {
    const wasOpen = !this.side.hidden;

    this.side.hidden = true;
    this.list.element.focus();
    return wasOpen;
  }

  end() {
    clearTimeout(this.timer);
    clearInterval(this.clock);
    this.canceller.abort();
  }
}

export const show = (view, way) => new Changes(view, way);
