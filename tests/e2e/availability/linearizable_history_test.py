#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""History queries, point-in-time reads and rollbacks are linearizable while servers fail.

    linearizable_history_test.py RECKON [ROUNDS [SEED]]

One client writes a new value, and then asks a server that is slow, stopped or cut off. The oracle
is the client's own record: an answer has the value that was acknowledged last, or says that it may
not. A server whose links work must have the value.
"""

import concurrent.futures
import contextlib
import itertools
import json
import random
import re
import sys
import tempfile

from tests.e2e.availability import faulty_group
from tests.e2e.availability.faulty_group import SERVERS, FaultyGroup, others
from tests.e2e.availability.faulty_network import Link
from tests.e2e.server_group import expect, wait_for

MAPS = "/api/v1/namespaces/default/configmaps"
BINDINGS = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings"
SUBJECT = "type=configmap&namespace=default&name=register"
LOG_END = re.compile(r"no quorum or is behind, so any changes after revision (\d+)")
values = ("value-%d-" % number for number in itertools.count(1))


class Write:
    """A new value of the register, and a new administrator of that name."""

    def __init__(self, group, number):
        self.value = next(values)
        self.first = self.acknowledge(group, number, BINDINGS, {
            "metadata": {"generateName": "binding-"},
            "roleRef": {"kind": "ClusterRole", "name": "admin"},
            "subjects": [{"kind": "User", "name": self.value}]})
        self.revision = self.acknowledge(
            group, number, MAPS + "/register", {"data": {"value": self.value}}, "PATCH")

    @staticmethod
    def acknowledge(group, number, path, body, method="POST"):
        def attempt():
            code, text = group.ask(number, method, path, body)
            return code // 100 == 2 and int(json.loads(text)["metadata"]["resourceVersion"])

        return wait_for("server %d acknowledges a write" % number, attempt)

    def questions(self):
        return ["/record/history?" + SUBJECT, "/record/blame?" + SUBJECT,
                "/record/diff?namespace=default&from=%d" % (self.revision - 1),
                "/record/changes?namespace=default",
                "/record/who-can?verb=get&type=secrets&namespace=default",
                "/at/%d%s/register" % (self.revision, MAPS), "/at/-0s%s" % MAPS,
                "/record/fork"]

    def check(self, path, client):
        """Read the response. Returns whether the server has called it current."""
        response = client.await_response()
        text = response.read().decode(errors="replace")
        end = LOG_END.search(text + str(response.headers.get_all("Warning")))
        what = "%s after revision %d: %d %.500s" % (path, self.revision, response.status, text)
        expect(response.status == 200 or (response.status == 503 and end), what)
        if response.status == 200 and path.startswith("/record") and path != "/record/fork":
            coverage = json.loads(text)["coverage"]
            reasons = [omission["reason"] for omission in coverage.get("missing", [])]
            expect(coverage["complete"] == (not end) == ("unconfirmed" not in reasons), what)
        if not end or int(end[1]) >= self.revision:
            mark = '"revision":%d' % self.revision if "/changes" in path else self.value
            expect(mark in text, "the acknowledged change is in " + what)
        return not end

    def check_rollback(self, client):
        """The register has that state already, so a rollback from a stale one would change it."""
        response = client.await_response()
        text = response.read().decode()
        expect(response.status in (503, 504) or
               (response.status == 200 and not json.loads(text).get("changes")),
               "a rollback to revision %d: %d %.500s" % (self.revision, response.status, text))
        return response.status == 200


def ask(group, victim, writer, fault, heals_first=False):
    """Write during `fault`, and ask the victim. Returns whether each answer was current."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(group.connect(victim)) for _ in range(9)]
        for client in clients:
            client.connection.connect()
        faults = stack.enter_context(contextlib.ExitStack())
        faults.enter_context(fault)
        write = Write(group, writer)
        for path, client in zip(write.questions(), clients):
            client.begin("GET", path)
        clients[-1].begin("POST", "/record/rollback", {
            "to": write.revision,
            "objects": [{"type": "configmap", "namespace": "default", "name": "register"}],
        })
        if heals_first:
            faults.close()
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            rollback = pool.submit(write.check_rollback, clients[-1])
            return [*pool.map(write.check, write.questions(), clients), rollback.result()]


def a_follower_that_lags_waits_for_the_log(group, leader, victim):
    slow = group.network.impaired([(leader, victim)], Link(delay_s=0.25))
    answers = ask(group, victim, leader, slow)
    expect(any(answers), "a server with a quorum confirms its answers")


def a_server_that_was_stopped_catches_up(group, _, victim):
    ask(group, victim, others(victim)[0], group.stopped(victim), heals_first=True)


def a_server_that_is_cut_off_says_where_its_log_ends(group, _, victim):
    with group.network.isolated(victim):
        answers = ask(group, victim, others(victim)[0], contextlib.nullcontext())
        expect(not any(answers), "no answer is called current")
        for words in (["history", "configmap/register"], ["diff", "-1h.."]):
            result = group.run(victim, *words, "-n", "default", check=False)
            expect(result.returncode == 0 and LOG_END.search(" ".join(result.stderr.split())),
                   "the command warns: %s" % (result,))


def main(reckon, rounds="1", seed="1"):
    dice = random.Random(int(seed))
    with tempfile.TemporaryDirectory() as folder, \
            FaultyGroup(reckon, folder, has_disks=False) as group:
        group.begin(len(SERVERS))
        Write.acknowledge(group, 1, MAPS, {"metadata": {"name": "register"}})
        for _ in range(int(rounds)):
            for case, may_lead in ((a_follower_that_lags_waits_for_the_log, False),
                                   (a_server_that_was_stopped_catches_up, True),
                                   (a_server_that_is_cut_off_says_where_its_log_ends, True)):
                leader, _ = group.leader_and_term()
                victim = dice.choice(SERVERS if may_lead else others(leader))
                print(case.__name__, "on server", victim, "while", leader, "leads", flush=True)
                case(group, leader, victim)
                wait_for("the server is current again", lambda victim=victim: all(
                    ask(group, victim, victim, contextlib.nullcontext())))


if __name__ == "__main__":
    faulty_group.enter()
    main(*sys.argv[1:])
