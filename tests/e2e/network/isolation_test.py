# SPDX-License-Identifier: Apache-2.0
"""On every node, a pod under the profile's default-deny policy admits only the pods that its own
policy selects. As in Kubernetes, a hostNetwork pod with the right label does not admit its node.
"""

import itertools
import os
import signal

from tests.e2e import machine, services_test
from tests.e2e.host import workload
from tests.profile import production

NODES = (1, 2)
FRIEND = {"role": "friend"}
POLICY = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
          "metadata": {"name": "web"},
          "spec": {"podSelector": {"matchLabels": {"role": "web"}},
                   "ingress": [{"from": [{"podSelector": {"matchLabels": FRIEND}}]}]}}


def start_pods(here, labels_by_name, command="exec /start", **spec):
    """Start a pod NAME-1 on node1 and NAME-2 on node2 for each name."""
    pods = []
    for (name, labels), node in itertools.product(labels_by_name.items(), NODES):
        pods.append(workload.pod(
            "%s-%d" % (name, node), command, {"image": machine.image()[0] + ":1"},
            nodeName="node%d" % node, terminationGracePeriodSeconds=1, **spec))
        pods[-1]["metadata"]["labels"] = labels
    services_test.apply(here, *pods)
    here.k("wait", "--for=condition=Ready", "pods", "--all", machine.WAIT)


@production.without("pod-security", "the baseline standard forbids hostNetwork")
def start_host_pods(here):
    start_pods(here, {"host": FRIEND}, "trap exit TERM; sleep 86400 & wait", hostNetwork=True)


def expect_isolation(here):
    pods = {pod["metadata"]["name"]: pod for pod in here.get("pods")}

    def space(name):
        if name.startswith("host"):
            return services_test.node_space(here, int(name[-1]))
        return services_test.pod_space(here, pods[name])

    def urls(name):
        return [services_test.url_of(one["ip"]) for one in pods[name]["status"]["podIPs"]]

    def await_open(client, server):
        for url in urls(server):
            here.until(lambda: services_test.ask_pages(url, space(client)).returncode == 0,
                       "%s reaches %s at %s" % (client, server, url))

    def is_closed(client, server):
        return all("timed out" in services_test.ask_pages(url, space(client), timeout_s=1).stderr
                   for url in urls(server))

    for own, other in itertools.permutations(NODES):
        web, stranger = "web-%d" % own, "stranger-%d" % other
        await_open(stranger, "friend-%d" % own)
        here.until(lambda: is_closed(stranger, web), "%s is closed to %s" % (web, stranger))
    for own, other in itertools.permutations(NODES):
        web = "web-%d" % own
        for node in NODES:
            await_open("friend-%d" % node, web)
        # The node has seen the friends, and so the hostNetwork pods, which are older.
        if not is_closed("host-%d" % other, web):
            raise SystemExit("a hostNetwork pod has opened %s to node%d" % (web, other))


def run(here):
    services_test.apply(here, POLICY)
    start_host_pods(here)
    start_pods(here, {"web": {"role": "web", production.ISOLATED: "yes"}})
    start_pods(here, {"friend": FRIEND, "stranger": {}})
    expect_isolation(here)
    here.k("label", "pods", "--all", "team=shop")
    for node in NODES:
        agent = here.agent(node)
        os.kill(agent, signal.SIGKILL)
        here.await_new_agent(node, agent)
    expect_isolation(here)
