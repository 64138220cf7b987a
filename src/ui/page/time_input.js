// SPDX-License-Identifier: Apache-2.0
// Reads a point in time as a user types it. The page shows local times, so it accepts them too.

import { serverNow } from "./api.js";
import { fullTime, localDate, localTime, timestamp } from "./format.js";

export const TIME_EXAMPLES = "-15m, 2026-12-21 14:30, 4703";

const UNIT_MS = { s: 1000, m: 60 * 1000, h: 3600 * 1000, d: 24 * 3600 * 1000 };
const RELATIVE = /^-(\d{1,5}[smhd]){1,4}$/;
const RELEASE = /^((helm|argocd|flux)\/|apply:)/;
const TIME = /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d?\d:\d\d)(:\d\d)? ?(Z|[+-]\d\d:\d\d)?$/;

// `text` is "YYYY-MM-DD HH:MM:SS". When clocks change, a local time is skipped or occurs twice.
function fromLocal(text) {
  const asUtc = Date.parse(`${text.replace(" ", "T")}Z`);
  const offsets = new Set([-UNIT_MS.d, UNIT_MS.d].map((shift) => new Date(asUtc + shift).getTimezoneOffset()));
  const matches = [...offsets].map((offset) => asUtc + offset * UNIT_MS.m).filter((ms) => localTime(new Date(ms)) === text);

  if (matches.length === 0) {
    throw new Error(`The time ${text} does not exist in your time zone.`);
  }
  if (matches.length > 1) {
    throw new Error(`The time ${text} occurs twice. Enter ${matches.map(timestamp).join(" or ")}.`);
  }
  return timestamp(matches[0]);
}

// Converts `text` to the API's syntax. Other forms, valid or not, are left to the server.
export function parseWhen(text = "") {
  const [isTime, date, minute, second = ":00", zone] = TIME.exec(text) ?? [];

  if (RELEASE.test(text)) {
    throw new Error("Enter a time or a revision here, not a release.");
  }
  if (!isTime || (zone && !date)) {
    return text;
  }
  const time = minute.padStart(5, "0") + second;
  const when = zone ? `${date}T${time}${zone}` : fromLocal(`${date ?? localDate(new Date(serverNow()))} ${time}`);

  if (!date && Date.parse(when) > serverNow()) {
    throw new Error(`It is not ${text} yet today. Add the date.`);
  }
  return when;
}

// Like parseWhen(), but a relative time becomes absolute, so that it holds for several requests.
// It also accepts a release, as the history's `from` and `to` do.
export function pinWhen(text = "") {
  if (RELEASE.test(text)) {
    return text;
  }
  if (!RELATIVE.test(text)) {
    return parseWhen(text);
  }
  const ago = [...text.matchAll(/(\d+)(\w)/g)].reduce((sum, [, number, unit]) => sum + number * UNIT_MS[unit], 0);
  return timestamp(Math.max(UNIT_MS.s, serverNow() - ago));
}

// Says how a result of parseWhen() was read.
export function describeWhen(when) {
  if (/^\d+$/.test(when)) {
    return `revision ${when}`;
  }
  if (RELEASE.test(when)) {
    return when;
  }
  return when.startsWith("-") ? `${when.slice(1)} ago` : fullTime(when);
}
