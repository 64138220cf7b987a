#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Mutation testing: list the faults in guards that no unit test notices. Run it as root.

Exits with 1 if a mutant survives. See docs/internals/mutation-testing.md.
"""

import argparse
import collections
import hashlib
import os
import pickle
import random
import re
import shutil
import subprocess
import sys
import tomllib
from concurrent.futures import Executor, ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path

import cases
import sandbox
from mutants import INCLUDE, Mutant, Source

ROOT = Path(__file__).resolve().parents[2]
# build/mutation is mounted here, so that the sandbox's /tmp cannot hide it.
WORK = Path("/media")
COPY, STATE = WORK / "source", WORK / "state"
# With the same relative paths and flags as build/dev, ccache has every file without mutants.
BUILD = COPY / "build/dev"
OPERATORS = ["drop", "negate", "check", "loop", "call", "table"]

# For each test: a hash of its source, and its cases.
Records = dict[str, tuple[str, list[cases.Case]]]


def output_of(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], cwd=ROOT, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0:
        raise OSError(f"{command[0]} failed:\n" + done.stdout.replace(f"{COPY}/", ""))
    return done.stdout


def read_areas() -> dict[str, list[str]]:
    files: dict[str, list[str]] = collections.defaultdict(list)
    for group, areas in tomllib.loads((ROOT / "tools/mutation/areas.toml").read_text()).items():
        for area, patterns in areas.items():
            for pattern in patterns:
                paths = sorted(ROOT.glob(f"src/{pattern}.c"))
                if not paths:
                    raise OSError(f"areas.toml: no source matches {pattern}")
                files[area] += [str(path.relative_to(ROOT)) for path in paths]
            files[group] += files[area]
    return dict(files)


def changed_lines(diff: str) -> dict[str, set[int]]:
    lines: dict[str, set[int]] = collections.defaultdict(set)
    for part in re.split(r"^\+\+\+ ", diff, flags=re.M)[1:]:
        for first, count in re.findall(r"^@@ \S+ \+(\d+),?(\d*)", part, re.M):
            lines[part.split()[0]].update(range(int(first), int(first) + int(count or 1)))
    return {path: numbers for path, numbers in lines.items() if numbers}


def instrumented_paths() -> set[str]:
    """The sources that earlier runs have instrumented, if they still exist."""
    paths = (str(path.relative_to(COPY)) for path in COPY.glob("src/**/*.c")
             if INCLUDE in path.read_text())
    return {path for path in paths if (ROOT / path).exists()}


def update_copy(sources: dict[str, Source]) -> None:
    names = output_of("git", "ls-files", "-z", "-co", "--exclude-standard").split("\0")
    for path in COPY.rglob("*.[ch]"):
        if not path.is_relative_to(BUILD) and not (ROOT / path.relative_to(COPY)).exists():
            path.unlink()
    for name in (name for name in names if (ROOT / name).is_file()):
        source, copy = ROOT / name, COPY / name
        data = sources[name].instrumented().encode() if name in sources else source.read_bytes()
        if not copy.exists() or copy.read_bytes() != data:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(data)
            shutil.copymode(source, copy)
    if not (WORK / "shared").is_symlink():
        (WORK / "shared").symlink_to(ROOT.parent / "shared")  # the optional public test data


def build(pattern: str, jobs: int) -> dict[str, list[str]]:
    """Build the tests that match, and return their commands."""
    os.environ["CCACHE_BASEDIR"] = str(WORK)
    if not (BUILD / "build.ninja").exists():
        print("building in build/mutation; the first time takes several minutes", flush=True)
        output_of("cmake", "-S", COPY, "--preset", "dev")
    output_of("ninja", "-C", BUILD, "build.ninja")
    commands = cases.commands((BUILD / "tests/unit/CTestTestfile.cmake").read_text(), pattern)
    if not commands:
        raise OSError("CMake has no unit test that matches; is cmocka installed?")
    output_of("ninja", "-C", BUILD, "--quiet", "-j", jobs, "-k", "10",
              *{Path(command[0]).name for command in commands.values()})
    return commands


def record(pool: Executor, records: Records, commands: dict[str, list[str]]) -> Records:
    """Run the new and changed tests without a mutant."""
    current, jobs = dict(records), []
    for name, command in commands.items():
        source = (COPY / f"tests/unit/{name}_test.c").read_text()
        digest = hashlib.sha256(source.encode()).hexdigest()
        if name not in records or records[name][0] != digest:
            jobs.append((name, digest, pool.submit(cases.record, name, command, source)))
    for name, digest, job in jobs:
        current[name] = digest, job.result()
        for case in job.result():
            if case.reaches is None:
                print(f"left out, because it fails in the sandbox without a mutant: {name} "
                      f"{case.name}", flush=True)
    return current


def within_budget(mutant: Mutant, reaching: list[cases.Case], seconds: float) -> list[cases.Case]:
    """Fast cases come first, and those of the source's own test count as faster."""
    stem = Path(mutant.path).stem
    chosen = []
    for case in sorted(reaching, key=lambda one: (one.cpu_seconds + one.seconds / 10) /
                       (20 if stem in one.test else 1)):
        if seconds > 0:
            chosen.append(case)
            seconds -= case.cpu_seconds + case.seconds / 10
    return chosen


