#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the linters on files that are not listed in before.txt.

    lint.py [--root DIR] [--build DIR] [--long] c|python|types|javascript

c runs clang-tidy with the tree's .clang-tidy on the sources that are built, python runs flake8,
types runs mypy on tools and benchmarks, and javascript runs ESLint with .eslintrc.json. Exits 1 if
there is a finding, and 77 (ctest: skipped) without the linter.

The static analyzer explores the paths of a function until a budget is spent. The most recently
changed sources get its full default budget, and with --long all do. A source that has passed is
analyzed again only if one of its inputs has changed.
"""

import argparse
import concurrent.futures
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
from typing import Dict, List, Optional, Tuple

FOLDERS = ["src", "tests", "bench", "tools"]
SKIPPED = 77
# The analyzer makes hundreds of megabytes of small allocations. Huge pages cut its time by a
# quarter.
ENVIRONMENT = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1", **os.environ}
# Only Debian's own Node.js finds the modules of Debian's ESLint without this.
ENVIRONMENT["NODE_PATH"] = "/usr/share/nodejs"
RECENT_SOURCES = 40
# The default is 225,000 nodes per function, which takes six times as long.
SHORT_ANALYSIS = ["--extra-arg=" + one
                  for one in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=20000")]
CACHE = pathlib.Path(os.environ.get("RECKON_CACHE", "/var/cache/reckon"), "lint")
SYSTEM_HEADERS = ("/usr/include", "/usr/local/include")
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*(?:[<"]([^>"]+))?', re.MULTILINE)


class Inputs:
    """Hashes all that a result of clang-tidy depends on, except for the clone's location."""

    def __init__(self, program: str, root: pathlib.Path) -> None:
        self.root = root.resolve()
        self.scanned: Dict[Tuple[str, ...], Tuple[str, List[str]]] = {}
        installed = [program, *(os.path.join(folder, name) for top in SYSTEM_HEADERS
                                for folder, _, names in os.walk(top) for name in names)]
        settings = [root / ".clang-tidy", *(
            path for folder in FOLDERS for path in sorted((root / folder).rglob(".clang-tidy")))]
        self.common = self.digest(
            [(path, os.path.getmtime(path)) for path in sorted(installed) if os.path.exists(path)],
            [(path.resolve(), path.read_bytes()) for path in settings])

    def digest(self, *values: object) -> str:
        return hashlib.sha256(repr(values).replace(str(self.root), "").encode()).hexdigest()

    def scan(self, path: str, folders: List[str]) -> Tuple[str, List[str]]:
        """The file's hash, and all files that its #include lines can mean, whatever #if says."""
        key = (path, *folders)
        if key not in self.scanned:
            text = pathlib.Path(path).read_text(encoding="latin-1")
            names = INCLUDE.findall(text)
            found = [os.path.normpath(os.path.join(folder, name))
                     for name in names for folder in (os.path.dirname(path), *folders)]
            # An #include of a macro could mean any file, so the hash must never match.
            self.scanned[key] = (self.digest(path, text if all(names) else os.urandom(16)),
                                 list(filter(os.path.isfile, found)))
        return self.scanned[key]

    def of(self, source: str, arguments: List[str]) -> str:
        line = "\0" + "\0".join(arguments)
        folders = [os.path.join(self.root, one)
                   for one in re.findall("\0-(?:I|isystem|iquote|idirafter)\0?([^\0]+)", line)
                   if not one.startswith(SYSTEM_HEADERS)]
        forced = [os.path.join(folder, name) for name in re.findall("\0-include\0([^\0]+)", line)
                  for folder in (str(self.root), *folders)]
        pending = [str(self.root / source), *filter(os.path.isfile, forced)]
        hashes: Dict[str, str] = {}
        while pending:
            if (path := pending.pop()) not in hashes:
                hashes[path], included = self.scan(path, folders)
                pending += included
        return self.digest(self.common, arguments, sorted(hashes.values()))


def new_files(root: pathlib.Path, ending: str) -> List[str]:
    """Return the files with suffix `ending` that are not in before.txt, relative to `root`."""
    before = set((root / "tests/lint/before.txt").read_text(encoding="utf-8").split())
    found = (path.relative_to(root).as_posix()
             for folder in FOLDERS for path in (root / folder).rglob("*" + ending))
    return sorted(path for path in found if path not in before)


def linter(*names: str) -> Optional[str]:
    """Return the path of the first of these programs that is installed."""
    return next(filter(None, [shutil.which(name) for name in names]), None)


