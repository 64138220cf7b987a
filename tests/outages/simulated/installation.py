# SPDX-License-Identifier: Apache-2.0
"""Installs and changes copies of the application in a cluster with simulated nodes."""

import base64
import copy
import functools
import json
import subprocess

from tests.outages.client import Client, Invalid, manifest, plural
from tests.outages.simulated.edits import edited
from tests.outages.simulated.tickets import APPLICATION, GATEWAY_GROUP, GATEWAY_KINDS, NODE_POOLS
from tests.support import https, polling
from tests.support.polling import TIMEOUT_S

VERSIONS = {**dict.fromkeys(GATEWAY_KINDS, GATEWAY_GROUP + "/v1"),
            "ReferenceGrant": GATEWAY_GROUP + "/v1beta1", "IngressClass": "networking.k8s.io/v1"}


@functools.cache
def issue_certificate(*hosts):
    pem = subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-keyout", "-", "-days", "90", "-subj", "/O=Tickets", "-addext",
         "subjectAltName=" + ",".join("DNS:" + host for host in hosts)],
        capture_output=True, text=True, check=True).stdout
    start = pem.index("-----BEGIN CERTIFICATE")
    return {"tls.key": pem[:start], "tls.crt": pem[start:]}


def render(site, key, body):
    namespace, kind, name = key.split("/")
    item = manifest(kind, name, namespace and "SITE-" + namespace)
    item = {**item, **body, "apiVersion": VERSIONS.get(kind, item["apiVersion"]),
            "metadata": {**item["metadata"], **body.get("metadata", {})}}
    item = json.loads(json.dumps(item).replace("SITE", site))
    if "hosts" in item:
        item["data"] = issue_certificate(*item.pop("hosts"))
    if kind == "Secret" and "data" in item:
        item["data"] = {field: base64.b64encode(value.encode()).decode()
                        for field, value in item["data"].items()}
    return item


def gateway_crd(kind):
    item = manifest("CustomResourceDefinition", "", spec={
        "group": GATEWAY_GROUP, "scope": "Cluster" if kind == "GatewayClass" else "Namespaced",
        "names": {"kind": kind, "plural": "gateways" if kind == "Gateway" else plural(kind)},
        "versions": [{
            "name": VERSIONS[kind].split("/")[1], "served": True, "storage": True, "schema": {
                "openAPIV3Schema": {"type": "object",
                                    "x-kubernetes-preserve-unknown-fields": True}}}]})
    item["metadata"] = {"name": f"{item['spec']['names']['plural']}.{GATEWAY_GROUP}",
                        "annotations": {"api-approved.kubernetes.io": "unapproved, for tests"}}
    return item


def is_rolled_out(item):
    status = item.get("status", {})
    wanted = item["spec"].get("replicas", status.get("desiredNumberScheduled"))
    counts = (("numberReady", "updatedNumberScheduled") if item["kind"] == "DaemonSet" else
              ("replicas", "readyReplicas", "updatedReplicas"))
    return (status.get("observedGeneration") == item["metadata"]["generation"] and
            all(status.get(count, 0) == wanted for count in counts))


class Simulation(Client):
    def __init__(self, binary, folder, kubeconfig):
        config = https.Kubeconfig(kubeconfig)
        super().__init__(config.address, config.context(), "kubectl")
        self.binary, self.folder = binary, folder
        self.run("apply", "-f", "-", items=[
            *map(gateway_crd, GATEWAY_KINDS), *(render("", *node) for node in NODE_POOLS.items())])

    def run(self, *words, items=(), check=True):
        done = subprocess.run([self.binary, *words, "--data", self.folder], check=False,
                              input="\n".join(map(json.dumps, items)), capture_output=True,
                              text=True, timeout=TIMEOUT_S)
        if check and done.returncode != 0:
            raise Invalid(f"reckon {' '.join(words)}: {done.stderr.strip()}")
        return done

    def revision(self):
        return int(self.get("/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"])

    def await_rollouts(self):
        def are_rolled_out():
            waiting = ["{namespace}/{name}".format(**item["metadata"])
                       for kind in ("Deployment", "StatefulSet", "DaemonSet")
                       for item in self.list(kind) if not is_rolled_out(item)]
            return not waiting

        try:
            polling.wait_for("all workloads are ready", are_rolled_out, retry_on=())
        except polling.Timeout as timeout:
            raise Invalid(str(timeout)) from None


class Installation:
    def __init__(self, cluster, name, prunable=False):
        self.cluster, self.name = cluster, name
        self.objects = copy.deepcopy(APPLICATION)
        self.prune = ["--prune", "--applyset", name] if prunable else []
        cluster.run("apply", "-f", "-", *self.prune, items=self.all_manifests(self.objects))

    def all_manifests(self, objects):
        return [render(self.name, key, body) for key, body in objects.items()
                if key not in NODE_POOLS]

    def difference(self, edits):
        """Returns the edited objects, and the manifests that are written and deleted."""
        after = edited(self.objects, edits)
        if after == self.objects:
            raise Invalid("the edits change nothing")
        return (after,
                [render(self.name, key, body) for key, body in after.items()
                 if body != self.objects.get(key)],
                [render(self.name, key, {}) for key in self.objects if key not in after])

    def apply_command(self, edits):
        """Returns arguments and input. Unchanged objects are in the input only for pruning."""
        after, written, deleted = self.difference(edits)
        words = ["apply", "-f", "-", "--force-conflicts"]
        return (words + self.prune, self.all_manifests(after)) if deleted else (words, written)

    def change(self, edits):
        """Returns the manifests that were changed, and the revisions in which that happened."""
        self.objects, written, deleted = self.difference(edits)
        before = self.cluster.revision()
        if written:
            self.cluster.run("apply", "-f", "-", items=written)
        for item in deleted:
            self.cluster.delete(item)
        return written + deleted, range(before + 1, self.cluster.revision() + 1)
