#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Print the process tests that a change touches: touched.py BUILD [BASE]

The change is all that differs from the merge base with BASE, including uncommitted and new files.
BASE is the upstream branch by default. docs/internals/testing.md has the rules.
"""

import ast
import collections
import functools
import pathlib
import subprocess
import sys
from typing import Dict, List, Optional, Set

import areas
import listing

RECENT_S = 12 * 60 * 60


def commit_time(root: pathlib.Path) -> int:
    """Of HEAD, in seconds since 1970. A source archive has no commit, and gets 0."""
    if not (root / ".git").exists():
        return 0
    return int(subprocess.check_output(["git", "log", "-1", "--format=%ct"], cwd=root))


def recent_base(root: pathlib.Path) -> Optional[str]:
    """The commit before those of the last hours, or the first one. A clone does not know which of
    its commits have been tested."""
    if not (now := commit_time(root)):
        return None
    commits = [line.split() for line in subprocess.check_output(
        ["git", "log", "--first-parent", "--format=%H %ct"], cwd=root, text=True).splitlines()]
    return next((name for name, time in commits if int(time) < now - RECENT_S), commits[-1][0])


def changed_files(root: pathlib.Path, base: str) -> List[pathlib.Path]:
    def git(*words: str) -> str:
        return subprocess.check_output(["git", *words], cwd=root, text=True)

    try:
        start = git("merge-base", base, "HEAD").strip()
        names = (git("diff", "--name-only", "--no-renames", "-z", start) +
                 git("ls-files", "--others", "--exclude-standard", "-z"))
    except (OSError, subprocess.CalledProcessError):
        sys.exit("check: git cannot compare with %s; name a commit with --base, or the tests "
                 "with -R" % base)
    return [root / name for name in names.split("\0") if name]


@functools.cache
def text_of(file: pathlib.Path) -> str:
    return file.read_text(encoding="utf-8")


@functools.cache
def direct_imports(root: pathlib.Path, file: pathlib.Path) -> Set[pathlib.Path]:
    names: List[str] = []
    for node in ast.walk(ast.parse(text_of(file), file)):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            names += [node.module, *(node.module + "." + alias.name for alias in node.names)]
    paths = (root / (name.replace(".", "/") + ".py") for name in names)
    return {path for path in paths if path.is_file()}


def modules_of(root: pathlib.Path, script: pathlib.Path) -> Set[pathlib.Path]:
    """The script and all of the project's modules that it imports, directly or not."""
    found: Set[pathlib.Path] = set()
    pending = {script}
    while pending:
        found |= pending
        pending = {one for file in pending for one in direct_imports(root, file)} - found
    return found


class Change:
    """Finds the tests that changed files touch."""

    def __init__(self, build: pathlib.Path, tests: List[listing.Test]) -> None:
        self.root = build.parent
        self.names = [test.name for test in tests]
        # The tests that take a reckon binary, and the unit tests that start it themselves.
        self.scripts = {test.name: test.script() or pathlib.Path(test.command[0])
                        for test in tests if test.runs_reckon(build, "dev", "release")}
        self.in_c = {test.name for test in tests if {"unit", "e2e"} <= set(test.labels)}
        self.modules: Dict[str, Set[pathlib.Path]] = {
            name: modules_of(self.root, script) if script.suffix == ".py" else {script}
            for name, script in self.scripts.items()}

    def touched_by_test_file(self, file: pathlib.Path) -> Set[str]:
        names = {name for name, modules in self.modules.items() if file in modules}
        parts = file.relative_to(self.root).parts
        if parts[0] == "docs":
            return {name for name, script in self.scripts.items() if script.suffix == ".py" and
                    any(file.name in text_of(one) for one in self.modules[name])}
        if parts[0] != "tests":
            return names
        if parts[1] in ("sim", "fuzz"):
            return {name for name in self.names if name.startswith(parts[1] + "/")}
        if parts[1] in ("unit", "support") and file.suffix in (".c", ".h"):
            own = "/".join(parts[2:]).removesuffix("_test.c")
            return self.in_c if parts[1] == "support" else self.in_c & {own}
        suite = {name for name, script in self.scripts.items()
                 if self.root.joinpath(*parts[:2]) in script.parents}
        clue = "import_module(" if file.suffix == ".py" else file.name
        names |= {name for name, script in self.scripts.items() if (
            script.suffix == ".py" and (name in suite or file.suffix != ".py") and
            any(clue in text_of(one) for one in self.modules[name]))}
        return names or suite

    def parts(self, files: List[pathlib.Path]) -> List[List[str]]:
        """The touched tests, the most important first: a list for each area of src, starting with
        the area that has the most changed files, and one for the files of the tests."""
        table = areas.Areas(self.root)
        sources = [file for file in files if self.root / "src" in file.parents]
        counts = collections.Counter(
            table.all.index(area) for file in sources if (area := table.of(file)))
        # A test whose own script has changed comes before the users of a changed module.
        own = [name for name, script in self.scripts.items() if script in files]
        others = sorted((sorted(self.touched_by_test_file(file))
                         for file in files if file not in sources), key=len)
        return [*(table.all[index].tests(self.names) for index, _ in counts.most_common()),
                list(dict.fromkeys(name for names in [own, *others] for name in names))]


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).absolute()
    files = changed_files(build.parent, sys.argv[2] if len(sys.argv) == 3 else "@{upstream}")
    listed = listing.tests(build, [])
    change = Change(build, listed)
    names = {name for part in change.parts(files) for name in part}
    if any(build.parent / "src" in file.parents for file in files):
        names |= {test.name for test in listed if "core" in test.labels}
    for name in sorted(names & {*change.scripts, *change.in_c}):
        print(name)


if __name__ == "__main__":
    main()
