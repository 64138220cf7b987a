#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The tables in docs/reference/differences.md come from the files intended.yaml.

--write updates them.
"""

import re
import sys

import yaml

from tests.twin import compare

PAGE = compare.HERE.parents[1] / "docs/reference/differences.md"
# The heading of each table's first column, and the source of its rows.
TABLES = {"case": "intended.yaml", "situation": "sequences/intended.yaml",
          "subject": "pods/intended.yaml", "traffic or query": "services/intended.yaml",
          "request": "access/intended.yaml", "event or call": "csi/intended.yaml"}


def with_table(text, column, source):
    head = "| %s | reckon | reason |\n|---|---|---|\n" % column
    rows = "".join("| %(case)s | %(reckon)s | %(reason)s |\n" % entry
                   for entry in yaml.safe_load((compare.HERE / source).read_bytes())
                   if not {"version", "setup"} & set(entry))
    text, count = re.subn(re.escape(head) + r"(\|.*\n)*", lambda _: head + rows, text)
    if count != 1:
        sys.exit("%s has no table for %s" % (PAGE, source))
    return text


def main():
    wanted = text = PAGE.read_text(encoding="utf-8")
    for column, source in TABLES.items():
        wanted = with_table(wanted, column, source)
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(wanted, encoding="utf-8")
    elif wanted != text:
        sys.exit("%s differs from intended.yaml: run %s --write" % (PAGE, sys.argv[0]))


if __name__ == "__main__":
    main()
