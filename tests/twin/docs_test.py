#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The table in docs/compatibility.md is that of intended.yaml. With --write, update it."""

import re
import sys

import compare

PAGE = compare.HERE.parents[1] / "docs" / "compatibility.md"
HEAD = "| case | reckon | reason |\n|---|---|---|\n"


def main():
    rows = "".join("| %(case)s | %(reckon)s | %(reason)s |\n" % entry
                   for entry in compare.intended() if "version" not in entry)
    text = PAGE.read_text(encoding="utf-8")
    wanted, count = re.subn(re.escape(HEAD) + r"(\|.*\n)*", lambda _: HEAD + rows, text)
    if count != 1:
        sys.exit("%s has no table of intended differences" % PAGE)
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(wanted, encoding="utf-8")
    elif wanted != text:
        sys.exit("%s differs from intended.yaml: run %s --write" % (PAGE, sys.argv[0]))


if __name__ == "__main__":
    main()