def run(command: List[str], root: pathlib.Path) -> bool:
    """Run a linter, print its findings, and return whether it passed."""
    done = subprocess.run(command, cwd=root, env=ENVIRONMENT, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        print(done.stdout or done.stderr)
    return done.returncode == 0


def recently_changed(root: pathlib.Path, files: List[str]) -> List[str]:
    """Return the RECENT_SOURCES newest of `files`, or all of them if git cannot tell."""
    try:
        changed = [path for words in (["ls-files", "--others", "--exclude-standard"],
                                      ["diff", "--name-only", "HEAD"],
                                      ["log", "--name-only", "--format=", "--max-count=200"])
                   for path in subprocess.check_output(
                       ["git", *words], cwd=root, text=True).split()]
    except (OSError, subprocess.CalledProcessError):
        return files
    return [path for path in dict.fromkeys(changed) if path in files][:RECENT_SOURCES]


def lint_c(program: str, root: pathlib.Path, build: pathlib.Path, is_long: bool) -> bool:
    commands = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    # The flags are passed directly, because clang-tidy would parse all commands for every file.
    flags = {os.path.relpath(os.path.realpath(one["file"]), root.resolve()):
             shlex.split(one["command"].partition(" -o ")[0])[1:] for one in commands}
    files = [path for path in new_files(root, ".c") if path in flags]
    full = files if is_long else recently_changed(root, files)
    print("%d new sources, %d of them with the analyzer's full budget" % (len(files), len(full)))
    inputs, unchanged = Inputs(program, root), []

    def check(path: str) -> bool:
        budget = [] if path in full else SHORT_ANALYSIS
        arguments = ["--quiet", *budget, path, "--", *flags[path]]
        digest, record = inputs.of(path, arguments), CACHE / ("short" if budget else "full") / path
        with contextlib.suppress(OSError):
            if record.read_text(encoding="ascii") == digest:
                unchanged.append(path)
                return True
        if not run([program, *arguments], root):
            return False
        with contextlib.suppress(OSError):  # Only root may write to the default directory.
            record.parent.mkdir(parents=True, exist_ok=True)
            record.write_text(digest, encoding="ascii")
        return True

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(check, files))
    print("%d had already passed with the same inputs" % len(unchanged))
    return all(results)


def check_types(program: str, root: pathlib.Path) -> bool:
    files = new_files(root, ".py")
    tools = [path for path in files if path.startswith("tools/") or path == "tests/lint/lint.py"]
    benchmarks = [path for path in files if path.startswith("bench/")]
    # Benchmarks import the tests' helpers, which have no annotations.
    lenient = ["--ignore-missing-imports", "--no-warn-return-any", "--follow-imports=skip",
               "--explicit-package-bases"]
    return all([not tools or run([program, "--strict", *tools], root),
                not benchmarks or run([program, "--strict", *lenient, *benchmarks], root)])


def lint_javascript(program: str, root: pathlib.Path) -> bool:
    files = new_files(root, ".js") + new_files(root, ".mjs")
    print("%d files" % len(files))
    # The default format needs packages that Debian's ESLint only recommends.
    return run([program, "--format=unix", "--no-inline-config", "--max-warnings=0", *files], root)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=pathlib.Path,
                        default=pathlib.Path(__file__).resolve().parents[2], help="the tree")
    parser.add_argument("--build", type=pathlib.Path, help="a build folder, for c")
    parser.add_argument("--long", action="store_true", help="the full analysis of every source")
    parser.add_argument("what", choices=["c", "python", "types", "javascript"])
    options = parser.parse_args()
    names = {"c": ["clang-tidy-14", "clang-tidy"], "python": ["flake8"], "types": ["mypy"],
             # Prefer Debian's: ESLint 9 and later do not read .eslintrc.json.
             "javascript": ["/usr/bin/eslint", "eslint"]}
    program = linter(*names[options.what])
    if program is None:
        print("there is no %s" % names[options.what][-1])
        return SKIPPED
    if options.what == "c":
        is_clean = lint_c(program, options.root, options.build.resolve(), options.long)
    elif options.what == "python":
        files = new_files(options.root, ".py")
        is_clean = not files or run([program, "--max-line-length=100", *files], options.root)
    elif options.what == "javascript":
        is_clean = lint_javascript(program, options.root)
    else:
        is_clean = check_types(program, options.root)
    return 0 if is_clean else 1


if __name__ == "__main__":
    sys.exit(main())
