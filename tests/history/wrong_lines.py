#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A server with one wrong line in a reactor is found out at the first entry that this touches.

    wrong_lines.py BUILD [--count N] [--seed N]

The reactors are built once more, so that any one of their conditions can be turned round, or of
their numbers be one more. Such a program and the right one each run a simulated cluster from the
same seed; the right one then makes the other's decisions again (retry_run.c). Lines are drawn by
chance until N have changed a decision. A line that only leaves a decision out, or makes it late,
touches no entry: the log has nothing then that the right program could not have written. Nor
has it where the line changes what an autoscaler writes down of pods' use.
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

SEEDS = range(1, 9)  # Of the clusters.
PATIENCE_S = 60
# What runs reactors and writes Events is none of them.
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
    """The source with a switch in each line that can be wrong; these are added to `places`."""
    with open(path, encoding="utf-8") as file:
        lines = file.read().split("\n")
    for number, line in enumerate(lines):
        pattern, change = next(((p, c) for p, c in CHANGES if p.match(line)), (None, None))
        if pattern is not None:
            lines[number] = pattern.sub(change % len(places), line)
            places.append("%s:%d: %s" % (os.path.basename(path), number + 1, line.strip()))
    return PRELUDE + "\n".join(lines)


def build(folder, work):
    """realm_run with switches, and the lines that they are in."""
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
    link = subprocess.run(["ninja", "-t", "commands", "realm_run"], cwd=folder, text=True,
                          stdout=subprocess.PIPE, check=True).stdout.splitlines()[-1]
    program = os.path.join(work, "realm_run")
    subprocess.run(re.sub(r"-o \S*realm_run", shlex.join([*objects, "-o", program]), link),
                   shell=True, cwd=folder, check=True)
    return program, places


def simulate(program, line, seed, log):
    """What it printed; None: it wrote no log."""
    try:
        done = subprocess.run([program, "--seed", str(seed), "--log", log], text=True,
                              env={**os.environ, "WRONG": str(line)}, capture_output=True,
                              timeout=PATIENCE_S, check=False)
    except subprocess.TimeoutExpired:
        return None
    return done.stdout if done.returncode in (0, 1) and os.path.exists(log) else None


def judge(folder, work, program, line, seed):
    """What became of one wrong line."""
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
