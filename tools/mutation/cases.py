# SPDX-License-Identifier: Apache-2.0
"""Runs single unit test cases, to record which mutants they reach or to try one mutant."""

import os
import re
import resource
import shlex
import subprocess
import time
from pathlib import Path
from typing import NamedTuple, Optional

import sandbox

LOG = Path("/dev/shm/mutants")
# ASan reserves terabytes, so a resource limit cannot bound the memory.
ASAN_OPTIONS = "hard_rss_limit_mb=4096:detect_leaks=0:symbolize=0"
UNMUTATED_SECONDS_MAX = 60


class Case(NamedTuple):
    test: str
    name: str
    command: list[str]
    seconds: float = 0
    cpu_seconds: float = 0
    reaches: Optional[str] = None  # mutant IDs, one per line; None if it fails without a mutant


def commands(ctest_file: str, pattern: str) -> dict[str, list[str]]:
    """The tests that match, from a CTestTestfile.cmake. CTest lists no command before the build."""
    tests = re.findall(r"^add_test\((?:\[=\[)?([\w/]+)\S* (.*)\)$", ctest_file, re.M)
    return {name: shlex.split(words) for name, words in tests if re.search(pattern, name)}


def passes(case: Case, seconds: float, cpu_seconds: float, **variables: str) -> bool:
    def set_limits() -> None:
        resource.setrlimit(resource.RLIMIT_CPU, (int(cpu_seconds), int(cpu_seconds)))
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

    try:
        return subprocess.run(
            case.command, env={"PATH": os.environ["PATH"], "ASAN_OPTIONS": ASAN_OPTIONS,
                               "RECKON_CASE": case.name, **variables},
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            timeout=seconds, preexec_fn=set_limits, start_new_session=True).returncode == 0
    except subprocess.TimeoutExpired:
        return False


def measure(case: Case) -> Case:
    LOG.write_text("")
    start, cpu_start = time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    if not passes(case, UNMUTATED_SECONDS_MAX, UNMUTATED_SECONDS_MAX, RECKON_MUTANT_LOG=str(LOG)):
        return case
    return case._replace(
        seconds=time.monotonic() - start, reaches=LOG.read_text(),
        cpu_seconds=sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - cpu_start)


def record(test: str, command: list[str], source: str) -> list[Case]:
    names = re.findall(r"^\w*TEST(?:_WITH)?\(\s*(\w+)", source, re.M) or [""]
    return sandbox.run(lambda: [measure(Case(test, name, command)) for name in names])


def first_failure(mutant: str, cases: list[Case]) -> Optional[Case]:
    """A case that hangs fails too. The limits leave room for a busy machine."""
    def search() -> Optional[Case]:
        return next((case for case in cases if not passes(
            case, 5 + 4 * case.seconds, 1.5 + 3 * case.cpu_seconds, RECKON_MUTANT=mutant)), None)

    return sandbox.run(search) if cases else None


def catches(mutant: str, cases: list[Case]) -> bool:
    """A failure counts only if the case still passes without a mutant."""
    while failed := first_failure(mutant, cases):
        if first_failure("0", [failed]) is None:
            return True
        cases = cases[cases.index(failed) + 1:]
    return False
