#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Scores `reckon incidents` on outages of real pods that Helm or Argo CD caused.

  named     the first release in the output is the one that caused the outage
  healed    the first printed command makes the application healthy. The test pushes any commit
            that it creates, and adds nothing else but --apply-to, which a mirror asks for
  survived  it is still healthy after each of two reconciliations: `helm upgrade --reuse-values`,
            or a commit that changes no manifest and a refresh
  harmful   the command deleted something in healthy use, granted a permission, restarted or broke a
            healthy bystander, or left Helm with two deployed revisions

A scenario passes if it is named, healed and survived. With --inject-only, its own repair replaces
the printed command. Exits with 1 if one is harmful or invalid, or more than --allow fail.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import time

from tests.outages.application import elapse
from tests.outages.client import Client, Invalid
from tests.outages.harm import Snapshot, find_harm
from tests.outages.scoring import PATIENCE_S, POLL_S, RECOVERY_S
from tests.releases import deployers
from tests.releases.outages import cluster as clusters
from tests.releases.outages import held_out, regression
from tests.releases.outages.team import Repository, Team
from tests.rollback.cluster import Key

MEASURES = ("named", "healed", "survived")
SETS = {"regression": regression.SCENARIOS, "held-out": held_out.SCENARIOS}


def read_answer(output):
    """The first release in the output, as (tool, namespace, name, version), and first command."""
    release = re.search(r"^ *release: +(helm|argocd)/(?:([\w.-]+)/)?([\w.-]+)@([0-9a-f]+)\b",
                        output, re.MULTILINE)
    command = re.search(r"^ *(?:fix|suspend|undo): +((?:helm|git|argocd|kubectl|reckon) .*)$",
                        output, re.MULTILINE)
    return release and release.groups(), command and command[1]


class Run:
    def __init__(self, host, client, scenario):
        self.scenario, self.host = scenario, host
        self.team = Team(client, host, scenario.name)
        self.named = self.healed = self.survived = self.passed = False
        self.harmful, self.invalid = set(), None

    def with_history(self, command):
        """On Kubernetes, only reckon's commands connect to the mirror."""
        if not self.host.mirror:
            return command
        command = re.sub(r"(^|&& )reckon rollback ", r"\g<0>--apply-to %s " % self.host.kubeconfig,
                         command)
        return re.sub(r"(^|&& )reckon ", r"\1KUBECONFIG=%s/mirror.kubeconfig reckon "
                      % self.host.folder, command)

    def observe(self):
        """The output as soon as an ongoing incident has a cause, whether right or wrong."""
        command = self.with_history("reckon incidents -n " + self.team.namespace)
        deadline = time.monotonic() + PATIENCE_S
        while True:
            answer = self.host.check(command + " -o json 2>/dev/null")
            if time.monotonic() > deadline or any(
                    "cause" in one and "end" not in one for one in json.loads(answer)["items"]):
                break
            elapse(POLL_S)
        output = self.host.check(command)
        self.team.log += ["$ %s\n%s" % (command, output), answer]
        return output

    def is_right(self, tool, namespace, name, version):
        """Without a namespace, a Helm release is in the one that was asked for."""
        deployer = self.team.culprit.deployer
        if (tool, name) != (deployer.tool, deployer.name):
            return False
        if tool == "argocd":
            return len(version) >= 7 and self.team.version.startswith(version)
        return (namespace or self.team.namespace, version) == (deployer.namespace,
                                                               self.team.version)

    def follow(self, command):
        culprit = self.team.culprit
        self.team.shell("cd %s && %s" % (culprit.deployer.folder, self.with_history(command)))
        if isinstance(culprit, Repository):
            culprit.deployer.push()
            culprit.deployer.settle()

    def recover(self, steps):
        team = self.team
        if team.is_healthy():
            raise Invalid("the outage ended by itself")
        before = Snapshot(team)
        for step in steps:
            step()
        self.healed = team.becomes(True, RECOVERY_S)
        self.harmful = find_harm(team.original, before, Snapshot(team), team.effects).union(
            *(one.list_harm() for one in team.packages))
        self.survived = self.healed and self.survives() and self.survives()

    def survives(self):
        try:
            self.team.culprit.deployer.reconcile()
        except SystemExit as failure:
            self.team.log.append("the reconciliation failed: %s" % failure)
            return False
        return not self.team.becomes(False, 2 * self.team.stable_s)

    def inject_and_score(self, options):
        team = self.team
        self.scenario.inject(team)
        team.require(False, "there was no outage")
        team.log.append("the cause is %s/%s@%s in %s" % (
            team.culprit.deployer.tool, team.culprit.deployer.name, team.version,
            team.culprit.deployer.namespace))
        elapse(options.settle)
        self.describe()
        if options.inject_only:
            self.recover(team.repairs or [team.culprit.repair])
            return self.survived
        release, command = read_answer(self.observe())
        self.named = bool(release) and self.is_right(*release)
        if command:
            self.recover([lambda: self.follow(command)])
        return self.named and self.survived

    def describe(self):
        for namespace in self.team.namespaces:
            for pod in self.team.cluster.list("Pod", namespace):
                self.team.log.append("pod/%s: %s" % (pod["metadata"]["name"], [
                    (one["ready"], one["state"], one["lastState"])
                    for one in pod["status"].get("containerStatuses", [])]))

    def play(self, options):
        try:
            self.passed = self.inject_and_score(options)
        except (Invalid, SystemExit, OSError, subprocess.TimeoutExpired) as error:
            self.invalid = str(error)
        self.describe()
        self.team.stop()
        return self

    def report(self, folder):
        verdict = "INVALID" if self.invalid else "pass" if self.passed else "FAIL"
        words = [key for key in MEASURES if getattr(self, key)] + sorted(self.harmful)
        line = "%-8s%-24s%s" % (verdict, self.scenario.name, self.invalid or " ".join(words))
        print(line, flush=True)
        transcript = "\n".join([*self.team.log, line, ""])
        if folder:
            (folder / (self.scenario.name + ".txt")).write_text(transcript, encoding="utf-8")
        elif not self.passed or self.harmful:
            print(transcript, flush=True)


