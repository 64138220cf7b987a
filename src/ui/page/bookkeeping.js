// SPDX-License-Identifier: Apache-2.0
// Bookkeeping: objects that the cluster writes for its own use. The views hide them by default.

import { h } from "./dom.js";
import { authorsOf } from "./field_diff.js";
import { change } from "./router.js";

const RESOURCES = new Set(["networking.k8s.io/ipaddresses"]);

// Controllers that only maintain the objects that every cluster or namespace has.
const CONTROLLERS = new Set([
  "clusterrole-aggregation-controller", "extension-trust-publisher", "flowcontrol-controller",
  "kubernetes-service-controller", "root-ca-cert-publisher", "service-account-controller", "service-cidr-controller",
]);

// A recovery command writes as system:reckon too, but has a user agent and must stay visible.
// For a mirror, the initial objects are those that it found when it started.
const isBootstrap = (who) => (who.user === "system:reckon" && !who.agent) || who.authorSource === "initial";

// Each join of a node revokes the earlier certificates of its name, whether or not there are any.
const isJoin = (object, who) => who.user === "reckon:admission" && object.name.startsWith("node.");

// `item` is a change from /record/history or a difference from /record/diff.
export function isBookkeeping(item) {
  const { object } = item;
  const authors = authorsOf(item);

  return RESOURCES.has(`${object.group}/${object.resource}`) ||
    (authors.length > 0 && authors.every((author) => isBootstrap(author) || isJoin(object, author) || CONTROLLERS.has(author.reactor)));
}

// The items that a view with these parameters shows.
export const visible = (items, way) => (way.bookkeeping === "true" ? items : items.filter((item) => !isBookkeeping(item)));

// The status line's note about hidden items.
export const hiddenNote = (count) => (count > 0 ? ` System objects hidden: ${count}.` : "");

export function bookkeepingBox(way) {
  return h("label", { title: "IPAddresses, and the default objects of the cluster and its namespaces" }, h("input", {
    type: "checkbox", name: "bookkeeping", checked: way.bookkeeping === "true",
    onchange: (event) => change({ bookkeeping: event.target.checked ? "true" : "" }),
  }), "Show system objects");
}
