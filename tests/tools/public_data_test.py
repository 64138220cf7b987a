#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The manual lists each set of public test data, and ../shared has all of them or does not exist.

The tests that use a set may be left out of the gate, so this one always runs.
"""

import pathlib
import re
import sys
import tempfile

from tests import ROOT
from tests.programs.harness import SHARED, expect

PAGE = "docs/internals/testing.md"
IN_PYTHON = re.compile(r'(?:\bshared\(|\bharness\.SHARED / )"((?:extend/|manifests)[^"]*)"')
IN_C = re.compile(r'\b(?:RIG_)?DATA "([\w-]+\.jsonl[.\w]*)')


def listed_sets():
    section = (ROOT / PAGE).read_text().partition("### Public test data\n")[2].partition("\n#")[0]
    return set(re.findall(r"(?m)^\| `([^`]+)` \|", section))


def used_sets():
    for path in *ROOT.glob("tests/**/*.py"), *ROOT.glob("bench/**/*.py"):
        yield from IN_PYTHON.findall(path.read_text())
    for path in ROOT.glob("tests/unit/**/*_test.c"):
        yield from ("extend/" + name for name in IN_C.findall(path.read_text("latin-1")))


def missing_sets(folder, names):
    """An empty file or directory counts as missing."""
    def has_data(path):
        return any(path.glob("*.y*ml")) if path.is_dir() else path.exists() and path.stat().st_size
    return sorted(name for name in names if not has_data(folder / name))


def main():
    listed, used = listed_sets(), set(used_sets())
    expect(listed == used, "%s lists the sets that tests use: %s" % (PAGE, sorted(listed ^ used)))
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "manifests").mkdir()
        pathlib.Path(folder, "extend").mkdir()
        pathlib.Path(folder, "extend/cel.jsonl").touch()
        expect(missing_sets(pathlib.Path(folder), listed) == sorted(listed), "none is found")
    if not SHARED.exists():
        print("not tested: there is no %s/" % SHARED)
    elif missing := missing_sets(SHARED, listed):
        return "%s lacks %s; see \"Public test data\" in %s" % (SHARED, ", ".join(missing), PAGE)
    return 0


if __name__ == "__main__":
    sys.exit(main())
