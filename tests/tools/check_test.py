#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Runs ./check on a small project, whose "reckon" is a file with the name of its preset."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest
from typing import Set

TOP = pathlib.Path(__file__).resolve().parents[2]
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(sample NONE)
add_custom_command(OUTPUT reckon COMMAND echo ${PRESET} > reckon)
add_custom_target(unit_tests ALL DEPENDS reckon)
enable_testing()
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${PROJECT_SOURCE_DIR}/tools/check/launcher.cmake)
add_subdirectory(tests)
"""
TESTS = r"""
foreach(name a b c d e f g h dns_cache core asan)
    add_test(NAME e2e/${name} COMMAND sh ${PROJECT_SOURCE_DIR}/tests/e2e/run
        ${PROJECT_SOURCE_DIR}/tests/e2e/${name}_test.py ${PROJECT_BINARY_DIR}/reckon)
    set_tests_properties(e2e/${name} PROPERTIES LABELS ${name})
endforeach()
add_test(NAME unit/words COMMAND sh -c [[test "$#:$1:$2" = "2::a;b"]] sh "" "a;b")
set_tests_properties(unit/words PROPERTIES LABELS "unit;e2e")
add_test(NAME unit/any COMMAND sh -c [[eval "$SCRIPT"]])
set_tests_properties(unit/any PROPERTIES SKIP_RETURN_CODE 77 LABELS quick)
"""
FILES = {
    "CMakeLists.txt": PROJECT, "tests/CMakeLists.txt": TESTS, ".gitignore": "/build/\n",
    "CMakePresets.json": json.dumps({"version": 4, "configurePresets": [
        {"name": name, "generator": "Ninja", "binaryDir": "build/" + name,
         "cacheVariables": {"PRESET": name}} for name in ("dev", "release", "tsan", "clang")]}),
    "tools/install": "#!/bin/sh\n",
    "tests/e2e/run": 'echo "$(basename "$1" _test.py) got $(cat "$2")"; exit "${CODE:-0}"\n',
    **{"tests/e2e/%s_test.py" % name: "" for name in [*"defgh", "dns_cache", "core", "asan"]},
    "tests/e2e/a_test.py": "from tests.e2e import outer\n",
    "tests/e2e/b_test.py": "open('cases.yaml')\n",
    "tests/e2e/c_test.py": "importlib.import_module(name)\n",
    "tests/e2e/outer.py": "import tests.e2e.inner\n", "tests/e2e/inner.py": ""}


class Check(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "clone")
        for name, text in FILES.items():
            self.write(name, text)
        for name in "check", "tools/quick_build":
            shutil.copy(TOP / name, self.root / name)
        shutil.copytree(TOP / "tools/check", self.root / "tools/check")

    def write(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
        (self.root / name).chmod(0o755)

    def shell(self, line: str, code: int = 0) -> str:
        # The system's Python comes first, because a version manager's starts slowly.
        environment = {"PATH": "/usr/bin:" + os.environ["PATH"]}
        done = subprocess.run(line, shell=True, cwd=self.root, env=environment, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8")
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def commit(self) -> None:
        self.shell("git init -q; git add .; "
                   "git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m A")

    def log(self) -> str:
        return (self.root / "build/check.log").read_text("utf-8")

    def on_release(self) -> Set[str]:
        return set(re.findall(r"(?m)^(\w+) got release", self.log()))

    def test_a_full_run_mixes_the_binaries_by_the_seed(self) -> None:
        output = self.shell("./check --full")
        self.assertTrue(output.endswith("\n13 passed, 0 failed, 0 skipped\n"), output)
        self.assertNotIn(" got ", output)
        self.assertRegex(output, r"(?m) 4  build$")
        self.assertRegex(output, r"(?m) 11  e2e$")
        first = self.on_release()
        self.assertTrue(0 < len(first) < 9, first)
        self.shell("./check --full")
        self.assertEqual(self.on_release(), first)
        self.shell("RECKON_SEED=2 ./check --full")
        self.assertNotEqual(self.on_release(), first)
        self.shell("./check --full --binary release")
        self.assertEqual(self.on_release(), {*"abcdefgh", "dns_cache"})
        self.shell("./check --long")
        self.assertEqual(self.on_release(), set())

    def test_the_printed_command_repeats_the_seed_and_the_binary(self) -> None:
        self.commit()
        seed = int(self.shell("git rev-parse HEAD")[:7], 16)
        self.shell("SCRIPT='test $RECKON_SEED = %d' ./check -R 'e2e/|any'" % seed)
        self.assertFalse((self.root / "build/release").exists())
        output = self.shell("CODE=1 ./check --binary release -R e2e/b", 8)
        command = "RECKON_SEED=%d ./check --binary release -R '^e2e/b$'" % seed
        self.assertIn("    b got release\ncheck: to repeat it: %s\n" % command, output)
        self.shell(command)
        self.assertEqual(self.on_release(), {"b"})
        self.assertIn("./check --quick -R '^unit/any$'", self.shell("SCRIPT=false ./check", 8))

    def test_failures_and_skips_are_reported(self) -> None:
        output = self.shell(r"""SCRIPT='printf "\377\ncause\0x\n"; kill $$' ./check -R unit/""", 8)
        self.assertRegex(output, r"FAILED unit/any \(.+\).*\n.*\n    cause")
        self.assertTrue(output.endswith("\n1 passed, 1 failed, 0 skipped\n"), output)
        output = self.shell("SCRIPT='echo no root; exit 77' ./check -R unit/any")
        self.assertIn("    unit/any: no root\n", output)
        self.assertTrue(output.endswith("\n0 passed, 0 failed, 1 skipped\n"), output)
        self.shell("CI=1 SCRIPT='exit 77' ./check -R unit/any", 1)
        self.shell("CI=1 SCRIPT='echo not tested: no root' ./check -R unit/any", 1)
        self.shell("CI=1 SCRIPT='echo not tested: no ../shared/data' ./check -R unit/any")
        (self.root / "../shared").mkdir()
        self.shell("CI=1 SCRIPT='echo not tested: no ../shared/data' ./check -R unit/any", 1)
        self.assertIn("No tests were found", self.shell("./check -R missing", 8))
        self.assertIn("Total Tests: 2", self.shell("./check -N -R unit/"))

    def test_misspelled_options_and_retries_are_refused(self) -> None:
        for words in "--stess", "e2e/a", "-Re2e/a", "-R e2e/a e2e/b":
            self.assertIn("unknown option", self.shell("./check " + words, 2))
        self.assertIn("never retried", self.shell("./check --repeat until-pass:3", 2))
        self.shell("./check -R e2e/ -E e2e/a -j2 --stop-on-failure")

    def test_stress_repeats_the_touched_tests(self) -> None:
        self.assertIn("--base", self.shell("./check --stress", 2))
        self.commit()
        self.assertIn("touches no process test", self.shell("./check --stress --base HEAD"))
        for name, tests in (("tests/e2e/inner.py", "e2e/a e2e/c"),
                            ("tests/e2e/cases.yaml", "e2e/b"),
                            ("tests/e2e/loaded.py", "e2e/c"), ("tests/support/a.c", "unit/words"),
                            ("tests/unit/unit/words_test.c", "unit/words"),
                            ("tests/unit/other_test.c", ""),
                            ("src/agent/dns/a.c", "e2e/core e2e/dns_cache"),
                            ("src/base/a.c", "e2e/core")):
            self.write(name, "# Changed.\n")
            self.assertEqual(self.shell("tools/check/touched.py build HEAD").split(), tests.split())
            self.commit()
        output = self.shell("./check --stress --base HEAD~2")
        self.assertTrue(output.endswith("\n2 passed, 0 failed, 0 skipped\n"), output)
        self.assertEqual(self.log().count("core got dev"), 10)
        output = self.shell("SCRIPT='mkdir once' ./check --stress -R unit/any", 8)
        self.assertTrue(output.endswith("\n0 passed, 1 failed, 0 skipped\n"), output)


if __name__ == "__main__":
    unittest.main()
