// SPDX-License-Identifier: Apache-2.0
// What stands where there is nothing to show yet, or nothing at all, and what to do about it.

import { h, put } from "./dom.js";

const PATIENCE_MS = 150; // Answers that come sooner need no word of waiting.

// "No changes", and what to do next.
export function empty(words, advice) {
  return h("div", { class: "state" }, h("p", {}, words), advice && h("p", { class: "quiet" }, advice));
}

export function failed(failure, retry) {
  const { advice } = failure;

  return h("div", { class: "state", role: "alert" },
    h("p", {}, failure.message),
    advice && h("p", { class: "quiet" }, advice.text),
    advice?.command && h("pre", {}, advice.command),
    retry && h("button", { type: "button", onclick: retry }, "Try again"));
}

// Show in `place` what `promise` brings. Old content stays until then; a word says that it is old.
export async function fill(place, promise, make, retry) {
  const timer = setTimeout(() => place.setAttribute("aria-busy", "true"), PATIENCE_MS);

  try {
    put(place, make(await promise));
  } catch (error) {
    if (error.name !== "AbortError") {
      put(place, failed(error, retry));
    }
  } finally {
    clearTimeout(timer);
    place.removeAttribute("aria-busy");
  }
}
