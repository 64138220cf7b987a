#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Each advisory that applies names a test, and every test on that page exists."""

import re
import sys

from tests import ROOT

PAGE = ROOT / "docs/security/advisories.md"
SECTION = "## Advisories that apply"
TEST = re.compile(r"`([\w/]+_test\.(?:c|py))` `(\w+)`")
# A case of a unit test registers itself. Any other must be defined, and named again to be run.
REGISTERED = r"^\w*TEST\w*\(\s*%s\b"
DEFINED = r"^(?:def|static void) %s\("


def has_case(source, name):
    return re.search(REGISTERED % name, source, re.MULTILINE) or (
        re.search(DEFINED % name, source, re.MULTILINE) and
        len(re.findall(r"\b%s\b" % name, source)) > 1)


def problems(text):
    section = text.partition(SECTION + "\n")[2].partition("\n## ")[0]
    rows = [line.strip("| ").split(" | ") for line in section.splitlines()
            if line.startswith("|") and not line.startswith(("| advisory ", "|---"))]
    if not rows:
        yield "there are no rows below " + SECTION
    for cells in rows:
        if len(cells) != 3 or not all(map(TEST.fullmatch, cells[2].split(", "))):
            yield "%s: the third column is not a list of `FILE` `CASE`" % cells[0]
    for file, name in TEST.findall(text):
        path = ROOT / "tests" / file
        if not path.is_file():
            yield "there is no file tests/" + file
        elif not has_case(path.read_text(encoding="utf-8"), name):
            yield "tests/%s has no case %s" % (file, name)


def check_that_faults_are_found():
    good = "`docs/advisories_test.py` `check_that_faults_are_found`"
    for cell, wanted in [(good, ""), ("", "third column"), ("none", "third column"),
                         (good + ", `docs/links_test.py`", "third column"),
                         (good + ", `docs/absent_test.py` `main`", "no file"),
                         ("`docs/advisories_test.py` `check_that`", "no case"),
                         ("`docs/advisories_test.py` `SECTION`", "no case")]:
        found = "".join(problems("%s\n| CVE-1 | A check | %s |\n" % (SECTION, cell)))
        assert wanted in found and bool(wanted) == bool(found), (cell, found)
    assert list(problems("## Another heading\n| CVE-1 | A check | %s |\n" % good))
    assert not has_case("static void unused(void **state)\n", "unused")
    assert not has_case("TEST(a_longer_name)\n", "a_longer")


def main():
    check_that_faults_are_found()
    sys.exit("\n".join(problems(PAGE.read_text(encoding="utf-8"))) or None)


if __name__ == "__main__":
    main()
