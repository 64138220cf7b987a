#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Links between pages lead to a file and a heading, and common search terms find a heading."""

import pathlib
import re
import sys

from tests.docs import blocks

TOP = pathlib.Path(__file__).resolve().parents[2]
LINK = re.compile(r"\]\(([^)#:\s]*)(?:#([^)\s]+))?\)")
SEARCH_TERMS = ["audit log", "snapshot", "encrypt", "rotation", "webhook", "high availability",
                "quorum", "troubleshoot", "uninstall", "ClusterIP", "CRD", "rollback"]


def headings(path):
    return [match.group(2) for match in blocks.HEADING.finditer(blocks.prose(path.read_text()))]


def anchors(path):
    """Return a page's anchors as GitHub derives them. Repeated headings get a number."""
    found = []
    for heading in headings(path):
        name = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        found.append("%s-%d" % (name, found.count(name)) if name in found else name)
    return found


def broken_links(page):
    for name, anchor in LINK.findall(blocks.prose(page.read_text())):
        target = (page.parent / name).resolve() if name else page
        if not target.exists():
            yield "%s: no %s" % (page.relative_to(TOP), name)
        elif anchor and target.suffix == ".md" and anchor not in anchors(target):
            yield "%s: no heading for %s#%s" % (page.relative_to(TOP), name, anchor)


def main():
    pages = sorted([*TOP.glob("*.md"), *TOP.glob("docs/**/*.md"), *TOP.glob("bench/**/*.md")])
    problems = [problem for page in pages for problem in broken_links(page)]
    manual = "\n".join(heading for page in pages
                       if not {"internals", "bench"} & set(page.relative_to(TOP).parts)
                       for heading in headings(page)).lower()
    problems += ["no heading has %r" % term for term in SEARCH_TERMS if term.lower() not in manual]
    print("\n".join(problems) or "%d pages" % len(pages))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
