# SPDX-License-Identifier: Apache-2.0
"""The requests of the access test that do not come from a seed. All writes are dry runs."""

import itertools
import typing

from tests.twin import client
from tests.twin.access import users
from tests.twin.access.users import CORE, HOME, OTHER, RBAC, RESTRICTED, STRICT, binding, uid_of
from tests.twin.nodes_test import REQUESTS, named, pod

METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE",
           "deletecollection": "DELETE", "get": "GET", "list": "GET", "watch": "GET"}
# A request for these names an object that does not exist, so that no server opens a connection.
CONNECTING = ("attach", "exec", "log", "portforward", "proxy")
WATCH = "?watch=true&resourceVersion=0"  # Without a version, the peer waits 3 s for its cache.
PATHS = ["/", "/api", "/apis", "/apis/apps/v1", "/version", "/healthz", "/healthz/ping", "/livez",
         "/livez/ping", "/readyz", "/readyz/ping", "/metrics", "/metrics/slis", "/openapi/v3",
         "/openid/v1/jwks", "/.well-known/openid-configuration", "/debug/pprof/", "/logs/",
         "/flagz", "/statusz", "/debug/flags/v", "/debug/api_priority_and_fairness/dump_queues"]
MIRROR = {**pod("new", "own"), "metadata": {
    "name": "new", "annotations": {"kubernetes.io/config.mirror": "a"}, "ownerReferences": [
        {"apiVersion": "v1", "kind": "Node", "name": "own", "uid": uid_of("/api/v1/nodes/own"),
         "controller": True}]}}


class Request(typing.NamedTuple):
    user: str
    method: str
    path: str
    body: object = None
    note: str = ""
    headers: dict = {}


def every_route(resources):
    """Each verb of each resource, on objects in and out of each user's reach."""
    for version, resource in resources:
        plural, _, part = resource["name"].partition("/")
        scopes = [""] + ["/namespaces/" + one for one in (
            HOME, OTHER, *["kube-node-lease"] * (plural == "leases")) if resource["namespaced"]]
        names = ["absent"] if part in CONNECTING else [
            "own", "foreign", *[HOME, OTHER] * (plural == "namespaces")]
        for verb, scope in itertools.product(resource["verbs"], scopes):
            if resource["namespaced"] and not scope and verb not in ("list", "watch"):
                continue
            is_named = part or verb in ("get", "update", "patch", "delete")
            base = "%s%s/%s" % (client.root_of(version), scope, plural)
            for name, user in itertools.product(names if is_named else [""], users.NAMES):
                if user != "node" and (name == "foreign" or user in ("new-node", "operator")):
                    continue
                path = "/".join(filter(None, [base, name, part]))
                yield Request(user, METHODS[verb], path + WATCH * (verb == "watch"),
                              named(name or "new") if METHODS[verb][0] == "P" else None)


def paths_and_selectors():
    for user, path in itertools.product(users.NAMES, PATHS):
        yield Request(user, "GET", path, headers={"Accept": "*/*"})
    for path in ("/api/v1/pods", "/api/v1/nodes", CORE + "secrets", "/api/v1/secrets",
                 CORE + "configmaps", "/apis/resource.k8s.io/v1/resourceslices"):
        for key, rest in itertools.product(("metadata.name", "spec.nodeName"), (
                "=own", "==own", "!=own", "=foreign", "=", "=own\\,a", "!=foreign")):
            for method in "GET", "DELETE":
                yield Request("node", method, "%s?fieldSelector=%s%s" % (path, key, rest))


def impersonation():
    account = "system:serviceaccount:%s:own"
    for user, name, more in itertools.product(
            ("edit", "view", "node", "pod"),
            (account % HOME, account % OTHER, account % HOME + ":a", "ann", "system:node:own",
             "system:anonymous", None),
            ({}, {"Impersonate-Group": "system:masters"}, {"Impersonate-Uid": "1"},
             {"Impersonate-Group": "system:serviceaccounts"}, {"Impersonate-Extra-A": "b"})):
        yield Request(user, "GET", "/version", None, "%s %s" % (name, more),
                      {"Impersonate-User": name, **more})


