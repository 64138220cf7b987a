#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Three servers under steady churn and leader changes: their memory and disk must level off.

Events last an hour and the log 30 days, so neither would level off in this time. The test deletes
each namespace with its Events, and limits the log by size.
"""

import argparse
import itertools
import os
import re
import signal
import statistics
import subprocess
import tempfile
import time

from tests.e2e.server_group import Group, enter, expect, wait_for

SERVERS = 1, 2, 3
NAMESPACES = "/api/v1/namespaces"
WARM_UP_S = 900  # Until then, the watch cache may still be filling.
GROWTH_MAX, SLACK_MIB = 1.15, 8
TERMINATING_MAX = 5
STALL_EVERY = 25


def send(group, method, path, body=None):
    codes = {"POST": (201, 409), "DELETE": (200, 404, 409)}.get(method, (200,))
    wait_for(method + " " + path, lambda: group.ask(1, method, path, body)[0] in codes)


def churn(group, number):
    name, labels = "churn-%d" % number, {"app": "web"}
    path = NAMESPACES + "/" + name
    send(group, "POST", NAMESPACES, {"metadata": {"name": name}})
    send(group, "POST", path + "/services", {
        "metadata": {"name": "web"}, "spec": {"selector": labels, "ports": [{"port": 80}]}})
    send(group, "POST", "/apis/apps/v1/namespaces/%s/deployments" % name, {
        "metadata": {"name": "web"},
        "spec": {"replicas": 10, "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels},
            "spec": {"containers": [{"name": "c", "image": "i"}]}}}})
    for resource in ("configmaps", "secrets"):
        send(group, "POST", path + "/" + resource,
             {"metadata": {"name": "a"}, "data": {"a": os.urandom(100000).hex()}})
    wait_for("the pods exist",
             lambda: group.ask(1, "GET", path + "/pods")[1].count('"Pending"') >= 10)
    send(group, "DELETE", path)
    wait_for("an earlier namespace is gone", lambda: group.ask(
        1, "GET", "%s/churn-%d" % (NAMESPACES, number - TERMINATING_MAX))[0] == 404)


def change_leader(group):
    leader = wait_for("there is a leader", lambda: group.status(1)["leader"])
    os.kill(group.processes[leader].pid, signal.SIGSTOP)
    wait_for("another server leads",
             lambda: group.status(leader % 3 + 1)["leader"] not in (0, leader))
    os.kill(group.processes[leader].pid, signal.SIGCONT)


def measure(group):
    """The highest values among the servers. Mapped files are page cache, and do not count."""
    memory, disk = [], []
    for number in SERVERS:
        with open("/proc/%d/status" % group.processes[number].pid, encoding="ascii") as file:
            memory.append(int(re.search(r"RssAnon:\s*(\d+)", file.read())[1]) // 1024)
        disk.append(int(subprocess.run(["du", "-sm", group.data(number)], capture_output=True,
                                       check=False).stdout.split()[0]))
    return {"memory": max(memory), "disk": max(disk)}


def run(group, seconds):
    group.begin(len(SERVERS))
    start, samples = time.monotonic(), []
    for number in itertools.takewhile(lambda _: time.monotonic() < start + seconds,
                                      itertools.count(1)):
        churn(group, number)
        samples.append(measure(group))
        if number % STALL_EVERY == 0:
            print("%4d s: %s MiB" % (time.monotonic() - start, samples[-1]), flush=True)
            change_leader(group)
    quarter = len(samples) // 4
    for name in ("memory", "disk"):
        second, last = (statistics.median(sample[name] for sample in part)
                        for part in (samples[quarter:2 * quarter], samples[-quarter:]))
        print("%s: %d MiB in the second quarter, %d MiB in the last" % (name, second, last))
        if seconds < 4 * WARM_UP_S:
            print("  not judged: the second quarter is part of the warm-up")
        else:
            expect(last <= second * GROWTH_MAX + SLACK_MIB, "the %s levels off" % name)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--seconds", type=int, default=3600)
    arguments = parser.parse_args()
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-churn-") as folder, Group(
            arguments.reckon, folder, "--journal-size", "16", "--retention-size", "32") as group:
        run(group, arguments.seconds)


if __name__ == "__main__":
    main()
