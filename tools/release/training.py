# SPDX-License-Identifier: Apache-2.0
"""The workload from which profile-guided optimization learns which code is hot.

It writes, reads and watches objects of every kind, and rolls out a Deployment on simulated nodes.
It shares no objects with the benchmarks, and needs neither root nor a network.
"""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import re
import ssl
import subprocess
import tempfile
import time
from typing import Any, Iterator

SEEDS = pathlib.Path(__file__).resolve().parents[2] / "tests/twin/seeds"
JSON, PROTOBUF = "application/json", "application/vnd.kubernetes.protobuf"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
MERGE, STRATEGIC = "application/merge-patch+json", "application/strategic-merge-patch+json"
APPLY = "application/apply-patch+yaml"
# The kinds that make up most of a cluster's traffic are used more often.
FREQUENT = {"ConfigMap", "Deployment", "EndpointSlice", "Event", "Lease", "Pod", "Secret"}
ROUNDS, FREQUENT_ROUNDS, CLIENTS, WATCHES = 3, 40, 4, 12
REPLICAS = 300
PATIENCE_S = 600


class Client:
    def __init__(self, data: pathlib.Path) -> None:
        (address,) = re.findall(r"server: https://(\S+)", (data / "kubeconfig").read_text("utf-8"))
        tls = ssl.create_default_context(cafile=data / "server1/pki/ca.crt")
        tls.load_cert_chain(data / "server1/pki/admin.crt", data / "server1/pki/admin.key")
        self.connection = http.client.HTTPSConnection(address, context=tls, timeout=PATIENCE_S)

    def start(self, method: str, path: str, body: Any = None, content_type: str = JSON,
              accept: str = JSON) -> http.client.HTTPResponse:
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
        self.connection.request(method, path, body, {
            "Accept": accept, "Content-Type": content_type, "User-Agent": "training"})
        return self.connection.getresponse()

    def send(self, method: str, path: str, body: Any = None, content_type: str = JSON,
             accept: str = JSON) -> bytes:
        """Return the body of a successful response, or nothing."""
        response = self.start(method, path, body, content_type, accept)
        reply = response.read()
        return reply if response.status < 300 else b""


def samples(client: Client) -> Iterator[tuple[str, Any]]:
    """Yield the collection's path and the object for each namespaced seed that is accepted."""
    for path in sorted(SEEDS.glob("*.yaml")):
        for text in path.read_text("utf-8").split("\n---\n"):
            version, kind = (re.findall(r"(?m)^%s: (\S+)" % key, text)[0]
                             for key in ("apiVersion", "kind"))
            prefix = ("/apis/" if "/" in version else "/api/") + version
            for one in json.loads(client.send("GET", prefix) or "{}").get("resources", []):
                if one["kind"] == kind and one["namespaced"] and "patch" in one["verbs"] \
                        and "/" not in one["name"] and kind not in ("LimitRange", "ResourceQuota"):
                    collection = "%s/namespaces/default/%s" % (prefix, one["name"])
                    reply = client.send("POST", collection + "?dryRun=All", text.encode(),
                                        "application/yaml")
                    if reply:
                        yield collection, json.loads(reply)


def exercise(client: Client, collection: str, sample: Any, name: str) -> bool:
    """Take one object through its life. Return whether it could be created."""
    path = "%s/%s" % (collection, name)
    value: Any = {**sample, "metadata": {"name": name, "labels": {"app": "training", "copy": name}}}
    created = client.send("POST", collection, value, accept=PROTOBUF + "," + JSON)
    client.send("GET", path)
    client.send("PATCH", path, {"metadata": {"annotations": {"step": "1"}}}, MERGE)
    client.send("PATCH", path + "/status", {"status": {"conditions": [
        {"type": "Trained", "status": "True", "reason": "Done"}]}}, STRATEGIC)
    for step in "2", "3":
        value["metadata"]["labels"]["step"] = step
        client.send("PATCH", path + "?fieldManager=training&force=true", value, APPLY)
    for accept in JSON, PROTOBUF:
        current = client.send("GET", path, accept=accept)
        client.send("PUT", path, current.replace(b"training", b"trained!", 1), accept, accept)
    for accept in JSON, PROTOBUF, TABLE:
        client.send("GET", collection + "?limit=20", accept=accept)
    client.send("DELETE", path + "?gracePeriodSeconds=0")
    # A create may not have a resourceVersion, so the response to a dry run is the protobuf body.
    value["metadata"]["name"] += "-b"
    encoded = client.send("POST", collection + "?dryRun=All", value, accept=PROTOBUF)
    client.send("POST", collection, encoded, PROTOBUF, PROTOBUF)
    client.send("DELETE", path + "-b?gracePeriodSeconds=0", accept=PROTOBUF)
    return bool(created)


def write_objects(data: pathlib.Path, number: int) -> int:
    client = Client(data)
    return sum(exercise(client, collection, sample, "t%d-%d-%d" % (number, index, round_))
               for index, (collection, sample) in enumerate(list(samples(client)))
               for round_ in range(FREQUENT_ROUNDS if sample["kind"] in FREQUENT else ROUNDS))


def roll_out(client: Client) -> None:
    path = "/apis/apps/v1/namespaces/default/deployments/rollout"
    labels = {"app": "rollout"}
    for version in range(3):
        client.send("PATCH", path + "?fieldManager=training", {
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "rollout"},
            "spec": {"replicas": REPLICAS, "selector": {"matchLabels": labels}, "template": {
                "metadata": {"labels": labels},
                "spec": {"containers": [{"name": "main", "image": "server:%d" % version}]}}}},
            APPLY)
        end = time.monotonic() + PATIENCE_S
        while True:
            status = json.loads(client.send("GET", path))["status"]
            if status.get("observedGeneration") == version + 1 and all(
                    status.get(key) == REPLICAS for key in ("replicas", "updatedReplicas")):
                break
            if time.monotonic() > end:
                raise SystemExit("training: the rollout does not complete: %s" % status)
            time.sleep(0.1)


def watch(data: pathlib.Path, number: int) -> None:
    response = Client(data).start(
        "GET", "/api/v1/%s?watch=true" % ("pods", "configmaps", "events")[number % 3],
        accept=(JSON, PROTOBUF)[number % 2])
    with contextlib.suppress(OSError, http.client.HTTPException):  # The server stops at the end.
        while response.read1(1 << 16):
            pass


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon", help="the instrumented binary")
    command = [parser.parse_args().reckon, "simulate", "--nodes", "20", "--pods", "100", "--data"]
    with tempfile.TemporaryDirectory() as folder, \
            concurrent.futures.ThreadPoolExecutor(CLIENTS + WATCHES) as pool, \
            subprocess.Popen([*command, folder + "/data"], stdout=subprocess.PIPE) as cluster:
        data = pathlib.Path(folder, "data")
        try:
            assert cluster.stdout is not None
            if not any(b"pods are running" in line for line in cluster.stdout):
                raise SystemExit("training: the simulated cluster does not start")
            for number in range(WATCHES):
                pool.submit(watch, data, number)
            created = sum(pool.map(write_objects, [data] * CLIENTS, range(CLIENTS)))
            if created < CLIENTS * FREQUENT_ROUNDS * len(FREQUENT):
                raise SystemExit("training: only %d objects were created" % created)
            roll_out(Client(data))
            print("training: %d objects and 3 rollouts" % created)
        finally:
            cluster.terminate()
            cluster.communicate()


if __name__ == "__main__":
    main()
