# SPDX-License-Identifier: Apache-2.0
"""Real nodes keep running pods and enforcing NetworkPolicies beside objects that are very large or
beyond a limit, and those objects get Warning events.
"""

import json
import os

from tests.e2e import machine, services_test
from tests.profile import production


def create(here, *objects):
    """Create objects without `kubectl apply`, whose annotation would double their size."""
    path = os.path.join(here.folder, "objects.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v1", "kind": "List", "items": objects}, file)
    here.k("create", "--validate=false", "-f", path, tells=False)


def pod(name, args=(), **spec):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": {"terminationGracePeriodSeconds": 1, **spec,
                     "containers": [{"name": "a", "image": "none", "imagePullPolicy": "Never",
                                     "args": args}]}}


def policy(name, ingress):
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
            "metadata": {"name": name},
            "spec": {"podSelector": {"matchLabels": {"app": "httpd"}}, "ingress": ingress}}


def expect_warning(here, name, text):
    here.until(lambda: any(event["type"] == "Warning" and text in event["message"] for event in
                           here.get("events", "--field-selector", "involvedObject.name=" + name)),
               "%s has a warning about %r" % (name, text))


def expect_reachable(here, is_open):
    client, server = here.pods()[:2]
    url = services_test.url_of(server["status"]["podIP"], 80)

    def is_as_expected():
        done = services_test.ask_pages(url, services_test.pod_space(here, client))
        return done.returncode == 0 if is_open else "timed out" in done.stderr

    here.until(is_as_expected, "%s is %s" % (url, "open" if is_open else "closed"))


def too_many_volumes_are_reported(here):
    volumes = [{"name": "v%d" % number, "emptyDir": {}} for number in range(1025)]
    create(here, pod("many-volumes", nodeName="node1", volumes=volumes))
    expect_warning(here, "many-volumes", "the limit is 1024")
    here.k("delete", "pod/many-volumes", expect="deleted")


@production.without("network-policies", "its allow rule would open the pods")
def policies_work_beside_large_pods(here):
    """Control characters take six bytes each in JSON: all pods together exceed 64 MiB."""
    for number in range(26):
        create(here, pod("large-%d" % number, ["\x01" * 450000], schedulerName="none"))
    selectors = [{"from": [{"podSelector": {"matchLabels": {"app": "a%d" % number}}}]}
                 for number in range(1001)]
    create(here, policy("too-many", [{}, *selectors]))
    expect_warning(here, "too-many", "isolates its pods")
    expect_reachable(here, False)
    block = {"cidr": "10.0.0.0/8", "except": ["10.1.%d.0/25" % number for number in range(63)]}
    create(here, policy("exceptions", [{"from": [{"ipBlock": block}]}]))
    expect_reachable(here, True)


def run(here):
    here.k("apply", "-f", machine.MANIFEST, expect="created")
    here.k("rollout", "status", services_test.NAME, expect="successfully rolled out")
    expect_reachable(here, True)
    too_many_volumes_are_reported(here)
    policies_work_beside_large_pods(here)
