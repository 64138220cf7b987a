#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Three nodes in two subnets behind a router without pod routes: the tests of Services, DNS and
policies, large packets, who may use the tunnel, and what a node reports when it is blocked.

    subnets_test.py RECKON

Exits 77 (ctest: skipped) if a prerequisite is missing.
"""

import itertools
import subprocess
import sys
import tempfile

from tests.e2e import machine, names_test, services_test
from tests.e2e.network import routed_machine

TUNNEL = "reckon-vxlan"

# Echo 1 MiB of TCP, then one UDP datagram of the link's full MTU.
ECHO = """
import socket
tcp = socket.create_server(("", 9000), family=socket.AF_INET6, dualstack_ipv6=True)
udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
udp.bind(("", 9000))
tcp.settimeout(60), udp.settimeout(60)
print(flush=True)
line, peer = tcp.accept()
line.sendall(line.makefile("rb").read(1 << 20))
while (data := udp.recvfrom(2048))[0] != b"end":
    udp.sendto(*data)
print(peer[0].removeprefix("::ffff:"))
"""
SEND = """
import socket, sys
line = socket.create_connection((sys.argv[1], 9000), timeout=60)
line.sendall(bytes(1 << 20))
assert len(line.makefile("rb").read(1 << 20)) == 1 << 20
udp = socket.socket(line.family, socket.SOCK_DGRAM)
udp.settimeout(0.5)
for attempt in range(60):  # The first ones teach both sides the path's MTU.
    try:
        udp.sendto(bytes(1452), (sys.argv[1], 9000))
        assert len(udp.recv(2048)) == 1452
        break
    except OSError:
        assert attempt < 59
udp.sendto(b"end", (sys.argv[1], 9000))
"""

# A VXLAN packet for node 1 that holds a UDP datagram to a pod. Arguments: target, pod, payload.
ENCAPSULATE = """
import socket, struct, sys
payload = sys.argv[3].encode()
udp = struct.pack(">HHHH", 9001, 9001, 8 + len(payload), 0) + payload
ip = struct.pack(">BBHHHBBH", 0x45, 0, 20 + len(udp), 0, 0, 64, 17, 0)
ip += socket.inet_aton(sys.argv[4]) + socket.inet_aton(sys.argv[2])
total = sum(struct.unpack(">10H", ip))
ip = ip[:10] + struct.pack(">H", ~(total + (total >> 16)) & 0xffff) + ip[12:]
frame = bytes.fromhex("0a59 ac1e010b 0a59 00000001 0800") + ip + udp
socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(
    struct.pack(">II", 0x08000000, 7420 << 8) + frame, (sys.argv[1], 8472))
