#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Three servers are killed under load. Whichever two of them survive, `reckon recover` on the one
with the newer log yields every acknowledged write; so does a backup of its directory. It refuses to
run beside a member that it cannot query, and former members stop even if one of them hangs.

    recover_test.py RECKON
"""

import http.client
import itertools
import re
import shutil
import socket
import sys
import tempfile
import threading

from tests.e2e.server_group import TIMEOUT_S, Group, enter, expect, wait_for

SERVERS = (1, 2, 3)
WRITERS = 6
WRITES_MIN = 300


def write_and_kill(group):
    """The names of the acknowledged ConfigMaps."""
    acknowledged = []
    enough = threading.Event()

    def write(writer):
        for number in itertools.count():
            name = "c%d-%d" % (writer, number)
            try:
                if group.create(SERVERS[writer % len(SERVERS)], name, 1000)[0] == 201:
                    acknowledged.append(name)
            except (OSError, http.client.HTTPException):
                return
            if len(acknowledged) >= WRITES_MIN:
                enough.set()

    threads = [threading.Thread(target=write, args=(one,)) for one in range(WRITERS)]
    for thread in threads:
        thread.start()
    expect(enough.wait(600), "the cluster accepts writes")
    group.kill(*SERVERS)
    for thread in threads:
        thread.join()
    return acknowledged


def log_end(group, number):
    found = re.search(r"term (\d+), index (\d+)", group.run(number, "recover", "--dry-run").stdout)
    return tuple(map(int, found.groups()))


def expect_all(group, number, acknowledged):
    group.start(number)
    listed = wait_for("the server answers", lambda: group.run(
        number, "object", "list", "/configmaps/default", "--json").stdout)
    missing = set(acknowledged) - set(re.findall(r"/configmaps/default/([\w-]+)", listed))
    expect(not missing, "%d of %d writes are not lost" % (len(missing), len(acknowledged)))
    group.run(number, "log", "verify")


def incarnation(group, number):
    """Read the cluster's incarnation from the API server's certificate."""
    host = "127.0.0.%d" % number
    with socket.create_connection((host, 6443), TIMEOUT_S) as plain, group.tls.wrap_socket(
            plain, server_hostname=host) as secured:
        found = re.search(r"reckon:incarnation:(\d+)", str(secured.getpeercert()["subject"]))
    return int(found.group(1)) if found else 0


def check_former_members():
    with tempfile.TemporaryDirectory(prefix="reckon-recover-") as folder, Group(
            sys.argv[1], folder, "--journal-size", "16") as group:
        group.begin(5)
        group.kill(1, 2)
        with open(group.data(1) + "/pki/admin.key", "w", encoding="utf-8") as key:
            key.write("damaged")
        refused = group.run(1, "recover", check=False)
        expect(refused.returncode != 0 and "may still be running" in refused.stderr, refused)
        group.kill(3, 4, 5)
        group.run(2, "recover")
        for number in (3, 4, 5):
            group.start(number)
        for number in (3, 4, 5):
            wait_for("the former members have a quorum",
                     lambda one=number: group.ask(one, "GET", "/readyz")[0] == 200)
        expect(incarnation(group, 3) == 0, "the former members show no incarnation")
        with socket.create_server(("127.0.0.1", 7420)):  # Server 1 never answers.
            group.start(2)
            for number in (3, 4, 5):
                group.processes[number].wait(TIMEOUT_S)
        first = wait_for("the recovered server shows an incarnation", lambda: incarnation(group, 2))
        group.start(6, "--join", group.run(2, "member", "add").stdout.strip())
        wait_for("a new server shows it too", lambda: incarnation(group, 6) == first)


def main():
    enter()
    check_former_members()
    with tempfile.TemporaryDirectory(prefix="reckon-recover-") as folder, Group(
            sys.argv[1], folder, "--journal-size", "16") as group:
        group.begin(len(SERVERS))
        acknowledged = write_and_kill(group)
        ends = {number: log_end(group, number) for number in SERVERS}
        print("%d acknowledged writes; the logs end at %s" % (len(acknowledged), ends))
        for number in {max(pair, key=ends.get) for pair in itertools.combinations(SERVERS, 2)}:
            backup = "%s/%d.backup" % (folder, number)
            group.run(number, "backup", backup)
            group.run(number, "recover")
            expect_all(group, number, acknowledged)
            expect(group.create(number, "after")[0] == 201, "the old client certificate works")
            group.kill(number)
            shutil.rmtree(group.data(number))
            group.run(number, "restore", backup, "--advertise", "127.0.0.%d:7420" % number, "--yes")
            expect_all(group, number, acknowledged)
            group.kill(number)


if __name__ == "__main__":
    main()
