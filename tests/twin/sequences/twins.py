# SPDX-License-Identifier: Apache-2.0
"""The processes of the two control planes."""

import contextlib
import http.client
import itertools
import json
import pathlib
import queue
import subprocess
import tempfile
import threading
import time

from tests.e2e import server_group
from tests.programs import harness
from tests.programs.harness import TIMEOUT_S, expect
from tests.programs.workloads.scenarios import workload
from tests.programs.workloads.side import LEASES, Side, now
from tests.twin import compare
from tests.twin.sequences.plane import PROBE, Plane
from tests.twin.twin_test import PEER_FLAGS, load

# Shorter periods of the loops that Kubernetes runs on a timer, and no client-side rate limit.
MANAGER_FLAGS = ["--pvclaimbinder-sync-period=2s", "--node-monitor-period=2s",
                 "--node-monitor-grace-period=24h", "--resource-quota-sync-period=10s",
                 "--horizontal-pod-autoscaler-sync-period=3s"]
CLIENT_FLAGS = ["--leader-elect=false", "--secure-port=0", "--kube-api-qps=1000",
                "--kube-api-burst=1000", PEER_FLAGS[0]]
HEARTBEAT_S = 8


def add_fixtures(servers):
    widgets = load(compare.HERE / "fixtures.yaml")[-1]
    spec = widgets["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    spec["x-kubernetes-preserve-unknown-fields"] = True
    probe = {"metadata": {"name": PROBE}, "spec": workload(replicas=0)}
    for path, body in ((harness.DEFINITIONS, widgets),
                       ("/apis/apps/v1/namespaces/default/replicasets", probe)):
        expect(servers.ask(1, "POST", path, body)[0] == 201, "a fixture is created in " + path)


def await_widgets(servers):
    harness.wait_for("widgets are served", lambda: (
        '"example.com"' in servers.ask(1, "GET", "/apis")[1]
        and servers.ask(1, "GET", "/apis/example.com/v1")[0] == 200))


def is_healthy(etcd_port):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", etcd_port)) as connection:
        connection.request("GET", "/health")
        return connection.getresponse().status == 200


def renew_leases(tls, stopped):
    """The heartbeats of reckon's nodes. Kubernetes' grace period outlasts the test."""
    side = Side("reckon", 6443, tls)
    with contextlib.suppress(OSError, http.client.HTTPException):
        while not stopped.wait(HEARTBEAT_S):
            for lease in side.ask("GET", LEASES)["items"]:
                side.ask("PATCH", LEASES + "/" + lease["metadata"]["name"],
                         {"spec": {"renewTime": now(".%f")}}, codes=(200, 404, 409, 429, 503, 504))


class Twins(contextlib.ExitStack):
    """`planes` are Kubernetes and reckon, in this order."""

    def __init__(self, reckon, mover):
        super().__init__()
        self.reckon, self.mover = reckon, mover
        self.probes = itertools.count(1)
        self.peer = self.group = self.inbox = self.planes = None

    def prepare(self):
        """Make new, empty directories for both."""
        folders = [self.enter_context(tempfile.TemporaryDirectory(prefix="twin-")) for _ in "kr"]
        self.peer = self.enter_context(harness.Kubernetes(folders[0]))
        self.group = self.enter_context(server_group.Group(self.reckon, folders[1]))
        pathlib.Path(self.group.data(1)).parent.mkdir()
        self.peer.start_etcd()

    def start(self, is_new=True):
        if is_new:
            self.prepare()
        self.peer.start_api(*PEER_FLAGS)
        self.peer.wait_for_path("/readyz")
        self.peer.wait_for_path("/api/v1/namespaces/default")
        if is_new:
            add_fixtures(self.peer)
        await_widgets(self.peer)  # The garbage collector looks for new kinds only every 30 s.
        if is_new:  # A handback needs a cluster that began with a takeover.
            self.move("takeover", self.peer, self.group)
        self.inbox = queue.SimpleQueue()
        self.planes = [Plane("Kubernetes", self.peer.ports["api"], self.peer.tls, self.inbox)]
        flags = ["--kubeconfig=%s/kubeconfig" % self.peer.folder, *CLIENT_FLAGS]
        self.peer.spawn("kube-controller-manager", *flags, *MANAGER_FLAGS)
        self.peer.spawn("kube-scheduler", *flags)
        self.tick(0)
        self.group.begin(1)
        stopped = threading.Event()
        self.callback(stopped.set)
        threading.Thread(target=renew_leases, args=(self.group.tls, stopped), daemon=True).start()
        await_widgets(self.group)
        self.planes.append(Plane("reckon", 6443, self.group.tls, self.inbox))

    def tick(self, until):
        """Handle watch events until the time `until`, and until both have answered a probe."""
        number = next(self.probes)
        probes = [plane.send_probe(number) for plane in self.planes]
        while time.monotonic() < until or not all(is_answered() for is_answered in probes):
            for name, process in {**self.peer.processes, **self.group.processes}.items():
                expect(process.poll() is None, "the server %s still runs" % name)
            with contextlib.suppress(queue.Empty):
                plane, kind, event = self.inbox.get(timeout=0.05)
                plane.receive(kind, event)

    def move(self, direction, peer, group):
        address = group.address(1)
        pathlib.Path(peer.folder, "progress.json").write_text(json.dumps({
            "api": "127.0.0.1:%d" % peer.ports["api"], "etcd": "127.0.0.1:%d" % peer.ports["etcd"],
            "certificate": peer.cert.read_text(), "key": peer.key.read_text(),
            "dataDir": group.data(1), "listen": address, "firstServer": address,
            "handbackMachines": {"default": address}, "seedRevision": str(1 << 40)}))
        subprocess.run([self.mover, direction, peer.folder], check=True, timeout=TIMEOUT_S)

    def exchange_states(self):
        """Replace each control plane by a new one that has the other's objects."""
        old_peer, old_group = self.peer, self.group
        addresses = max(plane.addresses for plane in self.planes)
        old_peer.kill("kube-controller-manager", "kube-scheduler")
        old_group.kill(1)
        self.prepare()
        self.move("takeover", old_peer, self.group)
        pathlib.Path(self.peer.folder, "openapi.json").write_text(
            old_peer.ask(1, "GET", "/openapi/v2")[1], encoding="utf-8")
        harness.wait_for("etcd is healthy", lambda: is_healthy(self.peer.ports["etcd"]))
        self.move("handback", self.peer, old_group)
        old_peer.kill(*old_peer.processes)
        self.start(is_new=False)
        for plane in self.planes:
            plane.addresses = addresses