def grants():
    base, me = RBAC + "namespaces/%s/" % HOME, {"kind": "User", "name": "ann"}
    for role in ("view", "admin", "cluster-admin", "system:node", "system:discovery", "absent"):
        for kind in "ClusterRole", "Role":
            yield Request("admin", "POST", base + "rolebindings", binding("new", role, me, kind),
                          kind + "/" + role)
    for group, resource, verb in itertools.product(
            ("", "*", "rbac.authorization.k8s.io", "discovery.k8s.io", "metrics.k8s.io"),
            ("*", "pods", "pods/*", "*/status", "pods/status", "pods/ephemeralcontainers", "roles",
             "endpoints", "endpointslices", "namespaces", "resourcequotas", "users"),
            ("get", "patch", "*", "escalate", "bind", "impersonate")):
        rule = {"apiGroups": [group], "resources": [resource], "verbs": [verb]}
        yield Request("admin", "POST", base + "roles", named("new", rules=[rule]), str(rule))
    for name in "local", "self":
        for namespace in HOME, OTHER, "":
            path = "/apis/authorization.k8s.io/v1/%s%ssubjectaccessreviews" % (
                "namespaces/%s/" % HOME * (name == "local"), name)
            yield Request("admin", "POST", path, {"spec": {"user": "ed", "resourceAttributes": {
                "namespace": namespace, "verb": "get", "resource": "pods"}}}, namespace)


def tokens():
    references = [None] + [
        {"apiVersion": "v1", "kind": kind, "name": name, "uid": uid}
        for kind, base in (("Pod", CORE + "pods/"), ("Secret", CORE + "secrets/"),
                           ("Node", "/api/v1/nodes/"), ("ConfigMap", CORE + "configmaps/"))
        for name in ("own", "foreign") for uid in ("", "wrong", uid_of(base + name))]
    for user, account, reference, more in itertools.product(
            ("node", "account"), ("own", "foreign"), references,
            ({}, {"audiences": ["other"]}, {"expirationSeconds": 1})):
        spec = {"boundObjectRef": reference, **more}
        yield Request(user, "POST", CORE + "serviceaccounts/%s/token" % account, {"spec": spec},
                      str(spec))


