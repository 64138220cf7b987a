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
# A run plans 80% of the budget, which leaves room for two of the process tests.
TIERS = """budget 100 100
reference 0.1
always 1 1 build/dev
always 1 1 build/release
always 1 1 @unit
always 0 0 @seed
always 1 1 unit/any
always 1 1 e2e/core
auto 1 1 build/clang
auto 1 1 build/tsan
""" + "".join("auto 30 30 e2e/%s\n" % name for name in [*"abcdefgh", "dns_cache", "asan"])
AREAS = """# The first area that matches counts.
agent/dns/*
    e2e/dns_*

agent/* base/*
    e2e/h e2e/g
    e2e/f
"""
ALWAYS = {"unit/words", "unit/any", "e2e/core"}
# One target of each kind for --search. The first two tests differ only in their seeds.
SEEDED_TESTS = r"""
foreach(first 1 51)
    add_test(NAME sim/seeds-${first} COMMAND ${PROJECT_SOURCE_DIR}/tests/sim --seed ${first}
        --count 15)
    set_tests_properties(sim/seeds-${first} PROPERTIES LABELS sim)
endforeach()
add_test(NAME fuzz/json COMMAND ${PROJECT_SOURCE_DIR}/tests/fuzz/run
    ${PROJECT_SOURCE_DIR}/build/clang/reckon 0)
set_tests_properties(fuzz/json PROPERTIES LABELS fuzz)
add_test(NAME base/heap COMMAND sh -c [[echo heap $RECKON_SEED $(nice) >>$OUT; eval "$HEAP"]])
set_tests_properties(base/heap PROPERTIES TIMEOUT ${timeout})
add_test(NAME twin/pods COMMAND sh ${PROJECT_SOURCE_DIR}/tests/pods_test.py
    ${PROJECT_BINARY_DIR}/reckon)
"""
SEEDED_FILES = {
    "tests/sim": '#!/bin/sh\necho sim "$@" >>$OUT; echo it broke; exit ${SIM:-0}\n',
    "tests/fuzz/run": '#!/bin/sh\necho fuzz $RECKON_FUZZ_SEED >>$OUT; [ -z "$CRASH" ] && exit\n'
                      'found=$(dirname $1)/fuzz/json/found; mkdir -p $found\n'
                      'touch $found/crash-1 $found/slow-unit-1; exit 1\n',
    "tests/unit/base/heap_test.c": "dice_start(",
    "tests/pods_test.py": '# add_argument("--seed")\necho pods $(cat $1) $2 $3 >>$OUT; false\n',
    "tests/failed_seeds.txt": "# The leader\u2019s lease \u2013 fixed.\n"}
