#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Tenants take all memory that they can get, in mixes of the watch cache, watches, requests and
history. The kernel must not kill the server, and a modest tenant must never be refused.

    memory_budget_test.py RECKON [--long]

With --long, the loads start in every order.
"""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import socket
import sys
import threading

from tests.e2e import server_group
from tests.e2e.limits import connection_limits_test
from tests.e2e.limits.memory_cap import MIB
from tests.e2e.limits.tenants import Tenant, capped_server
from tests.e2e.server_group import expect, wait_for
from tests.support import https, selection

WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
CACHE = "reckon_memory_watch_cache_bytes"
REFUSAL = "memory budget"
ROUNDS_AT_PEAK = 10  # Of the modest tenant, once all loads run.


class Loads(contextlib.ExitStack):
    """Each load returns once it holds its memory, and goes on until the stack is closed."""

    def __init__(self, group):
        super().__init__()
        self.group, self.is_over, self.jobs = group, threading.Event(), []
        self.pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(64))
        self.callback(self.is_over.set)

    def repeat(self, step, pause_s):
        """Returns the list of the step's results so far."""
        def run():
            while not self.is_over.is_set():
                results.append(step())
                self.is_over.wait(pause_s)

        results = []
        self.jobs.append(self.pool.submit(run))
        return results

    def expect_soon(self, what, test):
        def check():
            self.group.memory_mib()
            for job in self.jobs:
                if job.done():
                    job.result()
            return test()

        wait_for(what, check)

    def insist(self, tenant, count, *request):
        """Clients that repeat a request whatever the response. Returns the status codes."""
        def step():
            with tenant.connect() as client, contextlib.suppress(*https.ERRORS):
                return client.fetch(*request)[0]
            return 0  # A refused upload may end with a reset.

        return [self.repeat(step, 2) for _ in range(count)]

    def watches(self, tenant):
        """The server may also close the connection, if others take memory meanwhile."""
        def fill_connection():
            client = self.enter_context(connection_limits_test.Client(
                self.group, https.anonymous_context(self.group.data(1)), tenant.token))
            streams = [client.request("GET", tenant.core + "pods?watch=1") for _ in range(100)]
            return all([client.succeeds(stream) for stream in streams])

        count = 0
        with contextlib.suppress(*https.ERRORS):
            while fill_connection():
                count += 100
                expect(count < 10000, "the watches are limited")
        print("  %s has about %d watches" % (tenant.name, count), flush=True)

    def requests(self, tenant):
        """Large writes that wait for a webhook."""
        codes = self.insist(tenant, 30, "POST", tenant.core + "configmaps", {
            "metadata": {"generateName": "large-", "labels": {"slow": ""}},
            "data": {"a": os.urandom(500).hex() * 900}})
        self.expect_soon("a large write is refused", lambda: {0, 429} & set(sum(codes, [])))

    def responses(self, tenant):
        """Nobody reads them."""
        for _ in range(100):
            response = self.enter_context(tenant.connect()).open(
                "GET", tenant.core + "configmaps/large")
            if response.status != 200:
                expect(response.status == 429 and response.headers["Retry-After"] and
                       REFUSAL in response.read().decode(), "the refusal names the budget")
                return
        raise SystemExit("no response is refused")

    def history(self, tenant):
        codes = self.insist(tenant, 2, "GET", tenant.history("configmap", "dashboard"))
        self.expect_soon("the queries end", lambda: all(codes))
        expect(set(sum(codes, [])) <= {200, 413, 429}, "queries are answered or refused")


def fill_cache(group, tenant):
    """This also gives the tenant a long history. The watch makes the server keep encodings."""
    path = tenant.core + "configmaps"
    with group.connect() as admin, group.connect() as watcher:
        admin.ask("POST", path, {"metadata": {"name": "dashboard"}})
        events = watcher.events(path + "?watch=1&fieldSelector=metadata.name%3Ddashboard")
        for _ in range(170):
            admin.ask("PATCH", path + "/dashboard", {"data": {"a": os.urandom(500).hex() * 200}})
            next(events)
    expect(group.metrics()[CACHE] > 40 * MIB, "the watch cache takes a third of the budget")


@contextlib.contextmanager
def hung_webhook(group):
    with socket.create_server(("127.0.0.1", 0), backlog=1000) as hung, group.connect() as admin:
        admin.ask("POST", WEBHOOKS, {"metadata": {"name": "hung"}, "webhooks": [{
            "name": "hung.test.example", "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "clientConfig": {"url": "https://%s:%d/" % hung.getsockname()},
            "timeoutSeconds": 5, "objectSelector": {"matchLabels": {"slow": ""}},
            "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"],
                       "resources": ["configmaps"]}]}]})
        yield


