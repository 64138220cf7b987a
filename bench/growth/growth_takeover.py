# SPDX-License-Identifier: Apache-2.0
"""The takeover case: `reckon takeover --check` against etcd and kube-apiserver without a kubelet.

The check reads and converts every object and predicts the controllers' first writes, as the copy
step does while the cluster accepts no writes.
"""

import concurrent.futures
import json
import pathlib
import re
import tempfile

from bench.growth.growth_cluster import Run, command
from bench.growth.growth_objects import (
    APPS, NAMESPACE, SHOP, config_map, labels, names, owned_by, service, workload)
from bench.support.servers import Json, Server
from tests.programs.harness import Kubernetes, expect, resource
from tests.support import https

WRITERS, CHECKS = 4, 3


def flags(plane: Kubernetes, pki: pathlib.Path) -> dict[str, dict[str, object]]:
    etcd, peer = ("https://127.0.0.1:%d" % plane.ports[name] for name in ("etcd", "peer"))
    return {
        "etcd": {
            "data-dir": pki.parent / "etcd", "listen-client-urls": etcd,
            "advertise-client-urls": etcd, "listen-peer-urls": peer,
            "initial-advertise-peer-urls": peer, "initial-cluster": "default=" + peer,
            "cert-file": pki / "etcd/server.crt", "key-file": pki / "etcd/server.key",
            "peer-cert-file": pki / "etcd/peer.crt", "peer-key-file": pki / "etcd/peer.key"},
        "kube-apiserver": {
            "etcd-servers": etcd, "etcd-cafile": pki / "etcd/ca.crt",
            "etcd-certfile": pki / "apiserver-etcd-client.crt",
            "etcd-keyfile": pki / "apiserver-etcd-client.key", "client-ca-file": pki / "ca.crt",
            "advertise-address": "127.0.0.1", "bind-address": "127.0.0.1",
            "secure-port": plane.ports["api"], "endpoint-reconciler-type": "none",
            "tls-cert-file": pki / "apiserver.crt", "tls-private-key-file": pki / "apiserver.key",
            "service-account-issuer": "https://kubernetes.default.svc",
            "service-account-key-file": pki / "sa.pub", "authorization-mode": "Node,RBAC",
            "service-account-signing-key-file": pki / "sa.key",
            "service-cluster-ip-range": "10.96.0.0/16"},
        "kube-controller-manager": {}, "kube-scheduler": {}}


def start(plane: Kubernetes, folder: pathlib.Path) -> Server:
    """Write kubeadm's keys and static pod manifests, and run the two programs that store data."""
    pki = folder / "pki"
    command("kubeadm", "init", "phase", "certs", "all", "--cert-dir", str(pki),
            "--kubernetes-version", command("kubeadm", "version", "-o", "short").strip(),
            "--apiserver-advertise-address", "10.0.0.1", "--apiserver-cert-extra-sans", "127.0.0.1")
    (folder / "manifests").mkdir()
    for name, settings in flags(plane, pki).items():
        words = ["--%s=%s" % pair for pair in settings.items()]
        (folder / "manifests" / (name + ".yaml")).write_text(json.dumps(resource(
            "v1", "Pod", name, spec={
                "volumes": [{"name": "all", "hostPath": {"path": str(folder)}}],
                "containers": [{"name": name, "command": [name, *words],
                                "volumeMounts": [{"name": "all", "mountPath": str(folder)}]}]})))
        if words:
            plane.spawn(name, *words)
    (folder / "server.yaml").write_text("data: %s/data\n" % folder)
    command("openssl", "req", "-x509", "-key", str(plane.key), "-CA", str(pki / "ca.crt"), "-CAkey",
            str(pki / "ca.key"), "-subj", "/O=system:masters/CN=admin", "-out", str(plane.cert))
    plane.tls = https.context(pki / "ca.crt", plane.cert, plane.key)
    plane.wait_for_path("/readyz")
    return Server(plane, plane.ports["api"], "kube-apiserver", "etcd")


def populate(server: Server, share: list[str]) -> None:
    """Create applications, with the ReplicaSet and the pod that the controllers would add."""
    def create(path: str, body: Json) -> Json:
        code, text = server.ask("POST", path, body, connection)
        expect(code == 201, text)
        return json.loads(text)

    with server.connect() as connection:
        for name in share:
            create(SHOP + "/configmaps", config_map(name))
            create(SHOP + "/services", service(name))
            owner = create(APPS + "/deployments", workload(name))
            hashed = {**labels(name), "pod-template-hash": "1"}
            pod = owner["spec"]["template"]["spec"]
            owner = create(APPS + "/replicasets", owned_by(owner, resource(
                "apps/v1", "ReplicaSet", name + "-1", hashed, spec={
                    "selector": {"matchLabels": hashed},
                    "template": {"metadata": {"labels": hashed}, "spec": pod}})))
            create(SHOP + "/pods",
                   owned_by(owner, resource("v1", "Pod", name + "-1-a", hashed, spec=pod)))


def takeover(run: Run) -> None:
    with tempfile.TemporaryDirectory(prefix="reckon-bench-") as folder, Kubernetes(folder) as plane:
        server = start(plane, pathlib.Path(folder))
        server.must("POST", "/api/v1/namespaces", NAMESPACE)
        server.must("POST", SHOP + "/serviceaccounts", resource("v1", "ServiceAccount", "default"))
        with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
            list(pool.map(lambda first: populate(server, names(run.size)[first::WRITERS]),
                          range(WRITERS)))
        for _ in range(CHECKS):
            with run.timed("takeover: check"):
                output = command(run.reckon, "takeover", "--check", "--kubernetes-dir", folder,
                                 "--config-dir", folder, "--ignore-flags",
                                 "endpoint-reconciler-type")
        expect(int(re.findall(r"(\d+) objects at", output)[0]) > 5 * run.size,
               "the check reads all objects")
