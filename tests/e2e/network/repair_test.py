#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Under traffic, other programs destroy a node's links, routes, rules and sysctls at random. Each
time the kernel returns to what the API says, and no connection gets past a NetworkPolicy.

    repair_test.py RECKON [ROUNDS]

ROUNDS is 200 by default. RECKON_SEED repeats a run. Exits 77 (ctest: skipped) if a prerequisite is
missing.
"""

import difflib
import os
import random
import re
import select
import statistics
import subprocess
import sys
import tempfile
import time

from tests.e2e import machine, services_test
from tests.e2e.network import routed_machine
from tests.support import seeds

SYSCTLS = ["ipv4/ip_forward", "ipv4/conf/all/route_localnet", "ipv6/conf/all/forwarding"]
BRIDGE_FILTER = "/proc/sys/net/bridge/bridge-nf-call-iptables"

STATE = """
ip -o link; ip -o address show scope global; ip route; ip -6 route; ip neighbor show nud permanent
bridge fdb show dev reckon-vxlan; bridge -d -o link
for port in $(ip -br link | grep -o '^rk[0-9a-f]*'); do tc filter show dev $port ingress; done
for family in ip ip6; do for table in reckon reckon-services reckon-guard; do
  nft --stateless list table $family $table
done; done
cd /proc/sys/net; grep '' """ + " ".join(SYSCTLS)

# Output that may differ after a correct repair: indices, random Ethernet addresses, timers, IPv6
# metrics, and the route to Services that a node adds while it has no default route.
NOISE = [r"^(10\.96\.|fd00:10:96:).* dev reckon0.*", r"^\d+: ", r"@[\w-]+(?=: )",
         r"link/ether (?!0a:5[89])\S+", r"link-netns\w* \S+", r"state \w+",
         r"\s+elements = \{[^}]*(expires|timeout)[^}]*\}",
         r"^(fe80|default|multicast|anycast).*",
         r"proto \w+", r"metric \d+", r"scope link", r"src \S+",
         r"qlen \d+", r"(?<=\. )(tcp|th)(?= dport)"]

# Until its input ends, start connections at an interval. Print when each successful one started,
# and to which address.
CONNECT = """
import collections, select, socket, sys, time
pending, successes = collections.deque(), []
while not select.select([sys.stdin], [], [], float(sys.argv[1]))[0]:
    for address in sys.argv[2:]:
        one = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
        one.setblocking(False)
        one.connect_ex((address, 80))
        pending.append((time.monotonic(), address, one))
    while pending[0][0] < time.monotonic() - 0.05:
        began, address, one = pending.popleft()
        if one.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] in (1, 8):  # open or half open
            successes.append("%f %s" % (began, address))
        one.close()
        if not pending:
            break
