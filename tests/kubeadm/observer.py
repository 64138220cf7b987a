# SPDX-License-Identifier: Apache-2.0
"""A client that keeps writing and listing at each control-plane machine in turn."""

import collections
import concurrent.futures
import contextlib
import itertools
import threading
import time

from tests.kubeadm.cluster import NO_RESPONSE, wait_for
from tests.programs.harness import expect

PATH = "/api/v1/namespaces/default/configmaps"
INTERVAL_S = 0.2
Write = collections.namedtuple("Write", "time uid revision")


class Observer:
    """A context manager. `pods` are names that every list of pods must contain."""

    def __init__(self, cluster, servers, pods=()):
        self.cluster, self.servers, self.pods = cluster, servers, set(pods)
        self.writes, self.stopping = [], threading.Event()
        self.task = None

    def __enter__(self):
        self.task = concurrent.futures.ThreadPoolExecutor(1).submit(self.run)
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.task.result()

    def run(self):
        for server in itertools.cycle(self.servers):
            if self.stopping.wait(INTERVAL_S):
                return
            with contextlib.suppress(*NO_RESPONSE):
                self.write(address=server.address, timeout=5)
            if self.pods:
                with contextlib.suppress(*NO_RESPONSE):
                    self.list_pods(address=server.address, timeout=5)

    def write(self, **options):
        code, body = self.cluster.ask("POST", PATH, {"metadata": {"generateName": "write-"}},
                                      **options)
        if code != 201:
            return
        write = Write(time.monotonic(), body["metadata"]["uid"],
                      int(body["metadata"]["resourceVersion"]))
        for previous in self.writes[-1:]:
            expect(previous.revision < write.revision, "%s is newer than %s" % (write, previous))
        self.writes.append(write)

    def list_pods(self, **options):
        code, body = self.cluster.ask("GET", "/api/v1/pods?resourceVersion=0", **options)
        if code == 200:
            missing = self.pods - {one["metadata"]["name"] for one in body["items"]}
            expect(not missing, "a complete list of pods at %s, with %s" % (options, missing))

    def check(self):
        """Writes are accepted, and none that was acknowledged is lost."""
        count = len(self.writes)
        wait_for("a write is accepted", lambda: self.task.done() or len(self.writes) > count)
        if self.task.done():
            self.task.result()
        writes = list(self.writes)
        stored = {one["metadata"]["uid"]
                  for one in self.cluster.wait_for_code(200, "GET", PATH)["items"]}
        lost = [one for one in writes if one.uid not in stored]
        expect(not lost, "no acknowledged write is lost: %s" % lost)
        print("all %d acknowledged writes are stored" % len(writes))

    def longest_gap(self):
        """The longest time between two acknowledged writes, in seconds."""
        return max(later.time - earlier.time for earlier, later in itertools.pairwise(self.writes))
