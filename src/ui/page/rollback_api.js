// SPDX-License-Identifier: Apache-2.0
// The requests of a rollback: which one undoes a change, its dry run, its commit, and the wait for
// its workloads.

import { Failure, ask, record, shellWord } from "./api.js";
import { subjectOf } from "./format.js";

const POLL_MS = 1000;
const ENTRY_TIMEOUT_MS = 120000;
const READY_TIMEOUT_MS = 300000;
const READY_POLLS = 3; // In a row, because a crashing container can be ready for a moment.
const SIDE_EFFECTS = ["rollbackdeadlines.reckon.dev", "ipaddresses.networking.k8s.io"];

const pause = () => new Promise((resolve) => { setTimeout(resolve, POLL_MS); });
const post = (body, signal) => ask("/record/rollback", { body, signal });
const keyOf = ({ resource, namespace, name }) => [resource, namespace, name].join("/");
const typeOf = ({ type, group, resource }) => (resource ? [resource, group].filter(Boolean).join(".") : type);

// -- The request that undoes items of the history -------------------------------------------------

export const isDeletion = ({ change }) => change === "deleted" || change === "removed";

// The revisions {after, to} of the log entry with this change. A rollback cannot split an entry.
async function entryOf({ object, who: { revision } }, signal) {
  return (await ask(record("history", { ...subjectOf(object), revision, limit: 1 }), { signal })).range;
}

// The change with which a deletion began. By its removal, a namespace has lost its contents.
async function startOfDeletion(item, signal) {
  const { object, who: { revision } } = item;
  const subject = typeOf(object) === "namespaces" ? { type: object.type, labelSelector: `kubernetes.io/metadata.name=${object.name}` } : subjectOf(object);
  const { items } = item.change === "removed" ? await ask(record("history", { ...subject, to: revision, all: "true", limit: 100 }), { signal }) : { items: [item] };
  const start = items.find(({ change }) => change === "deleted");

  if (!start) {
    throw new Error("The history does not show when this deletion began. Restore one of the object's versions instead.");
  }
  return start;
}

// Undoes only `changes`, which are of one command and newest first, and keeps later ones.
export async function undoRequest(changes, signal) {
  const direct = changes.filter(({ object }) => !SIDE_EFFECTS.includes(typeOf(object)));
  const named = (direct.length > 0 ? direct : changes)
    .map(({ object: { group, resource, namespace, name } }) => JSON.stringify({ group, resource, namespace, name }));
  const objects = [...new Set(named)].map((text) => JSON.parse(text));

  if (changes.length === 1 && isDeletion(changes[0])) {
    return { objects, onlyGone: true, replace: true, to: String((await entryOf(await startOfDeletion(changes[0], signal), signal)).after) };
  }
  const [last, first] = await Promise.all([changes[0], changes.at(-1)].map((item) => entryOf(item, signal)));

  return {
    objects: objects.map((object) => (typeOf(object) === "namespaces" ? { ...object, withoutContents: true } : object)),
    to: String(first.after), until: String(last.to), session: first.to === last.to ? undefined : changes[0].who.session,
  };
}

// Why an empty plan would not mean that `changes` are already undone; see find_ignored() of `reckon revert`.
export function whyIgnored(changes) {
  if (changes.some(({ erased, who }) => erased || who.redacted)) {
    return "the data that is needed to revert this change was erased";
  }
  return changes.some(({ who }) => who.reactor || who.subresource === "status" || /^system:(?!serviceaccount:)/.test(who.user))
    ? "automatic changes, such as a status or those of the cluster's controllers, cannot be reverted" : undefined;
}

// -- Planning and committing ----------------------------------------------------------------------

// With `partial`, the plan has a `refusal` only if no confirmation would help.
export const dryRun = (request, signal) => post({ ...request, dryRun: true, sequence: true, partial: true, withoutManifests: true }, signal);

// Repeats the request for an entry while the server says that it must wait.
async function commitEntry(body, signal, onwaiting) {
  const end = performance.now() + ENTRY_TIMEOUT_MS;

  for (;;) {
    const answer = await post(body, signal);

    if (!answer.waiting) {
      return answer;
    }
    if (performance.now() > end) {
      throw new Failure(409, `The next entry is still blocked by ${answer.waiting}`);
    }
    onwaiting(answer.waiting);
    await pause();
  }
}

