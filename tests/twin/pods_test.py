#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Run the same pods on a kubelet with containerd and on reckon's agent, and compare them.

A difference is printed as: STEP FACT | KUBELET | AGENT. It fails the test unless
pods/intended.yaml lists it.
"""

import argparse
import concurrent.futures
import itertools
import json
import pathlib
import re
import sys

from tests.e2e.server_group import expect
from tests.programs import harness
from tests.twin.pods import coverage, facts, inputs, lab, runner, steps


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--pods", type=int, default=13, help="number of generated pods")
    parser.add_argument("--manifests", action="store_true",
                        help="run the pod templates of ../shared/manifests instead")
    parser.add_argument("--only", default="", metavar="REGEX", help="select cases by name")
    parser.add_argument("--replay", type=json.loads, metavar="JSON", help="run a printed case")
    parser.add_argument("--save", type=pathlib.Path, metavar="FILE", help="only write the cases")
    parser.add_argument("--load", type=pathlib.Path, metavar="FILE", help="run saved cases")
    parser.add_argument("--jobs", type=int, default=5, help="pods per node at a time")
    parser.add_argument("--patience", type=float, default=48, metavar="SECONDS",
                        help="how long a difference must last")
    parser.add_argument("--reboot", action="store_true",
                        help="instead of changing the pods, reboot both nodes under --jobs of them")
    parser.add_argument("--shrink", type=int, default=1, metavar="COUNT",
                        help="how many failed cases to shrink")
    return parser.parse_args()


def select_cases(cluster, options):
    if options.replay:
        return [options.replay]
    if options.manifests:
        return list(inputs.templates(harness.shared("manifests")))
    schemas = cluster.api.get("/openapi/v3/api/v1")["components"]["schemas"]
    parts = {name: inputs.part_of(name) for name in inputs.FEATURES}
    known, used = coverage.fields(schemas, list(parts.values()))
    expect(known == used, "features.yaml or coverage.py has %s" % sorted(known - used))
    for name, part in parts.items():
        reason = runner.refusal(cluster, {"change": "none", "parts": {name: part}})
        expect(not reason, "the feature %s is valid: %s" % (name, reason))
    cases = list(itertools.islice(inputs.generated(
        options.seed, steps.GENERATED, lambda case: not runner.refusal(cluster, case)),
        options.pods))
    used = coverage.fields(schemas, [inputs.spec_of(case["parts"]) for case in cases])[1]
    print("seed %d: the pods set %d of %d fields" % (options.seed, len(used), len(known)))
    return cases if options.reboot else cases + steps.FIXED


def valid_cases(cluster, options):
    if options.load:
        return json.loads(options.load.read_text())
    cases = [one for one in select_cases(cluster, options) if re.search(options.only, one["name"])]
    refused = {one["name"]: why for one in cases if (why := runner.refusal(cluster, one))}
    expect(cases and not refused, "there are cases, and all are valid: %s" % refused)
    return cases


def report(case, found, options):
    """Print the differences, and return their keys."""
    heading = "%s: %s" % (case["name"], "differs" if found else "same")
    if found and not options.manifests:
        heading += " (%s)" % " ".join(case["parts"])
    print("\n    ".join([heading, *found.values()]) + "\n", end="")
    return list(found)


def check(nodes, case, options):
    return report(case, runner.run(nodes, case, options.patience), options)


def check_reboots(nodes, cases, options):
    for first in range(0, len(cases), options.jobs):
        batch = cases[first:first + options.jobs]
        for case, found in zip(batch, runner.run_with_reboot(nodes, batch, options.patience)):
            yield report(case, found, options)


def main():
    options = parse_options()
    lab.enter()
    with lab.Lab() as cluster:
        cluster.begin(options.reckon)
        if options.save:
            options.save.write_text(json.dumps(valid_cases(cluster, options)))
            return
        nodes = cluster.add(lab.Kubelet, lab.Agent)
        cases = valid_cases(cluster, options)
        pool = concurrent.futures.ThreadPoolExecutor(options.jobs)
        cluster.callback(pool.shutdown, wait=False, cancel_futures=True)
        results = (check_reboots(nodes, cases, options) if options.reboot
                   else pool.map(lambda case: check(nodes, case, options), cases))
        failed = [(case, found[0]) for case, found in zip(cases, results) if found]
        print("%d of %d pods differ" % (len(failed), len(cases)),
              *(case["name"] for case, _ in failed))
        theirs, ours = map(facts.of_node, nodes)
        expect("node.runtimeHandlers.(default).features.recursiveReadOnlyMounts" in ours,
               "the agent reports its default runtime handler")
        node_lines = facts.differences(theirs, ours).values()
        print("\n    ".join(["the Nodes: " + ("differ" if node_lines else "same"), *node_lines]))
        for case, fact in failed[:0 if options.reboot else options.shrink]:
            print("the smallest case for '%s':\n%s" % (
                fact, json.dumps(runner.shrink_case(nodes, case, fact, options.patience))))
        cluster.expect_no_sanitizer_reports()
    sys.exit(bool(failed or node_lines))


if __name__ == "__main__":
    main()
