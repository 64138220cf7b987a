// SPDX-License-Identifier: Apache-2.0
// A list of any length: only the rows that are seen are drawn. Rows have one height, which the
// style sheet says (--row).

import { h } from "./dom.js";

const BEYOND = 8; // Rows drawn above and below what is seen.
const AHEAD = 3; // Screens below what is seen, within which the end is near.
let lists = 0;

// The column headers of a list.
export const columns = (...names) => h("div", { class: "columns" }, names.map((name) => h("span", {}, name)));

export class List {
  // draw(item): the children of its row; onopen(item), onmove(item): Enter or a click, and the
  // arrows; onend(): the last rows are near. `head` stays above the rows.
  constructor({ label, head, draw, onopen, onmove, onend }) {
    Object.assign(this, { head, draw, onopen, onmove, onend });
    this.items = [];
    this.at = -1;
    this.number = ++lists;
    this.space = h("div", { class: "space", role: "presentation" });
    this.element = h("div", {
      class: "list", role: "listbox", tabindex: "0", "aria-label": label,
      onscroll: () => this.show(), onkeydown: (event) => this.press(event),
      onfocus: () => {
        this.at = Math.max(this.at, 0);
        this.mark();
      },
    }, head, this.space);
    new ResizeObserver(() => this.show()).observe(this.element);
  }

  // `above`: how many came in front of those that were there; what is read stays where it is.
  set(items, above = 0) {
    const { scrollTop } = this.element;

    this.items = items;
    this.at = Math.min(this.at < 0 ? this.at : this.at + above, items.length - 1);
    this.show();
    if (above > 0 && scrollTop > 0) {
      this.element.scrollTop = scrollTop + above * this.row;
    }
  }

  get row() {
    return parseFloat(getComputedStyle(this.element).getPropertyValue("--row"));
  }

  // The height that the head leaves for rows.
  get room() {
    return this.element.clientHeight - (this.head?.offsetHeight ?? 0);
  }

  // Draw the rows again, although the items are the same.
  redraw() {
    this.drawn = undefined;
    this.show();
  }

  show() {
    const { scrollTop, clientHeight } = this.element;
    const height = this.row;
    const first = Math.max(0, Math.floor(scrollTop / height) - BEYOND);
    const last = Math.min(this.items.length, Math.ceil((scrollTop + clientHeight) / height) + BEYOND);
    const drawn = [this.items, height, first, last];

    if (drawn.some((one, at) => one !== this.drawn?.[at])) {
      const rows = Array.from({ length: Math.max(0, last - first) }, (_, at) => this.makeRow(first + at, height));
      this.drawn = drawn;
      this.space.style.height = `${this.items.length * height}px`;
      this.space.replaceChildren(...rows);
    }
    this.mark();
    if (clientHeight > 0 && scrollTop + (1 + AHEAD) * clientHeight > this.items.length * height) {
      this.onend?.();
    }
  }

  makeRow(at, height) {
    const item = this.items[at];
    const row = h("div", {
      class: "row", role: "option", id: `list${this.number}-${at}`,
      "aria-posinset": at + 1, "aria-setsize": this.items.length,
      onclick: (event) => {
        this.move(at);
        this.onopen?.(item, event.target);
      },
    }, this.draw(item));

    row.style.transform = `translateY(${at * height}px)`;
    return row;
  }

  // Which row is the present one, for eyes and for screen readers.
  mark() {
    const id = `list${this.number}-${this.at}`;

    for (const row of this.space.children) {
      row.setAttribute("aria-selected", String(row.id === id));
    }
    this.element.setAttribute("aria-activedescendant", this.items.length > this.at && this.at >= 0 ? id : "");
  }

  move(to) {
    const height = this.row;

    if (this.items.length === 0) {
      return;
    }
    this.at = Math.max(0, Math.min(this.items.length - 1, to));
    const top = this.at * height;
    if (top < this.element.scrollTop) {
      this.element.scrollTop = top;
    } else if (top + height > this.element.scrollTop + this.room) {
      this.element.scrollTop = top + height - this.room;
    }
    this.show();
    this.onmove?.(this.items[this.at]);
  }

  press(event) {
    const page = Math.max(1, Math.floor(this.room / this.row) - 1);
    const steps = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -Infinity, End: Infinity };

    if (event.ctrlKey || event.metaKey || event.altKey) {
      return;
    }
    if (event.key in steps) {
      event.preventDefault();
      this.move(this.at + steps[event.key]);
    } else if (event.key === "Enter" && this.at >= 0 && event.target === this.element) {
      event.preventDefault();
      this.onopen?.(this.items[this.at]);
    }
  }
}
