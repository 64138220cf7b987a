// SPDX-License-Identifier: Apache-2.0
// Elements without markup: whatever users wrote becomes text, never HTML.

const SVG = "http://www.w3.org/2000/svg";

// Letters that nobody sees, or that turn the direction of what follows.
const UNSEEN = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]/g;

// The same text with such letters as their numbers.
export function plain(text) {
  return String(text).replace(UNSEEN, (letter) =>
    `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (name.startsWith("on")) {
      element.addEventListener(name.slice(2), value);
    } else if (value !== undefined && value !== null && value !== false) {
      element.setAttribute(name, value === true ? "" : value);
    }
  }
  for (const child of children.flat(Infinity)) {
    if (child !== undefined && child !== null && child !== false) {
      element.append(child instanceof Node ? child : plain(child));
    }
  }
  return element;
}

// An element with attributes, listeners ("onclick") and children; those that are null are left out.
export function h(name, attributes, ...children) {
  return fill(document.createElement(name), attributes, children);
}

export function s(name, attributes, ...children) {
  return fill(document.createElementNS(SVG, name), attributes, children);
}

// Let an element have these children and no others.
export function put(element, ...children) {
  element.replaceChildren();
  return fill(element, {}, children);
}
