#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""After two of three servers are put back from copies, the third stops, and its advice works.

    divergence_test.py RECKON
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from tests.e2e import server_group
from tests.e2e.server_group import Group, expect, wait_for

CORE = "/api/v1/namespaces/default/"


def create(group, number, name):
    wait_for(name + " is created", lambda: group.create(number, name)[0] in (201, 409))


def await_text(group, number, resource, text):
    wait_for("server %d has %s" % (number, text),
             lambda: text in group.ask(number, "GET", CORE + resource)[1])


def diverge(group):
    group.kill(2, 3)
    for number in 2, 3:
        subprocess.run(["cp", "-a", group.data(number), group.data(number) + ".copy"], check=True)
        group.start(number)
    create(group, 1, "forgotten")
    await_text(group, 1, "configmaps", "forgotten")
    group.kill(2, 3)
    group.processes[1].terminate()
    group.processes.pop(1).wait()
    for number in 2, 3:
        shutil.rmtree(group.data(number))
        shutil.move(group.data(number) + ".copy", group.data(number))
        group.start(number)
    create(group, 2, "instead")


def main():
    server_group.enter()
    with tempfile.TemporaryDirectory() as folder, Group(
            sys.argv[1], folder, "--journal-size", "16") as group:
        group.begin(3)
        diverge(group)
        group.try_start(1)
        wait_for("server 1 stops", lambda: group.processes[1].poll() is not None)
        expect(group.processes.pop(1).wait() == 4, "the exit code is 4")
        await_text(group, 2, "events", "ServerLogDiffers")
        advice = re.search("reckon (log show .*) --data", pathlib.Path(folder, "1.log").read_text())
        shown = group.run(1, *advice[1].split()).stdout
        expect("forgotten" in shown and "instead" not in shown, "it has kept its log: " + shown)
        group.run(2, "member", "remove", "1")
        create(group, 3, "afterwards")
        group.kill(2, 3)
        group.run(1, "recover")
        group.start(1)
        await_text(group, 1, "configmaps", "forgotten")


if __name__ == "__main__":
    main()
