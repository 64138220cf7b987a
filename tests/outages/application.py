# SPDX-License-Identifier: Apache-2.0
"""The application that scenarios break: web calls api, and api calls db with a password.

A pod is ready only while its call succeeds. web reads the address of api from a mounted file on
each call. api reads the address of db from its environment. db is a StatefulSet.
"""

import contextlib
import json
import os
import random
import shutil
import time

from tests.e2e import machine, polling
from tests.outages.cluster import Invalid

IMAGE = machine.image()[0]
STABLE_S = 8  # Longer than a failure takes to reach the next caller.
GROUPS = {
    "apps": "Deployment StatefulSet DaemonSet",
    "networking.k8s.io": "NetworkPolicy",
    "rbac.authorization.k8s.io": "Role RoleBinding ClusterRole ClusterRoleBinding",
    "admissionregistration.k8s.io": "MutatingAdmissionPolicy MutatingAdmissionPolicyBinding "
                                    "ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding",
}

# The image's tag decides whether it serves /v1 or /v2.
SERVER = """set -eu
trap 'exit 0' TERM
fail() { echo "fatal: $*"; exit 1; }
call() { timeout 6 wget -q -O /dev/null "$1"; }
read -r version </www/index.html
echo "starting $version"
mkdir -p /tmp/site; cd /tmp/site; touch "$version" /tmp/users; mkfifo /tmp/idle
%s
httpd -f -p "${PORT:-8080}" -c /tmp/users & server=$!
while :; do
  if %s; then : >ready; else echo "health check failed"; rm -f ready; fi
  read -r -t 3 _ <>/tmp/idle || :
done
"""

# Changes that break nothing, most of them to objects that the pods use. %s is a new value.
HARMLESS = (
    'patch configmap/web-files -p {"data":{"banner":"%s"}}',
    'patch configmap/api-files -p {"data":{"banner":"%s"}}',
    'patch configmap/api-env -p {"data":{"LOG_TAG":"%s"}}',
    'patch secret/db-login -p {"stringData":{"contact":"%s"}}',
    "annotate --overwrite service/api deployment/api example.org/review=%s",
    "label --overwrite deployment/web service/web budget=%s",
    "create configmap dashboard-%s",
)


def manifest(kind, name, **fields):
    group = next((group + "/" for group, kinds in GROUPS.items() if kind in kinds.split()), "")
    return {"apiVersion": group + "v1", "kind": kind, "metadata": {"name": name}, **fields}


def selector(name):
    return {"matchLabels": {"app": name}}


def ingress_policy(name, target, peer, port=8080):
    return manifest("NetworkPolicy", name, spec={
        "podSelector": selector(target), "ingress": [{"from": [peer], "ports": [{"port": port}]}]})


def elapse(seconds):
    """Spaces a scenario's changes in time. Not for synchronization."""
    for _ in polling.attempts(seconds):
        pass


