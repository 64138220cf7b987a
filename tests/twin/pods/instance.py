# SPDX-License-Identifier: Apache-2.0
"""One pod on one node, with its own namespace, the objects that it needs, and its host paths."""

import collections
import copy
import itertools
import os
import pathlib
import shlex
import stat

from tests.twin.pods import inputs
from tests.twin.pods.lab import HOOKS, IMAGE, PROBES, wait_for

NUMBERS = itertools.count(1)
PORTS = itertools.cycle(range(11000, 30000))
# Longer than any delay on an overloaded machine.
AMPLE_S = 900
# A probe with this period keeps its settings. A new kubelet starts at a random point of it.
RARE_S = 10 ** 8
LARGE_KEYS = 4200
KERNEL_FILES = [
    *("/proc/sys/" + name for name in (
        "kernel/hostname", "kernel/shm_rmid_forced", "net/ipv4/ip_unprivileged_port_start",
        "net/ipv4/ping_group_range")),
    *("/sys/fs/cgroup/" + name for name in (
        "cpu/cpu.shares", "cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us", "pids/pids.max",
        "memory/memory.limit_in_bytes", "memory/memory.memsw.limit_in_bytes", "cpu.max",
        "cpu.weight", "memory.max", "memory.swap.max", "memory.oom.group", "pids.max"))]
CLAIM = {"accessModes": ["ReadWriteOnce"], "storageClassName": "",
         "resources": {"requests": {"storage": "1Mi"}}}


def handlers(container):
    both = {**container, **container.get("lifecycle", {})}
    return {kind: both[kind] for kind in (*PROBES, *HOOKS) if kind in both}


def endpoints(container):
    return [one[key] for one in handlers(container).values()
            for key in ("httpGet", "tcpSocket") if key in one]


def instrument_container(container, ports):
    container["image"] = IMAGE + container.get("image", "plain")
    container["env"] = [{"name": "TWIN_NAME", "value": container["name"]},
                        *container.get("env", [])]
    container["volumeMounts"] = [*container.get("volumeMounts", []),
                                 {"name": "twin-out", "mountPath": "/twin-out"}]
    for kind, handler in handlers(container).items():
        if "exec" in handler:
            handler["exec"] = {"command": ["/twin/" + kind, *handler["exec"]["command"]]}
        if "grpc" in handler:
            handler["tcpSocket"] = {"port": handler.pop("grpc")["port"]}
        if kind in PROBES and handler.get("periodSeconds") != RARE_S:
            handler.update(periodSeconds=2, timeoutSeconds=AMPLE_S,
                           initialDelaySeconds=min(handler.get("initialDelaySeconds", 0), 1),
                           failureThreshold=1 if "exec" in handler and kind != "startupProbe"
                           else AMPLE_S)
    for one in endpoints(container) + container.get("ports", []):
        one.update({key: ports[container["name"], one[key]]
                    for key in ("port", "containerPort", "hostPort")
                    if isinstance(one.get(key), int)})
        one.update({key: value for key, value in (("host", "127.0.0.1"), ("scheme", "HTTP"))
                    if key in one})
    return container


def instrument(spec):
    """Put the reporter in, give the pod ports of its own, and lift its time limits."""
    ports = collections.defaultdict(lambda: next(PORTS))
    for container in inputs.containers(spec):
        instrument_container(container, ports)
        for hook in container.get("lifecycle", {}).values():
            if spec.get("hostNetwork") and "httpGet" in hook:
                hook["httpGet"]["host"] = "127.0.0.1"  # See intended.yaml.
    spec["volumes"] = [*spec.get("volumes", []),
                       {"name": "twin-out", "hostPath": {"path": "/twin-out"}}]
    spec["terminationGracePeriodSeconds"] = AMPLE_S
    return spec


def is_init(spec, container):
    """Whether the container must exit before the next one starts."""
    return container in spec.get("initContainers", []) and container.get(
        "restartPolicy") != "Always"


def referenced_keys(spec):
    """Map (resource, name) of each ConfigMap and Secret to the keys that it needs."""
    found = collections.defaultdict(lambda: {"a", "b"})
    for key, one in inputs.objects_in(spec):
        kind = key.removesuffix("Ref").removesuffix("Key")
        if kind in ("configMap", "secret"):
            found[kind.lower() + "s", one.get("name") or one["secretName"]].update(
                item["key"] for item in [one, *one.get("items", [])] if "key" in item)
    return found


