#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs simulations, fuzzers and randomized tests with new seeds, for ./check --search.

    search.py BUILD select [CTEST-OPTION ...]    write the tests to BUILD/check/selection.txt
    search.py BUILD run MINUTES                  run those

Each kind of target gets the same time, and so does each target of a kind. A failing seed is added
to tests/failed_seeds.txt, and a fuzzer's failing input to its corpus. Exits 1 after a failure, and
if CI is set, also if a target was skipped.
"""

import collections
import concurrent.futures
import contextlib
import os
import pathlib
import random
import shlex
import shutil
import signal
import subprocess
import sys
import threading
import time
from typing import Dict, List, NamedTuple, Optional, Set

import costs
import listing
import search_targets
import skips
from search_targets import FUZZERS, KINDS, Target
from tier_table import Table

FAILED_SEEDS = "tests/failed_seeds.txt"
NICENESS = 10  # With less CPU time, servers would miss their heartbeats on a busy machine.
FAILURES_MAX = 3  # Of one target. More would probably show the same fault.
SEED_MAX = (1 << 31) - 1000
SKIPPED = 77
LINES_SHOWN, COLUMNS_MAX, PROGRESS_INTERVAL_S = 15, 400, 300
SIGNAL_INTERVAL_S = 0.1


class Run(NamedTuple):
    target: Target
    seed: int
    code: Optional[int]  # None after a timeout.
    cpu: float
    output: pathlib.Path

    def lines(self) -> List[str]:
        return self.output.read_text("utf-8", "replace").splitlines()

    def last_lines(self) -> List[str]:
        return [line[:COLUMNS_MAX] for line in self.lines()[-LINES_SHOWN:]] or ["no output"]


class Search:
    def __init__(self, build: pathlib.Path, targets: List[Target], minutes: float) -> None:
        self.build, self.root, self.targets = build, build.parent, targets
        self.folder = build / "search"
        self.deadline = time.monotonic() + 60 * minutes
        self.table, self.dice = Table(self.root), random.SystemRandom()
        self.lock = threading.Lock()  # Protects the following members, and the output.
        self.running: Dict[str, float] = {}  # When each started.
        self.processes: Set[int] = set()
        self.spent: Dict[str, float] = collections.defaultdict(float)  # Wall seconds by test.
        self.runs: List[Run] = []
        self.failures: Dict[str, List[str]] = collections.defaultdict(list)  # Reports by test.
        self.skipped: Set[str] = set()  # The tests that cannot run at all.
        self.skips: Set[skips.Skip] = set()
        self.is_interrupted = False
        self.has_signal = False  # Set by the signal handler, which must not take the lock.

    def can_start(self, target: Target, left: float) -> bool:
        name = target.test.name
        # A recorded cost is that of all seeds of a test, so it says nothing about a simulation.
        row = self.table.rows.get(name) if target.kind == search_targets.WITH_SERVERS else None
        return (name not in self.running and name not in self.skipped and
                left > (row.wall if row else 0) and len(self.failures[name]) < FAILURES_MAX)

    def choose(self) -> Optional[Target]:
        now = time.monotonic()
        ready = [one for one in self.targets if self.can_start(one, self.deadline - now)]
        if not ready or self.is_interrupted:
            return None
        by_kind: Dict[str, float] = collections.defaultdict(float)
        for one in self.targets:
            name = one.test.name
            by_kind[one.kind] += self.spent[name] + now - self.running.get(name, now)
        target = min(ready, key=lambda one: (
            by_kind[one.kind], self.spent[one.test.name], self.dice.random()))
        self.running[target.test.name] = now
        return target

    def execute(self, target: Target, seed: int) -> Run:
        stem = self.folder / ("%s-%d" % (target.test.name.replace("/", "-"), seed))
        output, times = pathlib.Path("%s.log" % stem), pathlib.Path("%s.tsv" % stem)
        code: Optional[int] = None
        properties = target.test.properties
        command = ["env", *properties.get("ENVIRONMENT", []), *target.command(seed)]
        # A new session would escape the low priority where the kernel groups by session.
        with output.open("wb") as log, subprocess.Popen(
                [self.build / "check/measure", times, "run", *command], process_group=0,
                cwd=properties["WORKING_DIRECTORY"], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log) as process:
            with self.lock:
                self.processes.add(process.pid)
                if self.is_interrupted:
                    os.killpg(process.pid, signal.SIGINT)
            try:
                code = process.wait(properties.get("TIMEOUT"))
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
            with self.lock:
                self.processes.remove(process.pid)
        cpu = sum(one.cpu for one in costs.read(times)) if times.exists() else 0
        times.unlink(missing_ok=True)
        return Run(target, seed, code, cpu, output)

    def keep_inputs(self, run: Run) -> List[str]:
        """Add a fuzzer's failing inputs to its corpus, and return their paths."""
        stem = run.target.test.name.partition("/")[2]
        corpus = pathlib.Path("tests/fuzz/corpus", stem)
        found = [path for path in pathlib.Path(run.target.words[-2]).parent.glob(
            "fuzz/%s/found/*" % stem) if not path.name.startswith("slow-unit-")]  # Only a warning.
        for path in found:
            (self.root / corpus).mkdir(parents=True, exist_ok=True)
            shutil.copy(path, self.root / corpus)
        return [str(corpus / path.name) for path in found]

    def keep(self, run: Run) -> List[str]:
        """Turn the failure into a test, and return the lines that say how to repeat it."""
        name = run.target.test.name
        if run.target.kind == FUZZERS and (paths := self.keep_inputs(run)):
            lines = ["check: added " + path for path in paths]
        else:
            name = "seed/%s-%d" % (name, run.seed)
            line = "%s %s" % (name, shlex.join(
                word.removeprefix("%s/" % self.root) for word in run.target.command(run.seed)))
            with open(self.root / FAILED_SEEDS, "a", encoding="utf-8") as file:
                print(line, file=file)
            lines = ["check: added to %s: %s" % (FAILED_SEEDS, line)]
        return [*lines, "check: to repeat it: ./check -R '^%s$'" % name]

    def add_failure(self, run: Run) -> None:
        title = "check: FAILED %s with seed %d (%s); the output is in %s" % (
            run.target.test.name, run.seed,
            "timeout" if run.code is None else "exit code %d" % run.code,
            run.output.relative_to(self.root))
        advice = self.keep(run)
        self.failures[run.target.test.name].append("\n".join([title, *advice]))
        print(title, *("    " + line for line in run.last_lines()), *advice, sep="\n", flush=True)

    def add(self, run: Run) -> None:
        name = run.target.test.name
        self.spent[name] += time.monotonic() - self.running.pop(name)
        self.skips.update(skips.find(name, run.code == SKIPPED, run.lines()))
        if self.is_interrupted and run.code != 0:
            run.output.unlink()
        elif run.code == SKIPPED:
            self.skipped.add(name)
            run.output.unlink()
        elif run.code == 0:
            self.runs.append(run)
            run.output.unlink()
        else:
            self.runs.append(run)
            self.add_failure(run)

    def work(self) -> None:
        while True:
            with self.lock:
                target = self.choose()
            if target is None:
                return
            run = self.execute(target, self.dice.randrange(1, SEED_MAX))
            with self.lock:
                self.add(run)

    def interrupt(self) -> None:
        """After SIGINT, a test cleans up, and `measure` waits for it."""
        with self.lock:
            self.is_interrupted = True
            for pid in self.processes:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(pid, signal.SIGINT)

    def on_signal(self, *_: object) -> None:
        """An exception could arrive while the workers are starting, and leave them running."""
        self.has_signal = True

    def run(self) -> None:
        self.folder.mkdir(exist_ok=True)
        cores = len(os.sched_getaffinity(0))
        with concurrent.futures.ThreadPoolExecutor(cores) as pool:
            workers = [pool.submit(self.work) for _ in range(cores)]
            reported = time.monotonic()
            while concurrent.futures.wait(workers, SIGNAL_INTERVAL_S).not_done:
                if self.has_signal and not self.is_interrupted:
                    self.interrupt()
                if time.monotonic() - reported >= PROGRESS_INTERVAL_S:
                    reported = time.monotonic()
                    with self.lock:
                        print("check: %d runs, %d failed; running: %s" % (
                            len(self.runs), sum(run.code != 0 for run in self.runs),
                            " ".join(self.running)), flush=True)
        for worker in workers:
            worker.result()

    def finish(self) -> bool:
        """Print the summary, and return whether the search has passed."""
        print("%9s %9s %7s %12s" % ("CPU s", "seeds", "failed", "targets run"))
        for kind in (*KINDS, "total"):
            runs = [run for run in self.runs if kind in (run.target.kind, "total")]
            if count := sum(kind in (one.kind, "total") for one in self.targets):
                print("%9.1f %9d %7d %12s  %s" % (
                    sum(run.cpu for run in runs), sum(run.target.seeds for run in runs),
                    sum(run.code != 0 for run in runs),
                    "%d of %d" % (len({run.target.test.name for run in runs}), count), kind))
        if failures := [one for reports in self.failures.values() for one in reports]:
            print(*failures, "check: commit each of these new tests with its fix", sep="\n")
        counted = {one for one in self.skips if not one.is_excused(self.root)}
        for title, part in (("lacked their public data", self.skips - counted),
                            ("were skipped, which is a failure where CI is set", counted)):
            if part:
                print("check: these %s:" % title, *map(str, sorted(part)), sep="\n    ")
        if not self.runs and not self.is_interrupted:
            print("check: nothing has run; give the search more minutes")
        return bool(self.runs) and not failures and not (counted and os.environ.get("CI"))


def main() -> int:
    if sys.argv[2:3] != ["select"] and (sys.argv[2:3] != ["run"] or len(sys.argv) != 4):
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).absolute()
    options = sys.argv[3:] if sys.argv[2] == "select" else ["-I", str(build / listing.SELECTION)]
    on_release = (build / "check/release_tests.txt").read_text("utf-8").split()
    targets = search_targets.targets(build.parent, [
        test.with_release_binary(build) if test.name in on_release else test
        for test in listing.tests(build, options)])
    if not targets:
        sys.exit("check: none of these tests takes a seed")
    if sys.argv[2] == "select":
        listing.write_selection(build, [one.test for one in targets])
        return 0
    # A test may print anything, whatever the locale is.
    sys.stdout = open(sys.stdout.fileno(), "w", encoding="utf-8", closefd=False)
    os.nice(NICENESS)
    search = Search(build, targets, float(sys.argv[3]))
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, search.on_signal)
    search.run()
    has_passed = search.finish()
    return 130 if search.has_signal else int(not has_passed)


if __name__ == "__main__":
    sys.exit(main())
