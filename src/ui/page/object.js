// SPDX-License-Identifier: Apache-2.0
// The view of one object: its versions side by side, blame, and the chain of causes.

import { h, put } from "./dom.js";
import { versions } from "./versions.js";
import { blame } from "./blame.js";
import { why } from "./cause_chain.js";
import { address } from "./router.js";

const TABS = [
  { name: "versions", label: "Versions", show: versions },
  { name: "blame", label: "Who set what", show: blame },
  { name: "why", label: "Why", show: why },
];

export function show(view, way) {
  const { type, name, namespace } = way;
  const canceller = new AbortController();
  const tab = TABS.find((one) => one.name === way.tab) ?? TABS[0];
  const place = h("div", { class: "panes" });

  put(view, h("div", { class: "filters" },
    h("h2", {}, `${type}/${name}`, namespace && h("span", { class: "quiet" }, ` ${namespace}`)),
    h("nav", { class: "tabs", "aria-label": "Of this object" }, TABS.map((one) => h("a", {
      href: address("object", { type, name, namespace, tab: one.name }),
      "aria-current": one === tab ? "page" : null,
    }, one.label)))),
    place);
  const shown = tab.show(place, way, canceller.signal);
  return { end: () => canceller.abort(), close: () => shown?.close?.() };
}
