// SPDX-License-Identifier: Apache-2.0
// A virtualized list, which draws only the visible rows. All rows have the height that the CSS
// variable --row sets.

import { h } from "./dom.js";

const BEYOND = 8; // Extra rows drawn above and below the viewport.
const AHEAD = 3; // onend() is called this many screens before the end.
let lists = 0;

// The column headers of a list.
export const columns = (...names) => h("div", { class: "columns" }, names.map((name) => h("span", {}, name)));

export class List {
  // draw(item) returns a row's children. Enter or a click calls onopen(item), the arrow keys call
  // onmove(item), and scrolling near the end calls onend(). `head` is a fixed header.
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

  // `above` is the number of prepended items; scrolling compensates, so visible rows stay put.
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

  // The height available for rows below the header.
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
        if (event.target.closest("a[href]")) {
          return;
        }
        this.move(at);
        this.onopen?.(item, event.target);
      },
    }, this.draw(item));

    row.style.transform = `translateY(${at * height}px)`;
    return row;
  }

  // Marks the current row, visually and for screen readers.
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
