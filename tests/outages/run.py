#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Scores `reckon incidents` on outages of real pods, in a cluster of its own.

  noticed        an ongoing incident is listed
  named          the first change that is blamed is the injected one
  healed         the printed undo commands make the application healthy
  wrong          a harmless change is blamed
  wrong_certain  a harmless change is stated as certain, at any time during the observation

A fault passes if it is named and healed, and nothing is wrong. A control passes if no change is
blamed, and an incident is ongoing only if something is broken. Exits with 1 unless all pass.
"""

import argparse
import concurrent.futures
import importlib
import pathlib
import sys
import tempfile

from tests.e2e import machine
from tests.outages.cluster import SHARED_NODES, Cluster
from tests.outages.scoring import Run, Scenario

MEASURES = ("noticed", "named", "healed", "wrong", "wrong_certain")


def parse_arguments():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reckon", metavar="RECKON")
    parser.add_argument("names", metavar="SCENARIO", nargs="*", help="default: the whole set")
    parser.add_argument("--set", choices=("tuning", "held_out"), default="tuning")
    parser.add_argument("--list", action="store_true", help="list scenarios and their sources")
    parser.add_argument("--inject-only", action="store_true",
                        help="only check that each fault breaks the application")
    parser.add_argument("--jobs", type=int, default=12, help="scenarios that run concurrently")
    parser.add_argument("--settle", type=int, default=35, metavar="SECONDS",
                        help="how long to observe an outage before an answer counts")
    parser.add_argument("--save", type=pathlib.Path, metavar="DIR",
                        help="write all transcripts there, instead of printing those of failures")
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
    with tempfile.TemporaryDirectory(prefix="reckon-outages-") as folder, \
            machine.Machine(options.reckon, folder, servers=1, registry=int(machine.image()[1]),
                            nodes=SHARED_NODES + sum(plan.own_node for plan in plans)) as host, \
            concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        host.kubectl = kubectls[-1]
        cluster = Cluster(host)
        runs = [Run(cluster, plan) for plan in plans]
        for future in concurrent.futures.as_completed(
                pool.submit(run.play, options.settle, options.inject_only) for run in runs):
            report(future.result(), options)
        summarize("faults", [run for run in runs if not run.plan.control])
        summarize("controls", [run for run in runs if run.plan.control])
    return int(not all(run.passed for run in runs))


if __name__ == "__main__":
    sys.exit(main())
