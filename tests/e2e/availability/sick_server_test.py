#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""With default timeouts, writes go on when the leader's disk hangs and when links are slow.

    sick_server_test.py RECKON
"""

import re
import sys
import tempfile

from tests.e2e.availability import faulty_group
from tests.e2e.availability.faulty_group import SERVERS, FaultyGroup, others
from tests.e2e.availability.faulty_network import Link, between
from tests.e2e.server_group import expect, wait_for

CORE = "/api/v1/namespaces/default/"
CONFIG_MAPS = CORE + "configmaps"
RETRY_S = 10


def write(group, number):
    """Retry until the server acknowledges a new ConfigMap, and return its name."""
    def attempt():
        with group.connect(number, timeout=RETRY_S) as client:
            code, body = client.send("POST", CONFIG_MAPS, {"metadata": {"generateName": "write-"}})
        return code == 201 and body["metadata"]["name"]

    return wait_for("server %d acknowledges a write" % number, attempt)


def await_status(group, number, path, *codes):
    wait_for("server %d answers %s with one of %s" % (number, path, codes),
             lambda: group.ask(number, "GET", path)[0] in codes)


def await_endpoints(group, numbers):
    def listed():
        text = group.ask(numbers[0], "GET", CORE + "endpoints/kubernetes")[1]
        return [number for number in SERVERS if '"%s"' % group.ip(number) in text]

    wait_for("the Service has the servers %s" % numbers, lambda: listed() == numbers)


def await_reports(group, sick):
    def prints(number, pattern, *words):
        wait_for("%s of server %d prints %r" % (words, number, pattern),
                 lambda: re.search(pattern, group.run(number, *words, check=False).stdout))

    def serves(number, path, text):
        wait_for("%s has %r" % (path, text), lambda: text in group.ask(number, "GET", path)[1])

    other = others(sick)[0]
    prints(sick, "Unhealthy: server %d cannot keep up: its disk" % sick, "status")
    prints(other, "server %d cannot keep up: its disk" % sick, "doctor")
    for number in sick, other:
        prints(number, "(?m)^%d .* slow-disk$" % sick, "member", "list")
        serves(number, "/metrics", '_unhealthy{member="%d",cause="slow-disk"} 1' % sick)
    serves(other, CORE + "events?fieldSelector=reason=ServerUnhealthy",
           "server %d: cannot keep up: its disk" % sick)


def a_leader_with_a_hung_disk_is_replaced(group):
    sick, _ = group.leader_and_term()
    await_status(group, sick, "/readyz", 200)
    await_endpoints(group, list(SERVERS))
    with group.connect(sick) as client, client.open("GET", CORE + "pods?watch=1") as watch, \
            group.disks[sick].hung():
        names = [write(group, number) for number in others(sick)]
        group.leader_and_term(among=others(sick))
        await_status(group, sick, "/readyz", 500, 503)
        for number in others(sick):
            await_status(group, number, "/readyz", 200)
        await_endpoints(group, others(sick))
        watch.read()  # This times out unless the server ends the watch.
        await_status(group, sick, CORE + "pods?watch=1&timeoutSeconds=1", 503)
        expect(group.ask(sick, "GET", "/livez")[0] == 200, "the server is still live")
        await_reports(group, sick)
        asked, healthy = others(sick)
        refused = group.run(asked, "member", "remove", str(healthy), check=False)
        expect(refused.returncode != 0 and "hung disk of server" in refused.stderr, refused)
    await_endpoints(group, list(SERVERS))
    await_status(group, sick, "/readyz", 200)
    return [*names, write(group, sick)]


def an_isolated_server_closes_its_connections(group):
    def closes():
        with group.connect(cut) as client, client.open("GET", "/version") as response:
            return response.getheader("Connection") == "close"

    cut = others(group.leader_and_term()[0])[0]
    with group.network.isolated(cut):
        wait_for("the member list names the cause", lambda: re.search(
            "(?m)^%d .* (no-leader|lagging)$" % cut, group.run(cut, "member", "list").stdout))
        wait_for("the server closes connections", closes)
        return [write(group, number) for number in others(cut)]


def writes_succeed_with_a_round_trip_of_260_ms(group):
    with group.network.impaired(between(*SERVERS), Link(delay_s=0.13)):
        return [write(group, number) for number in 2 * SERVERS]


def main():
    faulty_group.enter()
    with tempfile.TemporaryDirectory() as folder, FaultyGroup(sys.argv[1], folder) as group:
        group.begin(len(SERVERS))
        for case in (a_leader_with_a_hung_disk_is_replaced,
                     an_isolated_server_closes_its_connections,
                     writes_succeed_with_a_round_trip_of_260_ms):
            print(case.__name__, flush=True)
            for name in case(group):
                for number in SERVERS:
                    await_status(group, number, CONFIG_MAPS + "/" + name, 200)


if __name__ == "__main__":
    main()
