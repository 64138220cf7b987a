#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The commands of the quick start and the tutorial work as printed, from ./up to ./up --down.

    getting_started_test.py RELEASE-BINARY

They run in the clone, but in private namespaces and with a build directory that has only the
release, so a cluster that ./up has started there is not affected. Exits with 77 (skipped) without
root or the programs that nodes need.
"""

import pathlib
import subprocess
import sys
import tempfile

import blocks

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/e2e"))

import machine  # noqa: E402

TIMEOUT_S = 840
SET_UP = """
mkdir "$1/release" "$1/upper" "$1/work"
mount -t overlay -o "lowerdir=build/release,upperdir=$1/upper,workdir=$1/work" overlay "$1/release"
mount --rbind "$1" build
trap './up --down' EXIT
set -x
"""


def main():
    machine.enter()
    if pathlib.Path(sys.argv[1]).resolve() != TOP / "build/release/reckon":
        raise SystemExit("./up uses build/release/reckon, not %s" % sys.argv[1])
    pages = TOP / "docs/getting-started"
    *quickstart, stop = blocks.commands(pages / "quickstart.md", languages=("bash", "sh"))
    script = "".join([SET_UP, *quickstart, *blocks.commands(pages / "tutorial-audit.md"), stop])
    with tempfile.TemporaryDirectory() as folder:
        # As process 1, the shell reaps what ./up leaves running in the background.
        return subprocess.run(["unshare", "--mount", "--pid", "--kill-child", "--mount-proc",
                               "bash", "-ec", script, "bash", folder], cwd=TOP,
                              stdin=subprocess.DEVNULL, check=False, timeout=TIMEOUT_S).returncode


if __name__ == "__main__":
    sys.exit(main())