FILES = {
    "tests/tiers.txt": TIERS, "tests/areas.txt": AREAS,
    "src/agent/dns/a.c": "", "src/base/a.c": "",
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
        (self.root / name).write_text(text, "utf-8")
        (self.root / name).chmod(0o755)

    def shell(self, line: str, code: int = 0) -> str:
        # The system's Python comes first, because a version manager's starts slowly.
        environment = {"PATH": "/usr/bin:" + os.environ["PATH"]}
        done = subprocess.run(line, shell=True, cwd=self.root, env=environment, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8")
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def commit(self, hour: int = 0) -> None:
        self.shell("git init -q; git add .; GIT_COMMITTER_DATE='%d +0000' git -c user.name=a "
                   "-c user.email=a@example.com commit -q --allow-empty -m A"
                   % (1800000000 + 3600 * hour))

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
        self.shell("CI=1 SCRIPT='echo not tested: no /shared/a; id; exit 77' ./check -R unit/any")
        (self.root / "../shared").mkdir()
        self.shell("CI=1 SCRIPT='echo not tested: no ../shared/data' ./check -R unit/any", 1)
        self.assertIn("No tests were found", self.shell("./check -R missing", 8))
        self.assertIn("Total Tests: 2", self.shell("./check -N -R unit/"))

    def test_misspelled_options_and_retries_are_refused(self) -> None:
        for words in "--stess", "e2e/a", "-Re2e/a", "-R e2e/a e2e/b":
            self.assertIn("unknown option", self.shell("./check " + words, 2))
        self.assertIn("never retried", self.shell("./check --repeat until-pass:3", 2))
        self.shell("./check -R e2e/ -E e2e/a -j2 --stop-on-failure")

    def ran(self) -> Set[str]:
        return set(re.findall(r"(?m)^=== (\S+): Passed", self.log()))

    def built(self) -> Set[str]:
        return {path.parent.name for path in self.root.glob("build/*/reckon")}

    def test_a_tier_runs_and_builds_only_its_part_and_names_the_rest(self) -> None:
        self.write("tests/CMakeLists.txt", TESTS + """
            add_test(NAME z COMMAND true ${PROJECT_SOURCE_DIR}/build/tsan/reckon)""")
        self.write("tests/tiers.txt", TIERS + "auto 30 30 z\n")
        output = self.shell("./check --tiers always,auto")
        self.assertEqual(self.ran(), ALWAYS | {"e2e/a", "e2e/asan"})
        self.assertEqual(self.built(), {"dev", "release"})
        self.assertIn("Left out 9 tests: e2e 8, z 1.\n", output)
        self.shell(re.search("To run the rest: (.*)", output)[1])
        self.assertEqual(self.ran(), {"z", *("e2e/" + name for name in [*"bcdefgh", "dns_cache"])})
        self.assertIn("tsan", self.built())
        self.assertNotIn("Left out", self.shell("./check --tiers always,auto,rest"))

    def test_the_gate_gives_each_changed_area_its_most_important_test(self) -> None:
        self.write(".ci/run", (TOP / ".ci/run").read_text())
        self.commit()
        self.write("src/base/a.c", "changed")
        self.commit(hour=1)
        self.assertIn("the budget has no room: e2e/f\n", self.shell(".ci/run"))
        self.assertEqual(self.ran(), ALWAYS | {"e2e/h", "e2e/g"})
        self.write("src/agent/dns/a.c", "changed")
        self.commit(hour=2)
        self.shell(".ci/run")
        self.assertEqual(self.ran(), ALWAYS | {"e2e/h", "e2e/dns_cache"})
        self.write("tests/e2e/d_test.py", "# Changed.\n")
        self.write("tests/e2e/e_test.py", "# Changed.\n")
        self.commit(hour=15)
        self.shell(".ci/run")
        self.assertEqual(self.ran(), ALWAYS | {"e2e/d", "e2e/e"})
        self.shell("./check --tiers auto --base HEAD~2")
        self.assertEqual(self.ran(), {"e2e/dns_cache", "e2e/d"})

    def test_the_rotation_reaches_every_test(self) -> None:
        seen: Set[str] = set()
        for day in range(8):
            self.commit(hour=24 * day)
            seen |= {*re.findall(r"#\d+: (\S+)", self.shell("./check --tiers auto -N"))}
        self.assertEqual(seen, {"e2e/" + name for name in [*"abcdefgh", "dns_cache", "asan"]})

    def test_the_budget_judges_measured_time_relative_to_the_reference_work(self) -> None:
        """The recorded costs are tiny. The test does the reference work ten times."""
        line = "SCRIPT='for _ in $(seq 10); do ../../check/reference; done' ./check --tiers "
        rows = re.sub(r"(?m)^(always|auto) \d+", r"\1 0", TIERS).partition("reference 0.1")[2]
        self.write("tests/tiers.txt", "budget 1000 100\nreference 1" + rows)
        self.assertIn("of the budget's 1000 CPU seconds", self.shell(line + "always"))
        self.write("tests/tiers.txt", "budget 1000 100\nreference 1000" + rows)
        output = self.shell(line + "always", 1)
        self.assertIn("FAILED: the tests are over the budget", output)
        self.assertTrue(output.endswith("\n3 passed, 0 failed, 0 skipped\n"), output)
        self.shell(line + "always,rest")
        self.shell("tools/check/tiers.py build record", 1)
        cost = re.search(r"(?m)^always +(\S+) .* unit/any$",
                         (self.root / "tests/tiers.txt").read_text())
        self.assertGreater(float(cost[1]), 1000)

    def test_a_test_without_a_tier_runs_until_it_gets_one(self) -> None:
        self.write("tests/tiers.txt", TIERS.replace("auto 30 30 e2e/a\n", ""))
        self.shell("./check --tiers always")
        self.assertIn("e2e/a", self.ran())
        self.assertIn("e2e/a is in no tier", self.shell("tools/check/tiers.py build verify", 1))
        self.assertIn("e2e/a is new in the tier auto",
                      self.shell("tools/check/tiers.py build record"))

    def test_only_passed_tests_of_ordinary_runs_are_recorded(self) -> None:
        for line in ("SCRIPT=false ./check -R any", "SCRIPT='exit 77' ./check -R any", "./check",
                     "SCRIPT='echo not tested: a' ./check -R any", "./check --long -R any",
                     "./check --stress -R any", "./check --fuzz-seconds 1 -R any"):
            self.shell(line + "; true")
            self.assertIn("nothing to record", self.shell("tools/check/tiers.py build record", 1))

    def test_a_wrong_table_of_tiers_is_refused(self) -> None:
        self.write("tests/CMakeLists.txt", TESTS + """
            add_test(NAME old COMMAND true ${PROJECT_SOURCE_DIR}/build/tsan/reckon)
            set_tests_properties(old PROPERTIES FIXTURES_SETUP old)
            set_tests_properties(e2e/f PROPERTIES FIXTURES_REQUIRED old)""")
        self.shell("./check -N -R e2e/a")
        files = {"tests/tiers.txt": TIERS + "auto 40 1 old\n", "tests/areas.txt": AREAS}
        for right, wrong, message in (
                ("always 1 1 e2e/core", "always 77 1 e2e/core", "always is over the budget"),
                ("always 1 1 e2e/core", "always 1 77 e2e/core", "always is over the budget"),
                ("always 1 1 e2e/core", "auto 1 1 e2e/core", "e2e/core has the label core"),
                ("auto 1 1 build/tsan", "auto 40 1 build/tsan", "old would never run"),
                ("auto 30 30 e2e/f", "auto 40 30 e2e/f", "e2e/f would never run"),
                ("auto 1 1 build/clang", "", "build/clang is in no tier"),
                ("30 e2e/h", "30 e2e/h\nauto 1 1 e2e/gone", "e2e/gone names no test"),
                ("30 e2e/h", "30 e2e/h\nauto 1 1 e2e/h", "e2e/h is listed twice"),
                ("auto 30 30 e2e/h", "4 1 1 e2e/h", "is not a row"),
                ("auto 30 30 e2e/h", "auto", "is not a row"),
                ("budget 100 100", "", 'needs "budget'), ("reference 0.1", "", 'needs "budget'),
                (" base/*", "", "src/base/a.c has no tests"),
                ("    e2e/dns_*", "", "src/agent/dns/a.c has no tests"),
                ("base/*", "base/* gone/*", "gone/* matches no file"),
                ("e2e/dns_*", "e2e/gone_*", "e2e/gone_* matches no test")):
            for name, text in files.items():
                self.write(name, text.replace(right, wrong))
            self.assertIn(message, self.shell("tools/check/tiers.py build verify", 1))

    def search(self, line: str, code: int = 0, timeout_s: int = 900) -> str:
        for name, text in SEEDED_FILES.items():
            self.write(name, text)
        own = (TOP / "tests/CMakeLists.txt").read_text().partition("# The seeds with which")[2]
        self.write("tests/CMakeLists.txt", TESTS + "set(timeout %d)" % timeout_s + SEEDED_TESTS +
                   "set(sanitizer_environment A=1)\n#" + own.partition("\n\n")[0] + "\n")
        return self.shell("export OUT=$PWD/out; rm -f out; " + line, code)

    def test_a_search_tries_new_seeds_and_keeps_those_that_fail(self) -> None:
        output = self.search("SIM=1 CRASH=1 HEAP=false ./check --search 60 --binary release", 1)
        self.assertRegex(output, r"(?m) 12 +12 +4 of 4  total$")
        self.assertRegex(output, r"FAILED sim/seeds-1 with seed \d+ \(exit code 1.*\n    it broke")
        lines = (self.root / "out").read_text().splitlines()
        niceness = min(os.nice(0) + 10, 19)
        for pattern in (r"sim --count 1 --seed \d+", r"fuzz \d+", r"heap \d+ %d" % niceness,
                        r"pods release --seed \d+"):
            self.assertEqual(len({one for one in lines if re.fullmatch(pattern, one)}), 3, lines)
        self.assertEqual(os.listdir(self.root / "tests/fuzz/corpus/json"), ["crash-1"])
        command, seed = re.search(r"to repeat it: (.*seeds-1-(\d+).*)", output).groups()
        self.assertIn("0 passed, 1 failed", self.shell("OUT=$PWD/again SIM=1 " + command, 8))
        self.assertEqual((self.root / "again").read_text(), "sim --count 1 --seed %s\n" % seed)
        self.shell("OUT=$PWD/again " + command)
        self.assertNotIn("seed/", self.shell("tools/check/tiers.py build verify", 1))

    def test_a_search_ends_and_reports_hangs_and_skips(self) -> None:
        self.assertIn("of 1  total", self.search("./check --search 0.01 -R sim/; true"))
        self.assertIn("(timeout)", self.search(
            "HEAP='sleep 600' ./check --search 60 -R heap", 1, timeout_s=1))
        self.assertIn("nothing has run", self.search(
            "HEAP='exit 77' ./check --search 60 -R heap", 1))
        once = "HEAP='[ $(wc -l <$OUT) = 1 ] || { echo no root; exit 77; }' ./check --search 60"
        self.assertIn("    base/heap: no root\n", self.search(once + " -R heap"))
        self.search("CI=1 " + once + " -R heap", 1)
        once = once.replace("no root", "no /shared/a")
        self.assertIn("lacked their public data", self.search("CI=1 " + once + " -R heap"))
        self.search("CI=1 HEAP='echo not tested: a; [ $(wc -l <$OUT) = 1 ] || exit 77' "
                    "./check --search 60 -R heap", 1)
        self.assertIn("takes a seed", self.search("./check --search 1 -R e2e/", 2))

    def test_an_interrupted_search_waits_for_the_cleanup(self) -> None:
        self.assertIn("Total Tests: 4", self.search("./check --search 1 -N"))
        self.assertEqual(self.built(), set())
        self.search("""HEAP='trap "sleep 0.3; touch $OUT.done; exit 1" INT; kill $(cat $OUT.pid)
                    while sleep 0.1; do :; done' sh -c 'echo $$ >out.pid
                    exec ./check --search 60 -R heap'""", 130)
        self.assertTrue((self.root / "out.done").exists())

    def test_options_that_exclude_each_other_are_refused(self) -> None:
        for words in ("--tiers 1", "--tiers", "--tiers always,", "--search 0", "--search x",
                      *("--tiers auto " + one for one in (
                          "--full", "--long", "--quick", "--stress", "--search 1", "-R a", "-E a",
                          "-LE a", "--tests-regex=a")),
                      *("--search 1 " + one for one in (
                          "--full", "--long", "--quick", "--stress", "--fuzz-seconds 1", "-V",
                          "-j2"))):
            self.assertIn("check: " + words.split()[0], self.shell("./check " + words, 2))

    def test_stress_repeats_the_touched_tests(self) -> None:
        self.assertIn("--base", self.shell("./check --stress", 2))
        self.commit()
        self.assertIn("touches no process test", self.shell("./check --stress --base HEAD"))
        for name, tests in (("tests/e2e/inner.py", "e2e/a e2e/c"),
                            ("tests/e2e/cases.yaml", "e2e/b"), ("docs/cases.yaml", "e2e/b"),
                            ("docs/other.md", ""),
                            ("tests/e2e/loaded.py", "e2e/c"), ("tests/support/a.c", "unit/words"),
                            ("tests/unit/unit/words_test.c", "unit/words"),
                            ("tests/unit/other_test.c", ""),
                            ("src/agent/dns/a.c", "e2e/core e2e/dns_cache"),
                            ("src/base/a.c", "e2e/core e2e/f e2e/g e2e/h")):
            self.write(name, "# Changed.\n")
            self.assertEqual(self.shell("tools/check/touched.py build HEAD").split(), tests.split())
            self.commit()
        output = self.shell("./check --stress --base HEAD~")
        self.assertTrue(output.endswith("\n4 passed, 0 failed, 0 skipped\n"), output)
        self.assertEqual(self.log().count("core got dev"), 10)
        output = self.shell("SCRIPT='mkdir once' ./check --stress -R unit/any", 8)
        self.assertTrue(output.endswith("\n0 passed, 1 failed, 0 skipped\n"), output)


if __name__ == "__main__":
    unittest.main()
