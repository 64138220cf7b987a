#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Runs the core end-to-end tests of a build directory on given binaries: core.py BUILD BINARY ...

A skipped test counts as failed.
"""

import concurrent.futures
import json
import os
import subprocess
import sys

TIMEOUT_S = 900


def passes(test, built, binary):
    command = [binary if os.path.realpath(word) == built else word for word in test["command"]]
    if binary not in command:
        raise SystemExit("%s does not take the binary as an argument" % test["name"])
    # SIGINT lets a test stop its cluster.
    done = subprocess.run(["timeout", "--signal=INT", "--kill-after=60", str(TIMEOUT_S), *command],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, errors="replace", check=False)
    result = "FAILED with exit code %d\n%s" % (done.returncode, done.stdout[-20000:])
    print("%s on %s: %s" % (test["name"], binary, result if done.returncode else "passed"),
          flush=True)
    return done.returncode == 0


def main():
    if len(sys.argv) < 3:
        return __doc__
    build, *binaries = map(os.path.realpath, sys.argv[1:])
    tests = json.loads(subprocess.check_output(
        ["ctest", "--show-only=json-v1", "-L", "^core$", "-R", "^e2e/"], cwd=build))["tests"]
    if not tests:
        return "%s has no core tests" % build
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = [pool.submit(passes, test, build + "/reckon", binary)
                for binary in binaries for test in tests]
    return 0 if all(run.result() for run in runs) else 1


if __name__ == "__main__":
    sys.exit(main())
