#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Faults hit a node while it runs pods.

No pod runs twice, one pod's trouble stops no other, and the node recovers by itself.
"""

import argparse
import contextlib
import itertools
import random
import sys

from tests.twin.pods import faults, inputs, lab, runner, workload

NODES = {kind.kind: kind for kind in (lab.Agent, lab.Kubelet)}


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, epilog="Steps: %s. Faults: %s." % (
        ", ".join(workload.STEPS), ", ".join(faults.FAULTS)))
    parser.add_argument("reckon")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", nargs="+", metavar="STEP:FAULT",
                        help="default: each fault once, in the seed's order and with its steps")
    parser.add_argument("--bystanders", type=int, default=3, help="number of generated pods")
    parser.add_argument("--node", choices=NODES, default="agent",
                        help="kubelet checks the test itself")
    parser.add_argument("--no-shrink", action="store_true")
    return parser.parse_args()


def run(cluster, options, rounds):
    """Use a new node. Return the failure or None, and the rounds that have begun."""
    node, = cluster.add(NODES[options.node])
    # Pods that are valid for this change restart their containers.
    cases = inputs.generated(options.seed, ["change-image"],
                             lambda case: not runner.refusal(cluster, case))
    begun = []
    with contextlib.closing(node):
        try:
            load = workload.Workload(node, itertools.islice(cases, options.bystanders))
            for name in rounds:
                print(name)
                begun.append(name)
                step, fault = name.split(":")
                for _ in workload.STEPS[step](load):
                    faults.FAULTS[fault](load)
                load.check()
        except SystemExit as failure:
            print(node.log()[-2000:], "FAILED: %s" % failure, sep="\n")
            return str(failure), begun
    return None, begun


def main():
    options = parse_options()
    lab.enter()
    dice = random.Random(options.seed)
    rounds = options.rounds or ["%s:%s" % pair for pair in zip(
        inputs.deck(dice, list(workload.STEPS)),
        dice.sample(list(faults.FAULTS), len(faults.FAULTS)))]
    with lab.Lab() as cluster:
        cluster.begin(options.reckon)
        failure, rounds = run(cluster, options, rounds)
        cluster.expect_no_sanitizer_reports()
        if failure and not options.no_shrink:
            rounds = runner.shrink(rounds, lambda rest: run(cluster, options, rest)[0] == failure)
    if failure:
        sys.exit("%s\nrepeat with: --seed %d --bystanders %d --rounds %s"
                 % (failure, options.seed, options.bystanders, " ".join(rounds)))


if __name__ == "__main__":
    main()
