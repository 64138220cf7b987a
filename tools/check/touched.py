#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Print the process tests that a change touches: touched.py BUILD [BASE]

The change is all that differs from the merge base with BASE, including uncommitted and new files.
BASE is the upstream branch by default. docs/internals/testing.md has the rules.
"""

import ast
import functools
import pathlib
import re
import subprocess
import sys
from typing import Dict, List, Set

import listing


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


def words_of(text: str) -> Set[str]:
    """In the singular, so that the folder `volumes` matches a test about a `volume`."""
    return {word.removesuffix("s") for word in re.split(r"[/_.-]", text)}


class ProcessTests:
    """The tests that take a reckon binary, and the unit tests `in_c` that start it themselves."""

    def __init__(self, root: pathlib.Path, tests: List[listing.Test], in_c: Set[str]) -> None:
        self.root = root
        self.in_c = in_c
        self.core = {test.name for test in tests if "core" in test.labels}
        self.scripts = {test.name: test.script() or pathlib.Path(test.command[0]) for test in tests}
        self.modules: Dict[str, Set[pathlib.Path]] = {
            name: modules_of(root, script) if script.suffix == ".py" else {script}
            for name, script in self.scripts.items()}

    def touched_by_source(self, file: pathlib.Path) -> Set[str]:
        for folder in reversed(file.relative_to(self.root / "src").parent.parts):
            if names := {name for name, script in self.scripts.items() if words_of(folder) <=
                         words_of("%s/%s" % (name, script.relative_to(self.root)))}:
                return names | self.core
        return self.core

    def touched_by_test_file(self, file: pathlib.Path) -> Set[str]:
        names = {name for name, modules in self.modules.items() if file in modules}
        parts = file.relative_to(self.root).parts
        if parts[0] != "tests":
            return names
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

    def touched_by(self, file: pathlib.Path) -> Set[str]:
        if self.root / "src" in file.parents:
            return self.touched_by_source(file)
        return self.touched_by_test_file(file)


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).absolute()
    files = changed_files(build.parent, sys.argv[2] if len(sys.argv) == 3 else "@{upstream}")
    listed = listing.tests(build, [])
    tests = ProcessTests(
        build.parent, [test for test in listed if test.runs_reckon(build, "dev", "release")],
        {test.name for test in listed if {"unit", "e2e"} <= set(test.labels)})
    for name in sorted({name for file in files for name in tests.touched_by(file)}):
        print(name)


if __name__ == "__main__":
    main()
