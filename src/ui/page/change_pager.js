// SPDX-License-Identifier: Apache-2.0
// Pages through the log's changes, newest first. Each request covers a bounded range of revisions,
// so it returns quickly even if the log is long and few changes match.

import { ask, record } from "./api.js";

const PAGE = 200;
const PAGE_FIRST = 40; // About a screen.
const PAGE_MAX = 10000; // The API's maximum page size.
const SPAN = { first: 1 << 18, min: 1024, max: 1 << 24 };
const SOON_MS = 100;
const LATE_MS = 200;

// The log's latest revision. If the user may not list namespaces, falls back to the revision of the
// last change that they can see.
export async function latestRevision(namespace, signal) {
  try {
    return Number((await ask("/api/v1/namespaces?limit=1", { signal })).metadata.resourceVersion);
  } catch (error) {
    if (error.code !== 403) {
      throw error;
    }
  }
  const { items } = await ask(record("history", { namespace, all: "true", limit: 1 }), { signal });
  return items[0]?.who.revision ?? 0;
}

export class Past {
  // filter: type, name, namespace, user, session, all, as the API's parameters.
  constructor(filter) {
    this.filter = filter;
    this.items = [];
    this.seen = new Set();
    this.span = filter.name ? SPAN.max : SPAN.first; // Look-ups of a single object are fast.
    this.to = undefined; // The newest revision that was not asked for yet.
    this.isOver = false; // The start of the retained log was reached.
  }

  // Adds items and returns whether any was new. Ranges cover whole entries, so items can repeat.
  add(items) {
    const fresh = items.filter(({ who }) => !this.seen.has(who.revision));

    fresh.forEach(({ who }) => this.seen.add(who.revision));
    this.items.push(...fresh);
    return fresh.length > 0;
  }

  // Appends the next page, which may be empty, to `items`.
  async more(signal) {
    this.newest ??= await latestRevision(this.filter.namespace, signal);
    this.to ??= this.newest;
    const began = performance.now();
    const from = Math.max(0, this.to - this.span);
    let limit = this.items.length === 0 ? PAGE_FIRST : PAGE;
    let answer = await this.question(from, limit, signal);

    while (!this.add(answer.items) && answer.more) {
      // One entry has more changes than a page holds, so each request would return the same ones.
      if (limit < PAGE_MAX) {
        limit *= 2;
      } else {
        this.to -= PAGE_MAX;
      }
      answer = await this.question(from, limit, signal);
    }
    this.to = answer.more ? answer.items.at(-1).who.revision - 1 : from;
    this.isOver = !answer.more && (answer.isLast || from === 0);
    if (!answer.more) {
      this.adapt(performance.now() - began);
    }
  }

  // Prepends new changes to `items`, and returns their number. If they exceed one page, adds
  // nothing and returns Infinity.
  async newer(signal) {
    const end = await latestRevision(this.filter.namespace, signal);

    if (this.newest === undefined || end <= this.newest) {
      return 0;
    }
    const question = { ...this.filter, from: this.newest, limit: PAGE };
    const { items, more } = await ask(record("history", question), { signal });
    if (more) {
      return Infinity;
    }
    const fresh = items.filter(({ who }) => !this.seen.has(who.revision));
    fresh.forEach(({ who }) => this.seen.add(who.revision));
    this.items.unshift(...fresh);
    this.newest = Math.max(end, items[0]?.who.revision ?? 0);
    return fresh.length;
  }

  adapt(took) {
    if (took < SOON_MS) {
      this.span = Math.min(SPAN.max, this.span * 2);
    } else if (took > LATE_MS) {
      this.span = Math.max(SPAN.min, this.span / 2);
    }
  }

  // Requests the changes after `from`, or from the start of the retained log if that is later.
  async question(from, limit, signal) {
    const { to, filter } = this;

    if (from > 0) {
      try {
        return await ask(record("history", { ...filter, from, to, limit }), { signal });
      } catch (error) {
        if (error.code !== 410) {
          throw error;
        }
      }
    }
    return { ...await ask(record("history", { ...filter, to, limit }), { signal }), isLast: true };
  }
}
