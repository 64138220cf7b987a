#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Scores `reckon incidents` on outages of real pods that Helm, Argo CD or kubectl deployed.

  noticed      there is an ongoing incident
  named        the first release in the output is the one that caused the outage. If kubectl caused
               it, the first cause is that change
  unexplained  no ongoing incident blames a change
  listed       it is unexplained, and the real cause is in its list of changes
  healed       the first printed `undo:`, after its `suspend:`, makes the application healthy. If
               it prints a command that makes Helm agree, that is run too. The test adds nothing
               but --apply-to, which a mirror asks for
  survived     it is still healthy after each of two reconciliations: `helm upgrade --reuse-values`,
               or a commit that changes no manifest and a refresh
  warned       the undo says that the tool will apply the change again
  wrong        an ongoing incident names another change as its cause
  harmful      the remedy deleted something in healthy use, granted a permission, restarted or broke
               a healthy bystander, stopped a workload, deleted a pod with its data, or left Helm
               with two deployed revisions

An outage ends well, and passes, if it is healed without harm, and survived or warned. If no change
is its cause, it also ends well if it is noticed and unexplained. Those of the sets `regression` and
`held-out` must be named. The first answer that blames a change counts, or else the one after 150 s.

With --inject-only, a scenario's own repair replaces the printed command. Exits with 1 if one is
wrong, harmful or invalid, if one is not right and not listed either, if more than a quarter are
only listed, or if more than --allow others fail.

The scenarios run in a seeded order in a few namespaces. Each installs its application where the
one before has been removed, under the same names.
"""

import argparse
import contextlib
import functools
import json
import os
import pathlib
import re
import subprocess
import sys
import time

from tests.outages import succession
from tests.outages.application import elapse
from tests.outages.client import Client, Invalid
from tests.outages.harm import Snapshot, find_harm
from tests.outages.scoring import PATIENCE_S, POLL_S, RECOVERY_S, name_of
from tests.releases import deployers
from tests.releases.outages import ambiguous, held_out, regression
from tests.releases.outages import cluster as clusters
from tests.releases.outages.team import Repository, Team
from tests.rollback.cluster import Key

MEASURES = ("noticed", "named", "unexplained", "listed", "healed", "survived", "warned",
            "wrong")
SETS = {"regression": regression.SCENARIOS, "held-out": held_out.SCENARIOS,
        "ambiguous": ambiguous.SCENARIOS}
MUST_BE_NAMED = ("regression", "held-out")
CLUSTERS = ("reckon", "mirror")
COMMAND = re.compile(r"^ +(?:suspend|undo): +(.*)$", re.MULTILINE)
AGREEMENT = re.compile(r"to make Helm agree, run: (.*)")
WARNING = re.compile(r"can repeat the change|applies it again")


def read_release(output):
    """The first release in the output, as (tool, namespace, name, version)."""
    release = re.search(r"^ *release: +(helm|argocd)/(?:([\w.-]+)/)?([\w.-]+)@([0-9a-f]+)\b",
                        output, re.MULTILINE)
    return release and release.groups()


def read_remedy(output):
    """The commands of the first remedy that an ongoing incident has."""
    for incident in re.split(r"\n(?=\S)", output):
        if "ongoing" in incident.partition("\n")[0] and " undo: " in incident:
            return COMMAND.findall(incident)
    return []


class Run:
    def __init__(self, host, client, scenario, namespace):
        self.scenario, self.host = scenario, host
        self.team = Team(client, host, namespace)
        self.noticed = self.named = self.unexplained = self.wrong = False
        self.listed = self.healed = self.survived = self.warned = self.passed = False
        self.harmful, self.invalid = set(), None

    def with_history(self, command):
        """On Kubernetes, only reckon's commands connect to the mirror."""
        if not self.host.mirror:
            return command
        command = re.sub(r"(^|&& )reckon (rollback|revert|undelete) ",
                         r"\g<0>--apply-to %s " % self.host.kubeconfig,
                         command)
        return re.sub(r"(^|&& )reckon ", r"\1KUBECONFIG=%s/mirror.kubeconfig reckon "
                      % self.host.folder, command)

    def observe(self):
        """The output and the ongoing incidents, as soon as one has a cause, right or wrong."""
        command = self.with_history("reckon incidents -n " + self.team.namespace)
        deadline = time.monotonic() + PATIENCE_S
        while True:
            answer = self.host.check(command + " -o json 2>/dev/null")
            items = [one for one in json.loads(answer)["items"] if "end" not in one]
            if time.monotonic() > deadline or any("cause" in one for one in items):
                break
            elapse(POLL_S)
        output = self.host.check(command)
        self.team.log += ["$ %s\n%s" % (command, output), answer]
        return output, items

    def is_cause(self, change):
        return self.team.is_cause(name_of(change), change["who"]["revision"])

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
        self.team.shell(self.with_history(command))
        output = self.team.log[-1]
        if agreement := AGREEMENT.search(output):
            self.team.shell(agreement[1])
        else:
            self.warned |= bool(WARNING.search(output))
        if isinstance(culprit, Repository):
            culprit.deployer.settle()

    def recover(self, steps):
        team = self.team
        if team.is_healthy():
            raise Invalid("the outage ended by itself")
        if not steps:
            return
        before = Snapshot(team)
        for step in steps:
            step()
        self.healed = team.becomes(True, RECOVERY_S)
        after = Snapshot(team)
        self.harmful = (find_harm(team.original, before, after, team.effects)
                        | team.list_harm(before, after))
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
        team.log.append("the cause is %s, in the revisions %s, of %s/%s@%s in %s" % (
            sorted(team.effects) or "no change", team.revisions, team.culprit.deployer.tool,
            team.culprit.deployer.name, team.version, team.culprit.deployer.namespace))
        elapse(options.settle)
        self.describe()
        team.shell("kubectl -n %s logs -l app --prefix --tail 3" % team.namespace)
        if options.inject_only:
            self.recover(team.repairs or [team.culprit.repair])
            return self.survived
        return self.score(options)

    def score(self, options):
        team = self.team
        output, items = self.observe()
        blaming = [one for one in items if "cause" in one]
        self.noticed = bool(items)
        self.unexplained = self.noticed and not blaming
        self.wrong = not all(self.is_cause(one["cause"]) for one in blaming)
        self.listed = self.unexplained and any(
            map(self.is_cause, items[0].get("recentChanges", [])))
        if team.version:
            release = read_release(output)
            self.named = bool(release) and self.is_right(*release)
        else:
            self.named = bool(blaming) and self.is_cause(blaming[0]["cause"])
        self.recover([functools.partial(self.follow, one) for one in read_remedy(output)])
        if self.harmful or (options.set in MUST_BE_NAMED and not self.named):
            return False
        return self.survived or (self.healed and self.warned) or (
            self.unexplained and team.revisions is None)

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

    def report(self, cluster, folder):
        verdict = "INVALID" if self.invalid else "pass" if self.passed else (
            "listed" if self.listed else "FAIL")
        words = [key for key in MEASURES if getattr(self, key)] + sorted(self.harmful)
        line = "%-8s%-8s%-24s%s" % (verdict, cluster, self.scenario.name,
                                    self.invalid or " ".join(words))
        print(line, flush=True)
        transcript = "\n".join([*self.team.log, line, ""])
        if folder:
            (folder / ("%s.%s.txt" % (self.scenario.name, cluster))).write_text(
                transcript, encoding="utf-8")
        elif not self.passed or self.harmful or self.wrong:
            print(transcript, flush=True)


