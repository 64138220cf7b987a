# SPDX-License-Identifier: Apache-2.0
"""A server in a memory cgroup, and tenants that each have a namespace and a service account."""

import contextlib
import pathlib
import re
import resource
import tempfile

from tests.e2e import server_group
from tests.e2e.limits.memory_cap import MIB, memory_cgroup
from tests.e2e.server_group import expect, wait_for

RBAC = "/apis/rbac.authorization.k8s.io/v1/"


class CappedGroup(server_group.Group):
    cgroup = None

    def reckon_command(self, number, *words):
        prefix = ["sh", "-c", 'echo $$ >%s/cgroup.procs && exec "$@"' % self.cgroup, "sh"]
        return [*(prefix if words[0] == "server" else []), self.reckon, *words]

    def memory_mib(self, field="RssAnon"):
        """What the kernel says of the server."""
        expect(self.processes[1].poll() is None, "the kernel has not killed the server")
        status = pathlib.Path("/proc/%d/status" % self.processes[1].pid).read_text("ascii")
        return int(re.search(field + r":\s*(\d+)", status)[1]) / 1024

    def metrics(self):
        """The values by series."""
        lines = self.ask(1, "GET", "/metrics")[1].splitlines()
        return {line.rpartition(" ")[0]: float(line.split()[-1])
                for line in lines if line.startswith("reckon_")}


@contextlib.contextmanager
def capped_server(reckon, *flags):
    """The server has the least memory that sizing.md asks for. The kernel kills it beyond that."""
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    with tempfile.TemporaryDirectory(prefix="reckon-limits-") as work, \
            memory_cgroup(256 * MIB) as cgroup, CappedGroup(reckon, work, *flags) as group:
        group.cgroup = cgroup
        group.begin(1)
        yield group


class Tenant:
    """May edit its namespace, and read the history of it."""

    def __init__(self, group, name):
        self.group, self.name = group, name
        self.user = "system:serviceaccount:%s:app" % name
        self.core = "/api/v1/namespaces/%s/" % name
        self.leases = "/apis/coordination.k8s.io/v1/namespaces/%s/leases" % name
        subjects = [{"kind": "ServiceAccount", "name": "app", "namespace": name}]
        with group.connect() as admin:
            admin.ask("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
            admin.ask("POST", self.core + "serviceaccounts", {"metadata": {"name": "app"}})
            admin.ask("POST", RBAC + "clusterroles", {"metadata": {"name": name}, "rules": [
                {"verbs": ["get"], "nonResourceURLs": ["/record/*", "/at/*"]}]})
            for path, role in (("clusterrolebindings", name),
                               ("namespaces/%s/rolebindings" % name, "edit")):
                admin.ask("POST", RBAC + path, {
                    "metadata": {"name": name}, "subjects": subjects,
                    "roleRef": {"kind": "ClusterRole", "name": role}})
            self.token = admin.ask("POST", self.core + "serviceaccounts/app/token", {
                "spec": {"expirationSeconds": 86400}})["status"]["token"]
        with self.connect() as client:
            wait_for("the tenant has access",
                     lambda: client.request("GET", self.leases)[0] == 200)
            client.ask("POST", self.leases, {"metadata": {"name": "leader"}})
            client.ask("POST", self.core + "configmaps", {"metadata": {"name": "settings"}})

    def connect(self):
        return self.group.connect(token=self.token)

    def history(self, kind, name):
        return "/record/history?all=true&type=%s&namespace=%s&name=%s" % (kind, self.name, name)

    def work(self, value, size=100):
        """What a controller does on new connections. The test fails if anything is refused."""
        with self.connect() as watcher, self.connect() as client:
            events = watcher.events(self.leases + "?watch=1")
            client.ask("PATCH", self.leases + "/leader", {"spec": {"holderIdentity": value}})
            expect(any(event["object"]["spec"].get("holderIdentity") == value for event in events),
                   "the tenant's watch has its change")
            client.ask("PATCH", self.core + "configmaps/settings",
                       {"data": {"a": value.ljust(size)}})
            expect(value in str(client.get(self.history("lease", "leader") + "&limit=1")),
                   "the tenant's history has its change")
