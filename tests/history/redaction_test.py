#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What was redacted is in no byte of any server's files, once their journals have gone round.

    redaction_test.py RECKON [--servers N] [--values N]

Passwords are written into ConfigMaps, changed, redacted, and looked for in every file below every
data directory while the cluster goes on writing. The log is still proved.
"""

import argparse
import os
import random
import sys
import tempfile

import world

JOURNAL_MIB = 16  # The least there is.
CHUNK = 1 << 20
ROUNDS = 40
PATH = "/api/v1/namespaces/default/configmaps"


def files_with(cluster, values, numbers):
    """Which files have one of the values."""
    found = set()
    for number in numbers:
        for folder, _, names in os.walk(cluster.data(number)):
            for name in names:
                path = os.path.join(folder, name)
                try:
                    with open(path, "rb") as file:
                        text = file.read()
                except FileNotFoundError:
                    continue
                if any(value in text for value in values):
                    found.add(path)
    return found


def write_round(api, dice, count):
    """Something that does not pack, over and over."""
    for _ in range(count):
        api.ask("PATCH", PATH + "/filler", {"data": {"x": dice.randbytes(CHUNK // 2).hex()}},
                form=world.PATCHES["merge"])


def run(options, folder):
    cluster, api = world.start(options.reckon, folder, "--journal-size", str(JOURNAL_MIB))
    dice = random.Random(1)
    numbers = range(1, options.servers + 1)
    try:
        for number in numbers[1:]:
            cluster.start(number)
        cluster.wait_for_voters(options.servers)
        values = ["secret-%032x" % dice.getrandbits(128) for _ in range(options.values)]
        api.ask("POST", PATH, {"metadata": {"name": "filler"}})
        for place, value in enumerate(values):
            name = "%s/one%d" % (PATH, place)
            api.ask("POST", PATH, {"metadata": {"name": "one%d" % place}, "data": {"p": value}})
            api.ask("PATCH", name, {"data": {"q": "1"}}, form=world.PATCHES["merge"])
            api.ask("PATCH", name, {"data": {"p": "new", "q": None}},
                    form=world.PATCHES["merge"])
        wanted = [value.encode() for value in values]
        if not files_with(cluster, wanted, numbers):
            raise SystemExit("the values are not where they are looked for")
        for place in range(len(values)):
            cluster.run("redact", "cm/one%d" % place, "--yes", "--data", cluster.data(1))
        for turn in range(1, ROUNDS + 1):
            write_round(api, dice, JOURNAL_MIB // 2)
            found = files_with(cluster, wanted, numbers)
            if not found:
                break
        else:
            raise SystemExit("still there: %s" % sorted(found))
        print("%d values are in 0 bytes of %d data directories, %d MiB later" % (
            len(values), options.servers, turn * JOURNAL_MIB // 2))
        for number in numbers:
            print(cluster.run("log", "verify", "--data", cluster.data(number)).strip()[:100])
        if any(cluster.stop()):
            raise SystemExit("the servers did not end well")
    finally:
        cluster.abort()


def main():
    parser = argparse.ArgumentParser(description="What was redacted is gone.")
    parser.add_argument("reckon")
    parser.add_argument("--servers", type=int, default=1)
    parser.add_argument("--values", type=int, default=3)
    with tempfile.TemporaryDirectory(prefix="reckon-redaction-") as folder:
        run(parser.parse_args(), folder)


if __name__ == "__main__":
    sys.exit(main())
