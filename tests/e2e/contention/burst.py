# SPDX-License-Identifier: Apache-2.0
"""Sends many requests at the same instant, and records what a cluster spends on them."""

import collections
import concurrent.futures
import contextlib
import threading
import time

from tests.support.polling import TIMEOUT_S, wait_for

# Nodes are objects without agents here, and each needs a pod network.
SERVER_FLAGS = ("--cluster-cidr", "100.64.0.0/10", "--disable-controllers", "node-controller")
SET_UP_CLIENTS = 8

Cost = collections.namedtuple("Cost", "seconds cpu entries")


class Lab:
    """A new namespace in a cluster of `servers` servers, whose clients use all of them.

    `cpu` returns the servers' CPU seconds. `cost` is that of the last measured block.
    """

    def __init__(self, group, servers, namespace, cpu=lambda: 0.0):
        self.group, self.servers, self.namespace, self.cpu = group, servers, namespace, cpu
        self.client = group.connect()
        self.cost = None
        self.client.ask("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
        wait_for("the namespace has its service account", lambda: self.count("serviceaccounts"))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.close()

    def path(self, resource, group=None):
        prefix = "/apis/" + group if group else "/api/v1"
        return "%s/namespaces/%s/%s" % (prefix, self.namespace, resource)

    def items(self, resource, group=None):
        return self.client.get(self.path(resource, group))["items"]

    def count(self, resource):
        page = self.client.get(self.path(resource) + "?limit=1")
        return len(page["items"]) + page["metadata"].get("remainingItemCount", 0)

    def limit(self, hard):
        """Create the ResourceQuota "all", and wait until its usage is counted."""
        self.client.ask("POST", self.path("resourcequotas"),
                        {"metadata": {"name": "all"}, "spec": {"hard": hard}})
        wait_for("the quota is counted", self.used)

    def used(self):
        return self.client.get(self.path("resourcequotas/all"))["status"].get("used")

    def entries(self):
        return self.group.status(1)["appliedIndex"]

    @contextlib.contextmanager
    def measured(self):
        entries, cpu, start = self.entries(), self.cpu(), time.monotonic()
        yield
        seconds, cpu = time.monotonic() - start, self.cpu() - cpu
        self.cost = Cost(seconds, cpu, self.entries() - entries)

    @contextlib.contextmanager
    def connected(self, count):
        """Connect `count` clients, and yield a function that has them share a list of requests.

        A request is (method, path, body). The function returns how often each status code came.
        """
        def send(requests):
            start = threading.Barrier(count, timeout=TIMEOUT_S)

            def send_share(number):
                start.wait()
                return [clients[number].fetch(*one)[0] for one in requests[number::count]]

            return collections.Counter(
                code for codes in pool.map(send_share, range(count)) for code in codes)

        with contextlib.ExitStack() as stack:
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(count))
            clients = [stack.enter_context(self.group.connect(1 + number % self.servers))
                       for number in range(count)]
            for client in clients:
                client.get("/version")
            yield send

    def set_up(self, requests):
        with self.connected(SET_UP_CLIENTS) as send:
            codes = send(requests)
        if not set(codes) <= {200, 201}:
            raise SystemExit("%s %s was answered with %s" % (*requests[0][:2], dict(codes)))

    def at_once(self, requests, done=lambda: True, clients=None):
        """Measure the requests, each with its own client, until `done` returns true."""
        with self.connected(clients or len(requests)) as send, self.measured():
            codes = dict(send(requests))
            wait_for("the controllers have done their part after %s" % codes, done)
        return codes
