#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Rolls back random histories, and judges each result by the test's own copy of every state."""

import argparse
import collections
import random
import sys
import textwrap

from tests.programs import harness
from tests.rollback import cluster as clusters
from tests.rollback.actions import CONTAINERS, NAMESPACES, Actions
from tests.rollback.cluster import Key
from tests.rollback.fields import intent
from tests.rollback.oracle import Request, Verdict

# A history goes through all of these, in random order.
FORMS = [(mode, scope) for mode in ("to", "until") for scope in ("all", "namespace", "objects")] + [
    ("session", "all"), ("keep-new", "namespace"), ("undelete", "container"),
    ("undelete", "objects"), ("until", "lists"), ("session", "interleaved")]
FAULTS_SHOWN = 4


def changed_keys(old, new):
    return sorted(key for key in {*old.objects, *new.objects}
                  if old.objects.get(key) is not new.objects.get(key)
                  and intent(old.objects.get(key)) != intent(new.objects.get(key)))


class History:
    def __init__(self, cluster, seed, counts):
        self.cluster, self.seed, self.counts = cluster, seed, counts
        self.dice = random.Random(seed)
        self.actions = Actions(cluster, self.dice)
        self.states = self.actions.record.states

    def choose_spans(self, mode):
        last = len(self.states) - 1
        first = max(0, last - 1 - int(self.dice.expovariate(1 / 6)))
        if mode != "session":
            return [(first, self.dice.randint(first + 1, last) if mode == "until" else last)]
        return self.spans_of(self.states[first + 1].session)

    def spans_of(self, session):
        return [(i - 1, i) for i, one in enumerate(self.states)
                if session and one.session == session]

    def choose_names(self, scope, changed):
        key = self.dice.choice(changed)
        if scope == "namespace":
            return [Key("Namespace", "", key.namespace)] if key.namespace else []
        if scope == "container":
            return [one for one in changed if one.kind in CONTAINERS][:1]
        nearby = [one for one in changed if one.namespace == key.namespace]
        return self.dice.sample(nearby, min(len(nearby), self.dice.randint(1, 3)))

    def choose(self, mode, scope):
        """A request that has something to undo, or None."""
        spans = self.choose_spans(mode)
        changed = [key for old, new in spans
                   for key in changed_keys(self.states[old], self.states[new])
                   if mode != "undelete" or key not in self.states[-1].objects]
        named = self.choose_names(scope, changed) if changed and scope != "all" else []
        named = named[:1] if mode == "undelete" else named
        if not changed or (scope != "all" and not named):
            return None
        return self.request(spans, mode, named)

    def request(self, spans, mode, named=()):
        return Request(spans, list(named), mode, self.cluster.mirror is not None)

    def prepare(self, mode, scope):
        """Continue the history until there is a request of this form."""
        if scope == "lists":
            first = len(self.states) - 1
            self.actions.edit_lists()
            self.actions.edit_lists()
            return self.request([(first, first + 1)], mode)
        if scope == "interleaved":
            self.actions.step(self.actions.interleave)
            return self.request(self.spans_of(self.states[-1].session), mode)
        while True:
            for _ in range(self.dice.randint(1, 3)):
                self.actions.step()
            if scope == "container":
                self.actions.delete_container()
            for _ in range(5):
                if request := self.choose(mode, scope):
                    return request

    def command(self, request):
        first, last = (self.states[i] for i in request.spans[0])
        if request.mode == "session":
            return "reckon rollback --session %s --yes" % last.session
        operands = [key.operand() for key in request.named[:-1]] + [
            str(request.named[-1]) if request.named else "--all"]
        flags = {"until": " --until %d" % last.revision, "keep-new": " --keep-new"}
        return "reckon %s %s --to %d%s --yes" % (
            "undelete" if request.mode == "undelete" else "rollback", " ".join(operands),
            first.revision, flags.get(request.mode, ""))

    def is_in_gap(self, output):
        """On a busy machine a mirror falls behind, and its status then has a second gap."""
        return self.cluster.mirror is not None and any(
            "missed changes from " + gap["from"] in output
            for gap in self.cluster.mirror.get("/record/mirror")["gaps"][1:])

    def roll_back(self, request):
        command = self.command(request)
        connection = " --data " + self.cluster.data
        if request.is_remote:
            connection += " --apply-to " + self.cluster.kubeconfig
        code, output = self.cluster.run(command + connection)
        if code != 0 and "kube-system:pipeline has changed a Secret" in output:
            command += " --include-author system:serviceaccount:kube-system:pipeline"
            self.counts["with --include-author"] += 1
            code, output = self.cluster.run(command + connection)
        if code != 0 and "--replace" in output:
            command += " --replace"
            self.counts["with --replace"] += 1
            code, output = self.cluster.run(command + connection)
        if code != 0 and "add --partial" in output:
            command += " --partial"
            self.counts["with --partial"] += 1
            code, output = self.cluster.run(command + connection)
        if code != 0 and "add --allow-breakage" in output:
            command += " --allow-breakage"
            self.counts["with --allow-breakage"] += 1
            code, output = self.cluster.run(command + connection)
        self.actions.record.add(command)
        verdict = Verdict(self.states, request, output)
        is_in_gap = code != 0 and self.is_in_gap(output)
        faults = list(verdict.faults() if code == 0 else verdict.faults_of_refusal(is_in_gap))
        self.counts.update({
            "rollbacks": 1, "refused": int(code != 0), "failed": int(bool(faults)),
            "in a gap": int(is_in_gap),
            "objects changed": len(changed_keys(*self.states[-2:])),
            "keep lines": sum(line[0] == "keep" for line in verdict.lines)})
        if faults:
            self.report(request, output, faults)

    def report(self, request, output, faults):
        """Print each fault with the last actions on its object, and the output about it."""
        print("\nFAILED with --seed %d: %s" % (self.seed, self.states[-1].action))
        for key, fault in faults[:FAULTS_SHOWN]:
            print("  %s: %.500s" % (key or "the command", fault))
            account = []
            for i in range(request.spans[0][0], len(self.states) - 2):
                old, new = self.states[i:i + 2]
                if key in changed_keys(old, new):
                    lines = new.action.splitlines()
                    is_undone = any(first <= i < last for first, last in request.spans)
                    account.append("%d (%s): %.200s" % (
                        new.revision, "to undo" if is_undone else "stays",
                        next((line for line in lines if str(key) in line), lines[0])))
            said = ["> " + line[:300] for line in output.splitlines() if not key or (
                key.kind.lower() in line and "/" + key.name in line)]
            print(textwrap.indent("\n".join(account[-8:] + said[-5:]), "    "))
        if len(faults) > FAULTS_SHOWN:
            print("  and %d more" % (len(faults) - FAULTS_SHOWN))

    def run(self, rounds):
        self.actions.populate()
        populated = len(self.states) - 1
        self.actions.operate(NAMESPACES[0])
        self.actions.delete_container(NAMESPACES[:1])
        self.roll_back(self.request([(populated, len(self.states) - 1)], "to"))
        # A mirror learns of sessions only from an audit log.
        forms = [form for form in FORMS if form[0] != "session" or not self.cluster.mirror]
        for _ in range(rounds):
            for mode, scope in self.dice.sample(forms, len(forms)):
                self.roll_back(self.prepare(mode, scope))
        self.actions.change_all()
        self.roll_back(self.request([(populated, len(self.states) - 1)], "to"))
        self.counts["states"] += len(self.states)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon", help="the binary")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the first history")
    parser.add_argument("--count", type=int, default=1, help="the number of histories")
    parser.add_argument("--long", action="store_const", dest="count", const=8, help="--count 8")
    parser.add_argument("--rounds", type=int, default=2, help="rollbacks of each form in a history")
    parser.add_argument("--apply-to", choices=["reckon", "kubernetes"],
                        help="roll back through a mirror of this kind of cluster")
    options = parser.parse_args()
    harness.enter("helm", "kubernetes")
    counts = collections.Counter()
    for seed in range(options.seed, options.seed + options.count):
        print("--seed %d" % seed, flush=True)
        with clusters.start(options.reckon, options.apply_to == "kubernetes") as cluster:
            if options.apply_to:
                cluster.start_mirror()
            History(cluster, seed, counts).run(options.rounds)
    print(", ".join("%s: %d" % one for one in counts.items()))
    harness.expect(2 * counts["in a gap"] < counts["rollbacks"], "most rollbacks are compared")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