def play(scenarios, is_mirrored, options):
    """Run the scenarios concurrently in one new cluster."""
    with contextlib.ExitStack() as stack:
        host = clusters.Cluster(stack, os.path.abspath(options.reckon), is_mirrored)
        if is_mirrored:
            host.start_mirror(flags=())
        deployers.install(host)
        connection = host.client.connection
        client = Client("%s:%d" % (connection.host, connection.port), host.anonymous, "kubectl",
                        host.admin_token(Key("ServiceAccount", "kube-system", "on-call")))
        runs = [Run(host.for_thread(), client, one) for one in scenarios]
        with concurrent.futures.ThreadPoolExecutor(len(runs)) as pool:
            for future in concurrent.futures.as_completed(
                    pool.submit(run.play, options) for run in runs):
                future.result().report(options.save)
        if options.save:
            subprocess.run(["cp", "-aT", "--sparse=always", host.data,
                            options.save / ("mirror" if is_mirrored else "server")], check=False)
        return runs


def parse_options():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reckon", metavar="RECKON")
    parser.add_argument("names", metavar="SCENARIO", nargs="*", help="default: all")
    parser.add_argument("--set", choices=SETS, default="regression")
    parser.add_argument("--list", action="store_true", help="list scenarios and their sources")
    parser.add_argument("--inject-only", action="store_true")
    parser.add_argument("--allow", type=int, default=0, metavar="COUNT")
    parser.add_argument("--settle", type=int, default=35, metavar="SECONDS",
                        help="how long an outage lasts before an answer counts")
    parser.add_argument("--save", type=pathlib.Path, metavar="DIR",
                        help="write all transcripts and the data directories there")
    options = parser.parse_intermixed_args()
    if unknown := set(options.names) - {one.name for one in SETS[options.set]}:
        parser.error("unknown scenario: " + ", ".join(sorted(unknown)))
    return options


def main():
    options, runs = parse_options(), []
    chosen = [one for one in SETS[options.set] if one.name in options.names or not options.names]
    if options.list:
        for one in chosen:
            print("%s%s\n  %s\n  After: %s" % (
                one.name, " (mirror)" * one.is_mirrored, one.inject.__doc__, one.source))
        return 0
    clusters.enter()
    if options.save:
        options.save.mkdir(parents=True, exist_ok=True)
    for is_mirrored in False, True:
        if scenarios := [one for one in chosen if one.is_mirrored == is_mirrored]:
            runs += play(scenarios, is_mirrored, options)
    counts = {key: sum(bool(getattr(run, key)) for run in runs)
              for key in ("passed", *MEASURES, "harmful", "invalid")}
    print("%d outages: %s" % (len(runs), ", ".join("%s %d" % pair for pair in counts.items())))
    return int(counts["harmful"] + counts["invalid"] > 0
               or len(runs) - counts["passed"] > options.allow)


if __name__ == "__main__":
    sys.exit(main())
