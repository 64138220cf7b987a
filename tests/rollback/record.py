# SPDX-License-Identifier: Apache-2.0
"""The test's own record of a history: each action, and all objects after it."""

import collections

from tests.rollback.cluster import DEFINITION, Key
from tests.support.polling import wait_for

FINALIZER = "example.com/operator"
# Controllers create objects of these kinds without an owner reference.
DERIVED_KINDS = {"APIService", "Endpoints", "IPAddress", "Lease"}
WORKLOADS = {"DaemonSet", "Deployment", "ReplicaSet", "ReplicationController", "StatefulSet"}

State = collections.namedtuple("State", "revision objects action session is_by_operator")


def unsettled(objects):
    """Yield the keys of the objects for which a controller still has work."""
    uids = {one["metadata"]["uid"] for one in objects.values()}
    for key, one in objects.items():
        metadata, status = one["metadata"], one.get("status", {})
        conditions = {c["type"] for c in status.get("conditions") or [] if c["status"] == "True"}
        if ("deletionTimestamp" in metadata
                or any(owner["uid"] not in uids for owner in metadata.get("ownerReferences", []))
                or key.kind in WORKLOADS
                and status.get("observedGeneration") != metadata["generation"]
                or key.kind == "Namespace"
                and Key("ServiceAccount", key.name, "default") not in objects
                or key.kind == "Job" and one["spec"]["completions"] == 0 and not conditions
                or key == DEFINITION and "Established" not in conditions):
            yield key


class Record:
    def __init__(self, cluster, operator):
        self.cluster, self.operator = cluster, operator
        self.states = []
        self.written = set()  # The keys that the test has created objects for.

    @property
    def now(self):
        return self.states[-1].objects

    def is_derived(self, key, one):
        """Whether a built-in controller made the object."""
        return key not in self.written and (
            key.kind in DERIVED_KINDS or key.name == "kube-root-ca.crt"
            or "ownerReferences" in one["metadata"])

    def settle(self):
        """Wait for the controllers. Return a revision, and all objects as of that revision."""
        def attempt():
            revision = cluster.revision(cluster.client)
            objects = cluster.objects()
            waiting = {key: objects[key] for key in unsettled(objects)}
            for key, one in waiting.items():
                if FINALIZER in one["metadata"].get("finalizers", []):
                    cluster.patch(key, self.operator, metadata={"finalizers": None})
            if not waiting and cluster.revision(cluster.client) == revision:
                return revision, objects
            return None

        cluster = self.cluster
        return wait_for("the cluster has settled", attempt, retry_on=())

    def add(self, action, session=None, is_by_operator=False):
        revision, objects = self.settle()
        objects = {key: one for key, one in objects.items() if not self.is_derived(key, one)}
        before = self.now if self.states else objects
        changed = {key for key in {*before, *objects} if before.get(key) != objects.get(key)}
        objects.update({key: before[key] for key in objects.keys() - changed})  # Saves memory.
        if self.cluster.mirror:
            self.cluster.await_mirror(changed)
            revision = self.cluster.revision()
        self.states.append(State(revision, objects, action, session, is_by_operator))
