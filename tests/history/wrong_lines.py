#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Mutation test: replay detects a wrong line in a controller at the first entry that it affects.

    wrong_lines.py BUILD [--count N] [--seed N]

The controllers are rebuilt with switches that each negate one condition or increment one number.
The mutant and the original run a simulated cluster from the same seed, and the original then
replays the mutant's decisions (retry_run.c). Random lines are mutated until N have changed a
decision. A mutation that only omits or delays a decision affects no entry, because the original
could have written the same log. That also holds for one that changes the pod usage which an
autoscaler records.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import random
import re
import shlex
import subprocess
import sys
import tempfile

SEEDS = range(1, 9)  # Seeds of the simulated clusters.
PATIENCE_S = 60
# The controller framework and the Event recorder are not mutated.
OTHERS = re.compile(r"/(crew\w*|recorder|reconcile|\w+_random|roster|reaction|decision)\.c$")
CHANGES = [
    (re.compile(r"^( +(?:\} else )?if \()((?:(?!err|NULL).)*)(\) \{)$"),
     r"\1WRONG(%d) != !!(\2)\3"),
    (re.compile(r"^(.*\bdoc_int\()(.*)$"), r"\1WRONG(%d) + \2"),
    (re.compile(r"^( +return )(true|false);$"), r"\1WRONG(%d) != \2;")]
SWITCH = """
#include <stdio.h>
#include <stdlib.h>
int wrong_line = -1;
char wrong_reached[1 << 16];
__attribute__((constructor)) static void begin(void) { wrong_line = atoi(getenv("WRONG")); }
__attribute__((destructor)) static void end(void) {
    for (int i = 0; i < 1 << 16; i++) if (wrong_reached[i]) printf("reached %d\\n", i);
}
"""
PRELUDE = ("extern int wrong_line; extern char wrong_reached[];\n"
           "#define WRONG(n) (wrong_reached[n] = 1, wrong_line == (n))\n")


def rewrite(path, places):
    """Add a switch to each source line that can be mutated, and append those lines to `places`."""
    with open(path, encoding="utf-8") as file:
        lines = file.read().split("\n")
    for number, line in enumerate(lines):
        pattern, change = next(((p, c) for p, c in CHANGES if p.match(line)), (None, None))
        if pattern is not None:
            lines[number] = pattern.sub(change % len(places), line)
            places.append("%s:%d: %s" % (os.path.basename(path), number + 1, line.strip()))
    return PRELUDE + "\n".join(lines)


def build(folder, work):
    """Build kube_sim_run with mutation switches. Return it and the lines that have a switch."""
    with open(os.path.join(folder, "compile_commands.json"), encoding="utf-8") as file:
        known = [one for one in json.load(file)
                 if "/src/controllers/" in one["file"] and not OTHERS.search(one["file"])]
    places = []
    texts = [SWITCH] + [rewrite(one["file"], places) for one in known]
    flags = [word for word in shlex.split(known[0]["command"]) if re.match("-[DI]|-std|-fno", word)]
    objects = [os.path.join(work, "%d.o" % number) for number in range(len(texts))]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(lambda text, made: subprocess.run(
            ["cc", *flags, "-O1", "-w", "-x", "c", "-c", "-", "-o", made], input=text, text=True,
            check=True), texts, objects))
    link = subprocess.run(["ninja", "-t", "commands", "kube_sim_run"], cwd=folder, text=True,
                          stdout=subprocess.PIPE, check=True).stdout.splitlines()[-1]
    program = os.path.join(work, "kube_sim_run")
    subprocess.run(re.sub(r"-o \S*kube_sim_run", shlex.join([*objects, "-o", program]), link),
                   shell=True, cwd=folder, check=True)
    return program, places


def simulate(program, line, seed, log):
    """Run one simulation. Return its output, or None if it wrote no log."""
    try:
        done = subprocess.run([program, "--seed", str(seed), "--log", log], text=True,
                              env={**os.environ, "WRONG": str(line)}, capture_output=True,
                              timeout=PATIENCE_S, check=False)
    except subprocess.TimeoutExpired:
        return None
    return done.stdout if done.returncode in (0, 1) and os.path.exists(log) else None


def judge(folder, work, program, line, seed):
    """Run one mutant and classify the outcome."""
    log = os.path.join(work, "wrong-%d" % line)
    if simulate(program, line, seed, log) is None:
        return "ended the server"
    right = os.path.join(work, "right-%d" % seed)
    program = os.path.join(folder, "tests/history/retry_run")
    first, how, found = subprocess.run([program, right, log], text=True, stdout=subprocess.PIPE,
                                       check=True).stdout.split()
    os.remove(log)
    if how == "same":
        return "changed nothing" if found == "0" else "MISSED: a difference where there is none"
    if how == "decided":
        return "found" if found == first else "MISSED: entry %s, but %s is named" % (first, found)
    if how == "measured":
        return "measured something else; %s" % ("found" if found == first else "that is believed")
    if found != "0" and int(found) < int(first):
        return "MISSED: entry %s is named, before the logs differ" % found
    return "first left out, put off or told otherwise; %s" % (
        "no entry is wrong" if found == "0" else "a later or a further decision is found")


def main():
    parser = argparse.ArgumentParser(description="Wrong lines in reactors are found.")
    parser.add_argument("build")
    parser.add_argument("--count", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    folder, dice = os.path.abspath(options.build), random.Random(options.seed)
    outcomes = collections.Counter()
    with tempfile.TemporaryDirectory(prefix="reckon-wrong-") as work:
        program, places = build(folder, work)
        reached = collections.defaultdict(list)
        for seed in SEEDS:
            told = simulate(program, -1, seed, os.path.join(work, "right-%d" % seed))
            for line in re.findall(r"(?m)^reached (\d+)$", told):
                reached[int(line)].append(seed)
        for line in dice.sample(sorted(reached), len(reached)):
            outcome = judge(folder, work, program, line, dice.choice(reached[line]))
            outcomes["MISSED" if outcome.startswith("MISSED") else outcome] += 1
            print("%s: %s" % (places[line], outcome), flush=True)
            if outcomes["found"] + outcomes["MISSED"] == options.count:
                break
    print("\n%d of %d wrong decisions are found at their first entry; of other lines" % (
        outcomes["found"], options.count))
    for outcome, count in sorted(outcomes.items()):
        if outcome not in ("found", "MISSED"):
            print("%5d %s" % (count, outcome))
    return 0 if outcomes["found"] == options.count else 1


if __name__ == "__main__":
    sys.exit(main())