print(*successes, sep="\\n", end="")
"""


def state(here):
    text = here.on(1, "set +e\n" + STATE, check=False)
    for noise in NOISE:
        text = re.sub(noise, "", text, flags=re.MULTILINE)
    # Sets and chains are listed in the order of their creation.
    return sorted(" ".join(line.split()) for line in re.split(r"[\n,{}]", text) if line.strip())


def damages(here, ports):
    """Commands for node 1, which reaches node 2 through the tunnel and node 3 directly."""
    cidrs = [cidr for node in here.get("nodes") for cidr in node["spec"]["podCIDRs"]]
    found = ["ip route delete " + cidr for cidr in cidrs]
    found += ["ip route replace %s via 172.30.1.1" % cidr for cidr in cidrs[2::2]]
    found += ["ip route add 10.244.200.0/24 via 172.30.1.1", "ip route flush proto static",
              "ip link set eth0 down; ip link set eth0 up; ip route add default via 172.30.1.1;"
              "ip route add default via fd00:30:1::1",
              "ip neighbor flush dev reckon-vxlan nud permanent",
              "bridge fdb delete 0a:59:ac:1e:02:0c dev reckon-vxlan",
              "ip link set reckon-vxlan mtu 1300", "ip link set reckon0 mtu 1300",
              "ip link set reckon0 address 02:00:00:00:00:07"]
    for link in ("reckon0", "reckon-vxlan", "reckon-dns"):
        found += ["ip link delete " + link, "ip link set %s down" % link,
                  "ip address flush dev %s scope global" % link]
    for port in ports:
        found += ["ip link delete " + port, "ip link set %s down" % port,
                  "ip link set %s nomaster" % port, "bridge link set dev %s hairpin off" % port,
                  "tc qdisc delete dev %s clsact" % port]
    found += ["nft flush ruleset"] * 4
    for family in ("ip", "ip6"):
        for table in ("reckon", "reckon-services"):
            found += ["nft %s table %s %s" % (verb, family, table) for verb in ("delete", "flush")]
        found += ["nft flush chain %s reckon leaving" % family,
                  "nft flush chain %s reckon host_ports" % family,
                  "nft flush chain %s reckon-services passing" % family,
                  "nft flush map %s reckon-services services" % family,
                  "! nft delete table %s reckon-guard 2>/dev/null" % family]
    return found + ["echo 0 > /proc/sys/net/" + name for name in SYSCTLS]


def expect_traffic(here, pods):
    """Every kind of path through node 1."""
    client = services_test.pod_space(here, pods["client"])
    urls = [(client, services_test.url_of(one["ip"]))
            for name in ("web1", "web2", "web3") for one in pods[name]["status"]["podIPs"]]
    urls += [(client, services_test.url_of(address))
             for address in here.get("service", "web")["spec"]["clusterIPs"]]
    urls += [([], services_test.url_of(routed_machine.address_of(1), port))
             for port in (8080, 30701)]
    urls += [(client, "http://%s:5000/v2/" % routed_machine.ROUTER)]
    for space, url in urls:
        here.until(lambda space=space, url=url: services_test.ask_pages(url, space).returncode == 0,
                   url + " responds")
    here.k("exec", "client", "--", "/bin/busybox", "nslookup", "web.default.svc.cluster.local",
           expect="10.96.77.1", tells=False)


def start_workload(here):
    here.start_pod("web1", 1, ports=[{"containerPort": 80, "hostPort": 8080}])
    for number in (2, 3):
        here.start_pod("web%d" % number, number)
    for name, number in (("client", 1), ("closed", 1), ("remote", 2)):
        here.start_pod(name, number, {"app": name})
    here.apply(services_test.service("web", 80, 1, type="NodePort", selector={"app": "web"}),
               {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
                "metadata": {"name": "closed"},
                "spec": {"podSelector": {"matchLabels": {"app": "closed"}}}})
    pods = here.await_pods()
    services_test.expect_equal(here)
    for one in pods["closed"]["status"]["podIPs"]:
        here.until(lambda one=one: one["ip"] + " :" in here.on(1, "nft list ruleset"),
                   "the policy is in force")
    expect_traffic(here, pods)
    return pods


def connect(here, pod, pause, addresses):
    return subprocess.Popen([*services_test.pod_space(here, pod), sys.executable, "-c", CONNECT,
                             str(pause), *addresses], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            text=True)


def successes(process):
    lines = process.communicate("end", timeout=machine.TIMEOUT_S)[0].splitlines()
    return [(float(began), address) for began, address in map(str.split, lines)]


def damage(here, command, right):
    """Run a destructive command on node 1. Return the seconds until the agent has repaired it."""
    here.on(1, command)
    began, now = time.monotonic(), []

    def is_right():
        now[:] = state(here)
        return now == right

    try:
        here.until(is_right, "the node is repaired after: " + command)
    finally:
        print("\n".join(difflib.unified_diff(right, now, n=0)), end="")
    return time.monotonic() - began


def survives_damage(here, pods, rounds):
    seed = seeds.choose()
    commands = damages(here, re.findall(r"^rk\w+", here.on(1, "ip -br link"), re.MULTILINE))
    commands = (commands * (rounds // len(commands) + 1))[:rounds]
    random.Random(seed).shuffle(commands)
    closed = [one["ip"] for one in pods["closed"]["status"]["podIPs"]]
    intruders = {name: connect(here, pods[name], 0.002, closed) for name in ("client", "remote")}
    load = connect(here, pods["client"], 0.05, here.get("service", "web")["spec"]["clusterIPs"])
    right = state(here)
    done = [(time.monotonic(), command, damage(here, command, right)) for command in commands]
    seconds = sorted((took, command) for _, command, took in done)
    print("%d repairs; including the check, the median took %.2f s and the slowest %.2f s (%s)" % (
        rounds, statistics.median(one for one, _ in seconds), *seconds[-1]), flush=True)
    lapses = ["from %s to %s, %.3f s after: %s" % (name, address, began - at, command)
              for name, one in intruders.items() for began, address in successes(one)
              for at, command, _ in [max([done[0], *(step for step in done if step[0] <= began)])]]
    if not successes(load):
        raise SystemExit("no connection has reached the Service")
    if lapses:
        raise SystemExit("connections past the policy:\n" + "\n".join(lapses))
    services_test.expect_equal(here)
    expect_traffic(here, pods)


def attaches_links_while_down(here):
    """A port is not isolated at the moment it is attached, so it must not carry packets then."""
    port = re.search(r"^rk\w+", here.on(1, "ip -br link"), re.MULTILINE)[0]
    right = state(here)
    with subprocess.Popen(["nsenter", "--net", "--target", str(here.hosts[1].pid), "ip", "-o",
                           "monitor", "link", "dev", port], stdout=subprocess.PIPE,
                          text=True) as monitor:
        def is_listening():
            here.on(1, "ip link set %s alias %d" % (port, time.monotonic_ns()))
            return select.select([monitor.stdout], [], [], 0.1)[0]

        try:
            here.until(is_listening, "ip monitor listens")
            here.on(1, "ip link set %s alias ''" % port)
            damage(here, "ip link set %s nomaster" % port, right)
        finally:
            monitor.kill()
        events = [line for line in monitor.stdout if not line.startswith("Deleted")]
    detached = next(place for place, line in enumerate(events) if " master " not in line)
    attached = next(line for line in events[detached:] if " master " in line)
    if re.search(r"[<,]UP[,>]", attached):
        raise SystemExit("the link was attached while it was up: " + attached)


def follows_bridge_filtering(here, pods):
    """Traffic flows with bridge filtering on or off. Installing Docker turns it on."""
    for value in (1, 0) if os.path.exists(BRIDGE_FILTER) else ():
        here.on(1, "echo %d > %s" % (value, BRIDGE_FILTER))
        expect_traffic(here, pods)


def leaves_other_translations(here):
    """Another program forwards a port of the node, as Docker does. Its target sees the client."""
    here.on(1, "nft 'table ip other { chain arriving { type nat hook prerouting priority -100;"
               " tcp dport 7000 dnat to %s:5000; }; }'" % routed_machine.address_of(3))
    subprocess.run(["busybox", "nc", "-w", "1", routed_machine.address_of(1), "7000"], check=False,
                   stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    flows = here.on(1, "conntrack -L -p tcp --dport 7000 2>/dev/null")
    if "src=%s dst=%s " % (routed_machine.address_of(3), routed_machine.ROUTER) not in flows:
        raise SystemExit("another program's connection was masqueraded:\n" + flows)


def main():
    machine.enter()
    if not machine.kubectls():
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-repair-") as folder, \
            routed_machine.RoutedMachine(sys.argv[1], folder) as here:
        here.expect_nodes()
        pods = start_workload(here)
        leaves_other_translations(here)
        attaches_links_while_down(here)
        rounds = int(sys.argv[2]) if len(sys.argv) > 2 else 200
        survives_damage(here, pods, rounds // 2)
        follows_bridge_filtering(here, pods)
        survives_damage(here, pods, rounds - rounds // 2)
    return 0


if __name__ == "__main__":
    sys.exit(main())