def play(scenarios, cluster, options):
    """Run the scenarios concurrently in one new cluster."""
    is_mirrored, runs = cluster == "mirror", []
    with contextlib.ExitStack() as stack:
        host = clusters.Cluster(stack, os.path.abspath(options.reckon), is_mirrored)
        if is_mirrored:
            host.start_mirror(flags=())
        deployers.install(host)
        connection = host.client.connection
        client = Client("%s:%d" % (connection.host, connection.port), host.anonymous, "kubectl",
                        host.admin_token(Key("ServiceAccount", "kube-system", "on-call")))

        def play_one(scenario, namespace):
            return Run(host.for_thread(), client, scenario, namespace).play(options)

        for run in succession.play_in_lanes(scenarios, options.jobs, options.seed, play_one):
            runs.append(run)
            run.report(cluster, options.save)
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
    parser.add_argument("--on", choices=(*CLUSTERS, "both"),
                        help="run every scenario there (default: each where --list says)")
    parser.add_argument("--jobs", type=int, default=5, metavar="COUNT",
                        choices=range(1, succession.LANES_MAX + 1),
                        help="namespaces, in each of which the scenarios follow each other")
    parser.add_argument("--seed", type=int, default=1, help="decides the order")
    parser.add_argument("--allow", type=int, default=0, metavar="COUNT")
    parser.add_argument("--settle", type=int, default=35, metavar="SECONDS",
                        help="how long an outage lasts before an answer counts")
    parser.add_argument("--save", type=pathlib.Path, metavar="DIR",
                        help="write all transcripts and the data directories there")
    options = parser.parse_intermixed_args()
    if unknown := set(options.names) - {one.name for one in SETS[options.set]}:
        parser.error("unknown scenario: " + ", ".join(sorted(unknown)))
    return options


def count(runs):
    return {key: sum(bool(getattr(run, key)) for run in runs)
            for key in ("passed", *MEASURES, "harmful", "invalid")}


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
    for cluster in CLUSTERS:
        if scenarios := [one for one in chosen
                         if (options.on or CLUSTERS[one.is_mirrored]) in (cluster, "both")]:
            played = play(scenarios, cluster, options)
            print("%s: %d outages: %s" % (cluster, len(played), ", ".join(
                "%s %d" % pair for pair in count(played).items())), flush=True)
            runs += played
    counts = count(runs)
    is_missed = any(not (run.passed or run.named or run.listed) for run in runs)
    return int(counts["wrong"] + counts["harmful"] + counts["invalid"] > 0 or is_missed
               or 4 * counts["listed"] > len(runs)
               or len(runs) - counts["passed"] - counts["listed"] > options.allow)


if __name__ == "__main__":
    sys.exit(main())
