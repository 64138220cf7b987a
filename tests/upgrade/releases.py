#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Builds an earlier release from the git history, once for all clones, and prints its path.

    releases.py previous|VERSION

The binary is kept in $RECKON_CACHE/releases. CMAKE_BUILD_PARALLEL_LEVEL limits the build's jobs.
"""

import fcntl
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from tests import ROOT

# The newest comes first.
COMMITS = {"0.10.0": "18b2c1914b6b38d68db0ae29edc6dffcd0b95f62"}
CACHE = pathlib.Path(os.environ.get("RECKON_CACHE", "/var/cache/reckon"), "releases")


def why_missing(commit):
    """None if this clone has the commit."""
    if shutil.which("git") is None:
        return "git is not installed"
    done = subprocess.run(["git", "-C", ROOT, "cat-file", "-t", commit], capture_output=True,
                          text=True, check=False)
    return None if done.returncode == 0 else " ".join(done.stderr.split())


def build(commit, path):
    with tempfile.TemporaryDirectory(prefix="reckon-release-") as folder:
        for words in (["git", "-C", ROOT, "archive", "--output", folder + "/source.tar", commit],
                      ["tar", "-xf", "source.tar"],
                      ["cmake", "--preset", "release", "--log-level=WARNING", "-DRECKON_QUICK=ON"],
                      ["cmake", "--build", "build/release", "--target", "reckon", "--", "--quiet"]):
            subprocess.run(words, cwd=folder, stdin=subprocess.DEVNULL, stdout=sys.stderr,
                           check=True)
        # An interrupted copy must not look like a finished build.
        shutil.copy(folder + "/build/release/reckon", path.with_suffix(".new"))
        path.with_suffix(".new").rename(path)


def binary(version):
    """The path of a release's binary. Without its commit, prints "not tested" and returns None."""
    if version == "previous":
        version = next(iter(COMMITS))
    commit = COMMITS[version]
    path = CACHE / commit / "reckon"
    if not path.exists():
        if reason := why_missing(commit):
            print("not tested: release %s needs the commit %.8s: %s" % (version, commit, reason))
            return None
        path.parent.mkdir(parents=True, exist_ok=True)
        with open(path.with_suffix(".lock"), "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not path.exists():
                build(commit, path)
    return str(path.resolve())


def main():
    if len(sys.argv) != 2 or sys.argv[1] not in ("previous", *COMMITS):
        raise SystemExit(__doc__)
    if path := binary(sys.argv[1]):
        print(path)


if __name__ == "__main__":
    main()
