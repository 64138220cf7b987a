# SPDX-License-Identifier: Apache-2.0
"""Servers and mirrors with a retention of one day, for which a test lets hours pass at once."""

import os
import pathlib
import sys
import tempfile
import time

from tests.aged.cluster import FAKETIME, FAKETIME_ASAN
from tests.e2e import server_group
from tests.support import selection

X509_V_FLAG_NO_CHECK_TIME = 0x200000


class ClockGroup(server_group.Group):
    """The monotonic clock moves too, because retention does not trust the wall clock alone."""

    def __init__(self, reckon, folder):
        super().__init__(reckon, folder, "--retention-days", "1", "--journal-size", "32")
        self.hours = self.jumped_s = 0
        self.pass_hours(0)

    def begin(self, count):
        """A server that starts later has a certificate from the test's future."""
        super().begin(count)
        self.tls.verify_flags |= X509_V_FLAG_NO_CHECK_TIME

    def pass_hours(self, hours):
        self.hours += hours
        draft = pathlib.Path(self.folder, "clock.new")
        draft.write_text("+%d\n" % (self.hours * 3600))
        draft.replace(self.folder + "/clock")
        self.jumped_s = time.monotonic()

    def hurry(self):
        """Make the servers' timers fire. Each jump ends connections, so they get time between."""
        if time.monotonic() - self.jumped_s > 1:
            self.pass_hours(0.02)

    def reckon_command(self, number, *words):
        return ["env", "LD_PRELOAD=" + FAKETIME[0], "FAKETIME_NO_CACHE=1", "NO_FAKE_STAT=1",
                "FAKETIME_TIMESTAMP_FILE=%s/clock" % self.folder, "FAKETIME_DONT_FAKE_MONOTONIC=0",
                "ASAN_OPTIONS=%s:%s" % (FAKETIME_ASAN, os.environ.get("ASAN_OPTIONS", "")),
                self.reckon, *words]


def run_cases(cases):
    if not FAKETIME:
        print("this test needs libfaketime")
        sys.exit(77)
    server_group.enter()
    for case in selection.chosen(cases, sys.argv[2:]):
        with tempfile.TemporaryDirectory() as folder, ClockGroup(sys.argv[1], folder) as group:
            case(group)
