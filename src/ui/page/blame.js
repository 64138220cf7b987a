// SPDX-License-Identifier: Apache-2.0
// The blame view: shows who set each field of an object.

import { ask, record } from "./api.js";
import { h, put } from "./dom.js";
import { List, columns } from "./virtual_list.js";
import { fill } from "./placeholders.js";
import { actorCell, time, value } from "./format.js";
import { address } from "./router.js";

function draw({ path, value: set, who, secret }) {
  return [
    h("span", { class: "path" }, path),
    h("span", { class: "value" }, value(set, { secret })),
    actorCell(who),
    h("span", { class: "time" }, who.time ? time(who.time) : ""),
    h("span", { class: "revision" }, who.before ? `before ${who.before}` : who.revision),
  ];
}

export function blame(place, { type, name, namespace }, signal) {
  const pane = h("div", { class: "pane blame" });
  const list = new List({
    label: "Fields, and who set them", head: columns("Field", "Value", "User", "Time", "Revision"), draw,
    onopen: ({ who }) => {
      location.hash = address("object", { type, name, namespace, revision: who.revision });
    },
  });

  put(place, pane);
  fill(pane, ask(record("blame", { type, name, namespace }), { signal }), (answer) => {
    list.set(answer.items);
    return [
      answer.deleted && h("p", { class: "status" }, `It was deleted at revision ${answer.deleted.revision}.`),
      list.element,
    ];
  }).then(() => list.element.focus());
}
