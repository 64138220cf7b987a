# SPDX-License-Identifier: Apache-2.0
"""Builds a cluster with a long history: one server, simulated nodes and simulated users."""

import concurrent.futures
import json
import os
import random
import subprocess
import sys
import time
from typing import Any, Dict, List

from tests.history import world as world
from tests.support import daemon

NODES, NAMESPACES, APPLICATIONS, REPLICAS = 500, 200, 10, 15
USERS, WORKERS = 50, 8
SETTLED_S = 5  # Compression counts as finished once the archive size is stable for this long.
MERGE = world.PATCHES["merge"]


def namespace_of(number: int) -> str:
    return "team-%d" % number


def deployment(name: str) -> Dict[str, Any]:
    container = {"name": "main", "image": "registry.example/%s:0" % name,
                 "envFrom": [{"configMapRef": {"name": name}}],
                 "ports": [{"containerPort": 8080}],
                 "resources": {"requests": {"cpu": "10m", "memory": "16Mi"}}}
    return {"metadata": {"name": name}, "spec": {
        "replicas": REPLICAS, "revisionHistoryLimit": 2, "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}}}


class BusyCluster:
    """Context manager that runs `reckon simulate`, resuming the cluster in `folder` if any."""

    def __init__(self, reckon: str, folder: str) -> None:
        self.reckon, self.folder = reckon, folder
        self.process, self.kubeconfig = daemon.simulate(reckon, folder, NODES)

    def __enter__(self) -> "BusyCluster":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.process.communicate()

    def config(self, _: int) -> str:
        """Return the kubeconfig path. world.Api requires this method."""
        return self.kubeconfig

    def stat(self) -> Dict[str, int]:
        """Return the parsed output of `reckon log stat`."""
        return json.loads(subprocess.run(
            [self.reckon, "log", "stat", "--json", "--data", os.path.join(self.folder, "server1")],
            stdout=subprocess.PIPE, check=True).stdout)

    def found(self) -> None:
        """Create each team's applications, and one ConfigMap that never changes."""
        api = world.Api(self)
        known = {one["metadata"]["name"] for one in api.get("/api/v1/namespaces")["items"]}
        for namespace in sorted({namespace_of(i) for i in range(NAMESPACES)} - known):
            api.ask("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}}, "founder")
            names = ["app-%d" % i for i in range(APPLICATIONS)]
            for name in ["charter", *names]:
                api.ask("POST", "/api/v1/namespaces/%s/configmaps" % namespace,
                        {"metadata": {"name": name}, "data": {"level": "0", "colour": "blue"}},
                        "founder")
            for name in names:
                api.ask("POST", "/apis/apps/v1/namespaces/%s/deployments" % namespace,
                        deployment(name), "founder")
            self.await_rollout(api, namespace, names[-1])

    @staticmethod
    def await_rollout(api: world.Api, namespace: str, name: str) -> None:
        while True:
            now = api.get("/apis/apps/v1/namespaces/%s/deployments/%s" % (namespace, name))
            status = now.get("status", {})
            if status.get("observedGeneration") == now["metadata"]["generation"] and all(
                    status.get(count) == REPLICAS
                    for count in ("replicas", "updatedReplicas", "availableReplicas")):
                return
            time.sleep(0.05)

    def work(self, api: world.Api, dice: random.Random) -> None:
        """Change a random application's settings and roll it out. Also delete the namespace's
        Events, because the run is too fast for their one-hour expiry."""
        namespace = namespace_of(dice.randrange(NAMESPACES))
        name, user = "app-%d" % dice.randrange(APPLICATIONS), "user-%d" % dice.randrange(USERS)
        number = str(dice.randrange(1 << 30))
        api.ask("DELETE", "/api/v1/namespaces/%s/events" % namespace)
        api.ask("PATCH", "/api/v1/namespaces/%s/configmaps/%s" % (namespace, name),
                {"data": {"level": number}}, user, MERGE)
        api.ask("PATCH", "/apis/apps/v1/namespaces/%s/deployments/%s" % (namespace, name),
                {"spec": {"template": {"spec": {"containers": [
                    {"name": "main", "image": "registry.example/%s:%s" % (name, number)}]}}}},
                user, world.PATCHES["strategic"])
        self.await_rollout(api, namespace, name)

    def live(self, entries: int) -> None:
        """Generate changes until the log has `entries` entries."""
        apis: List[world.Api] = [world.Api(self) for _ in range(WORKERS)]
        with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
            while (last := self.stat()["lastIndex"]) < entries:
                print("\r%d entries" % last, end="", file=sys.stderr, flush=True)
                list(pool.map(self.work_some, apis, range(last, last + WORKERS)))
        print(file=sys.stderr)

    def work_some(self, api: world.Api, seed: int) -> None:
        dice = random.Random(seed)
        for _ in range(8):
            self.work(api, dice)

    def settle(self) -> None:
        """Wait until the server has finished its background work on the log."""
        before = None
        while before != (size := self.stat()["archiveUsedBytes"]):
            before = size
            time.sleep(SETTLED_S)