def check_named(group, loads, tenant):
    """Only `tenant` holds much so far."""
    def is_limited():
        loads.watches(tenant)  # A query may have held memory when the last one was refused.
        return group.metrics()["reckon_memory_largest_user_limited"] == 1

    wait_for("the user is limited", is_limited)
    series = 'reckon_memory_largest_user_bytes{user="%s",use="connections"}' % tenant.user
    expect(group.metrics().get(series, 0) > 48 * MIB, "a metric names the user")
    expect("refuses new watches of " + tenant.user in
           " ".join(group.run(1, "doctor", check=False).stdout.split()), "doctor names the user")
    wait_for("the cache has shrunk", lambda: group.metrics()[CACHE] < 36 * MIB)


def run_mix(reckon, names, is_one_tenant):
    print(*names, "of one tenant" if is_one_tenant else "of a tenant each", flush=True)
    with capped_server(reckon) as group, hung_webhook(group), Loads(group) as loads:
        modest, first = Tenant(group, "modest"), Tenant(group, "history")
        tenants = [first if is_one_tenant or name == "history" else
                   Tenant(group, "%s-%d" % (name, number)) for number, name in enumerate(names)]
        with group.connect() as admin:  # A control character takes six bytes in JSON.
            for tenant in itertools.compress(tenants, (name == "responses" for name in names)):
                admin.ask("POST", tenant.core + "configmaps",
                          {"metadata": {"name": "large"}, "data": {"a": "\x01" * 450000}})
        fill_cache(group, first)
        numbers = itertools.count()
        rounds = loads.repeat(lambda: modest.work("holder-%d" % next(numbers), 100000), 0.3)
        for number, (name, tenant) in enumerate(zip(names, tenants)):
            getattr(loads, name)(tenant)
            if (number, name) == (0, "watches"):
                check_named(group, loads, tenant)
            print("  %s: %d MiB" % (name, group.memory_mib()), flush=True)
        goal = len(rounds) + ROUNDS_AT_PEAK
        loads.expect_soon("the modest tenant works", lambda: len(rounds) >= goal)
        print("  at most %d MiB, with files" % group.memory_mib("VmHWM"), flush=True)
        loads.close()
        for job in loads.jobs:
            job.result()
        wait_for("all memory is given back",
                 lambda: group.metrics()["reckon_memory_used_bytes"] < MIB)


def later_users_take_memory_from_the_first(reckon):
    """Otherwise each would get half as much as the one before, and the eighth next to nothing."""
    print("watches of eight tenants", flush=True)
    with capped_server(reckon) as group, Loads(group) as loads:
        modest = Tenant(group, "modest")
        with modest.connect() as client:  # A search for incidents would like to cache all of this.
            for _ in range(150):
                client.ask("PATCH", modest.core + "configmaps/settings",
                           {"data": {"a": os.urandom(500).hex() * 100}})
        first, *later = [Tenant(group, "leak-%d" % number) for number in range(8)]
        loads.watches(first)

        def has_lost_connections():
            # A tenant stops at its first refusal, which may come before the first has given way.
            for tenant in later:
                loads.watches(tenant)
            return max(size for series, size in group.metrics().items()
                       if series.startswith("reckon_memory_largest_user_bytes")) < 32 * MIB

        wait_for("the first tenant has lost connections", has_lost_connections)
        with modest.connect() as client:
            client.get("/record/incidents?namespace=modest")
        Tenant(group, "newcomer").work("holder")


def main(reckon, *words):
    kinds = ("watches", "requests", "responses", "history")
    mixes = [(kinds, False), (("history", "requests", "watches"), True)]
    if selection.has_flag("--long", words):
        mixes = itertools.product(itertools.permutations(kinds), (False, True))
    # Only cgroup v2 counts socket buffers. The setting is that of this network namespace.
    pathlib.Path("/proc/sys/net/ipv4/tcp_wmem").write_text("4096 16384 65536", "ascii")
    for names, is_one_tenant in mixes:
        run_mix(reckon, names, is_one_tenant)
    later_users_take_memory_from_the_first(reckon)


if __name__ == "__main__":
    server_group.enter()
    main(*sys.argv[1:])