"""
RECEIVE = """
import socket
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.bind(("", 9001))
udp.settimeout(60)
print(flush=True)
print(udp.recv(100).decode())
"""


def python(space, *words, **options):
    return subprocess.Popen([*space, sys.executable, "-c", *words], text=True, **options)


def addresses(pod):
    return [one["ip"] for one in pod["status"]["podIPs"]]


def expect_ways(here, pods, tunneled):
    """Check that node 1 uses the tunnel for exactly the nodes in `tunneled`."""
    for number in (2, 3):
        for address in addresses(pods[number]):
            here.until(lambda number=number, address=address: (number in tunneled) ==
                       (TUNNEL in here.on(1, "ip route get " + address, check=False)),
                       "node1 has the right route to " + address)


def carries_large_packets(here, pods):
    """Large packets arrive, and their source address is preserved."""
    for (one, other), family in itertools.product([(1, 2), (2, 3), (3, 1)], (0, 1)):
        with python(services_test.pod_space(here, pods[other]), ECHO,
                    stdout=subprocess.PIPE) as server:
            server.stdout.readline()
            code = python(services_test.pod_space(here, pods[one]), SEND,
                          addresses(pods[other])[family]).wait()
            seen = server.stdout.read().strip()
        if code != 0 or seen != addresses(pods[one])[family]:
            raise SystemExit("from node%d to node%d: exit code %d, seen as %s" % (
                one, other, code, seen))
    print("large packets pass", flush=True)


def admits_only_nodes(here, pods):
    """Neither the router nor a pod can send into the tunnel. A node can, with the same packet."""
    target, source = addresses(pods[1])[0], addresses(pods[2])[0]
    node1, gateway = routed_machine.address_of(1), target.rpartition(".")[0] + ".1"
    senders = [([], node1, "router")]
    senders += [(services_test.pod_space(here, pods[number]), to, "pod")
                for number in (1, 2, 3) for to in (node1, gateway)]
    senders += [(services_test.node_space(here, 2), node1, "node")]
    with python(services_test.pod_space(here, pods[1]), RECEIVE, stdout=subprocess.PIPE) as server:
        server.stdout.readline()
        for space, to, name in senders:
            python(space, ENCAPSULATE, to, target, name, source).wait()
        first = server.stdout.read().strip()
    if first != "node":
        raise SystemExit("the first packet through the tunnel came from: %r" % first)
    print("only nodes can send into the tunnel", flush=True)


def is_unavailable(here, number):
    return any(one["type"] == "NetworkUnavailable" and one["status"] == "True"
               for one in here.get("node", "node%d" % number)["status"]["conditions"])


def expect_event(here, number, reason, text):
    here.until(lambda: any(one["reason"] == reason and text in one["message"] and
                           one["involvedObject"]["name"] == "node%d" % number
                           for one in here.get("events", "-A")),
               "node%d has an event %s about %s" % (number, reason, text))


def reports_a_firewall(here):
    """Node 2 is cut off from all others; nodes 1 and 3 still reach each other."""
    routed_machine.run("nft 'table ip wall { chain passing { type filter hook forward priority 0;"
                       " udp dport 8472 drop; }; }'")
    here.until(lambda: is_unavailable(here, 2), "node2 has NetworkUnavailable")
    expect_event(here, 1, "PodNetworkUnreachable", "node2")
    expect_event(here, 2, "PodNetworkUnreachable", "node3")
    doctor = subprocess.run([here.reckon, "doctor", "--data", here.server(1)], text=True,
                            capture_output=True, check=False, timeout=machine.TIMEOUT_S).stdout
    if not any("node2" in line and "pod network" in line for line in doctor.splitlines()):
        raise SystemExit("doctor does not name node2:\n" + doctor)
    if is_unavailable(here, 1) or is_unavailable(here, 3):
        raise SystemExit("a node that reaches another one has NetworkUnavailable")
    routed_machine.run("nft delete table ip wall")
    here.until(lambda: not is_unavailable(here, 2), "node2 has recovered")
    here.expect_nodes()
    print("a firewall between nodes is reported", flush=True)


def reports_a_failed_repair(here):
    """Another process takes the table's name, and only it can delete that table."""
    with subprocess.Popen(["nsenter", "--net", "--target", str(here.hosts[3].pid), "nft", "-i"],
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as owner:
        print("delete table ip reckon; add table ip reckon { flags owner; }", file=owner.stdin,
              flush=True)
        expect_event(here, 3, "FailedToRepairNetwork", "not permitted")
    here.until(lambda: "masquerade" in here.on(3, "nft list table ip reckon", check=False),
               "node3 has its rules again")
    print("a repair that fails is reported", flush=True)


def changes_modes(here, pods):
    """Changing --pod-network restarts no pod."""
    here.restart_agents("--pod-network", "direct")
    expect_ways(here, pods, [])
    expect_event(here, 1, "FailedToCreateRoute", "behind a router")
    here.restart_agents("--pod-network", "vxlan")
    expect_ways(here, pods, [2, 3])
    for one, other in itertools.permutations(pods.values(), 2):
        for address in addresses(other):
            here.until(lambda one=one, address=address: services_test.ask_pages(
                services_test.url_of(address), services_test.pod_space(here, one)).returncode == 0,
                "%s is reachable" % address)
    carries_large_packets(here, pods)
    for pod in pods.values():
        now = here.get("pod", pod["metadata"]["name"])["status"]["containerStatuses"][0]
        if now["containerID"] != pod["status"]["containerStatuses"][0]["containerID"]:
            raise SystemExit("%s was restarted" % pod["metadata"]["name"])
    here.restart_agents()
    expect_ways(here, pods, [2])
    here.expect_nodes()


def main():
    machine.enter()
    if not machine.kubectls():
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-subnets-") as folder, \
            routed_machine.RoutedMachine(sys.argv[1], folder) as here:
        names_test.resolve(here.gateway())
        here.expect_nodes()
        names = names_test.start_pods(here)
        names_test.look_up(here, names)
        names_test.change(here, names[0])
        here.k("apply", "-f", machine.MANIFEST, expect="created")
        here.k("rollout", "status", services_test.NAME, expect="successfully rolled out")
        for number in (1, 2, 3):
            here.start_pod("web%d" % number, number)
        pods = {int(name[3:]): pod for name, pod in here.await_pods().items() if name[:3] == "web"}
        expect_ways(here, pods, [2])
        carries_large_packets(here, pods)
        admits_only_nodes(here, pods)
        services_test.reaches_services(here)
        services_test.leads_sctp(here)
        services_test.obeys_policies(here)
        reports_a_firewall(here)
        reports_a_failed_repair(here)
        changes_modes(here, pods)
        services_test.survives_a_restart(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