def try_mutants(pool: Executor, mutants: list[Mutant], records: Records, seconds: float,
                tried: dict[str, set[str]], caught: set[str]) -> None:
    """`tried` has, for each survivor, the hashes of the tests that were run against it."""
    reaching: dict[str, list[cases.Case]] = {one.id: [] for one in mutants if one.id not in caught}
    for _, recorded in records.values():
        for case in recorded:
            small = case._replace(reaches="")
            for reached in reaching.keys() & (case.reaches or "").split():
                reaching[reached].append(small)
    jobs = [(mutant, pool.submit(cases.catches, mutant.id, within_budget(mutant, [
        case for case in reaching[mutant.id]
        if records[case.test][0] not in tried.get(mutant.id, ())], seconds)))
        for mutant in mutants if mutant.id in reaching]
    for mutant, job in jobs:
        if job.result():
            caught.add(mutant.id)
        else:
            tried[mutant.id] = {records[case.test][0] for case in reaching[mutant.id]}
            print(f"{mutant} [{len(reaching[mutant.id])}]", flush=True)


def parse_arguments(areas: dict[str, list[str]]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("targets", nargs="*", metavar="TARGET", help="a source, or one of: " + ", ".join(areas))
    add("--diff", metavar="COMMIT", help="mutate the lines that changed since this commit")
    add("--count", type=int, help="try a random sample of this size")
    add("--seed", type=int, default=1, help="the seed of the sample (default 1)")
    add("--operators", nargs="+", choices=OPERATORS, default=OPERATORS)
    add("--tests", metavar="REGEX", default="", help="use only the unit tests that match")
    add("--budget", metavar="SECONDS", type=float, default=20,
        help="the CPU time after which a mutant counts as a survivor (default 20)")
    add("--resume", action="store_true",
        help="keep earlier results, and try only changed tests against the survivors")
    add("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_args()
    if bool(arguments.targets) == bool(arguments.diff):
        parser.error("give either targets or --diff")
    for target in arguments.targets:
        path = Path(target).resolve()
        is_source = path.suffix == ".c" and path.is_file() and path.is_relative_to(ROOT / "src")
        if target not in areas and not is_source:
            parser.error(f"{target} is neither a .c file in src nor one of: " + ", ".join(areas))
    for name in ("count", "budget", "jobs"):
        if (value := getattr(arguments, name)) is not None and value <= 0:
            parser.error(f"--{name} must be positive")
    folder = ROOT / "tests/unit"
    tests = (str(path.relative_to(folder)).removesuffix("_test.c")
             for path in folder.rglob("*_test.c"))
    try:
        if not any(re.search(arguments.tests, test) for test in tests):
            parser.error("--tests matches no unit test; their names are like security/rbac")
    except re.error as error:
        parser.error(f"--tests: {error}")
    return arguments


def main() -> int:
    areas = read_areas()
    arguments = parse_arguments(areas)
    lines = changed_lines(output_of("git", "diff", "-U0", "--no-prefix", arguments.diff, "--",
                                    "src/*.c")) if arguments.diff else {}
    paths = set(lines).union(*(areas.get(target, [os.path.relpath(target, ROOT)])
                               for target in arguments.targets))
    sources = {path: Source(path, (ROOT / path).read_text()) for path in paths}
    mutants = [one for path in sorted(paths) for one in sources[path].mutants
               if one.operator in arguments.operators and (not lines or one.line in lines[path])]
    total = len(mutants)
    if total == 0:
        print("the selected lines have no mutants")
        return 0
    if arguments.count is not None and arguments.count < total:
        sample = random.Random(arguments.seed).sample(range(total), arguments.count)
        mutants = [mutants[index] for index in sorted(sample)]

    (ROOT / "build/mutation").mkdir(parents=True, exist_ok=True)
    sandbox.unshare()
    sandbox.mount(str(ROOT / "build/mutation"), str(WORK), sandbox.MS_BIND)
    with ProcessPoolExecutor(arguments.jobs, get_context("fork")) as pool:
        pool.submit(int).result()  # Fork the workers while this process is small.
        # Sources stay instrumented, so that runs with different targets share a build and a record.
        sources |= {path: Source(path, (ROOT / path).read_text())
                    for path in instrumented_paths() - paths}
        update_copy(sources)
        commands = build(arguments.tests, arguments.jobs)
        known, records, tried, caught = (
            pickle.loads(STATE.read_bytes()) if STATE.exists() else (set(), {}, {}, set()))
        if not arguments.resume:
            tried, caught = {}, set()
        built = {one.id for source in sources.values() for one in source.mutants}
        known &= built
        if unknown := {one.id for one in mutants} - known:
            if arguments.resume and known:
                print(f"left out {len(unknown)} mutants of new code; run without --resume for them")
                mutants = [one for one in mutants if one.id in known]
            else:
                known, records = built, {}
        try:
            records = record(pool, records, commands)
            used = {name: records[name] for name in commands}
            try_mutants(pool, mutants, used, arguments.budget, tried, caught)
        finally:
            STATE.write_bytes(pickle.dumps((known, records, tried, caught)))
            pool.shutdown(cancel_futures=True)
    count = sum(mutant.id in caught for mutant in mutants)
    print(f"caught {count} of {len(mutants)} mutants" +
          (f" (a sample of {total}, seed {arguments.seed})" if arguments.count else ""))
    return int(count < len(mutants))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except OSError as error:
        print(f"mutation: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
