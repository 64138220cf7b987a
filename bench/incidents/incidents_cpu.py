# SPDX-License-Identifier: Apache-2.0
"""The cases of the incidents benchmark that measure a server's CPU time, in milliseconds."""

import subprocess
import sys
import time
from typing import Any, Callable, Dict, List

from bench.history import busy_cluster
from bench.support.servers import cpu_seconds
from tests.programs.harness import free_port
from tests.support import daemon, https

REPEATS = 5
REPLICAS = 10
WORKLOADS_PER_NAMESPACE = 30


class Server:
    def __init__(self, reckon: str, data: str, address: str = "127.0.0.1:0") -> None:
        # The scheduler would keep retrying the pods, which have no nodes here.
        self.process = daemon.start(
            [reckon, "server", "--data", data, "--listen", address, "--api", "127.0.0.1:0",
             "--disable-controllers", "default-scheduler"], data + ".log")
        with open(data + "/api-address", encoding="utf-8") as file:
            port = int(file.read().rpartition(":")[2])
        self.client = https.Client(port, https.admin_context(data))

    def __enter__(self) -> "Server":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.process.wait()

    def cost_of(self, action: Callable[[], object]) -> float:
        before = cpu_seconds(self.process)
        action()
        return (cpu_seconds(self.process) - before) * 1000

    def settle(self) -> None:
        while self.cost_of(lambda: time.sleep(1)) > 30:
            pass

    def apply(self, items: List[Dict[str, Any]], **options: Any) -> str:
        code, text = self.client.request("POST", "/record/apply", {"items": items, **options})
        if code != 200:
            raise SystemExit(text)
        return text


def measure_scenarios(reckon: str, folder: str, log: str) -> Dict[str, List[float]]:
    """Query all namespaces of a copy of `log`, the data directory of a run of tests/outages."""
    data, address = folder + "/scenarios", "127.0.0.1:%d" % free_port()
    subprocess.run(["cp", "-aT", log, data], check=True)
    subprocess.run([reckon, "recover", "--data", data, "--advertise", address], check=True)
    with Server(reckon, data, address) as server:
        def ask() -> None:
            items = server.client.get("/record/incidents?from=1")["items"]
            print("%d incidents, %d with a cause" % (
                len(items), sum("cause" in item for item in items)), file=sys.stderr)

        server.settle()
        first, *others = (server.cost_of(ask) for _ in range(1 + REPEATS))
    return {"scenarios, first (CPU)": [first], "scenarios, repeated (CPU)": others}


def manifest(kind: str, name: str, **fields: object) -> Dict[str, Any]:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **fields}


def service(name: str, port: int) -> Dict[str, Any]:
    return manifest("Service", name, spec={
        "selector": {"app": name}, "ports": [{"port": port, "targetPort": 8080}]})


def application(name: str) -> List[Dict[str, Any]]:
    workload = manifest("Deployment", name, apiVersion="apps/v1", **busy_cluster.deployment(name))
    workload["spec"]["replicas"] = REPLICAS
    return [workload, service(name, 80), manifest("ConfigMap", name, data={"URL": "http://app-0"})]


def measure_dry_runs(reckon: str, folder: str, pods: int) -> Dict[str, List[float]]:
    """Whole dry runs in a cluster without nodes, whose workloads each call a Service."""
    changes = {
        "dry run of a Service (CPU)": [service("app-0", 81)],
        "the same and a class (CPU)": [service("app-0", 81), manifest(
            "PriorityClass", "low", apiVersion="scheduling.k8s.io/v1", value=1)]}
    with Server(reckon, folder + "/dry-runs") as server:
        def check() -> None:
            if "ClosedPath" not in server.apply(items, namespace="team-0", dryRun=True):
                raise SystemExit("the dry run has no finding")

        for number in range(max(1, pods // REPLICAS // WORKLOADS_PER_NAMESPACE)):
            name = busy_cluster.namespace_of(number)
            server.apply([manifest("Namespace", name)] + [
                item for i in range(WORKLOADS_PER_NAMESPACE) for item in application("app-%d" % i)],
                namespace=name)
        server.settle()
        results = {}
        for case, items in changes.items():
            results[case] = [server.cost_of(check) for _ in range(REPEATS)]
    return results
