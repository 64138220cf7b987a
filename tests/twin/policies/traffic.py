# SPDX-License-Identifier: Apache-2.0
"""Pods on two nodes that send to every address all the time, and the check of what arrives."""

import bisect
import copy
import ipaddress
import itertools
import re
import time

from tests.e2e.network import routed_machine
from tests.support.polling import wait_for
from tests.twin.policies import evaluator

NODES = (1, 2)
OUTSIDE = {4: routed_machine.ROUTER, 6: "fd00:30:1::1"}
MARKER = "marker"
PODS = "/api/v1/namespaces/%s/pods"
POLICIES = "/apis/networking.k8s.io/v1/namespaces/%s/networkpolicies"


def now_ms():
    return int(time.monotonic() * 1000)


class Traffic:
    """`state` is what the test has asked for, and `states` what it was after each step."""

    def __init__(self, here, probe, log):
        self.here, self.probe, self.log = here, probe, log
        self.state = evaluator.State({"outside": evaluator.Host(None, {}, OUTSIDE)}, {}, {})
        self.states, self.times = [self.state._replace(policies={})], [now_ms()]
        self.running = {}  # The node of each pod.
        self.born = {"outside": 0}  # The state before each host's first step.
        self.addresses, self.reuses = {}, 0
        self.forced = {node: set() for node in NODES}  # Addresses of others' force-deleted pods.
        self.last_sent, self.verified, self.rest = {}, set(), ""
        self.targets = []
        for node in here.get("nodes"):
            networks = list(map(ipaddress.ip_network, node["spec"]["podCIDRs"]))
            self.families = [network.version for network in networks]
            self.targets += [str(network[place]) for network in networks
                             for place in range(2, networks[0].num_addresses - 1)]
        self.targets += [OUTSIDE[family] for family in self.families]

    # -- Changes ---------------------------------------------------------------------------------

    def ask(self, *request, **options):
        with self.here.connect() as api:
            return api.ask(*request, **options)

    def patch(self, path, field, value):
        self.ask("PATCH", path, [{"op": "add", "path": field, "value": value}],
                 media="application/json-patch+json")

    def path(self, name):
        return "%s/%s" % (PODS % self.state.hosts[name].namespace, name)

    def set_namespace(self, name, labels):
        self.ask("POST", "/api/v1/namespaces", {"metadata": {"name": name}}, codes=[201, 409])
        self.here.until(lambda: self.here.get("serviceaccounts", "-n", name), "it has an account")
        self.patch("/api/v1/namespaces/" + name, "/metadata/labels", labels)
        self.state.namespaces[name] = labels

    def set_policy(self, namespace, name, spec):
        if (namespace, name) in self.state.policies:
            self.patch("%s/%s" % (POLICIES % namespace, name), "/spec", spec)
        else:
            self.ask("POST", POLICIES % namespace, {"metadata": {"name": name}, "spec": spec})
        self.state.policies[namespace, name] = spec

    def set_labels(self, name, labels):
        self.patch(self.path(name), "/metadata/labels", labels)
        self.state.hosts[name] = self.state.hosts[name]._replace(labels=labels)

    def create_pod(self, node, namespace, labels):
        """Every other pod has an init container, which sends too."""
        number = len(self.state.hosts)
        name = "pod%d" % number
        targets = ["::ffff:" + one if "." in one else one for one in self.targets]

        def container(rounds):
            return {"name": "probe%d" % rounds, "image": routed_machine.IMAGE,
                    "command": ["/probe", name, "/log", str(rounds), *targets],
                    "securityContext": {"capabilities": {"add": ["NET_ADMIN"]}},
                    "volumeMounts": [{"name": one, "mountPath": "/" + one}
                                     for one in ("probe", "log")]}

        ports = [{"name": kind, "protocol": protocol, "containerPort": port}
                 for kind, (protocol, port) in evaluator.PORTS.items()]
        self.ask("POST", PODS % namespace, {"metadata": {"name": name, "labels": labels}, "spec": {
            "nodeName": "node%d" % node, "terminationGracePeriodSeconds": 1,
            "automountServiceAccountToken": False, "initContainers": [container(3)][:number % 2],
            "containers": [{**container(0), "ports": ports}],
            "volumes": [{"name": "probe", "hostPath": {"path": self.probe}},
                        {"name": "log", "hostPath": {"path": self.log.name}}]}})
        self.running[name], self.born[name] = node, len(self.states) - 1
        for state in (self.state, *self.states):
            state.hosts[name] = evaluator.Host(namespace, labels, {})
        return name

    def delete_pod(self, name, is_forced):
        """A force-deleted pod keeps running for a moment, and can get new flows after other nodes
        have deleted its old ones. A mark identifies the old ones."""
        address = self.addresses.get(name)
        for node in set(NODES) - {self.running[name]}:
            self.forced[node].discard(address)
            if is_forced:
                self.forced[node].add(address)
                for end in "-s", "-d":  # The command fails if there is no such flow.
                    self.here.on(node, "conntrack -U -p udp %s %s --mark 1/1" % (end, address),
                                 check=False)
        self.ask("DELETE", self.path(name) + ("?gracePeriodSeconds=0" if is_forced else ""))
        del self.running[name]

    # -- Checks ----------------------------------------------------------------------------------

    def read_log(self):
        """Fail if a flow has arrived that was denied both before and after its step."""
        *lines, self.rest = (self.rest + self.log.read()).split("\n")
        for sender, kind, family, sent, receiver, received in map(str.split, lines):
            flow = (sender, kind, int(family), receiver)
            self.last_sent[flow] = int(sent)
            first = bisect.bisect_left(self.times, int(sent)) - 1
            last = bisect.bisect_right(self.times, int(received))
            if kind == "echo":  # It stays open if it has ever been allowed between these two.
                first = min(first, max(self.born[sender], self.born[receiver]))
            if (flow, first, last) in self.verified:
                continue
            if not evaluator.may_pass([*self.states, self.state][first:last + 1], flow):
                raise SystemExit("%s passed %d ms into the step, after %d ms in transit, but is "
                                 "denied:\n%s\nnodes: %s\naddresses: %s" % (
                                     flow, int(received) - self.times[-1],
                                     int(received) - int(sent), self.state, self.running,
                                     self.addresses))
            self.verified.add((flow, first, last))

    def until(self, condition, what):
        wait_for(what, lambda: self.read_log() or condition(), retry_on=())

    def has_started(self, name):
        status = self.ask("GET", self.path(name))["status"]
        if status["phase"] != "Running":
            return False
        self.reuses += name not in self.addresses and status["podIP"] in self.addresses.values()
        self.addresses[name] = status["podIP"]
        return True

    def has_marker(self, node, port):
        text = self.here.on(node, "nft list ruleset", check=False)
        names = re.findall(r"@(peers-\w+) tcp dport %d " % port, text)
        return len(names) == len(self.families) == len(
            re.findall(r"set %s \{[^}]*elements = \{[^}]*,[^}]*\}" % names[0], text))

    def await_nodes(self):
        """Change a policy, a namespace and two pods last. A node that shows all these changes has
        also processed the earlier ones of each watch."""
        port = 10000 + len(self.states)
        labels = {"step": str(port)}
        self.set_namespace(MARKER, labels)
        for name in self.running:
            if self.state.hosts[name].namespace == MARKER:
                self.set_labels(name, labels)
        self.set_policy(MARKER, MARKER, {"podSelector": {}, "policyTypes": ["Ingress"], "ingress": [
            {"from": [{key: {"matchLabels": labels}
                       for key in ("podSelector", "namespaceSelector")}],
             "ports": [{"protocol": "TCP", "port": port}]}]})
        for node in NODES:
            self.until(lambda node=node: self.has_marker(node, port), "the node has the marker")

    def await_cleanup(self):
        freed = set(self.addresses.values()) - {self.addresses[name] for name in self.running}

        def is_stale(node, line):
            is_marked = re.search(r"mark=\d*[13579]\b", line)
            return (freed if is_marked else freed - self.forced[node]) & set(
                re.findall(r"src=(\S+)", line))

        def is_clean(node):
            flows = self.here.on(node, "conntrack -L -p udp 2>/dev/null").splitlines()
            return not any(is_stale(node, line) for line in flows if "UNREPLIED" not in line)

        for node in NODES:
            self.until(lambda node=node: is_clean(node), "no flow of a freed address is left")

    def settle(self):
        """End a step: every allowed flow must arrive. Returns the numbers allowed and denied."""
        for name in self.running:
            self.until(lambda name=name: self.has_started(name), name + " runs")
        self.await_nodes()
        self.await_cleanup()
        flows = list(itertools.product(self.running, evaluator.PORTS, self.families,
                                       [*self.running, "outside"]))
        allowed = [flow for flow in flows if evaluator.may_pass([self.state], flow)]
        self.states.append(copy.deepcopy(self.state))
        self.times.append(now_ms())
        for flow in allowed:
            self.until(lambda flow=flow: self.last_sent.get(flow, 0) > self.times[-1],
                       "%s arrives" % (flow,))
        return len(allowed), len(flows) - len(allowed)
