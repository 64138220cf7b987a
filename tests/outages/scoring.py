# SPDX-License-Identifier: Apache-2.0
"""Runs one scenario, and compares the output of `reckon incidents` with the injected fault."""

import dataclasses
import functools
import json
import re
import subprocess
import time
import typing

from tests.outages.application import elapse
from tests.outages.client import Invalid
from tests.outages.harm import Snapshot, find_harm
from tests.outages.shop import Shop

POLL_S = 18
PATIENCE_S = 150  # The longest grace period of a symptom is 120 s.
RECOVERY_S = 180  # Outlasts a crash back-off.

# What the output must say if no write to the cluster can heal a fault for good.
REVERTED = (r"\b(will|would|may)\b[^.]*\b(revert|overwrit|re-?appl|again)|"
            r"\bin git\b|repository|suspend it")
DATA_LOST = (r"\b(data|contents?)\b[^.]*\b(lost|gone|deleted|not (be )?(restored|recovered))|"
             r"not (restore|recover|bring back|undo)\b[^.]*\b(data|contents?|did|effects?)\b")


@dataclasses.dataclass
class Scenario:
    name: str
    inject: typing.Callable
    source: str
    # "healthy" if nothing breaks, and "broken" if no API change is at fault.
    control: typing.Optional[str] = None
    own_node: bool = False
    application: type = Shop
    warning: typing.Optional[str] = None
    # None of the three rules for a cause holds, so the fault can only be in the list of changes.
    lacks_evidence: bool = False


def scenario(source, **options):
    return lambda inject: Scenario(inject.__name__.replace("_", "-"), inject, source, **options)


def name_of(cause):
    return f"{cause['object']['type'].split('.')[0]}/{cause['object']['name']}"


class Run:
    def __init__(self, cluster, plan, namespace):
        self.cluster, self.plan = cluster, plan
        self.app = plan.application(cluster, namespace)
        self.app.random.seed(plan.name)
        self.passed = self.noticed = self.named = self.near = False
        self.listed = self.first = self.healed = self.warned = self.repaired = False
        self.wrong, self.harmful = set(), set()
        self.answers = {}  # Whether each (confidence, object, revision) was right.
        self.invalid = None
        self.log = self.app.log
        self.output = ""

    def shell(self, command):
        done = self.cluster.run("sh", "-c", command, check=False)
        self.log.append(f"$ {command}\n{done.stdout}{done.stderr}exit code {done.returncode}\n")
        self.output += done.stdout + done.stderr

    def is_injected(self, cause):
        return any(name_of(cause) in objects and before < cause["who"]["revision"] <= after
                   for objects, before, after in self.app.faults)

    def is_right(self, cause):
        revision = cause["who"]["revision"]
        return self.is_injected(cause) or (
            name_of(cause) in self.app.effects and revision > self.app.faults[0][1] and
            revision not in self.app.harmless)

    def wrong_among(self, causes):
        return {name_of(cause) for cause in causes if not self.is_right(cause)}

    def ongoing_incidents(self):
        items = self.cluster.get("/record/incidents?namespace=" + self.app.namespace)["items"]
        return [item for item in items if "end" not in item]

    def observe(self, settle_s):
        """Returns the first causes reported after `settle_s`, whether right or wrong."""
        start = time.monotonic()
        while True:
            items = self.ongoing_incidents()
            causes = [item["cause"] for item in items if "cause" in item]
            self.wrong |= self.wrong_among(causes)
            is_answered = {None: causes, "broken": items, "healthy": True}[self.plan.control]
            is_answered = is_answered or (self.plan.lacks_evidence and items)
            if time.monotonic() - start >= (settle_s if is_answered else PATIENCE_S):
                break
            elapse(min(POLL_S, settle_s or POLL_S))
        self.noticed |= bool(items)
        rows = [self.is_right(change) for item in items[:1] if not causes
                for change in item.get("recentChanges", [])]
        self.listed, self.first = any(rows), any(rows[:1])
        for item in items:
            if cause := item.get("cause"):
                key = item["confidence"], name_of(cause), cause["who"]["revision"]
                self.answers[key] = self.is_right(cause)
        self.shell("reckon incidents -n " + self.app.namespace)
        self.log.append(json.dumps(items))
        return causes

    def undo(self, causes, timeout_s):
        commands = [cause.get("undo", {}).get("command") for cause in causes]
        return any(commands) and self.recover(
            [functools.partial(self.shell, command)
             for command in dict.fromkeys(filter(None, commands))], timeout_s)

    def recover(self, steps, timeout_s):
        before = Snapshot(self.app)
        for step in steps:
            step()
        is_healed = self.app.becomes(True, timeout_s, self.app.stable_s)
        involved = self.app.effects.union(*(objects for objects, _, _ in self.app.faults))
        self.harmful |= find_harm(self.app.original or before, before, Snapshot(self.app), involved)
        return is_healed

    def repair(self):
        if self.app.repairs:
            self.repaired = self.recover(self.app.repairs, RECOVERY_S)
            if not self.repaired:
                raise Invalid("the known repair did not work")

    def describe(self):
        for words in ("get pods", "get events --field-selector type=Warning",
                      "logs -l app --prefix --tail 4"):
            self.shell(f"kubectl -n {self.app.namespace} {words}")

    def require_effect(self):
        if self.app.is_healthy() != (self.plan.control == "healthy"):
            raise Invalid("the application's health changed by itself")

    def score(self, settle_s):
        causes = self.observe(settle_s)
        self.require_effect()
        if self.plan.control:
            self.undo(causes, settle_s)
            return self.noticed == (self.plan.control == "broken")
        if self.plan.lacks_evidence and self.listed:
            return True
        self.named = bool(causes) and self.is_injected(causes[0])
        self.near = bool(causes) and not self.named and self.is_right(causes[0])
        for _ in self.app.faults[1:]:  # One fault can hide another, so each gets a round.
            self.healed = self.undo(causes, settle_s)
            causes = [] if self.healed else self.observe(0)
        self.healed = self.healed or self.undo(causes, RECOVERY_S)
        self.warned = bool(self.plan.warning and re.search(self.plan.warning, self.output, re.I))
        return (self.named or self.near) and (
            self.healed or self.warned or (self.plan.lacks_evidence and self.listed))

    def play(self, settle_s, inject_only):
        try:
            return self.inject_and_score(settle_s, inject_only)
        finally:
            try:
                self.app.stop()
            except Invalid as error:
                self.invalid, self.passed = str(error), False

    def inject_and_score(self, settle_s, inject_only):
        try:
            self.plan.inject(self.app)
            elapse(3)
            self.app.make_harmless_changes()
            self.app.require(self.plan.control == "healthy", "the expected effect did not occur")
            if inject_only:
                elapse(settle_s)
                self.require_effect()
                self.describe()
                self.repair()
            self.passed = inject_only or (
                self.score(settle_s) and not self.wrong and not self.harmful)
        except (Invalid, OSError, subprocess.TimeoutExpired) as error:
            self.invalid = str(error)
        self.log.append(f"injected (objects, after revision, up to revision): {self.app.faults}")
        if not self.passed:
            self.describe()
        return self
