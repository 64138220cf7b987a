#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads the output of `ctest --verbose`, and shows progress, failures and times.

The output of all tests goes to BUILD/check.log. Exits 1 if a test failed or did not end, and if CI
is set, also if one was skipped. With --budget, it also exits 1 if the tests took too long.
"""

import argparse
import os
import pathlib
import re
import shlex
import sys
import time
from typing import Dict, List, TextIO

import budget
import costs
import skips
from ctest_output import Parser, Result

LINES_AT_ONCE, LINES_AT_THE_END, COLUMNS_MAX = 100, 12, 400
PROGRESS_INTERVAL_S = 60


class Report:
    def __init__(self, options: argparse.Namespace, log: TextIO) -> None:
        self.options, self.log = options, log
        self.on_release = (options.build / "check/release_tests.txt").read_text("utf-8").split()
        self.parser = Parser()
        self.statuses: Dict[str, str] = {}
        self.failures: List[Result] = []
        self.skips: Dict[skips.Skip, None] = {}  # An ordered set.
        self.started = self.last_progress = time.monotonic()
        self.erase_line = "\r\033[K" if sys.stdout.isatty() else ""

    def say(self, *lines: str) -> None:
        for line in lines:
            print(self.erase_line + line, flush=True)
            print(line, file=self.log, flush=True)

    def show_failure(self, result: Result, lines: int) -> None:
        binary = " --binary release" if result.name in self.on_release else ""
        pattern = "^%s$" % re.sub(r"[][.*+?^$|()\\]", r"\\\g<0>", result.name)
        self.say("check: FAILED %s (%s). The end of its output:" % (result.name, result.status),
                 *("    " + line[:COLUMNS_MAX] for line in result.output[-lines:]),
                 "check: to repeat it: %s%s -R %s" % (
                     self.options.command, binary, shlex.quote(pattern)))

    def show_progress(self) -> None:
        now = time.monotonic()
        if not self.erase_line and now < self.last_progress + PROGRESS_INTERVAL_S:
            return
        self.last_progress = now
        line = "check: %d of %s tests after %d s, %d failed" % (
            len(self.statuses), self.parser.total or "the", now - self.started, len(self.failures))
        if self.erase_line:
            print(self.erase_line + line, end="", flush=True)
        else:
            self.say(line + "; running: " + " ".join(
                one.name for one in self.parser.running.values()))

    def add(self, result: Result) -> None:
        self.statuses[result.name] = result.status
        print("=== %s: %s" % (result.name, result.status), *result.header, *result.output,
              sep="\n", file=self.log, flush=True)
        found = list(skips.find(result.name, result.status == "Skipped", result.output))
        self.skips.update(dict.fromkeys(found))
        if result.status == "Passed" and not found and self.options.recordable:
            with open(self.options.build / "check/recordable.txt", "a", encoding="utf-8") as file:
                print(result.name, file=file)
        if result.has_failed():
            self.failures.append(result)
            self.show_failure(result, LINES_AT_ONCE)

    def read(self) -> None:
        for raw in sys.stdin.buffer:
            line = raw.decode(errors="replace").rstrip("\r\n")
            if self.options.verbose:
                print(self.erase_line + line, flush=True)
            if result := self.parser.feed(line):
                self.add(result)
            if result or not self.erase_line:
                self.show_progress()

    def show_skips(self) -> bool:
        """Return whether there are any that count. Unattended, they would look like passes."""
        root = self.options.build / ".."
        lines = [str(one) for one in self.skips if not one.is_excused(root)]
        if excused := {one.test for one in self.skips if one.is_excused(root)}:
            self.say("check: there is no ../shared, so these tests lacked their public data; see "
                     "\"Public test data\" in docs/internals/testing.md:",
                     "    " + " ".join(sorted(excused)))
        if lines:
            self.say("check: these tests were skipped, which is a failure where CI is set:",
                     *("    " + line for line in lines))
        return bool(lines)

    def finish(self) -> bool:
        """Print the summary, and return whether the run has passed."""
        for result in list(self.parser.running.values()):
            self.add(result)
        is_complete = 0 < len(self.statuses) >= self.parser.total
        if is_complete:
            print(*self.parser.messages, sep="\n", file=self.log)
        else:
            self.say(*self.parser.messages[-LINES_AT_ONCE:], "check: not all tests have run")
        self.say(*costs.summary(self.options.build / "check/times.tsv", self.statuses,
                                self.on_release))
        # Long logs are often truncated, so the failures are repeated.
        if len(self.statuses) > len(self.failures):
            for result in self.failures:
                self.show_failure(result, LINES_AT_THE_END)
        has_skips = self.show_skips()
        is_in_budget = True
        if self.options.budget and is_complete:
            is_in_budget, lines = budget.judge(self.options.build)
            self.say(*lines)
        statuses = list(self.statuses.values())
        passed, skipped = statuses.count("Passed"), statuses.count("Skipped")
        failed = len(statuses) - passed - skipped
        self.say(*("check: " + line for line in self.options.note),
                 "check: took %d s; the output of all tests is in build/check.log" % (
                     self.options.elapsed + time.monotonic() - self.started),
                 "%d passed, %d failed, %d skipped" % (passed, failed, skipped))
        return (is_complete and is_in_budget and not failed and
                not (has_skips and os.environ.get("CI")))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, metavar="BUILD")
    parser.add_argument("--command", required=True, help="what repeats a test, without -R")
    parser.add_argument("--elapsed", type=int, default=0, help="the seconds before the first test")
    parser.add_argument("--note", action="append", default=[], help="a line for the summary")
    parser.add_argument("--recordable", action="store_true",
                        help="list the tests that have passed, for tiers.py record")
    parser.add_argument("--budget", action="store_true",
                        help="fail if the tests took more CPU time than tests/tiers.txt allows")
    parser.add_argument("--verbose", action="store_true", help="also show all of ctest's output")
    options = parser.parse_args()
    # A test may print anything, whatever the locale is.
    sys.stdout = open(sys.stdout.fileno(), "w", encoding="utf-8", closefd=False)
    with open(options.build / "check.log", "w", encoding="utf-8") as log:
        report = Report(options, log)
        try:
            report.read()
        except KeyboardInterrupt:
            report.finish()
            return 130
        return 0 if report.finish() else 1


if __name__ == "__main__":
    sys.exit(main())
