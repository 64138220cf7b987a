# SPDX-License-Identifier: Apache-2.0
"""The users of the access test, their permissions, and the objects that they act on.

Objects named "own" belong to the Node "own" or to its pod, and those named "foreign" do not.
"""

import functools
import json
import re

from tests.e2e.server_group import expect, wait_for
from tests.support import https
from tests.twin import client, compare, twin_test
from tests.twin.nodes_test import REQUESTS, container, env_from, named, pod

HOME, STRICT, OTHER = client.NAMESPACE, "strict", "other"
CORE = "/api/v1/namespaces/%s/" % HOME
RBAC = "/apis/rbac.authorization.k8s.io/v1/"
ENFORCE = "pod-security.kubernetes.io/enforce"
# Each key is also the user's token. "new-node" has no Node; it has the name of the seeds' Node.
STATIC = {"admin": "ann,1", "edit": "ed,2", "view": "vi,3", "operator": "op,6",
          "node": "system:node:own,4,system:nodes", "new-node": "system:node:a,5,system:nodes"}
# "account" is a service account with the role edit, and "pod" one without any role.
NAMES = [*STATIC, "account", "pod", "anonymous"]
CLAIM = {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "gpu"}}]}}
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": "manual"}
# The operator passes the authorizer where tenants do not, and so reaches more admission plugins.
OPERATOR = [{"apiGroups": ["", "certificates.k8s.io"], "verbs": ["get", "patch", "delete"],
             "resources": ["namespaces", "*/status", "*/approval", "*/resize",
                           "*/ephemeralcontainers"]},
            {"apiGroups": ["certificates.k8s.io"], "resources": ["signers"],
             "verbs": ["approve", "sign"], "resourceNames": ["a.example/a", "b.example/*"]}]
SIGNERS = ["a.example/a", "a.example/b", "b.example/a", "b.example.org/a"]
SIGNING = next(one for one in twin_test.load(compare.HERE / "seeds/cluster.yaml")
               if one["kind"] == "CertificateSigningRequest")
