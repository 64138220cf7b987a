# SPDX-License-Identifier: Apache-2.0
"""A cluster with simulated nodes for the growth benchmark, and the timing of its operations."""

import contextlib
import dataclasses
import json
import os
import pathlib
import resource
import subprocess
import tempfile
import time
import types
from typing import Any, Callable, Iterator, NamedTuple

from bench.growth.growth_objects import NAMESPACE
from bench.support.servers import Json, Server
from tests.profile import production
from tests.programs.harness import TIMEOUT_S, expect
from tests.support import daemon, https

NODES = 20
DOCUMENTS_MAX = 10000  # The limit of one `reckon apply`.
POLL_S = 0.005
QUIET_S, QUIET_SHARE = 0.1, 0.2  # A server is idle if it uses less of a core for this long.


class Timing(NamedTuple):
    wall: float
    cpu: float


def commands_cpu() -> float:
    """The CPU time of all commands that have ended, including the kubectl that they ran."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def command(*words: str, stdin: str | None = None) -> str:
    done = subprocess.run(words, input=stdin, capture_output=True, text=True, timeout=TIMEOUT_S,
                          check=False)
    expect(done.returncode == 0,
           "%s succeeds: %s%s" % (words[:8], done.stdout[-1500:], done.stderr[-1500:]))
    return done.stdout


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    start = time.monotonic()
    while not condition():
        waited = time.monotonic() - start
        expect(waited < TIMEOUT_S, what)
        time.sleep(max(POLL_S, waited / 50))


class Cluster(contextlib.ExitStack):
    """`reckon simulate`: a server, whose CPU time is measured, and simulated nodes.

    It has the production profile, and unless `is_empty`, the namespace "shop" under that profile.
    """

    def __init__(self, reckon: str, is_empty: bool = False) -> None:
        super().__init__()
        self.reckon = reckon
        self.folder = pathlib.Path(self.enter_context(
            tempfile.TemporaryDirectory(prefix="reckon-bench-")))
        self.data = str(self.folder / "server1")
        process, self.kubeconfig = daemon.simulate(reckon, self.folder, NODES)
        self.callback(process.communicate)
        self.callback(process.terminate)
        tls = https.admin_context(self.data)
        port = int(https.Kubeconfig(self.kubeconfig).address.rpartition(":")[2])
        child = types.SimpleNamespace(pid=int(command("pgrep", "-P", str(process.pid))),
                                      args="reckon server")
        self.server = Server(types.SimpleNamespace(tls=tls, processes={1: child}), port, 1)
        self.profile = self.enter_context(production.Profile(self.server.connect, self.folder))
        if not is_empty:
            self.server.must("POST", "/api/v1/namespaces", NAMESPACE)
            self.profile.apply(NAMESPACE["metadata"]["name"])

    def run(self, *words: str, stdin: str | None = None) -> str:
        return command(self.reckon, *words, "--data", self.data, stdin=stdin)

    def write(self, objects: list[Json]) -> list[str]:
        """Save manifests, in files that one apply accepts. Returns their paths."""
        paths = []
        for first in range(0, len(objects), DOCUMENTS_MAX):
            handle, path = tempfile.mkstemp(".json", dir=self.folder)
            with os.fdopen(handle, "w") as file:
                file.write("\n".join(map(json.dumps, objects[first:first + DOCUMENTS_MAX])))
            paths.append(path)
        return paths

    def apply(self, paths: list[str], *flags: str) -> None:
        for path in paths:
            self.run("apply", "-n", "shop", "-f", path, *flags)

    def create(self, objects: list[Json]) -> None:
        self.apply(self.write(objects))
        self.settle()

    def get(self, path: str) -> Any:
        return json.loads(self.server.must("GET", path))

    def count(self, path: str) -> int:
        """The length of a list, read from its first page."""
        page = self.get(path + "?limit=1")
        return len(page["items"]) + page["metadata"].get("remainingItemCount", 0)

    def wait_until_gone(self, path: str) -> None:
        wait_until(path + " is deleted", lambda: self.server.ask("GET", path)[0] == 404)

    def revision(self) -> str:
        return self.get("/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"]

    def settle(self) -> None:
        def is_quiet() -> bool:
            before = self.server.total_cpu(), self.revision()
            time.sleep(QUIET_S)
            return (self.server.total_cpu() - before[0] < QUIET_S * QUIET_SHARE
                    and self.revision() == before[1])

        wait_until("the server is idle", is_quiet)


@dataclasses.dataclass
class Run:
    """One run of a case at one size."""
    reckon: str
    size: int
    timings: dict[str, list[Timing]]

    @contextlib.contextmanager
    def timed(self, name: str, *clusters: Cluster) -> Iterator[None]:
        """Time a block. The CPU time also covers what the controllers do afterwards."""
        def settled_cpu() -> float:
            for cluster in clusters:
                cluster.settle()
            return commands_cpu() + sum(cluster.server.total_cpu() for cluster in clusters)

        cpu, start = settled_cpu(), time.monotonic()
        yield
        wall = time.monotonic() - start
        self.timings[name].append(Timing(wall, settled_cpu() - cpu))
