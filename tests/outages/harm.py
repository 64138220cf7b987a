# SPDX-License-Identifier: Apache-2.0
"""Finds the harm that an undo did, by comparing snapshots of a scenario's namespaces."""

import itertools

from tests.outages.client import key_of

KINDS = ("Deployment", "StatefulSet", "DaemonSet", "CronJob", "Service", "ConfigMap", "Secret",
         "ServiceAccount", "PersistentVolumeClaim", "Role", "RoleBinding", "Pod")
REFERENCES = {"configMap": "configmap", "configMapRef": "configmap", "configMapKeyRef": "configmap",
              "secret": "secret", "secretRef": "secret", "secretKeyRef": "secret",
              "persistentVolumeClaim": "persistentvolumeclaim"}


def references(value):
    """Yields the objects that a pod's spec names."""
    if isinstance(value, list):
        for item in value:
            yield from references(item)
    elif isinstance(value, dict):
        for field, item in value.items():
            if field == "serviceAccountName":
                yield "serviceaccount/" + item
            elif field in REFERENCES:
                name = item.get("name") or item.get("secretName") or item["claimName"]
                yield f"{REFERENCES[field]}/{name}"
            else:
                yield from references(item)


def instance(pod):
    return pod["metadata"]["uid"], sum(
        status["restartCount"] for status in pod["status"].get("containerStatuses", []))


class Snapshot:
    def __init__(self, app):
        self.items = [item for namespace in app.namespaces for kind in KINDS
                      for item in app.cluster.list(kind, namespace)
                      if "deletionTimestamp" not in item["metadata"]]
        self.uids = {item["metadata"]["uid"] for item in self.items}
        self.instances = set(map(instance, self.of("Pod")))
        self.healthy = {key_of(item): [pod for pod in self.of("Pod")
                                       if pod["metadata"].get("labels", {}).get("app") == name]
                        for name, item in app.workloads.items() if app.is_ready(name)}
        self.permissions = set(self.list_permissions(app))

    def of(self, kind):
        return [item for item in self.items if item["kind"] == kind]

    def list_permissions(self, app):
        roles = {(role["metadata"].get("namespace"), role["metadata"]["name"]): role.get("rules")
                 for role in self.of("Role") + app.cluster.list("ClusterRole")}
        for binding in self.of("RoleBinding") + app.cluster.list("ClusterRoleBinding"):
            scope, role = binding["metadata"].get("namespace"), binding["roleRef"]
            subjects = [(subject["name"], subject.get("namespace", scope))
                        for subject in binding.get("subjects") or []
                        if scope or subject.get("namespace") in app.namespaces]
            for rule in roles.get((scope if role["kind"] == "Role" else None, role["name"])) or []:
                yield from itertools.product(subjects, [scope], *(
                    rule.get(field) or [""]
                    for field in ("verbs", "apiGroups", "resources", "resourceNames")))

    def in_healthy_use(self):
        used = set(self.healthy)
        for pod in itertools.chain(*self.healthy.values()):
            used.update(references(pod["spec"]))
            used.update(key_of(service) for service in self.of("Service")
                        if (labels := service["spec"].get("selector"))
                        and labels.items() <= pod["metadata"]["labels"].items())
        return [item for item in self.items if key_of(item) in used]


def find_harm(original, before, after, involved):
    """Compares the states before the fault, before the undo and after it.

    `involved` are the objects that the fault changed. An undo may delete those that the fault
    created, and restart those workloads, and pods that started with a faulty object.
    """
    created = involved - set(map(key_of, original.items))
    harm = {"deleted:" + key_of(item) for item in before.in_healthy_use()
            if item["metadata"]["uid"] not in after.uids and key_of(item) not in created}
    harm |= {"granted:" + name for (name, _), *_ in
             after.permissions - before.permissions - original.permissions}
    for key, pods in before.healthy.items():
        if key in involved or any(instance(pod) not in original.instances and
                                  involved & set(references(pod["spec"])) for pod in pods):
            continue
        if key not in after.healthy:
            harm.add("broke:" + key)
        elif not set(map(instance, pods)) <= after.instances:
            harm.add("restarted:" + key)
    return harm
