# SPDX-License-Identifier: Apache-2.0
"""The time from the loss of a large cluster's leader until the next pod is scheduled."""

import concurrent.futures
import contextlib
import datetime
import itertools
import json
import math
import threading
import time
from typing import Any, Callable, Iterator

from bench.availability.fault_cases import CASES
from bench.availability.systems import Reckon
from bench.kubernetes import objects
from bench.support.servers import Json, Server
from tests.e2e.availability.faulty_group import SERVERS, others
from tests.e2e.server_group import TIMEOUT_S, expect, wait_for
from tests.programs.harness import deployment
from tests.support import https

FLAGS = ("--cluster-cidr", "10.128.0.0/9")
PODS = "/api/v1/namespaces/default/pods"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
PODS_PER_NODE, PODS_PER_DEPLOYMENT, PARALLEL_ROLLOUTS = 30, 1000, 4
CONNECTIONS = 16
RENEW_S = 20  # Half of the time after which a silent node is no longer ready.
POLL_S, RETRY_S = 0.01, 1


class Api(Server):
    def connect(self) -> Any:
        return self.group.connect(self.api)

    def get(self, path: str) -> Json:
        """Empty if the request fails."""
        code, text = self.ask("GET", path)
        return json.loads(text) if code == 200 else {}


def renew_leases(system: Reckon, names: list[str], done: threading.Event) -> None:
    clients = itertools.cycle([system.connect(server, timeout=RETRY_S) for server in SERVERS])
    client, due = next(clients), time.monotonic()
    for name in itertools.cycle(names):
        due += RENEW_S / len(names)
        while not done.wait(max(POLL_S, due - time.monotonic())):
            now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
            patch = {"spec": {"renewTime": now}}
            with contextlib.suppress(*https.ERRORS):
                if client.fetch("PATCH", LEASES + "/" + name, patch)[0] == 200:
                    break
            client = next(clients)
        if done.is_set():
            return


@contextlib.contextmanager
def simulated_nodes(api: Api, count: int) -> Iterator[None]:
    nodes = [objects.node(number) for number in range(count)]
    names = [node["metadata"]["name"] for node in nodes]
    api.retry_all([("POST", LEASES, {"metadata": {"name": name}, "spec": {"holderIdentity": name}})
                   for name in names], CONNECTIONS)
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        tasks = [pool.submit(renew_leases, api.group, names[first::CONNECTIONS], done)
                 for first in range(CONNECTIONS)]
        try:
            api.retry_all([("POST", "/api/v1/nodes", node) for node in nodes], CONNECTIONS)
            yield
        finally:
            done.set()
        for task in tasks:
            task.result()


def fill(api: Api, pods: int) -> None:
    """Controllers create pods much faster than a client could."""
    def roll_out(first: int) -> None:
        name, replicas = "app-%d" % first, min(PODS_PER_DEPLOYMENT, pods - first)
        client = Api(api.group, api.port, api.api)
        with client.connection:
            client.retry("POST", DEPLOYMENTS, deployment(name, replicas, {"app": name}))
            wait_for(name + " has its pods", lambda: client.get(DEPLOYMENTS + "/" + name).get(
                "status", {}).get("replicas") == replicas)

    def is_all_scheduled() -> bool:
        page = api.get(PODS + "?limit=1&fieldSelector=spec.nodeName%3D")
        return page.get("items") == [] and not page["metadata"].get("continue")

    with concurrent.futures.ThreadPoolExecutor(PARALLEL_ROLLOUTS) as pool:
        list(pool.map(roll_out, range(0, pods, PODS_PER_DEPLOYMENT)))
    wait_for("all pods are scheduled", is_all_scheduled)


def elapsed_ms(start: float, what: str, condition: Callable[[], bool]) -> float:
    """Unlike wait_for(), this polls at a fixed rate."""
    while True:
        with contextlib.suppress(*https.ERRORS):
            if condition():
                return 1000 * (time.monotonic() - start)
        expect(time.monotonic() - start < TIMEOUT_S, what)
        time.sleep(POLL_S)


def fail_over(system: Reckon, case: str) -> dict[str, float]:
    wait_for("all servers serve reads", lambda: all(map(system.contents, SERVERS)))
    leader, term = system.leader_and_term()
    pod = {"metadata": {"name": case}, "spec": objects.pod_spec()}
    client = system.connect(others(leader)[0], timeout=RETRY_S)
    start = time.monotonic()
    with client, CASES[case].inject(system, leader):
        created = elapsed_ms(start, "the pod is created",
                             lambda: client.fetch("POST", PODS, pod)[0] in (201, 409))
        scheduled = elapsed_ms(start, "the pod is scheduled", lambda: "nodeName" in client.send(
            "GET", PODS + "/" + case)[1].get("spec", {}))
        return {"created_ms": created, "scheduled_ms": scheduled,
                "elections": system.leader_and_term(others(leader))[1] - term}


def measure(system: Reckon, pods: int) -> dict[str, dict[str, float]]:
    """The metrics for each way to lose the leader."""
    system.begin(len(SERVERS))
    api = Api(system, 6443, 1)
    with simulated_nodes(api, math.ceil(pods / PODS_PER_NODE)):
        fill(api, pods)
        # In this order, because a link that was impaired stays on the slower, emulated path.
        return {case: fail_over(system, case) for case in ("leader-killed", "leader-silent")}
