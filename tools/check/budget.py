# SPDX-License-Identifier: Apache-2.0
"""Judges the CPU time that a run has measured, relative to the speed of its machine."""

import pathlib
import statistics
from typing import List, Tuple

import costs
from tier_table import PATH, Table

# What these take depends on what the compiler's and the linter's caches hold.
CACHED = ("build/", "configure/", "lint/", "upgrade/build-")


def slowness(build: pathlib.Path, table: Table) -> float:
    """How many times longer the reference work took during the run than the table says."""
    samples = costs.read(build / "check/reference.tsv")
    if not samples:
        raise SystemExit("check: the run has not measured the speed of this machine")
    return statistics.fmean(one.cpu for one in samples) / table.reference


def judge(build: pathlib.Path) -> Tuple[bool, List[str]]:
    """Whether the run has kept the budget, and the lines that say so."""
    table = Table(build.parent)
    factor = slowness(build, table)
    measured = [one for one in costs.read(build / "check/times.tsv")
                if not one.name.startswith(CACHED)]
    total = sum(one.cpu for one in measured) / factor
    lines = ["check: the tests took %d of the budget's %d CPU seconds, corrected for a machine "
             "that took %.2f times the reference time" % (total, table.budget.cpu, factor)]
    if total > table.budget.cpu:
        lines.append("check: FAILED: the tests are over the budget of %s. Make them cheaper, or "
                     "store their costs with tools/check/tiers.py build record" % PATH)
    return total <= table.budget.cpu, lines
