#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""tools/check/measure.c counts all CPU time, and changes nothing else: measure_test.py MEASURE"""

import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
from typing import List

MEASURE = sys.argv.pop(1)
# The parent exits without waiting, once its child has spent 0.2 s of CPU time.
DAEMON = """
import os, time
done, tell = os.pipe()
if os.fork() == 0:
    os.setsid()
    while time.process_time() < 0.2:
        pass
else:
    os.close(tell)
    os.read(done, 1)
"""


class Measure(unittest.TestCase):
    def setUp(self) -> None:
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "times.tsv")

    def measure(self, *command: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([MEASURE, self.file, "a/b", *command], capture_output=True,
                              text=True, check=False)

    def records(self) -> List[List[str]]:
        return [line.split("\t") for line in self.file.read_text().splitlines()]

    def test_exit_codes_and_signals_pass_through(self) -> None:
        for script, code in (("exit 0", 0), ("exit 77", 77), ("kill -TERM $$", -signal.SIGTERM),
                             ("kill -KILL $$", -signal.SIGKILL)):
            self.assertEqual(self.measure("sh", "-c", script).returncode, code)
        self.assertEqual([record[0] for record in self.records()], ["a/b"] * 4)

    def test_a_missing_program_fails_with_its_name(self) -> None:
        done = self.measure("/missing")
        self.assertEqual(done.returncode, 127)
        self.assertIn("/missing", done.stderr)

    def test_the_command_gets_the_same_signal_settings_and_files(self) -> None:
        for command in ["grep", "^Sig[BI]", "/proc/self/status"], ["ls", "/proc/self/fd"]:
            self.assertEqual(self.measure(*command).stdout,
                             subprocess.check_output(command, text=True))

    def test_a_daemon_counts_unless_the_record_says_otherwise(self) -> None:
        self.measure(sys.executable, "-c", DAEMON)
        (_, cpu, wall, source), = self.records()
        self.assertGreater(float(wall), 0.15)
        if source != "rusage":
            self.assertGreater(float(cpu), 0.15)


if __name__ == "__main__":
    unittest.main()
