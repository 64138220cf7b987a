// SPDX-License-Identifier: Apache-2.0
// The words of failing containers' logs, which help the server to rank changes. They are encoded as
// in history/incidents/evidence/word_set.h.

import { pathOf, request } from "./api.js";

const LOGS_MAX = 8;
const LINES = 10;
const LINES_READ = 200;
const HEADLINE = /^(panic: |fatal error: |Exception in thread |Caused by: )/;
const LINE_LENGTH_MAX = 500;
const WORDS_MAX = 256;
const FRESH_MS = 30000;
const TIMEOUT_MS = 3000;
const WORD = /\w+(?:(?:-|(?<=\d)\.(?=\d))\w+)*/g;
// As reports_error() in word_set.c.
const ERROR_WORDS =
  "abort|already|bad|cannot|caused by|crit|critical|denied|emerg|err|errno|error|exceed|exception|expected|expired|" +
  "fail|fatal|forbidden|illegal|invalid|malformed|mismatch|missing|must|no such|not|nxdomain|out of|panic|panicked|" +
  "refused|reject|required|timed out|too|unable|unauthori[sz]ed|unavailable|undefined|unexpected|unknown|" +
  "unreachable|unrecogni[sz]ed|unsupported|wrong";
const anyCase = (pattern) => pattern.replace(/\[sz\]|[a-z]/g, (one) => (one.length > 1 ? "[szSZ]" : `[${one}${one.toUpperCase()}]`));
const ERROR = new RegExp(
  `(?:(?<![a-z])|(?=[A-Z]))(?!\\w*=)(?:${anyCase(ERROR_WORDS)})(?:${anyCase("s|ed|ing|ure|ures")})?(?![a-z]|(?<=[A-Z])[A-Z])|` +
    `(?:(?<![a-z])|(?=[A-Z]))${anyCase("err")}(?:${anyCase("or")})?=|${anyCase("n't")} `,
);

const hash = (word) => [...word].reduce((sum, letter) => Math.imul(sum ^ letter.charCodeAt(0), 16777619) >>> 0, 2166136261);

export function encode(text) {
  const lines = text.split("\n").reverse().map((line) => line.slice(0, LINE_LENGTH_MAX));
  const words = lines.filter((line) => ERROR.test(line)).flatMap((line) => line.match(WORD) ?? []);

  return [...new Set(words.filter(({ length }) => length >= 3).map((word) => hash(word.toLowerCase())))]
    .slice(0, WORDS_MAX).map((number) => number.toString(16).padStart(8, "0")).join("");
}

// The last lines, and the one that states the error above a stack trace.
function excerpt(text) {
  const lines = text.split("\n").filter(Boolean);
  const headline = lines.findLastIndex((line) => HEADLINE.test(line));

  return lines.filter((_, at) => at === headline || at >= lines.length - LINES).join("\n");
}

// Undefined if the log cannot be read. The incident then lists it as not examined.
async function read({ key, namespace, pod, container, previous }) {
  const query = new URLSearchParams({ container, previous, tailLines: LINES_READ });

  try {
    const path = await pathOf({ resource: "pods", namespace, name: pod });
    const response = await request(`${path}/log?${query}`, { signal: AbortSignal.timeout(TIMEOUT_MS), accept: "*/*" });

    return `${key}:${encode(excerpt(await response.text()))}`;
  } catch {
    return undefined;
  }
}

export class LogWords {
  // Reads the logs that the incidents name, and returns whether `parameter` has changed.
  async update(incidents) {
    const logs = incidents.flatMap(({ log }) => log ?? []).slice(0, LOGS_MAX);
    const [pods, old] = [logs.map(({ pod }) => pod).join(), this.parameter];

    if (pods !== this.pods || performance.now() > this.readAt + FRESH_MS) {
      this.parameter = (await Promise.all(logs.map(read))).filter(Boolean).join() || undefined;
      Object.assign(this, { pods, readAt: performance.now() });
    }
    return this.parameter !== old;
  }
}
