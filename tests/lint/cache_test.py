#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""lint.py reuses a pass in another clone, but a change of any input shows its finding."""

import contextlib
import io
import json
import os
import pathlib
import sys
import tempfile

from tests.e2e.server_group import expect
from tests.lint import lint

SETTINGS = "{Checks: '-*,clang-analyzer-core.DivideZero%s', WarningsAsErrors: '*'}\n"
FAULT = "#define FAULT\n"
SOURCE = """#include "outer.h"
#ifdef FAULT
int f(void) { int zero = 0; return 1 / zero; }
#endif
void g(void) { for (float x = 0; x < 1; x += 0.1f) {} }
"""
GOOD = {".clang-tidy": SETTINGS % "", "tests/lint/before.txt": "", "src/a/a.c": SOURCE,
        "src/outer.h": "#include <inner.def>\n", "src/inner.def": "", "src/forced.h": "",
        "../system/system.h": "", "flags": ""}
CHANGES = {"src/a/a.c": FAULT + SOURCE, "src/inner.def": FAULT, "src/forced.h": FAULT,
           "src/a/outer.h": FAULT, "../system/system.h": FAULT, "flags": "-DFAULT",
           ".clang-tidy": SETTINGS % ",cert-flp30-c",
           "src/.clang-tidy": SETTINGS % ",cert-flp30-c"}


def check(program, folder, changes):
    """Lint a new clone. Return whether it passes, and whether that came from the cache."""
    root, files = pathlib.Path(tempfile.mkdtemp(dir=folder)), {**GOOD, **changes}
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
        os.utime(root / name, (0, len(text)))
    (root / "compile_commands.json").write_text(json.dumps([{
        "file": str(root / "src/a/a.c"),
        "command": "cc -I%s/src -isystem %s/system -include forced.h -include system.h %s -o a" % (
            root, folder, files["flags"])}]))
    with contextlib.redirect_stdout(io.StringIO()) as output:
        return lint.lint_c(program, root, root, True), "\n1 had already" in output.getvalue()


def main():
    program = lint.linter("clang-tidy-14", "clang-tidy")
    if program is None:
        print("not tested: there is no clang-tidy")
        sys.exit(lint.SKIPPED)
    with tempfile.TemporaryDirectory() as folder:
        lint.CACHE, lint.SYSTEM_HEADERS = pathlib.Path(folder, "cache"), (folder + "/system",)
        expect(check(program, folder, {}) == (True, False), "the first run analyzes the source")
        for name, text in CHANGES.items():
            expect(check(program, folder, {}) == (True, True), "the pass is reused")
            for _ in range(2):
                expect(check(program, folder, {name: text}) == (False, False), name + " counts")
        computed = {"src/outer.h": '#define NAME "inner.def"\n#include NAME\n'}
        for _ in range(2):
            expect(check(program, folder, computed) == (True, False), "no reuse with a macro")


if __name__ == "__main__":
    main()
