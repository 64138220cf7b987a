# SPDX-License-Identifier: Apache-2.0
"""Reads and writes tests/tiers.txt, which has the tier and the recorded cost of every test."""

import dataclasses
import pathlib
from typing import Dict, List, Optional

import listing

PATH = "tests/tiers.txt"
ALWAYS, AUTO, BUDGET, REFERENCE = "always", "auto", "budget", "reference"


@dataclasses.dataclass
class Row:
    tier: str
    cpu: float
    wall: float


class Table:
    """A row's name is a test, @LABEL for all other tests with that label, or build/PRESET."""

    def __init__(self, root: pathlib.Path) -> None:
        self.path = root / PATH
        self.comments: List[str] = []
        self.rows: Dict[str, Row] = {}
        self.settings: Dict[str, List[float]] = {}
        for number, line in enumerate(self.path.read_text("utf-8").splitlines(), 1):
            if line.startswith("#"):
                self.comments.append(line)
            elif line.strip():
                try:
                    self.add(*line.split())
                except (TypeError, ValueError) as error:
                    raise SystemExit("check: %s:%d is not a row: %s" % (PATH, number, error))
        try:
            cpu, wall = self.settings[BUDGET]
            self.reference, = self.settings[REFERENCE]
        except (KeyError, ValueError):
            raise SystemExit("check: %s needs \"budget CPU WALL\" and \"reference CPU\"" % PATH)
        self.budget = Row(BUDGET, cpu, wall)

    def add(self, tier: str, *words: str) -> None:
        if tier in (BUDGET, REFERENCE):
            self.settings[tier] = [float(word) for word in words]
            return
        cpu, wall, name = words
        if tier not in (ALWAYS, AUTO):
            raise ValueError("the tiers are always and auto")
        if name in self.rows:
            raise ValueError(name + " is listed twice")
        self.rows[name] = Row(tier, float(cpu), float(wall))

    def row_name(self, test: listing.Test) -> Optional[str]:
        names = [test.name, *("@" + label for label in test.labels)]
        return next((name for name in names if name in self.rows), None)

    def tier_of(self, test: listing.Test) -> str:
        """A test without a row always runs, so that nothing is left out by mistake."""
        name = self.row_name(test)
        return self.rows[name].tier if name else ALWAYS

    def write(self) -> None:
        lines = [*self.comments, "", "%s %g %g" % (BUDGET, self.budget.cpu, self.budget.wall),
                 "%s %g" % (REFERENCE, self.reference)]
        for tier in ALWAYS, AUTO:
            lines += ["", *("%-6s %7.1f %7.1f  %s" % (tier, row.cpu, row.wall, name)
                            for name, row in sorted(self.rows.items()) if row.tier == tier)]
        self.path.write_text("\n".join(lines) + "\n", "utf-8")
