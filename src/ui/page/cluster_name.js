// SPDX-License-Identifier: Apache-2.0
// Names the cluster in the header, in the browser's tab and in dialogs.

import { h, plain, put } from "./dom.js";

let cluster = {};
let alerts = 0;
let pageName;

// Many kubeconfigs use the same name, so the server's address is always shown with it.
function draw() {
  const { name, host } = cluster;

  return name || host ? [h("b", {}, name ?? host), name && host && h("span", { class: "quiet" }, ` ${host}`)] : "(name unknown)";
}

// An element that setCluster() keeps up to date.
export const clusterName = () => h("span", { class: "cluster-name" }, draw());

// `number` counts the unhealthy workloads.
export function setTitle(number) {
  alerts = number;
  document.title = `${alerts > 0 ? `(${alerts}) ` : ""}${[pageName && plain(pageName), cluster.name ?? "reckon", cluster.host].filter(Boolean).join(" · ")}`;
}

export function setPageName(name) {
  pageName = name;
  setTitle(alerts);
}

export function setCluster(name, server) {
  cluster = { name, host: server?.replace(/^\w+:\/\/([^/]*@)?/, "") };
  for (const element of document.querySelectorAll(".cluster-name")) {
    put(element, draw()).title = element.textContent;
  }
  setTitle(alerts);
}
