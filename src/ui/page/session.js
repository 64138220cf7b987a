// SPDX-License-Identifier: Apache-2.0
// Signing in and out, when the UI is served to a team.

import { ask, session } from "./api.js";
import { h, put } from "./dom.js";

const place = document.getElementById("user");

async function signOut({ target }) {
  try {
    await ask("/auth/logout", { body: {} });
    location.reload();
  } catch (error) {
    put(target, `Sign out failed: ${error.message}`);
  }
}

export async function showUser() {
  try {
    session.user = (await ask("/auth/user")).user;
    put(place, h("span", { class: "one-line" }, session.user), h("button", { type: "button", onclick: signOut }, "Sign out"));
  } catch {
    // In single-user mode /auth/user returns 404. Other errors also make the view's own requests
    // fail, and are reported there.
  }
}

// Shows a sign-in link that leads back to the current URL. An automatic redirect would sign the
// user in again right after signing out.
export function showSignIn(view) {
  put(place);
  document.querySelector("dialog[open]")?.close();
  put(view, h("div", { class: "state", role: "alert" },
    h("p", {}, session.user ? "Your session has ended." : "You are not signed in."),
    h("p", {}, h("a", { href: `/auth/login?next=${encodeURIComponent(location.pathname + location.hash)}` }, "Sign in"))));
}
