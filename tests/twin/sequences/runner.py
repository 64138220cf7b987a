# SPDX-License-Identifier: Apache-2.0
"""Runs sequences side by side, each in a namespace of its own, and shrinks those that fail.

docs/internals/decisions/0250-control-plane-test.md explains when a step counts as settled.
"""

import itertools
import json
import time

from tests.twin.sequences import objects, states
from tests.twin.sequences.generate import MOVE
from tests.twin.sequences.steps import Actor

TICK_S = 0.5
TICK_MAX_S = 0.8  # A longer tick counts only this much, so all waits get longer under load.
QUIET_S = 1.5  # More than a timestamp's resolution, and than the Job controller's batching.
STEP_MAX_S = 120
NUMBERS = itertools.count(1)


class Run:
    """One attempt at a sequence on both control planes."""

    def __init__(self, twins, steps, patience_s):
        self.twins, self.steps = twins, steps
        self.patience_s = patience_s
        self.namespace = "seq%d" % next(NUMBERS)
        self.done = 0  # The number of steps that were begun.
        self.is_over = self.awaits_move = False
        self.differences = []
        has_pods = any(step[0] == "create" and step[1].split("/")[0] in objects.WORKLOADS
                       for step in steps)
        self.take(["begin", 2 * has_pods])

    def take(self, step):
        self.actors = [Actor(plane, self.namespace) for plane in self.twins.planes]
        self.changes, self.silent_s, self.spent_s = None, 0, 0
        for actor in self.actors if step != MOVE else []:
            actor.scope.history.clear()
            getattr(actor, step[0])(*step[1:])

    def resume(self):
        """Go on after the move. It must not have changed which objects exist."""
        def identities():
            return [[("%s uid=%s" % (states.title(one), one["metadata"]["uid"]),)
                     for one in actor.scope.objects.values()] for actor in self.actors]

        before = identities()
        self.take(MOVE)
        for pair in zip(before, reversed(identities())):
            self.differences += states.differences(["the source", "the copy"], pair)
        self.awaits_move, self.is_over = False, bool(self.differences)

    def compare(self):
        return states.differences([actor.plane.name for actor in self.actors], [
            [*states.visible(actor.scope, self.namespace, actor.targets),
             ("responses %s" % actor.codes,)] for actor in self.actors]) + [
            "reckon has " + fault for fault in sorted(set(self.actors[1].scope.faults))]

    def tick(self, tick_s):
        changes = [actor.scope.changes for actor in self.actors]
        self.silent_s = self.silent_s + tick_s if changes == self.changes else 0
        self.spent_s += tick_s
        self.changes = changes
        if self.spent_s > STEP_MAX_S + self.patience_s:
            self.differences, self.is_over = ["the step does not settle", *self.compare()], True
            return
        timer_s = max(map(states.timer_seconds, self.actors[0].scope.objects.values()), default=0)
        if self.silent_s < QUIET_S + timer_s:
            return
        self.differences = self.compare()
        if self.differences:
            self.is_over = self.silent_s >= self.patience_s + 2 * timer_s
        elif self.done == len(self.steps):
            self.is_over = True
        else:
            self.done += 1
            self.awaits_move = self.steps[self.done - 1] == MOVE
            if not self.awaits_move:
                self.take(self.steps[self.done - 1])

    def describe(self):
        steps = ",\n ".join(map(json.dumps, self.steps[:self.done]))
        return "[%s]\n%s" % (steps, "".join("    %.300s\n" % one for one in self.differences[:20]))


class Runner:
    def __init__(self, twins, patience_s):
        self.twins, self.patience_s = twins, patience_s

    def run(self, sequences, heading=None):
        """Run each sequence. Returns the runs that found a difference."""
        runs = [Run(self.twins, steps, self.patience_s) for steps in sequences]
        while unfinished := [run for run in runs if not run.is_over]:
            if all(run.awaits_move for run in unfinished):
                self.twins.exchange_states()
                for run in unfinished:
                    run.resume()
            start = time.monotonic()
            self.twins.tick(start + TICK_S)
            tick_s = min(time.monotonic() - start, TICK_MAX_S)
            for run in unfinished:
                if not run.awaits_move and not run.is_over:
                    run.tick(tick_s)
                if heading and run.is_over and run.differences:
                    print(heading, run.describe(), sep="\n", flush=True)
        return [run for run in runs if run.differences]

    def shrink(self, failed):
        """Remove steps while the run keeps one of its differences."""
        def symptoms(run):
            return {line.replace(run.namespace, "") for line in run.differences}

        def alike(candidates):
            return [run for run in self.run(candidates) if symptoms(run) & symptoms(failed)]

        def without(places):
            return [step for place, step in enumerate(steps) if place not in places]

        while True:
            steps = failed.steps[:failed.done]
            runs = alike([without([place]) for place in range(len(steps))])
            if not runs:
                return failed
            spare = [place for place in range(len(steps))
                     if any(run.steps == without([place]) for run in runs)]
            runs += alike([without(spare[:count]) for count in range(2, len(spare) + 1)])
            failed = min(runs, key=lambda run: run.done)
