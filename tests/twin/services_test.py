#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The same Services behind the agent's proxy and then behind kube-proxy, on the same node.

Pods, the node and an outside client connect to every address of each Service in both IP families.
The test compares which endpoints answer, whether they see the client's address, and health ports.
"""

import argparse
import collections
import itertools
import json
import random

from tests.e2e.network import routed_machine
from tests.support.polling import wait_for
from tests.twin.services import lab, probes

PORT, TARGET_PORT = 90, 91
FAMILIES = ("IPv4", "IPv6")
# A front end has at most two endpoints, so one is missed in less than one of 10^8 cases.
ROUNDS, FAILED_ROUNDS = 28, 3
CLIENTS = ("client1", "pod1", "node1", "outside")

TERMINATING = {"conditions": {"ready": False, "serving": True, "terminating": True}}
UNREADY = {"conditions": {"ready": False, "serving": False}}
NEAR, FAR = ({"hints": {"forZones": [{"name": zone}]}} for zone in ("near", "far"))
HERE, THERE = ({"hints": {"forNodes": [{"name": node}]}} for node in ("node1", "node2"))
# The digit in an endpoint's name is its node.
ENDPOINTS = {
    "both": {"pod1": {}, "pod2": {}},
    "remote": {"pod2": {}},
    "none": {},
    "unready": {"pod1": UNREADY, "pod2": UNREADY},
    "draining": {"pod1": TERMINATING, "pod2": {}},
    "terminating": {"pod1": TERMINATING | NEAR, "pod2": TERMINATING | FAR},
    "hosts": {"node1": {}, "node2": {}},
    "zones": {"pod1": NEAR, "pod2": FAR},
    "somezones": {"pod1": NEAR, "pod2": {}},
    "nodehints": {"pod1": THERE, "pod2": HERE},
}
POLICIES = {
    "cluster": {},
    "etplocal": {"externalTrafficPolicy": "Local"},
    "itplocal": {"internalTrafficPolicy": "Local"},
}
STICKY = {"sticky": {"sessionAffinity": "ClientIP"}}
RANGES = {
    "open": [],
    "outside": [routed_machine.ROUTER + "/32", "fd00:30:1::1/128"],
    "pods": ["10.244.0.0/16", "fd00:10:244::/48"],
    "ipv4": [routed_machine.ROUTER + "/32"],
}
ALWAYS = [("sticky", "both", "open"), ("cluster", "terminating", "open"),
          ("etplocal", "both", "outside"), ("etplocal", "remote", "pods")]


class Scenario:
    def __init__(self, cluster):
        self.cluster, self.client, self.prober = cluster, cluster.connect(), probes.Prober()
        self.targets, self.health_ports = {}, {"node": 10256}
        self.networks = {"outside": probes.Network()}
        self.addresses = {"outside": [routed_machine.ROUTER, "fd00:30:1::1"]}
        self.client.ask("PATCH", "/api/v1/nodes/node1",
                        {"metadata": {"labels": {"topology.kubernetes.io/zone": "near"}}})
        for name in ("client1", "pod1", "pod2"):
            cluster.start_pod(name, int(name[-1]))
        for name, pod in cluster.await_pods().items():
            self.networks[name] = cluster.pod_network(pod)
            self.addresses[name] = [one["ip"] for one in pod["status"]["podIPs"]]
        for number in (1, 2):
            self.networks[f"node{number}"] = cluster.node_network(number)
            self.addresses[f"node{number}"] = [routed_machine.address_of(number),
                                               f"fd00:30:{number}::1{number}"]
        for name, network in self.networks.items():
            for address in self.addresses[name]:
                self.prober.serve(network, name, address, TARGET_PORT)
        for prefix in ("192.0.2.0/24", "198.51.100.0/24", "2001:db8::/32",
                       *routed_machine.RANGES.split(",")):
            routed_machine.run(
                "ip route add %s via %s" % (prefix, self.addresses["node1"][":" in prefix]))
        # Rejections are ICMP errors, which are otherwise rate limited.
        cluster.on(1, "cd /proc/sys/net; echo 0 >ipv4/icmp_ratemask; echo >ipv6/icmp/ratemask")

    def add(self, number, protocol, policy, endpoints, ranges):
        name = f"{policy}-{endpoints}-{ranges}-{protocol.lower()}{number}"
        external = [f"192.0.2.{number}", f"2001:db8::{number}"]
        balancer = [f"198.51.100.{number}", f"2001:db8:1::{number}"]
        spec = lab.add_service(
            self.client, name, type="LoadBalancer", loadBalancerClass="test.example/other",
            ipFamilyPolicy="RequireDualStack", externalIPs=external,
            loadBalancerSourceRanges=RANGES[ranges], ports=[{"port": PORT, "protocol": protocol}],
            **(POLICIES | STICKY)[policy])["spec"]
        self.client.ask("PATCH", f"{lab.SERVICES}/{name}/status", {
            "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in balancer]}}})
        if "healthCheckNodePort" in spec:
            self.health_ports[name] = spec["healthCheckNodePort"]
        for index, family in enumerate(FAMILIES):
            lab.add_slice(
                self.client, name, family, [{"port": TARGET_PORT, "protocol": protocol}],
                [{"addresses": [self.addresses[end][index]], "nodeName": "node" + end[-1], **more}
                 for end, more in ENDPOINTS[endpoints].items()])
            fronts = {"clusterIP": (spec["clusterIPs"][index], PORT),
                      "unusedPort": (spec["clusterIPs"][index], PORT - 1),
                      "externalIP": (external[index], PORT), "balancer": (balancer[index], PORT),
                      "nodePort": (self.addresses["node1"][index], spec["ports"][0]["nodePort"])}
            for client, front in itertools.product(CLIENTS, fronts):
                self.targets[name, family, client, front] = (
                    self.networks[client], *fronts[front], protocol)
        return name

    def await_service(self, name):
        """Once the last Service works, the proxy has seen all earlier objects."""
        targets = [target for case, target in self.targets.items()
                   if case[0] == name and case[3] != "unusedPort"]
        wait_for("the last Service answers",
                 lambda: all(" " in one for one in self.prober.probe(targets * 4)), retry_on=())
        # The early attempts were not translated, nor would a later one from the same port be.
        for family in FAMILIES:  # The command fails if there is no such entry.
            self.cluster.on(1, f"conntrack -D -f {family.lower()} -p tcp --state SYN_SENT",
                            check=False)

    def connections(self):
        answers, cases = collections.defaultdict(set), list(self.targets)
        for turn in range(ROUNDS):
            if turn == FAILED_ROUNDS:
                cases = [case for case in cases if answers[case] - {probes.SILENT, probes.REFUSED}]
            for case, answer in zip(cases, self.prober.probe([self.targets[c] for c in cases])):
                answers[case].add(answer)
        facts = collections.defaultdict(set)
        for case, found in answers.items():
            for answer in found - {probes.SILENT} or found:
                endpoint, _, source = answer.partition(" ")
                if source and case[0].startswith("sticky"):
                    facts[" ".join(case[:3]) + " count"].add(endpoint)
                    endpoint, source = "answered", ""
                facts[" ".join(case)].add(endpoint)
                if source:
                    facts[" ".join(case) + " source at " + endpoint].add(
                        "kept" if source in self.addresses[case[2]] else "masqueraded")
        return {case: len(found) if case.endswith("count") else " ".join(sorted(found))
                for case, found in facts.items()}

    def health(self, address, port):
        try:
            response, body = self.networks["outside"].get(address, port, "/healthz")
        except ConnectionRefusedError:
            return probes.REFUSED
        return (response.status, json.loads(body).get("localEndpoints"),
                response.getheader("X-Load-Balancing-Endpoint-Weight"))

    def observe(self, last, read_metrics):
        self.await_service(last)
        facts = self.connections()
        for family, address in zip(FAMILIES, self.addresses["node1"]):
            for name, port in self.health_ports.items():
                facts[f"{name} {family} health"] = self.health(address, port)
            for name in ("duration_seconds_count", "last_timestamp_seconds",
                         "nftables_sync_failures_total"):
                facts[f"{name} {family} > 0"] = lab.total(
                    read_metrics(), "kubeproxy_sync_proxy_rules_" + name, family) > 0
        return facts


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--services", type=int, default=10, help="120 covers every combination")
    options = parser.parse_args()
    dice = random.Random(options.seed)
    chosen = dice.sample(list(itertools.product(POLICIES, ENDPOINTS, RANGES)), options.services)
    with lab.running(options.reckon, 2, "kube-proxy") as cluster:
        print("seed", options.seed)
        scenario = Scenario(cluster)
        for number, features in enumerate(ALWAYS + chosen, 2):
            scenario.add(number, dice.choice(list(probes.KINDS)), *features)
        last = scenario.add(1, "TCP", "cluster", "both", "open")
        ours = scenario.observe(last, lambda: cluster.agent_metrics(1))
        # Administrators save their firewall in this way.
        for family in ("ip", "ip6"):
            cluster.on(1, f"nft list table {family} reckon-services | unshare --net nft --file -")
        cluster.disable_proxy(1)
        cluster.on(1, "conntrack --flush 2>&1")
        cluster.start_kube_proxy(1)
        theirs = scenario.observe(
            last, lambda: scenario.networks["node1"].get("127.0.0.1", 10249, "/metrics")[1])
    lab.compare(theirs, ours)


if __name__ == "__main__":
    main()
