#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Works with tests/tiers.txt. BUILD holds the presets' build directories, as ./check leaves them.

    tiers.py BUILD verify       fail if tests/tiers.txt or tests/areas.txt is wrong or incomplete
    tiers.py BUILD record       store the costs of the last ./check, and give new tests a tier
    tiers.py BUILD select TIERS [BASE]
                                for ./check: write ctest's selection to BUILD/check/selection.txt
                                and its explanation to notes.txt, and print the presets to build
"""

import collections
import itertools
import pathlib
import sys
from typing import Dict, Iterable, Iterator, List, Optional, Set

import areas
import budget
import costs
import listing
import touched
from tier_table import ALWAYS, AUTO, PATH, Row, Table

PRESETS = ("dev", "release", "clang", "tsan")
ALWAYS_LABELS = {"tidy", "lint", "core", "quick"}
FAILED_SEEDS = "@seed"  # The row for the tests that a search may add.
REST = "rest"
# The remainder of the budget is for the variation between runs.
PLANNED_SHARE = 0.8
# Multiples of the golden ratio spread evenly, however much time each day's run has left.
ROTATION_STEP = (5 ** 0.5 - 1) / 2


class Tiers:
    def __init__(self, build: pathlib.Path) -> None:
        self.build, self.table = build, Table(build.parent)
        self.tests = listing.tests(build, [])
        self.fixtures = {fixture: test.name for test in self.tests
                         for fixture in test.properties.get("FIXTURES_SETUP", [])}
        self.members: Dict[str, List[listing.Test]] = collections.defaultdict(list)
        for test in self.tests:
            self.members[self.table.row_name(test) or test.name].append(test)
        self.always = {name for name, row in self.table.rows.items() if row.tier == ALWAYS}

    def with_needs(self, name: str) -> Set[str]:
        """A row, and the rows of the builds that its tests need."""
        names = {name}
        for test in self.members[name]:
            names |= {"build/" + preset for preset, _ in test.paths_in(self.build)}
            names |= {self.fixtures[one] for one in test.properties.get("FIXTURES_REQUIRED", [])}
        return names & set(self.table.rows)

    def fits(self, names: Iterable[str]) -> bool:
        rows = [self.table.rows[name] for name in names]
        return (sum(row.cpu for row in rows) <= PLANNED_SHARE * self.table.budget.cpu and
                sum(row.wall for row in rows) <= PLANNED_SHARE * self.table.budget.wall)

    def table_faults(self) -> Iterator[str]:
        for test in self.tests:
            if self.table.row_name(test) is None:
                yield "%s is in no tier; run it with ./check -R, then tools/check/tiers.py " \
                      "build record" % test.name
            elif self.table.tier_of(test) != ALWAYS and (labels := ALWAYS_LABELS & {*test.labels}):
                yield "%s has the label %s, so it must always run" % (test.name, min(labels))
        builds = {"build/" + preset for preset in PRESETS}
        for name in sorted(builds - set(self.table.rows)):
            yield name + " is in no tier"
        for name in sorted(set(self.table.rows) - set(self.members) - builds - {FAILED_SEEDS}):
            yield name + " names no test; delete or rename its row"
        if not self.fits(self.always):
            yield "the tier always is over the budget"
            return
        for name in sorted(self.table.rows):
            if not self.fits(self.always | self.with_needs(name)):
                yield name + " would never run, because the budget has no room for it"

    def verify(self) -> bool:
        faults = ["%s: %s" % (PATH, fault) for fault in self.table_faults()]
        faults += ["%s: %s" % (areas.PATH, fault) for fault in areas.Areas(
            self.build.parent).faults([test.name for test in self.tests])]
        for fault in faults:
            print(fault)
        return not faults

    def record(self) -> None:
        """A label's row changes only if all of its tests have passed. The rows of builds are set
        by hand, because their cost depends on the caches."""
        passed = set((self.build / "check/recordable.txt").read_text("utf-8").split())
        measured = {one.name: one for one in costs.read(self.build / "check/times.tsv")
                    if one.name in passed}
        if not measured:
            sys.exit("check: nothing to record; a test must pass whole in ./check -R, --tiers or "
                     "--full, without --quick, --long, --stress or --fuzz-seconds")
        factor = budget.slowness(self.build, self.table)
        for name, tests in self.members.items():
            if all(test.name in measured for test in tests):
                total = costs.total(name, [measured[test.name] for test in tests])
                if name not in self.table.rows:
                    tier = ALWAYS if ALWAYS_LABELS & {*tests[0].labels} else AUTO
                    print("%s is new in the tier %s" % (name, tier))
                else:
                    tier = self.table.rows[name].tier
                self.table.rows[name] = Row(tier, total.cpu / factor, total.wall / factor)
        self.table.write()

    def touched_rows(self, base: Optional[str]) -> List[str]:
        """Each part of the change gets its first test before any part gets its second."""
        root = self.build.parent
        base = base or touched.recent_base(root)
        if base is None:
            return []
        parts = touched.Change(self.build, self.tests).parts(touched.changed_files(root, base))
        row_of = {test.name: self.table.row_name(test) for test in self.tests}
        queues = [dict.fromkeys(row for name in part if (row := row_of[name]) and
                                row not in self.always) for part in parts]
        return list(dict.fromkeys(
            row for turn in itertools.zip_longest(*queues) for row in turn if row))

    def rotated_rows(self) -> List[str]:
        names = sorted(set(self.members) & set(self.table.rows) - self.always)
        day = touched.commit_time(self.build.parent) // (24 * 60 * 60)
        start = int(day * ROTATION_STEP % 1 * len(names))
        return names[start:] + names[:start]

    def select(self, tiers: List[str], base: Optional[str]) -> None:
        first = self.touched_rows(base)
        planned = set(self.always)
        for name in first + self.rotated_rows():
            if self.fits(more := planned | self.with_needs(name)):
                planned = more

        def tier_of(test: listing.Test) -> str:
            if self.table.tier_of(test) == ALWAYS:
                return ALWAYS
            return AUTO if self.table.row_name(test) in planned else REST

        chosen = [test for test in self.tests if tier_of(test) in tiers]
        if not chosen:
            sys.exit("check: these tiers have no test")
        listing.write_selection(self.build, chosen)
        notes = []
        if suites := collections.Counter(costs.suite_of(test.name) for test in self.tests
                                         if tier_of(test) not in tiers):
            notes.append("Left out %d tests: %s." % (suites.total(), ", ".join(
                "%s %d" % item for item in suites.most_common())))
        if REST not in tiers and (late := [name for name in first if name not in planned]):
            notes.append("The change touches these, but the budget has no room: " + " ".join(late))
        (self.build / "check/notes.txt").write_text("".join(one + "\n" for one in notes), "utf-8")
        # Most tests need the first two.
        needed = {*PRESETS[:2], *(one for test in chosen for one, _ in test.paths_in(self.build))}
        print(*(preset for preset in PRESETS if preset in needed))


def main() -> int:
    verb, words = sys.argv[2:3], sys.argv[3:]
    is_select = verb == ["select"] and len(words) in (1, 2)
    if not is_select and sys.argv[2:] not in (["verify"], ["record"]):
        sys.exit(__doc__)
    tiers = Tiers(pathlib.Path(sys.argv[1]).absolute())
    if is_select:
        tiers.select(words[0].split(","), words[1] if len(words) == 2 else None)
        return 0
    if verb == ["record"]:
        tiers.record()
    return 0 if tiers.verify() else 1


if __name__ == "__main__":
    sys.exit(main())