class Instance:
    def __init__(self, node, spec, number):
        """`spec` is instrumented. The instances to compare have the same number."""
        self.node, self.spec = node, copy.deepcopy(spec)
        self.namespace = "n%d-%s" % (number, node.name)
        self.root = "/api/v1/namespaces/%s/" % self.namespace
        self.path = self.root + "pods/pod"
        self.folder = node.machine.own / "var/log/twin" / self.namespace
        self.out = self.folder / "twin-out"
        self.pod = None

    @property
    def api(self):
        return self.node.lab.api

    def post(self, resource, name, **fields):
        self.api.ask("POST", self.root + resource, {"metadata": {"name": name}, **fields},
                     codes=[201, 409])

    def confine(self, path, kind=""):
        """Create a stand-in for a host path, and return its path on the node."""
        own = self.folder / (path.strip("/").replace("/", "_").replace("..", "_") or "root")
        if "absent" not in path and not own.exists():
            modes = {"File": stat.S_IFREG, "FileOrCreate": stat.S_IFREG, "Socket": stat.S_IFSOCK,
                     "CharDevice": stat.S_IFCHR}
            if kind in modes or path in ("/etc/hosts", "/etc/passwd", "/etc/group"):
                os.mknod(own, modes.get(kind, stat.S_IFREG) | 0o644, os.stat(os.devnull).st_rdev)
            else:
                own.mkdir()
        return str(pathlib.Path("/") / own.relative_to(self.node.machine.own))

    def claim_spec(self, claim):
        """Create a local volume for the claim of that name."""
        name = "%s-%s" % (self.namespace, claim)
        self.api.ask("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
            "accessModes": CLAIM["accessModes"], "capacity": {"storage": "1Mi"},
            "claimRef": {"namespace": self.namespace, "name": claim},
            "local": {"path": self.confine("claim-" + claim)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{
                "key": "kubernetes.io/hostname", "operator": "In", "values": [self.node.name]}]}]}},
        }}, codes=[201, 409])
        return {**CLAIM, "volumeName": name}

    def create_sources(self):
        for (resource, name), keys in referenced_keys(self.spec).items():
            if name == "large":
                keys = {"k%d" % number for number in range(LARGE_KEYS)}
            if name != "absent":
                self.post(resource, name, **{"stringData" if resource == "secrets" else "data": {
                    key: "%s of %s $(TWIN_NAME)" % (key, name) for key in keys - {"absent"}}})

    def write_settings(self, container):
        named = {one.get("name"): one["containerPort"] for one in container.get("ports", [])}
        mounts = {os.path.join("/", one["mountPath"]) for one in container["volumeMounts"]}
        settings = {
            "is_init": "yes" if is_init(self.spec, container) else "",
            "ports": " ".join({str(named.get(one["port"], one["port"]))
                               for one in endpoints(container)}),
            "mounts": " ".join(sorted(mounts - {"/twin-out", "/large"} | {"/var/run/secrets"})),
            "kernel_files": " ".join(KERNEL_FILES),
            "message": "" if container.get("terminationMessagePolicy", "File") != "File"
            else container.get("terminationMessagePath", "/dev/termination-log")}
        (self.out / (container["name"] + ".settings")).write_text(
            "".join("%s=%s\n" % (key, shlex.quote(value)) for key, value in settings.items()))

    def prepare(self):
        self.out.mkdir(parents=True)
        os.mkfifo(self.out / "fifo")
        (self.out / "journal").touch()
        for path in self.out, *self.out.iterdir():
            path.chmod(0o777)
        for container in inputs.containers(self.spec):
            self.write_settings(container)
        self.api.ask("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        self.post("serviceaccounts", self.spec.get("serviceAccountName")
                  or self.spec.get("serviceAccount") or "default")
        self.create_sources()
        for volume in self.spec["volumes"]:
            if source := volume.get("hostPath"):
                source["path"] = self.confine(source["path"], source.get("type"))
            elif source := volume.get("persistentVolumeClaim"):
                self.post("persistentvolumeclaims", source["claimName"],
                          spec=self.claim_spec(source["claimName"]))
            elif source := volume.get("ephemeral"):
                source["volumeClaimTemplate"]["spec"] = self.claim_spec("pod-" + volume["name"])
        wait_for("the namespace has the CA", lambda: self.api.fetch(
            "GET", self.root + "configmaps/kube-root-ca.crt")[0] == 200)
        return self

    def create(self):
        """The finalizer keeps the pod's last status."""
        self.pod = self.api.ask("POST", self.root + "pods", {
            "metadata": {"name": "pod", "labels": {"app": "twin", "tier": "old"},
                         "annotations": {"note": 'two\n"lines"'}, "finalizers": ["twin.test/keep"]},
            "spec": {**self.spec, "nodeName": self.node.name}})
        return self

    def refresh(self):
        self.pod = self.api.get(self.path)
        return self

    def patch(self, body, subresource=""):
        self.api.ask("PATCH", self.path + subresource, body,
                     media="application/strategic-merge-patch+json")

    def delete(self):
        self.api.ask("DELETE", self.path)

    def is_released(self):
        """Whether only the finalizer keeps the pod."""
        return self.pod["metadata"].get("deletionGracePeriodSeconds") == 0

    def remove(self):
        self.patch({"metadata": {"finalizers": None}})
        self.api.fetch("DELETE", self.path + "?gracePeriodSeconds=1")

    def statuses(self):
        return {one["name"]: one for kind in ("initContainer", "container", "ephemeralContainer")
                for one in self.pod["status"].get(kind + "Statuses", [])}

    def running(self):
        return [name for name, one in self.statuses().items() if "running" in one["state"]]

    def events(self):
        return [one for one in self.api.get(self.root + "events")["items"]
                if one["involvedObject"]["kind"] == "Pod"]

    def journal(self):
        """The entries as [container, event, details...]."""
        return [line.split(" ", 2) for line in (self.out / "journal").read_text().splitlines()]

    def count(self, container, event):
        return sum(entry[:2] == [container, event] for entry in self.journal())

    def record_kill(self):
        """Write the exits that the containers could not write themselves."""
        for path in self.out.glob("*.run"):
            path.unlink()
            with open(self.out / "journal", "a", encoding="utf-8") as journal:
                print(path.stem, "exit", file=journal)

    def forget_runs(self):
        """While the node is down: discard what the containers have written."""
        for path in *self.out.glob("*.run"), *self.out.glob("*.report"):
            path.unlink()
        (self.out / "journal").write_text("")

    def order(self, container, script):
        """Have the container's main process run shell commands."""
        (self.out / "order").write_text(script + "\n")
        (self.out / "order").rename(self.out / (container + ".order"))
