#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Compressed history with a joining server, a redaction, a crash, a snapshot and verification.

    compressed_test.py RECKON
"""

import concurrent.futures
import json
import os
import re
import subprocess
import sys
import tempfile

from tests.e2e import server_group
from tests.e2e.server_group import expect, wait_for
from tests.support import polling

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
VALUE = os.urandom(16).hex()
WRITERS, RENEWALS = 8, 110
FILLER_SIZE = 900000


def write(group, name, values):
    with group.connect() as client:
        for value in values:
            body = {"metadata": {"name": name}, "data": {"key": value}}
            wait_for(name + " is written", lambda body=body:
                     client.fetch("PUT", CONFIG_MAPS + "/" + name, body)[0] == 200
                     or client.fetch("POST", CONFIG_MAPS, body)[0] == 201)


def fillers(group):
    """Large values, until a historical snapshot has started the compression."""
    yield from (sign * FILLER_SIZE for sign in "+-" * 10)
    for turn, _ in enumerate(polling.attempts(server_group.TIMEOUT_S)):
        if has_columns(group, 1):
            return
        if turn < 20:  # The first attempt at a snapshot may have come too early.
            yield "+-"[turn % 2] * FILLER_SIZE
    raise SystemExit("timed out waiting until entries are stored by column")


def fill(group):
    write(group, "leak", [VALUE, "replaced"])
    expect(has_value(group, 1), "the value is on the disk")
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(lambda number: write(group, "holder-%d" % number, map(str, range(RENEWALS))),
                      range(WRITERS)))
    proof = json.loads(group.ask(1, "GET", "/record/log/proof/500")[1])
    write(group, "filler", fillers(group))
    return proof["content"]


def has_columns(group, number):
    """Whether the archive has a bundle of kind 3 from revision 1, after an empty hash chain."""
    with open(group.data(number) + "/archive", "rb") as file:
        return re.search(rb"\x03\0{3}\x01\0{7}.{8}\0{32}", file.read(), re.DOTALL)


def has_value(group, number):
    return subprocess.run(["grep", "-rqF", VALUE, group.data(number)], check=False).returncode == 0


def redact(group):
    subprocess.run([group.reckon, "redact", "--value-stdin", "--yes", "--timeout", "180", "--data",
                    group.data(1)], input=VALUE, text=True, check=True)
    group.kill(1)
    group.start(1)
    wait_for("the value is in no entry",
             lambda: VALUE not in group.run(1, "log", "export", "--to", "100").stdout)
    wait_for("the value is in no file", lambda: not has_value(group, 1))


def main():
    server_group.enter()
    with tempfile.TemporaryDirectory() as folder, server_group.Group(sys.argv[1], folder) as group:
        group.begin(1)
        content = fill(group)
        group.run(1, "snapshot", "save", folder + "/snapshot", "--timeout", "180")
        redact(group)
        group.start(2, "--join", group.run(1, "member", "add").stdout.strip())
        wait_for("server 2 has the history", lambda: group.status(2)["firstIndex"] == 1)
        for number in 1, 2:
            wait_for("server %d proves the same entry" % number, lambda at=number: content
                     in group.ask(at, "GET", "/record/log/proof/500")[1])
        group.kill(1, 2)
        expect(not has_value(group, 2), "server 2 has not received the value")
        os.mkdir(folder + "/3")
        group.run(3, "snapshot", "restore", folder + "/snapshot", "--yes")
        expect(has_columns(group, 3), "the snapshot is compressed")
        chains = {group.run(number, "log", "verify", "--offline", "--to", "850").stdout.split()[-1]
                  for number in (1, 2, 3)}
        expect(len(chains) == 1, "all copies have the same hash chain")


if __name__ == "__main__":
    main()
