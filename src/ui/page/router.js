// SPDX-License-Identifier: Apache-2.0
// Routing by URL fragment, such as "#/changes?namespace=shop".

export function read() {
  const [path, query] = location.hash.replace(/^#\/?/, "").split("?");

  return { ...Object.fromEntries(new URLSearchParams(query)), view: path || "health" };
}

// Builds the URL of a view, omitting empty parameters.
export function address(view, parameters = {}) {
  const said = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== "");
  const query = new URLSearchParams(said).toString();

  return `#/${view}${query ? `?${query}` : ""}`;
}

// Record parameters in the address without redrawing the view.
export function remember(parameters) {
  const { view, ...now } = read();

  history.replaceState(null, "", address(view, { ...now, ...parameters }));
}

// Navigates to the current view with changed parameters.
export function change(parameters) {
  remember(parameters);
  dispatchEvent(new Event("hashchange"));
}
