# SPDX-License-Identifier: Apache-2.0
"""Times operations at a usual size and at ten times that, and fails if one takes more than
13 times as long.

README.md describes the method.
"""

import argparse
import collections
import json
import sys
from typing import TextIO

from bench.growth.growth_cases import CASES
from bench.growth.growth_cluster import Run, Timing
from tests import ROOT
from tests.programs import harness

FACTOR, RATIO_MAX = 10, 13
SLOW = "incidents", "takeover"  # At any size.
ROW = "%-36s%7s%9s%9s%7s%9s%9s%7s"


def median(timings: list[Timing]) -> Timing:
    return Timing(*(sorted(values)[len(values) // 2] for values in zip(*timings)))


def measure(case: str, options: argparse.Namespace, out: TextIO) -> list[str]:
    """Print the rows of a case. Returns the operations that grow too fast."""
    function, size, rounds = CASES[case]
    size = size // 5 if options.quick else size
    timings: dict[int, dict[str, list[Timing]]] = {}
    for count in size, FACTOR * size:
        timings[count] = collections.defaultdict(list)
        # The usual size is cheap and noisy, so it is repeated.
        for _ in range(rounds if count == size and not options.quick else 1):
            function(Run(options.reckon, count, timings[count]))
    missed = []
    for name in timings[size]:
        usual, large = median(timings[size][name]), median(timings[FACTOR * size][name])
        cells = []
        for metric, small, big in ("wall", usual.wall, large.wall), ("CPU", usual.cpu, large.cpu):
            cells += ["%.0f" % (1000 * small), "%.0f" % (1000 * big), "%.1f" % (big / small)]
            missed += ["%s (%s)" % (name, metric)] if big > RATIO_MAX * small else []
            for label, value, unit in (("usual", 1000 * small, "ms"), ("tenfold", 1000 * big, "ms"),
                                       ("growth", big / small, "times")):
                print(json.dumps({"bench": "growth", "case": name, "metric": metric + ", " + label,
                                  "value": round(value, 1), "unit": unit, "peer": None,
                                  "ratio": None}), file=out)
        print(ROW % (name, size, *cells), flush=True)
    return missed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true",
                        help="a fifth of the sizes, no slow cases, and no limit on the ratio")
    parser.add_argument("--reckon", default=str(ROOT / "build/release/reckon"))
    parser.add_argument("--only", choices=CASES, action="append")
    parser.add_argument("--out", default="/dev/null")
    options = parser.parse_args()
    cases = options.only or [one for one in CASES if one not in SLOW or not options.quick]
    harness.enter(*(["kubernetes"] if "takeover" in cases else []))
    print(ROW % ("operation", "N", "wall, ms", "at 10 N", "ratio", "CPU, ms", "at 10 N", "ratio"))
    with open(options.out, "w", encoding="utf-8") as out:
        missed = [one for case in cases for one in measure(case, options, out)]
    if missed and not options.quick:
        sys.exit("more than %d times as long: %s" % (RATIO_MAX, ", ".join(missed)))


if __name__ == "__main__":
    main()
