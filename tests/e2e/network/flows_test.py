#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Connection tracking: UDP senders that keep their port, invalid TCP segments, half-closed
connections, and other users of the port of cluster DNS.

    flows_test.py RECKON

Exits 77 (ctest: skipped) if a prerequisite is missing.
"""

import socket
import subprocess
import sys
import tempfile

from tests.e2e import machine, services_test
from tests.e2e.network import routed_machine

HOST_PORT, NODE_PORT = 9126, 30126

NAME_YOURSELF = """
import socket, sys
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.bind(("", 9000))
while True:
    udp.sendto(sys.argv[1].encode(), udp.recvfrom(99)[1])
"""

# A server that sends a segment far outside the TCP window between its two responses.
STRAY = """
import socket, struct
listener, raw = socket.create_server(("", 7000)), socket.socket(socket.AF_INET, socket.SOCK_RAW, 6)
print(flush=True)
line, (host, port) = listener.accept()
line.recv(9)
while not (packet := raw.recv(99)).endswith(b"hi"):
    pass
theirs, ours = struct.unpack("!II", packet[24:32])
tcp = struct.pack("!HHIIBBHHH", 7000, port, (ours + 10**9) % 2**32, theirs + 2, 80, 24, 500, 0, 0)
tcp += b"xx"
total = sum(struct.unpack("!17H", packet[16:20] + packet[12:16] + struct.pack("!HH", 6, 22) + tcp))
raw.sendto(tcp[:16] + struct.pack("!H", 65535 - total % 65535) + tcp[18:], (host, 0))
line.send(b"one")
line.recv(9)
line.send(b"two")
"""
TALK = """
import socket, sys
line = socket.create_connection((sys.argv[1], 7000), 60)
for expected in (b"one", b"two"):
    line.send(b"hi")
    assert line.recv(9) == expected
"""
ASK_BY_TCP = """
import socket, struct
query = struct.pack("!6H", 7, 256, 1, 0, 0, 0) + b"".join(
    bytes([len(label)]) + label for label in b"kubernetes.default.svc.cluster.local.".split(b"."))
line = socket.create_connection(("10.96.0.10", 53), 60)
line.sendall(struct.pack("!H", len(query) + 4) + query + struct.pack("!HH", 1, 1))
assert line.recv(999).endswith(socket.inet_aton("10.96.0.1"))
"""


def ask(udp):
    try:
        udp.send(b"who")
        return udp.recv(99).decode()
    except OSError:
        return None


def udp_senders_find_each_new_pod(here):
    """The senders start before the ports exist, and never pause."""
    senders = []
    for port in (HOST_PORT, NODE_PORT):
        senders.append(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        senders[-1].settimeout(0.1)
        senders[-1].connect((routed_machine.address_of(1), port))
        ask(senders[-1])
    here.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "stats"},
                "spec": {"type": "NodePort", "selector": {"app": "stats"},
                         "ports": [{"port": 9000, "protocol": "UDP", "nodePort": NODE_PORT}]}})
    for name in ("first", "second"):
        here.start_pod(name, 1, {"app": "stats"},
                       ports=[{"containerPort": 9000, "hostPort": HOST_PORT, "protocol": "UDP"}])
        space = services_test.pod_space(here, here.await_pods()[name])
        with subprocess.Popen([*space, sys.executable, "-c", NAME_YOURSELF, name]) as server:
            try:
                here.until(lambda name=name: [ask(udp) for udp in senders] == [name, name],
                           "both senders reach the pod " + name)
            finally:
                server.kill()
        here.k("delete", "pod", name)
        for udp in senders:
            ask(udp)


def an_invalid_segment_resets_nothing(here, pods):
    here.k("expose", "pod", "web", "--port=7000")
    here.await_output("get", "endpointslices", "-l", "kubernetes.io/service-name=web",
                      expect=pods["web"]["status"]["podIP"])
    services_test.expect_equal(here)
    web, client = (services_test.pod_space(here, pods[name]) for name in ("web", "client"))
    with subprocess.Popen([*web, sys.executable, "-c", STRAY], stdout=subprocess.PIPE) as server:
        server.stdout.readline()
        try:
            subprocess.run([*client, sys.executable, "-c", TALK,
                            here.get("service", "web")["spec"]["clusterIP"]], check=True)
        finally:
            server.kill()


def dns_shares_its_port(here, pods):
    """Cluster DNS works while dnsmasq listens on all addresses, even after an agent restart."""
    node = ["nsenter", "--net", "--target", str(here.hosts[1].pid)]
    lookup = ["exec", "web", "--", "/bin/busybox", "nslookup", "-type=a"]
    with subprocess.Popen([*node, "/usr/sbin/dnsmasq", "--no-daemon", "--conf-file=/dev/null",
                           "--no-resolv", "--address=/own.example/192.0.2.7"],
                          stderr=subprocess.PIPE, text=True) as dnsmasq:
        try:
            if "started" not in (line := dnsmasq.stderr.readline() + dnsmasq.stderr.readline()):
                raise SystemExit(line)
            for _ in range(2):
                here.k(*lookup, "own.example.", routed_machine.address_of(1), expect="192.0.2.7")
                here.until(lambda: subprocess.run(
                    [*services_test.pod_space(here, pods["web"]), sys.executable, "-c", ASK_BY_TCP],
                    check=False).returncode == 0, "cluster DNS answers over TCP")
                subprocess.run([*node, sys.executable, "-c", ASK_BY_TCP], check=True)
                here.k(*lookup, "kubernetes.default.svc.cluster.local.", expect="10.96.0.1\n")
                here.restart_agents()
        finally:
            dnsmasq.kill()


def main():
    machine.enter()
    if not machine.kubectls():
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-flows-") as folder, \
            routed_machine.RoutedMachine(sys.argv[1], folder, nodes=2) as here:
        here.expect_nodes()
        udp_senders_find_each_new_pod(here)
        here.k("delete", "service", "stats")
        here.start_pod("web", 1)
        here.start_pod("client", 2, {"app": "client"},
                       ports=[{"containerPort": 53, "hostPort": 53, "protocol": "UDP"}])
        an_invalid_segment_resets_nothing(here, here.await_pods())
        here.k("exec", "client", "--", "/bin/busybox", "nslookup",
               "kubernetes.default.svc.cluster.local", expect="10.96.0.1\n")
        dns_shares_its_port(here, here.await_pods())
        here.expect_no_warning("NetworkPolicies will lapse")
        timeout = here.on(1, "cat /proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait")
        if int(timeout) < 3600:
            raise SystemExit("a half-closed connection is forgotten after %s s" % timeout.strip())
    return 0


if __name__ == "__main__":
    sys.exit(main())
