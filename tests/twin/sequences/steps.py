# SPDX-License-Identifier: Apache-2.0
"""The steps of a sequence, and how one control plane takes them.

A step is a list: the name of a method of Actor, "KIND/NAME", and more arguments. NAME is a regular
expression for the start of a name. A step without a target does nothing, so any part of a sequence
is a sequence too.
"""

import re

from tests.programs.workloads.side import LEASES, now
from tests.twin.sequences import objects, states

FINALIZER = "example.com/hold"
ANY_CODE = range(200, 600)


class Actor:
    def __init__(self, plane, namespace):
        self.plane, self.namespace = plane, namespace
        self.scope = plane.scopes[namespace]
        self.codes = []  # Of the responses.
        self.targets = set()  # The UIDs of the objects that were deleted or evicted.

    def request(self, method, one, body, subresource=""):
        name = "" if method == "POST" and not subresource else one["metadata"]["name"]
        path = self.plane.path(one["kind"], self.namespace, name) + subresource
        answer = self.plane.ask(method, path, body, ANY_CODE, patch="merge-patch")
        self.codes.append(answer["code"] if answer.get("status") == "Failure" else "success")

    def find(self, target):
        """The matching objects, in an order that does not depend on generated values."""
        kind, _, name = target.partition("/")
        if name:
            name = objects.name_of(kind, name, self.namespace,
                                   self.plane.resources[kind]["namespaced"])
        return sorted((one for key, one in self.scope.objects.items()
                       if key[0] == kind and re.match(name, key[1])), key=states.fields)

    def pick(self, target, index=0):
        found = self.find(target)
        return found and [found[index % len(found)]]

    def build(self, kind, name, options):
        return dict(objects.build(kind, name, self.namespace, options), kind=kind,
                    apiVersion=self.plane.resources[kind]["apiVersion"])

    def add(self, one):
        self.request("POST", one, one)
        if one["kind"] == "Node":
            self.plane.ask("POST", LEASES, {"metadata": {"name": one["metadata"]["name"]}, "spec": {
                "leaseDurationSeconds": 40, "renewTime": now(".%f")}}, (201, 409))

    def begin(self, nodes):
        self.add(self.build("Namespace", self.namespace, {}))
        for number in range(nodes):
            node = self.build("Node", "%s-node%d" % (self.namespace, number + 1), {})
            node["metadata"]["labels"]["pool"] = self.namespace
            self.add(node)

    def create(self, target, options=None):
        kind, name = target.split("/")
        name = objects.name_of(kind, name, self.namespace, self.plane.resources[kind]["namespaced"])
        self.add(self.build(kind, name, options or {}))

    def apply(self, target, options, annotations):
        kind, name = target.split("/")
        one = self.build(kind, name, options)
        if annotations:
            one["metadata"]["annotations"] = annotations
        answer = self.plane.client.send(
            "PATCH", self.plane.path(kind, self.namespace, name) + "?fieldManager=test", one,
            "application/apply-patch+yaml")[1]
        self.codes.append(answer.get("message")
                          or sorted(answer["metadata"].get("annotations", {})))

    def enforce(self, level):
        """Try a Pod Security level."""
        self.plane.ask("PATCH", "/api/v1/namespaces/%s?dryRun=All" % self.namespace,
                       {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": level}}})
        self.codes.append(self.plane.client.warnings())

    def update(self, target, patch):
        """Changes all matches, because controllers choose at random among similar pods."""
        for one in self.find(target):
            self.request("PATCH", one, patch)

    def scale(self, target, replicas):
        for one in self.pick(target):
            self.request("PATCH", one, {"spec": {"replicas": replicas}}, "/scale")

    def hold(self, target, is_held):
        for one in self.find(target):
            others = [name for name in one["metadata"].get("finalizers", []) if name != FINALIZER]
            self.request("PATCH", one, {"metadata": {"finalizers": others + [FINALIZER] * is_held}})

    def own(self, target, owner_target, is_blocking, is_controller=False):
        for owner in self.pick(owner_target):
            reference = {"apiVersion": self.plane.resources[owner["kind"]]["apiVersion"],
                         "kind": owner["kind"], "name": owner["metadata"]["name"],
                         "uid": owner["metadata"]["uid"], "blockOwnerDeletion": is_blocking}
            if is_controller:
                reference["controller"] = True
            for one in self.find(target):
                others = [other for other in one["metadata"].get("ownerReferences", [])
                          if other["uid"] != reference["uid"]]
                self.request("PATCH", one, {"metadata": {"ownerReferences": others + [reference]}})

    def delete(self, target, policy, index=0):
        for one in self.pick(target, index):
            self.targets.add(one["metadata"]["uid"])
            self.request("DELETE", one, {"propagationPolicy": policy})

    def evict(self, target, index):
        for pod in self.pick(target, index):
            self.targets.add(pod["metadata"]["uid"])
            self.request("POST", pod, {"apiVersion": "policy/v1", "kind": "Eviction",
                                       "metadata": {"name": pod["metadata"]["name"]}}, "/eviction")

    def report(self, target, index, phase, is_ready):
        """What a kubelet reports about a running pod."""
        for pod in self.pick(target, index):
            if pod["status"]["phase"] == "Running":
                conditions = [dict(one, status=str(is_ready), lastTransitionTime=now())
                              if one["type"] == "Ready" else one
                              for one in pod["status"]["conditions"]]
                self.request("PATCH", pod, {"status": {"phase": phase, "conditions": conditions}},
                             "/status")

    def miss(self, target):
        """Make a CronJob due, unless it has run."""
        for one in self.pick(target):
            if "lastScheduleTime" not in one["status"]:
                last = "%d-06-01T00:00:00Z" % (int(now()[:4]) - 1)
                self.request("PATCH", one, {"status": {"lastScheduleTime": last}}, "/status")
