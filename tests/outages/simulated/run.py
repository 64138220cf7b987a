#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Scores the warnings of dry runs, and the answers of `reckon incidents --failing-since`.

The cases were written without sight of the analysis. They are model-written and model-labelled.
Nodes are simulated: no container runs, and no traffic confirms a label. Changes are seconds
apart, and begin soon after the installation.

  MISS     a fault got no warning, or its change is neither named nor listed
  FALSE    a harmless change got a warning, or was named as the cause
  ERROR    the scored command failed, or its exit code contradicts its output; counts against it
  INVALID  the set-up or the change was refused; left out of the figures

Exits with 2 if anything is invalid, and with 1 if a figure misses its target.
"""

import argparse
import datetime
import json
import pathlib
import sys
import tempfile
import time

from tests.outages.application import elapse
from tests.outages.client import Invalid, key_of
from tests.outages.scoring import name_of
from tests.outages.simulated.alerts import ALERTS
from tests.outages.simulated.harmless import HARMLESS, HARMLESS_ROLLBACKS
from tests.outages.simulated.installation import Installation, Simulation, render
from tests.outages.simulated.predictable import FAULTS, FAULTY_ROLLBACKS, RELEASE
from tests.outages.simulated.tickets import NODES
from tests.support import daemon

FINDING = "would break"
QUIET_S, STEP_S = 20, 4
# The lowest and highest acceptable percentage.
TARGETS = {"warned faults": (90, 100), "false warnings": (0, 1),
           "wrong causes": (0, 0), "named or listed": (95, 100)}


def listed_changes(answer):
    """The causes of the ongoing incidents, and then their lists of changes."""
    items = [item for item in answer["items"] if "end" not in item]
    changes = [item["cause"] for item in items if "cause" in item]
    changes += [change for item in items for change in item.get("recentChanges", [])]
    return list(dict.fromkeys((name_of(change), change["who"]["revision"]) for change in changes))


class Outage:
    """The timeline of one alert, in an installation of its own."""

    def __init__(self, site, alert):
        self.site, self.alert = site, alert
        self.since, self.changes = None, {}

    def take(self, step):
        if step == "ALERT":
            self.since = datetime.datetime.now(datetime.timezone.utc).strftime("%FT%TZ")
        else:
            self.changes[step] = self.site.change(self.alert.changes[step])

    def step_of(self, name, revision):
        return next((step for step, (items, revisions) in self.changes.items()
                     if revision in revisions and name in map(key_of, items)), f"{name}@{revision}")


class Scorer:
    def __init__(self, options):
        self.options = options
        self.results = {figure: [] for figure in TARGETS}
        self.invalid = 0

    def selected(self, cases):
        return {name: case for name, case in cases.items()
                if not self.options.names or name in self.options.names}

    def report(self, verdict, name, detail="", done=None):
        self.invalid += verdict == "INVALID"
        print(f"{verdict:9}{name:34}{detail}".rstrip(), flush=True)
        if done and self.options.save:
            self.options.save.mkdir(parents=True, exist_ok=True)
            (self.options.save / f"{name}.txt").write_text(
                f"$ {' '.join(done.args)}\n{done.stdout}{done.stderr}", encoding="utf-8")

    def dry_run(self, cluster, name, words, items=()):
        plain = cluster.run(*words, "--dry-run", items=items, check=False)
        if plain.returncode != 0 or self.options.setup_only:
            self.report("INVALID" if plain.returncode else "accepted", name,
                        plain.stderr.strip(), plain)
            return
        done = cluster.run(*words, "--dry-run", "--fail-on-breakage", items=items, check=False)
        findings = [line for line in (plain.stdout + plain.stderr).splitlines() if FINDING in line]
        is_fault = name in FAULTS or name in FAULTY_ROLLBACKS
        agrees = bool(findings) == (done.returncode != 0) == (FINDING in done.stdout + done.stderr)
        passed = agrees and bool(findings) == is_fault
        self.results["warned faults" if is_fault else "false warnings"].append(passed == is_fault)
        if agrees:
            self.report("pass" if passed else "MISS" if is_fault else "FALSE", name,
                        " ".join("".join(findings[:1]).split()), done)
        else:
            self.report("ERROR", name, f"exit code {done.returncode}: {done.stderr.strip()}", done)

    def dry_runs(self, cluster):
        site = Installation(cluster, "live", prunable=True)
        cluster.await_rollouts()
        for name, edits in self.selected({**FAULTS, **HARMLESS}).items():
            self.dry_run(cluster, name, *site.apply_command(edits))
        before = str(cluster.revision())
        site.change(RELEASE)
        cluster.await_rollouts()
        for name, scope in self.selected({**FAULTY_ROLLBACKS, **HARMLESS_ROLLBACKS}).items():
            self.dry_run(cluster, name, ["rollback", *scope.replace("SITE", site.name).split(),
                                         "--to", before, "--partial"])

    def score(self, cluster, name, outage):
        target = render(outage.site.name, outage.alert.target, {})
        if self.options.setup_only:
            self.report("accepted" if cluster.read(target) else "INVALID", name)
            return
        done = cluster.run("incidents", key_of(target), "-n", target["metadata"]["namespace"],
                           "--failing-since", outage.since, "-o", "json", check=False)
        answer = {"items": []} if done.returncode else json.loads(done.stdout)
        steps = [outage.step_of(*change) for change in listed_changes(answer)]
        is_named = any("cause" in item and "end" not in item for item in answer["items"])
        is_wrong = is_named and steps[0] != "FAULT"
        verdict = "pass" if "FAULT" in steps else "MISS"
        self.results["wrong causes"].append(is_wrong)
        self.results["named or listed"].append(verdict == "pass")
        self.report("ERROR" if done.returncode else "FALSE" if is_wrong else verdict, name,
                    "named: " * is_named + ", ".join(steps) or done.stderr.strip() or "no change",
                    done)

    def alerts(self, cluster):
        """All timelines advance together, so that they share the pauses."""
        outages = {name: Outage(Installation(cluster, f"site{number}"), alert)
                   for number, (name, alert) in enumerate(self.selected(ALERTS).items())}
        if not outages:
            return
        cluster.await_rollouts()
        elapse(QUIET_S)
        for steps in zip(*(outage.alert.timeline for outage in outages.values()), strict=True):
            end = time.monotonic() + STEP_S
            for outage, step in zip(outages.values(), steps):
                outage.take(step)
            cluster.await_rollouts()
            elapse(max(1, end - time.monotonic()))
        for name, outage in outages.items():
            self.score(cluster, name, outage)

    def summarize(self):
        print("The cases are model-labelled, and the nodes are simulated.")
        missed = False
        for figure, (low, high) in TARGETS.items():
            if results := self.results[figure]:
                percent = 100 * sum(results) / len(results)
                missed |= not low <= percent <= high
                print(f"{figure}: {sum(results)} of {len(results)} ({percent:.1f}%; "
                      f"target {low}% to {high}%)")
        print(f"set-up failures: {self.invalid}")
        return 2 if self.invalid else int(missed)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reckon", metavar="RECKON")
    parser.add_argument("names", metavar="CASE", nargs="*", help="default: all")
    parser.add_argument("--setup-only", action="store_true",
                        help="only check that all set-ups and changes are accepted")
    parser.add_argument("--save", type=pathlib.Path, metavar="DIR",
                        help="write the output of each case there")
    options = parser.parse_intermixed_args()
    if unknown := set(options.names).difference(
            FAULTS, HARMLESS, FAULTY_ROLLBACKS, HARMLESS_ROLLBACKS, ALERTS):
        parser.error("unknown case: " + ", ".join(sorted(unknown)))
    scorer = Scorer(options)
    with tempfile.TemporaryDirectory(prefix="reckon-outages-") as folder:
        process, kubeconfig = daemon.simulate(options.reckon, folder, len(NODES))
        try:
            cluster = Simulation(options.reckon, folder, kubeconfig)
            scorer.dry_runs(cluster)
            scorer.alerts(cluster)
        except Invalid as error:
            scorer.report("INVALID", "all remaining cases", str(error))
        finally:
            process.terminate()
            process.wait()
    return scorer.summarize()


if __name__ == "__main__":
    sys.exit(main())