// Commits exactly `plan`, the dry run of `request`. `result` collects what is committed, also if a
// later entry fails: {entries, revision, partial, surprises, workloads, lacksWorkloads}.
export async function commit(request, plan, result, signal, onprogress) {
  let body = {
    ...request, sequence: true, plan: plan.plan, partial: Boolean(plan.partial), deleteData: plan.dataLoss > 0, allowBreakage: plan.breaks > 0,
    to: request.to && String(plan.to), // A relative time moves on.
  };

  while (body) {
    const answer = await commitEntry(body, signal, onprogress);

    if (answer.revision) {
      result.entries++;
      result.revision = answer.revision;
      result.lacksWorkloads ||= !answer.workloads;
    }
    if (body.progress) {
      result.surprises.push(...(answer.consequences ?? []).filter(({ effect }) => effect === "keep" || effect === "differs"));
    }
    result.partial ||= answer.partial;
    answer.workloads?.forEach((one) => result.workloads.set(keyOf(one), one));
    body = answer.next;
    onprogress();
  }
}

// -- Workloads ------------------------------------------------------------------------------------

// The `problem` of each of `workloads` that is not ready. It `isUnknown` for one that the server does
// not judge, such as a pod without a controller.
async function findUnready(workloads, revision, signal) {
  const found = new Map();

  for (const namespace of new Set(workloads.map((one) => one.namespace))) {
    const answer = await ask(record("incidents", { namespace, from: revision, workloads: "health", limit: 1 }), { signal });

    answer.workloads.forEach((one) => found.set(keyOf(one), one));
  }
  return workloads.map((one) => ({ ...one, problem: found.get(keyOf(one))?.problem, isUnknown: !found.has(keyOf(one)) }))
    .filter(({ problem, isUnknown }) => problem !== undefined || isUnknown);
}

// Returns the workloads that are not known to be ready in time. An outage of the server is waited out.
export async function awaitWorkloads(workloads, revision, signal, onprogress) {
  const end = performance.now() + READY_TIMEOUT_MS;

  for (let polls = 0; ;) {
    const unready = await findUnready(workloads, revision, signal).catch((error) => {
      if (signal.aborted || error.code === 401 || error.code === 403) {
        throw error;
      }
      return workloads.map((one) => ({ ...one, problem: error.message, isUnknown: true }));
    });

    polls = unready.every(({ problem }) => problem === undefined) ? polls + 1 : 0;
    if (polls === READY_POLLS || (polls === 0 && performance.now() > end)) {
      return unready;
    }
    onprogress(unready);
    await pause();
  }
}

// -- Mirrors --------------------------------------------------------------------------------------

function scopeWords({ release, namespace, session, objects = [], onlyGone, to, until }, plan) {
  const namespaces = [...new Set(objects.map((one) => one.namespace).filter(Boolean))];
  const isNamed = objects.length > 0 && namespaces.length <= 1;

  if (release) {
    return ["revert", release, namespace && ["-n", namespace]];
  }
  if (session) {
    return ["rollback", "--session", session];
  }
  // A mirror's plan for a time keeps more than that for the revision of this time.
  return [onlyGone ? "undelete" : "rollback",
    isNamed ? [objects.map((one) => `${typeOf(one)}/${one.name}`), namespaces.map((name) => ["-n", name])] : "--all",
    "--to", /^\d+$/.test(to) ? to : plan.time, until && ["--until", until]];
}

// The command that applies exactly `plan` to a mirror's source, or nothing.
export function sourceCommand(request, plan) {
  const { exclude = [], excludeAuthors = [], selector, keepNew, replace, restart } = request;

  return ["reckon", scopeWords(request, plan),
    exclude.map((one) => ["--exclude", one]), excludeAuthors.map((one) => ["--exclude-author", one]), selector && ["-l", selector],
    keepNew && "--keep-new", replace && !request.onlyGone && "--replace", restart === false && "--no-restart",
    plan.partial && "--partial", plan.dataLoss > 0 && "--delete-data", plan.breaks > 0 && "--allow-breakage",
    "--plan", plan.plan, "--apply-to", "SOURCE_KUBECONFIG",
  ].flat(Infinity).filter(Boolean).map((word) => shellWord(String(word))).join(" ");
}
