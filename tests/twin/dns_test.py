#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The same queries to the agent's DNS server and to CoreDNS, with the same API and upstream.

Compares response codes, records, the limit of TTLs, which address comes first, and metrics.
"""

import argparse
import collections
import itertools
import random

import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import dns.reversename

from tests.e2e import machine
from tests.e2e.network import routed_machine
from tests.support.polling import wait_for
from tests.twin.services import lab, upstream

ZONE = ".default.svc.cluster.local"
PORTS = [{"name": "web", "port": 80}, {"name": "log", "port": 514, "protocol": "UDP"}]
OUTSIDE = [label + ".up.test" for label in
           ("www", "alias", "missing", "servfail", "refused", "many20", "many200", "_a+b")]
SAMPLES = 500  # Half of a fair share of a fifth is then 5.6 standard deviations.


class Scenario:
    def __init__(self, client, dice):
        self.client, self.dice = client, dice
        self.hosts = itertools.count(1)
        self.names = OUTSIDE + [prefix + "cluster.local" for prefix in (
            "", "svc.", "default.svc.", "missing.svc.", "missing.default.svc.",
            "10-1-2-3.default.pod.", "fd00--1.default.pod.", "10-1-2-3.missing.pod.",
            "Kubernetes.DEFAULT.svc.")]
        self.queries = [("www.up.test", kind) for kind in upstream.RECORDS]
        self.queries += [("dns-version.cluster.local", "TXT"), ("cluster.local", "NS")]

    def add_service(self, name, **spec):
        self.names += [prefix + name + ZONE
                       for prefix in ("", "_web._tcp.", "_log._udp.", "_web._udp.", "missing.")]
        for address in lab.add_service(self.client, name, **spec)["spec"].get("clusterIPs", []):
            if address != "None":
                self.add_reverse(address)

    def add_reverse(self, address):
        self.queries.append((str(dns.reversename.from_address(address)), "PTR"))

    def endpoint(self, service, family):
        host = next(self.hosts)
        address = f"10.9.{host // 250}.{host % 250}" if family == "IPv4" else f"fd09::{host:x}"
        hostname = self.dice.choice([None, "a", "b"])
        label = hostname or address.replace(".", "-").replace(":", "-")
        self.names.append(f"{label}.{service}{ZONE}")
        self.add_reverse(address)
        return {"addresses": [address], "hostname": hostname,
                "conditions": {"ready": self.dice.choice([True, True, False, None])}}

    def add_random(self, number):
        kind = self.dice.choice(["headless", "headless", "plain"])
        name = f"{kind}{number}"
        families = self.dice.sample(["IPv4", "IPv6"], self.dice.randint(1, 2))
        ports = self.dice.choice([PORTS, PORTS[:1], [{"port": 80}]])
        self.add_service(name, ports=ports, ipFamilies=families,
                         ipFamilyPolicy=["SingleStack", "RequireDualStack"][len(families) - 1],
                         clusterIP="None" if kind == "headless" else None)
        for family in families:
            lab.add_slice(self.client, name, family,
                          [port | {"port": port["port"] + 8000} for port in ports],
                          [self.endpoint(name, family) for _ in range(self.dice.randint(0, 4))])

    def add_fixed(self):
        for name, target in (("outside", "www.up.test"), ("chain", "alias.up.test"),
                             ("dangling", "missing.up.test"), ("inside", "kubernetes" + ZONE)):
            lab.add_service(self.client, name, type="ExternalName", externalName=target)
            self.queries += [(name + ZONE, kind) for kind in ("A", "AAAA", "CNAME")]
        for name, kind, addresses in (("fqdn", "FQDN", ["www.up.test"]),
                                      ("large", "IPv4", [f"10.8.0.{n}" for n in range(1, 101)]),
                                      ("five", "IPv4", [f"10.8.1.{n}" for n in range(1, 6)])):
            self.add_service(name, clusterIP="None", ports=PORTS)
            lab.add_slice(self.client, name, kind, PORTS,
                          [{"addresses": [address]} for address in addresses])


def ask(server, name, kind, transport="udp"):
    send = dns.query.tcp if transport == "tcp" else dns.query.udp
    query = dns.message.make_query(name, kind, **{"payload": 1232} if transport == "edns" else {})
    return send(query, server[0], machine.TIMEOUT_S, server[1], one_rr_per_rrset=True)


def describe(response):
    """Without the weights of SRV records, which are equal within an answer."""
    if response.flags & dns.flags.TC:
        return "truncated"
    records = sorted(
        f"{one.name} {dns.rdatatype.to_text(one.rdtype)} " +
        (f"{one[0].port} {one[0].target}" if one.rdtype == dns.rdatatype.SRV else str(one[0]))
        for one in response.answer)
    words = [dns.rcode.to_text(response.rcode()), *records]
    if not records and any(one.rdtype == dns.rdatatype.SOA for one in response.authority):
        words.append("SOA")
    if any(one.ttl > 30 for one in response.answer + response.authority):
        words.append("long TTL")
    return ", ".join(words).lower().replace(ZONE + ".", "")


def count_favoured(server, name):
    """How many addresses come first in at least a tenth of the answers. Asks as libc does."""
    firsts = collections.Counter()
    for _ in range(SAMPLES):
        firsts[next(str(one[0]) for one in ask(server, name, "A").answer
                    if one.rdtype == dns.rdatatype.A)] += 1
        ask(server, name, "AAAA")
    return sum(count >= SAMPLES / 10 for count in firsts.values())


def observe(server, queries, read_metrics):
    wait_for("the last Service resolves", lambda: ask(server, "five" + ZONE, "A").answer,
             retry_on=())
    facts = {" ".join(query).replace(ZONE, ""): describe(ask(server, *query)) for query in queries}
    for name in ("five" + ZONE, "alias.up.test"):
        facts[name + " first addresses"] = count_favoured(server, name)
    # The agent's metrics lag. The first increase may be a report that was already on its way.
    for _ in range(2):
        before = lab.total(read_metrics(), "coredns_dns_requests_total")
        ask(server, "five" + ZONE, "A")
        wait_for("a further query is counted", lambda: lab.total(
            read_metrics(), "coredns_dns_requests_total") > before, retry_on=())
    metrics = read_metrics()
    for name, label in (("dns_requests_total", 'proto="tcp"'),
                        ("dns_responses_total", 'rcode="SERVFAIL"'),
                        ("dns_responses_total", 'rcode="FORMERR"'),
                        ("dns_request_duration_seconds_bucket", 'le="+Inf"'),
                        ("cache_hits_total", ""), ("cache_misses_total", ""),
                        ("forward_responses_total", 'rcode="REFUSED"'),
                        ("forward_request_duration_seconds_count",
                         'to="%s:53"' % routed_machine.ROUTER),
                        ("forward_max_concurrent_rejects_total", "")):
        facts[f"{name} {label} > 0"] = lab.total(metrics, "coredns_" + name, label) > 0
    return facts


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--services", type=int, default=20)
    options = parser.parse_args()
    dice = random.Random(options.seed)
    with lab.running(options.reckon, 1, "coredns") as cluster:
        print("seed", options.seed)
        upstream.start(routed_machine.ROUTER)
        routed_machine.run("ip route add %s via %s" % (lab.BUILT_IN_DNS[0], lab.COREDNS[0]))
        scenario = Scenario(cluster.connect(), dice)
        for number in range(options.services):
            scenario.add_random(number)
        scenario.add_fixed()
        cluster.start_coredns()
        # Each is asked once, so that no answer depends on CoreDNS's cache.
        queries = [(*query, dice.choice(["udp", "edns", "tcp"])) for query in dict.fromkeys(
            [*scenario.queries, *itertools.product(scenario.names, ("A", "AAAA", "SRV"))])]
        ours = observe(lab.BUILT_IN_DNS, queries, lambda: cluster.agent_metrics(1))
        theirs = observe(lab.COREDNS, queries, lambda: cluster.node_network(1).get(
            *lab.COREDNS_METRICS, "/metrics")[1])
    lab.compare(theirs, ours)


if __name__ == "__main__":
    main()
