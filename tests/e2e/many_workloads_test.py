# SPDX-License-Identifier: Apache-2.0
"""Many Deployments need a pod at the same moment, as after the loss of a node. All of them compete
for the quotas of the production profile, which have room for them.
"""

from tests.e2e import services_test
from tests.profile import production

DEPLOYMENTS = 60


def deployment(name):
    """Its pod is never scheduled, but counts against the quotas."""
    labels = {"app": name}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {
            "schedulerName": "nobody", "containers": [{"name": "main", "image": "none"}]}}}}


def await_pods(here, former):
    """Return the UIDs of the pods, once each Deployment has one that is not in `former`."""
    def count_new():
        return len({pod["metadata"]["labels"]["app"] for pod in here.get("pods")
                    if pod["metadata"]["uid"] not in former})

    here.until(lambda: count_new() == DEPLOYMENTS, "every Deployment has a new pod")
    pods = here.get("pods")
    used = here.get("quota", "production")["status"]["used"]
    assert len(pods) == int(used["pods"]) == DEPLOYMENTS, (len(pods), used)
    assert all(production.ANNOTATION in pod["metadata"]["annotations"] for pod in pods)
    return {pod["metadata"]["uid"] for pod in pods}


def run(here):
    services_test.apply(here, *(deployment("app-%d" % number) for number in range(DEPLOYMENTS)))
    first = await_pods(here, set())
    here.k("delete", "--raw", "/api/v1/namespaces/default/pods", tells=False)
    await_pods(here, first)
