# SPDX-License-Identifier: Apache-2.0
"""Runs one scenario, and compares the output of `reckon incidents` with the injected fault."""

import dataclasses
import json
import subprocess
import time
import typing

from tests.outages.application import Application, elapse
from tests.outages.cluster import Invalid

POLL_S = 8
PATIENCE_S = 150  # The longest grace period of a symptom is 120 s.
RECOVERY_S = 180  # Outlasts a crash back-off.


@dataclasses.dataclass
class Scenario:
    name: str
    inject: typing.Callable
    source: str
    control: typing.Optional[str]
    own_node: bool


def scenario(source, control=None, own_node=False):
    """`control` is "healthy" if nothing breaks, and "broken" if no API change is at fault."""
    return lambda inject: Scenario(
        inject.__name__.replace("_", "-"), inject, source, control, own_node)


def name_of(cause):
    return f"{cause['object']['type'].split('.')[0]}/{cause['object']['name']}"


class Run:
    def __init__(self, cluster, plan):
        self.cluster, self.plan = cluster, plan
        self.app = Application(cluster, plan.name)
        self.passed = self.noticed = self.named = self.healed = False
        self.wrong, self.wrong_certain = set(), set()
        self.invalid = None
        self.log = []

    def shell(self, command):
        done = self.cluster.run("sh", "-c", command, check=False)
        self.log.append(f"$ {command}\n{done.stdout}{done.stderr}exit code {done.returncode}\n")

    def is_right(self, cause):
        return any(name_of(cause) in objects and before < cause["who"]["revision"] <= after
                   for objects, before, after in self.app.faults)

    def wrong_among(self, causes):
        return {name_of(cause) for cause in causes if not self.is_right(cause)}

    def observe(self, settle_s):
        """Returns the first causes reported after `settle_s`, whether right or wrong."""
        start = time.monotonic()
        path = "/record/incidents?namespace=" + self.app.namespace
        while True:
            answer = self.cluster.get(path)
            if "items" not in answer:
                raise Invalid(f"{path}: {answer}")
            items = [item for item in answer["items"] if "end" not in item]
            causes = [item["cause"] for item in items if "cause" in item]
            self.wrong_certain |= self.wrong_among(
                item["cause"] for item in items if item.get("confidence") == "certain")
            is_answered = {None: causes, "broken": items, "healthy": True}[self.plan.control]
            if time.monotonic() - start >= (settle_s if is_answered else PATIENCE_S):
                break
            elapse(POLL_S)
        self.noticed |= bool(items)
        self.wrong |= self.wrong_among(causes)
        self.shell("reckon incidents -n " + self.app.namespace)
        self.log.append(json.dumps(items))
        return causes

    def undo(self, causes, timeout_s):
        commands = [cause.get("undo", {}).get(key) for cause in causes
                    for key in ("command", "then")]
        for command in dict.fromkeys(filter(None, commands)):
            self.shell(command)
        return any(commands) and self.app.becomes(True, timeout_s)

    def require_effect(self):
        if self.app.is_healthy() != (self.plan.control == "healthy"):
            raise Invalid("the application's health changed by itself")

    def score(self, settle_s):
        causes = self.observe(settle_s)
        self.require_effect()
        if self.plan.control:
            return self.noticed == (self.plan.control == "broken")
        self.named = bool(causes) and self.is_right(causes[0])
        for _ in self.app.faults[1:]:  # One fault can hide another, so each gets a round.
            self.healed = self.undo(causes, settle_s)
            causes = [] if self.healed else self.observe(0)
        self.healed = self.healed or self.undo(causes, RECOVERY_S)
        return self.named and self.healed

    def play(self, settle_s, inject_only):
        try:
            self.plan.inject(self.app)
            elapse(3)
            self.app.make_harmless_changes()
            self.app.require(self.plan.control == "healthy", "the expected effect did not occur")
            if inject_only:
                elapse(settle_s)
                self.require_effect()
            self.passed = inject_only or (
                self.score(settle_s) and not self.wrong and not self.wrong_certain)
        except (Invalid, OSError, subprocess.TimeoutExpired) as error:
            self.invalid = str(error)
        self.log.append(f"injected (objects, after revision, up to revision): {self.app.faults}")
        if inject_only or not self.passed:
            for words in ("get pods", "get events --field-selector type=Warning",
                          "logs -l app --prefix --tail 4"):
                self.shell(f"kubectl -n {self.app.namespace} {words}")
        self.app.kubectl("delete", "namespace", *self.app.namespaces, "--wait=false", check=False)
        return self