RESTRICTED = named("new", spec={
    "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
    "containers": [container("app", ports=[{"containerPort": 80}], securityContext={
        "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}})]})


def server_flags(folder):
    with open(folder + "/tokens.csv", "w", encoding="utf-8") as file:
        file.writelines("%s,%s\n" % one for one in STATIC.items())
    return ["--token-auth-file=%s/tokens.csv" % folder,
            "--enable-admission-plugins=NodeRestriction"]


def uid_of(path):
    """Stands for the object's UID, which differs between the servers."""
    return "<uid %s>" % path


def binding(name, role, subject, kind="ClusterRole"):
    return named(name, roleRef={"kind": kind, "name": role}, subjects=[subject])


def node_objects(name):
    yield "/api/v1/nodes", named(name)
    yield "/apis/storage.k8s.io/v1/csinodes", named(name, spec={"drivers": []})
    yield "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", named(name)
    for kind in "secrets", "configmaps", "serviceaccounts":
        yield CORE + kind, named(name)
        yield "/api/v1/namespaces/%s/%s" % (OTHER, kind), named(name)
    yield "/apis/resource.k8s.io/v1/namespaces/%s/resourceclaims" % HOME, named(name, spec=CLAIM)
    yield "/apis/resource.k8s.io/v1/resourceslices", named(name, spec={
        "driver": "a.example", "nodeName": name, "pool": {"name": name, "resourceSliceCount": 1}})
    yield "/api/v1/persistentvolumes", named(name, spec={
        **STORAGE, "capacity": {"storage": "1Gi"}, "claimRef": {"namespace": HOME, "name": name},
        "csi": {"driver": "a.example", "volumeHandle": name}})
    yield CORE + "persistentvolumeclaims", named(name, spec={
        **STORAGE, "volumeName": name, "resources": {"requests": {"storage": "1Gi"}}})
    yield "/apis/storage.k8s.io/v1/volumeattachments", named(name, spec={
        "attacher": "a.example", "nodeName": name, "source": {"persistentVolumeName": name}})
    claims = [name, "a"] if name == "own" else [name]  # "a" is a seed.
    yield CORE + "pods", pod(
        name, name, serviceAccountName=name, automountServiceAccountToken=True,
        containers=[container("app", envFrom=env_from(name))],
        resourceClaims=[{"name": "a", "resourceClaimName": name}],
        volumes=[{"name": one, "persistentVolumeClaim": {"claimName": one}} for one in claims])


def objects():
    for name, labels in (STRICT, {ENFORCE: "restricted"}), (OTHER, {}):
        yield "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}}
    for namespace in STRICT, OTHER:
        yield "/api/v1/namespaces/%s/serviceaccounts" % namespace, named("default")
    yield CORE + "serviceaccounts", named("account")
    yield RBAC + "clusterroles", named("operator", rules=OPERATOR)
    yield RBAC + "clusterrolebindings", binding(
        "operator", "operator", {"kind": "User", "name": "op"})
    for signer in SIGNERS:
        yield REQUESTS, named(signer.replace("/", "."),
                              spec={**SIGNING["spec"], "signerName": signer})
    yield "/api/v1/namespaces/%s/pods" % STRICT, named(
        "own", spec={**RESTRICTED["spec"], "schedulerName": "absent"})
    yield from node_objects("foreign")
    yield from node_objects("own")
    for namespace in HOME, STRICT:
        path = RBAC + "namespaces/%s/rolebindings" % namespace
        for role in "admin", "edit", "view":
            yield path, binding(role, role, {"kind": "User", "name": STATIC[role].split(",")[0]})
        yield path, binding("account", "edit", {
            "kind": "ServiceAccount", "namespace": HOME, "name": "account"})


def aggregate_roles(server):
    """The work of a controller that the peer lacks."""
    for name in "view", "edit", "admin":
        parts = server.ask("GET", RBAC + "clusterroles?labelSelector="
                           "rbac.authorization.k8s.io/aggregate-to-%s=true" % name)[2]["items"]
        server.ask("PATCH", RBAC + "clusterroles/" + name,
                   {"rules": [rule for part in parts for rule in part["rules"]]}, client.MERGE)


@functools.cache
def read_uid(server, path):
    return server.ask("GET", path)[2]["metadata"]["uid"]


class User(client.Server):
    """Has a connection and credentials of its own."""

    def __init__(self, root, port, token):
        self.root, self.is_peer, self.headers = root, root.is_peer, {}
        self.client = https.Client(port, https.unverified_context(), token, root.client.headers)

    def ask(self, method, path, body=None, media="application/json"):
        if "watch=true" in path:
            response = self.client.open(method, path)
            if response.status != 200:
                return response.status, [], json.load(response)
            self.client.close()
            return 200, [], {}
        if body is not None:
            body = json.loads(re.sub(r"<uid (\S+?)>", lambda found: read_uid(self.root, found[1]),
                                     json.dumps(body)))
        return super().ask(method, path, body, media)


def prepare(port, tls, is_peer):
    """The cluster's administrator, and the users by name."""
    root = twin_test.prepare(client.Server(port, tls, is_peer))
    root.ask("PATCH", CORE.rstrip("/"), {"metadata": {"labels": {ENFORCE: "baseline"}}},
             client.MERGE)
    if is_peer:
        aggregate_roles(root)
    for path, body in objects():
        code, _, answer = root.ask("POST", path, body)
        expect(code == 201 or body == named("default") and code == 409, (path, answer))

    def token(account, **spec):
        return root.ask("POST", CORE + "serviceaccounts/%s/token" % account,
                        {"spec": spec})[2]["status"]["token"]

    tokens = {"account": token("account"), "anonymous": None, "pod": token(
        "own", boundObjectRef={"apiVersion": "v1", "kind": "Pod", "name": "own"})}
    users = {name: User(root, port, tokens.get(name, name)) for name in NAMES}
    for name, path in [("account", "/api/v1/namespaces/%s/secrets" % STRICT),
                       ("admin", RBAC + "namespaces/%s/roles" % STRICT),
                       ("operator", "/api/v1/namespaces/" + STRICT),
                       ("node", "/api/v1/persistentvolumes/own"),
                       ("node", "/apis/storage.k8s.io/v1/volumeattachments/own")]:
        wait_for("%s may read %s" % (name, path),
                 lambda user=users[name], path=path: user.ask("GET", path)[0] == 200)
    return root, users
