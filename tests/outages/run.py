#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Scores `reckon incidents` on outages of real pods, in a long-lived cluster.

  noticed        an ongoing incident is listed
  named          the first change that is blamed is the injected one
  near           it is instead a write that followed from the injected one
  listed         no change is blamed, and the list of changes has the injected one, or its effect
  first          it is the first row of that list
  healed         the printed undo commands make the application healthy, and it stays so
  warned         no write can heal the fault for good, and the output says so
  wrong          a harmless change is blamed, at any time during the observation
  harmful        the undo deleted something in healthy use, granted a permission that was not
                 lost, or restarted or broke a healthy bystander
  repaired       with --inject-only: the scenario's own repair made the application healthy

A fault passes if it is named or near, healed or warned, and neither wrong nor harmful. A fault with
`lacks_evidence` also passes if it is listed. A control passes if no change is blamed, and an
incident is ongoing only if something is broken. Exits with 1 if a scenario is wrong, harmful or
invalid, or if more than --allow others fail.

The scenarios run in a seeded order. Each takes over the namespace and the workloads of the one
before, and thereby repairs what its undo has not.

A set is a module of this folder. The analysis was developed on tuning, regression and reports.
Scenarios are model-written adaptations of their sources, and their causes are model-labelled.
"""

import argparse
import contextlib
import importlib
import pathlib
import re
import subprocess
import sys
import tempfile

from tests.e2e import machine
from tests.outages import images, succession
from tests.outages.cluster import SHARED_NODES, Cluster
from tests.outages.scoring import Run, Scenario
from tests.outages.telemetry import Telemetry

MEASURES = ("noticed", "named", "near", "listed", "first", "healed", "warned", "wrong",
            "harmful", "repaired")
SETS = sorted(path.stem for path in pathlib.Path(__file__).parent.glob("*.py")
              if re.search(r"^@(scenario|report)\(", path.read_text(encoding="utf-8"), re.M))


def parse_arguments():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reckon", metavar="RECKON")
    parser.add_argument("names", metavar="SCENARIO", nargs="*", help="default: the whole set")
    parser.add_argument("--set", choices=SETS, default="tuning")
    parser.add_argument("--list", action="store_true", help="list scenarios and their sources")
    parser.add_argument("--inject-only", action="store_true",
                        help="only check that each fault breaks the application, and its repair")
    parser.add_argument("--jobs", type=int, default=5, metavar="COUNT",
                        choices=range(1, succession.LANES_MAX + 1),
                        help="namespaces, in each of which the scenarios follow each other")
    parser.add_argument("--seed", type=int, default=1, help="decides the order")
    parser.add_argument("--allow", type=int, default=0, metavar="COUNT")
    parser.add_argument("--settle", type=int, default=35, metavar="SECONDS",
                        help="how long to observe an outage before an answer counts")
    parser.add_argument("--save", type=pathlib.Path, metavar="DIR",
                        help="write all transcripts there, instead of printing those of failures")
    parser.add_argument("--keep-log", metavar="DIR",
                        help="copy the server's data directory there, for bench/run incidents")
    options = parser.parse_intermixed_args()
    module = importlib.import_module("tests.outages." + options.set)
    plans = {plan.name: plan for plan in vars(module).values() if isinstance(plan, Scenario)}
    if unknown := sorted(set(options.names) - set(plans)):
        parser.error("unknown scenario: " + ", ".join(unknown))
    return options, [plans[name] for name in options.names or plans]


def report(run, options):
    results = [key + ("=" + ",".join(sorted(value)) if isinstance(value, set) else "")
               for key in MEASURES if (value := getattr(run, key))]
    verdict = "INVALID" if run.invalid else "pass" if run.passed else "FAIL"
    print(f"{verdict:8}{run.plan.name:32}{run.invalid or ' '.join(results)}", flush=True)
    if options.save:
        options.save.mkdir(parents=True, exist_ok=True)
        (options.save / f"{run.plan.name}.txt").write_text("\n".join(run.log), encoding="utf-8")
    elif not run.passed:
        print("\n".join(run.log), flush=True)


def summarize(title, runs):
    print(f"{len(runs)} {title}:", ", ".join(
        f"{key} {sum(bool(getattr(run, key)) for run in runs)}"
        for key in ("passed", *MEASURES, "invalid")), flush=True)


def summarize_confidence(runs):
    """A change that several incidents of a scenario blame counts once per level."""
    for level in "certain", "likely":
        answers = [is_right for run in runs if not run.invalid
                   for (confidence, *_), is_right in run.answers.items() if confidence == level]
        print(f"{level}: {sum(answers)} of {len(answers)} right")


def main():
    options, plans = parse_arguments()
    if options.list:
        for plan in plans:
            print(f"{plan.name}\n  {plan.inject.__doc__}\n  After: {plan.source}")
        return 0
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    needs_images = any(issubclass(plan.application, Telemetry) for plan in plans)
    if needs_images and (missing := images.missing_programs()):
        print(f"not installed: {', '.join(missing)}; run tools/install outages")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-outages-") as folder, \
            contextlib.ExitStack() as when_stopped, \
            machine.Machine(options.reckon, folder, servers=1, registry=int(machine.image()[1]),
                            nodes=SHARED_NODES + sum(plan.own_node for plan in plans)) as host:
        host.kubectl = kubectls[-1]
        cluster = Cluster(host)
        if needs_images:
            images.push(host)
        runs = []
        for run in succession.play_in_lanes(
                plans, options.jobs, options.seed, lambda plan, namespace: Run(
                    cluster, plan, namespace).play(options.settle, options.inject_only)):
            runs.append(run)
            report(run, options)
        summarize("faults", [run for run in runs if not run.plan.control])
        summarize("controls", [run for run in runs if run.plan.control])
        if not options.inject_only:
            summarize_confidence(runs)
        if options.keep_log:
            when_stopped.callback(subprocess.check_call,
                                  ["cp", "-aT", host.server(1), options.keep_log])
    return int(any(run.wrong or run.harmful or run.invalid for run in runs)
               or sum(not run.passed for run in runs) > options.allow)


if __name__ == "__main__":
    sys.exit(main())