class Application:
    def __init__(self, cluster, namespace):
        self.cluster, self.namespace = cluster, namespace
        self.namespaces = [namespace]
        self.random = random.Random(namespace)
        self.objects, self.workloads = {}, {}
        self.startup, self.checks = {}, {}  # Shell commands, by workload.
        self.faults = []  # (objects, revision before, revision after)
        self.add(manifest("Secret", "db-login", stringData={"password": "tulip"}),
                 manifest("ConfigMap", "api-env", data={"DB_HOST": "db", "DB_PORT": "5432"}))
        self.add_workload("db", "StatefulSet", 5432)
        self.add_workload("api")
        self.add_workload("web")
        self.workloads["api"]["spec"]["strategy"] = {"type": "Recreate"}
        for name in "db", "api":
            self.container(name)["env"] = [{"name": "PASSWORD", "valueFrom": {
                "secretKeyRef": {"name": "db-login", "key": "password"}}}]
        self.container("api")["envFrom"] = [{"configMapRef": {"name": "api-env"}}]
        self.files("web")["upstream"] = "http://api/v1\n"
        self.startup["db"].append('echo "/$version:shop:$PASSWORD" >/tmp/users')
        self.checks["api"].append('call "http://shop:$PASSWORD@$DB_HOST:$DB_PORT/v1"')
        self.checks["web"].append('read -r url </etc/app/upstream && call "$url"')

    # -- Manifests -------------------------------------------------------------------------------

    def add(self, *items):
        for item in items:
            self.objects[f"{item['kind'].lower()}/{item['metadata']['name']}"] = item

    def add_workload(self, name, kind="Deployment", port=80):
        container = {
            "name": "main", "image": IMAGE + ":1",
            "ports": [{"name": "http", "containerPort": 8080}],
            "volumeMounts": [{"name": "files", "mountPath": "/etc/app"}],
            "readinessProbe": {"httpGet": {"path": "/ready", "port": 8080}, "periodSeconds": 3,
                               "timeoutSeconds": 5, "failureThreshold": 2}}
        self.startup[name], self.checks[name] = [], []
        self.workloads[name] = manifest(kind, name, spec={
            "selector": selector(name), "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {"containers": [container], "nodeSelector": {"pool": "shared"},
                         "terminationGracePeriodSeconds": 1,
                         "volumes": [{"name": "files", "configMap": {"name": name + "-files"}}]}}})
        self.add(manifest("ConfigMap", name + "-files", data={"banner": "none"}),
                 manifest("Service", name, spec={
                     "selector": {"app": name}, "ports": [{"port": port, "targetPort": "http"}]}),
                 self.workloads[name])

    def template(self, name):
        return self.workloads[name]["spec"]["template"]

    def pod(self, name):
        return self.template(name)["spec"]

    def container(self, name):
        return self.pod(name)["containers"][0]

    def files(self, name):
        return self.objects[f"configmap/{name}-files"]["data"]

    def mount(self, name, path, read_only=False, **source):
        volume = os.path.basename(path)
        self.pod(name)["volumes"].append({"name": volume, **source})
        self.container(name)["volumeMounts"].append(
            {"name": volume, "mountPath": path, "readOnly": read_only})

    def use_own_node(self, name):
        """Puts a workload on a node that no other scenario uses, and returns the node."""
        node = self.cluster.spare_nodes.pop()
        self.kubectl("label", "node", node, "pool=" + self.namespace)
        self.pod(name)["nodeSelector"] = {"pool": self.namespace}
        return node

    def use_remote_service(self, name):
        """Makes api call a workload in another namespace, and returns that namespace."""
        namespace = f"{self.namespace}-{name}"
        self.namespaces.append(namespace)
        self.add_workload(name)
        for key in f"configmap/{name}-files", f"service/{name}", f"deployment/{name}":
            self.objects[key]["metadata"]["namespace"] = namespace
        self.container("api")["env"].append(
            {"name": "REMOTE_URL", "value": f"http://{name}.{namespace}.svc/v1"})
        self.checks["api"].append('call "$REMOTE_URL"')
        return namespace

    def use_kubernetes_api(self, kind, role):
        """Lets api list Services, and returns the shell command that does so."""
        self.add(manifest("ServiceAccount", "api"),
                 manifest(kind, role, rules=[
                     {"apiGroups": [""], "resources": ["services"], "verbs": ["get", "list"]}]),
                 manifest("RoleBinding", "discovery", roleRef={"kind": kind, "name": role},
                          subjects=[{"kind": "ServiceAccount", "name": "api"}]))
        self.pod("api")["serviceAccountName"] = "api"
        # The TLS client of busybox is too limited, so the pod mounts the host's.
        for path in filter(os.path.exists, (shutil.which("openssl"), "/lib", "/lib64")):
            self.mount("api", "/" + os.path.basename(path), read_only=True,
                       hostPath={"path": os.path.realpath(path)})
        return (f"printf 'GET /api/v1/namespaces/{self.namespace}/services HTTP/1.1\\r\\n"
                "Host: kubernetes\\r\\nConnection: close\\r\\nAuthorization: Bearer %s\\r\\n\\r\\n'"
                " `cat /var/run/secrets/kubernetes.io/serviceaccount/token` | /openssl s_client"
                " -quiet $KUBERNETES_SERVICE_HOST:443 2>/dev/null | grep -q '^HTTP/1.1 200'")

    # -- Changes ---------------------------------------------------------------------------------

    def kubectl(self, *words, **options):
        return self.cluster.run("kubectl", "-n", self.namespace, *words, **options).stdout

    def apply(self, *items, flags=()):
        for item in items:
            item["metadata"].setdefault("namespace", self.namespace)
        ordered = sorted(items, key=lambda item: item["apiVersion"] == "apps/v1")
        self.cluster.run("kubectl", "apply", "--validate=false", *flags, "-f", "-",
                         stdin="\n".join(map(json.dumps, ordered)))

    def patch(self, target, **body):
        self.kubectl("patch", target, "-p", json.dumps(body))

    def deploy(self, *names):
        self.apply(*(self.workloads[name] for name in names))

    def release(self, manager, restarted=()):
        """Applies every object with a new version label, as a deployment tool does."""
        for item in self.objects.values():
            item["metadata"]["labels"] = {"app.kubernetes.io/version": "2.0"}
        for name in restarted:
            self.template(name)["metadata"]["annotations"] = {"example.org/commit": "5d41402"}
        self.apply(*self.objects.values(),
                   flags=("--server-side", "--force-conflicts", "--field-manager", manager))

    def delete_pods(self, name):
        elapse(3)
        self.kubectl("delete", "pods", "-l", "app=" + name, "--wait=false")

    def make_harmless_changes(self):
        for command in self.random.sample(HARMLESS, 3):
            try:
                self.kubectl(*(command % f"r{self.random.randrange(10000)}").split())
            except Invalid as error:
                if "NotFound" not in str(error):  # The fault may have deleted the object.
                    raise

    def start(self):
        for name in self.workloads:
            self.container(name)["command"] = ["sh", "-c", SERVER % (
                "\n".join(self.startup[name]), " && ".join(self.checks[name]) or "true")]
        self.apply(*(manifest("Namespace", name) for name in self.namespaces),
                   *self.objects.values())
        self.require(True, "the application did not start", stable_s=0)
        self.kubectl("set", "env", "deployment/web", "THEME=winter")
        self.make_harmless_changes()
        self.require(True, "harmless changes broke the application")

    @contextlib.contextmanager
    def fault(self, *objects):
        """The right answer is a change of one of `objects` within this block."""
        before = self.cluster.revision()
        yield
        self.faults.append((objects, before, self.cluster.revision()))

    # -- Health ----------------------------------------------------------------------------------

    def is_ready(self, name):
        item = self.workloads[name]
        found = self.cluster.get(f"/apis/apps/v1/namespaces/{item['metadata']['namespace']}/"
                                 f"{item['kind'].lower()}s/{name}")
        if found["kind"] == "Status":
            return False
        status = found.get("status", {})
        counts = {status.get(key) for key in ("replicas", "updatedReplicas", "readyReplicas")}
        return (counts == {found["spec"]["replicas"]} != {0} and
                status.get("observedGeneration") == found["metadata"]["generation"])

    def is_healthy(self):
        return all(map(self.is_ready, self.workloads))

    def becomes(self, healthy, timeout_s, stable_s=STABLE_S):
        since = time.monotonic()
        for _ in polling.attempts(timeout_s + stable_s):
            if self.is_healthy() != healthy:
                since = time.monotonic()
            elif time.monotonic() - since >= stable_s:
                return True
            elapse(1)
        return False

    def require(self, healthy, problem, stable_s=STABLE_S):
        if not self.becomes(healthy, machine.TIMEOUT_S, stable_s):
            raise Invalid(problem)
