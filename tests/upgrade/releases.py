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
COMMITS = {"0.11.0": "6ef18428dd89a488f573faa13827938f2c76896b",
           "0.10.0": "18b2c1914b6b38d68db0ae29edc6dffcd0b95f62"}
# The purges of 0.10.0 have left data that no later release writes. Its command stands in for a
# cluster that was upgraded afterwards. Servers would refuse it, so its HELLO names a later version.
EDITS = {COMMITS["0.10.0"]: [
    ("src/log/hello.h", "ENV_ADDRESS_MAX + 2)", "ENV_ADDRESS_MAX + 8)"),
    ("src/log/hello.c", "return HEAD_SIZE + address_size + 2;",
     'memcpy(out + HEAD_SIZE + address_size + 2, "9.0.0", 6);'
     "return HEAD_SIZE + address_size + 8;")]}
CACHE = pathlib.Path(os.environ.get("RECKON_CACHE", "/var/cache/reckon"), "releases")


def why_missing(commit):
    """None if this clone has the commit."""
    if shutil.which("git") is None:
        return "git is not installed"
    done = subprocess.run(["git", "-C", ROOT, "cat-file", "-t", commit], capture_output=True,
                          text=True, check=False)
    return None if done.returncode == 0 else " ".join(done.stderr.split())


def build(commit, path):
    def run(*words):
        subprocess.run(words, cwd=folder, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True)

    with tempfile.TemporaryDirectory(prefix="reckon-release-") as folder:
        run("git", "-C", ROOT, "archive", "--output", folder + "/source.tar", commit)
        run("tar", "-xf", "source.tar")
        for name, old, new in EDITS.get(commit, []):
            file = pathlib.Path(folder, name)
            file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")
        run("cmake", "--preset", "release", "--log-level=WARNING", "-DRECKON_QUICK=ON")
        run("cmake", "--build", "build/release", "--target", "reckon", "--", "--quiet")
        # An interrupted copy must not look like a finished build.
        shutil.copy(folder + "/build/release/reckon", path.with_suffix(".new"))
        path.with_suffix(".new").rename(path)


def binary(version):
    """The path of a release's binary. Without its commit, prints "not tested" and returns None."""
    if version == "previous":
        version = next(iter(COMMITS))
    commit = COMMITS[version]
    path = CACHE / (commit + "-edited" * (commit in EDITS)) / "reckon"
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
