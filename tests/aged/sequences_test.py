#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Random maintenance of an aged cluster. After each step, every server must have every past state
and proof that neither retention nor a redaction was meant to remove.

Without --seed or --steps, it runs a fixed sequence with every kind of step.
"""

import argparse
import os
import random
import sys
import tempfile
import time

from tests.aged import stores
from tests.aged.cluster import FAKETIME, Cluster
from tests.aged.record import Record
from tests.aged.steps import STEPS, Run
from tests.e2e import server_group

FIXED = ("upgrade:all retention purge:oldest key-rotation redaction:oldest damage:shelf "
         "ca-rotation:whole replacement:all full-disk:inodes outage:all backup:online compression "
         "clock-jump:ahead restore:snapshot")


def all_pairs(dice):
    """A random sequence in which each kind of step follows each kind once: an Euler tour."""
    unused = {name: dice.sample(list(STEPS), len(STEPS)) for name in STEPS}
    path, tour = [dice.choice(list(STEPS))], []
    while path:
        if unused[path[-1]]:
            path.append(unused[path[-1]].pop())
        else:
            tour.append(path.pop())
    return tour


def random_steps(seed):
    """As many consecutive seeds as there are kinds of steps share one tour."""
    tour, part = divmod(seed, len(STEPS))
    names = all_pairs(random.Random(tour))[part * len(STEPS):][:len(STEPS) + 1]
    dice = random.Random(seed)
    steps = ["retention", *(name + ":" + dice.choice(STEPS[name][1]) if STEPS[name][1] else name
                            for name in names)]
    # A continuous backup does not know where the checkpoints after its last snapshot end.
    for at, step in enumerate(steps):
        if step == "restore:continuous" and (
                "restore:snapshot" in steps[:at] or "retention" in steps[at:]):
            steps[at] = "restore:survivor"
    return steps


def play(cluster, options, done):
    first = cluster.new_machine()
    if options.old:
        cluster.programs[first] = os.path.realpath(options.old)
    record = Record() if options.store == "new" else stores.install(cluster, first, options.store)
    run = Run(cluster, record, random.Random(options.seed))
    cluster.grow_from(first)
    run.check()
    start = time.monotonic()
    for step in options.steps:
        print("%4.0f s: %s" % (time.monotonic() - start, step), flush=True)
        # A step makes the same choices if other steps are left out.
        run.dice = random.Random("%d %s %d" % (options.seed, step, done.count(step)))
        done.append(step)
        name, *variant = step.split(":")
        STEPS[name][0](run, *variant)
        run.check()
    for number in cluster.servers:
        cluster.stop(number)


def parse_options():
    starts = ["new", *stores.NAMES]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--seed", type=int)
    parser.add_argument("--store", choices=starts, help="the golden file to start from")
    parser.add_argument("--old", help="the binary that servers run until they are upgraded")
    parser.add_argument("--steps", nargs="*", metavar="STEP", help="%(choices)s", choices=[
        step for name, (_, variants) in STEPS.items()
        for step in [name + ":" + variant for variant in variants] or [name]])
    options = parser.parse_args()
    if options.steps is None:
        options.steps = FIXED.split() if options.seed is None else random_steps(options.seed)
    options.seed = options.seed or 0
    options.store = options.store or starts[0 if options.old else options.seed % len(starts)]
    return options


def main():
    options, done = parse_options(), []
    server_group.expect({step.split(":")[0] for step in FIXED.split()} == set(STEPS),
                        "the fixed sequence has every kind of step")
    if not FAKETIME:
        print("not tested: libfaketime is missing")
        sys.exit(77)
    server_group.enter()
    try:
        with tempfile.TemporaryDirectory(prefix="reckon-aged-") as folder, Cluster(
                options.reckon, folder) as cluster:
            play(cluster, options, done)
    except BaseException:
        print("to repeat:", sys.argv[0], options.reckon, "--seed", options.seed, "--store",
              options.store, *(["--old", options.old] if options.old else []), "--steps", *done,
              flush=True)
        raise


if __name__ == "__main__":
    main()