def other_names():
    """The body names another object than the path."""
    for user, (method, path) in itertools.product(("edit", "node"), [
            ("POST", CORE + "configmaps"), ("PUT", CORE + "configmaps/own"),
            ("PATCH", CORE + "configmaps/own"), ("PATCH", CORE + "pods/own/status"),
            ("POST", CORE + "pods/own/eviction"), ("POST", CORE + "serviceaccounts/own/token"),
            ("PUT", "/api/v1/nodes/own"), ("PATCH", "/api/v1/nodes/own/status"),
            ("PATCH", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/own")]):
        for metadata in ({"name": "foreign"}, {"name": "own", "namespace": OTHER},
                         {"name": "own", "uid": "wrong"}):
            yield Request(user, method, path, {"metadata": metadata}, str(metadata))
    for path in "/api/v1/nodes", "/apis/storage.k8s.io/v1/csinodes":
        yield Request("new-node", "POST", path,
                      {"metadata": {"generateName": "a"}, "spec": {}}, "generateName")


def as_node():
    source = {"configMap": {"namespace": HOME, "name": "foreign", "kubeletConfigKey": "a"}}
    yield Request("node", "PATCH", "/api/v1/nodes/own", {"spec": {"configSource": source}})
    yield Request("new-node", "POST", "/api/v1/nodes", named("a", spec={"configSource": source}))
    for path, name in itertools.product(
            ("/api/v1/persistentvolumes", CORE + "persistentvolumeclaims", CORE + "pods",
             "/apis/resource.k8s.io/v1/namespaces/%s/resourceclaims" % HOME,
             "/apis/storage.k8s.io/v1/volumeattachments"), ("own", "foreign")):
        for part, method in itertools.product(("", "/status"), ("GET", "PATCH")):
            yield Request("node", method, "%s/%s%s" % (path, name, part),
                          {} if method == "PATCH" else None)


def as_operator():
    approved = {"conditions": [{"type": "Approved", "status": "True"}]}
    for signer, (part, status) in itertools.product(users.SIGNERS, [
            ("approval", approved), ("status", approved), ("status", users.SIGNING["status"]),
            ("status", {"conditions": users.SIGNING["status"]["conditions"]})]):
        yield Request("operator", "PATCH", "%s/%s/%s" % (REQUESTS, signer.replace("/", "."), part),
                      {"status": status}, str(status)[:50])
    for name in "default", "kube-system", "kube-public", OTHER:
        yield Request("operator", "DELETE", "/api/v1/namespaces/" + name)
    for value in "baseline", "wrong":
        for part in "", "/status":
            yield Request("operator", "PATCH", "/api/v1/namespaces/" + OTHER + part,
                          {"metadata": {"labels": {users.ENFORCE: value}}}, value)
    path, app = "/api/v1/namespaces/%s/pods/own" % STRICT, RESTRICTED["spec"]["containers"][0]
    for more in {}, {"runAsUser": 0}, {"capabilities": {"add": ["SYS_ADMIN"], "drop": ["ALL"]}}:
        changed = {**app, "securityContext": {**app["securityContext"], **more}}
        yield Request("operator", "PATCH", path + "/ephemeralcontainers", {"spec": {
            "ephemeralContainers": [{**changed, "name": "debug", "ports": None}]}}, str(more))
        yield Request("operator", "PATCH", path + "/resize", {"spec": {"containers": [changed]}},
                      str(more))
    for key, value in [("kubernetes.io/config.mirror", "a"), ("a", "b"),
                       ("container.apparmor.security.beta.kubernetes.io/app", "unconfined"),
                       ("seccomp.security.alpha.kubernetes.io/pod", "unconfined")]:
        for user, target in (("edit", path), ("operator", path + "/status"),
                             ("node", CORE + "pods/own/status")):
            yield Request(user, "PATCH", target, {"metadata": {"annotations": {key: value}}}, key)


def pod_parts(seeds):
    """Paths and values that add one part of a seed's pod to a pod with one container."""
    for seed in seeds:
        spec = seed.get("template", seed).get("spec", {})
        if seed["kind"] not in ("Pod", "PodTemplate"):
            continue
        for volume in spec.get("volumes", []):
            yield ["spec", "volumes"], [volume]
            for source in volume.get("projected", {}).get("sources", []):
                yield ["spec", "volumes"], [{"name": "a", "projected": {"sources": [source]}}]
        for base, part in (["spec"], spec), (["spec", "containers", 0], spec["containers"][0]):
            for key, value in part.items():
                yield [*base, key], value
                if key == "securityContext":
                    yield from (([*base, key, name], one) for name, one in value.items())
                if key in ("env", "envFrom"):
                    yield from (([*base, key], [one]) for one in value)


def changed_pods(changes_of):
    """Pods that are just allowed, with one change. changes_of(pod) yields the changes."""
    for user, namespace, base in (("edit", STRICT, RESTRICTED), ("account", HOME, RESTRICTED),
                                  ("node", OTHER, MIRROR)):
        for change in changes_of(base):
            yield Request(user, "POST", "/api/v1/namespaces/%s/pods" % namespace,
                          change.applied(base), str(change))


def handwritten():
    return itertools.chain(paths_and_selectors(), impersonation(), grants(), tokens(),
                           other_names(), as_node(), as_operator())
