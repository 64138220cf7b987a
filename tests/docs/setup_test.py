#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""reckon init and reckon join on four machines, and the API behind HAProxy on a fifth, as the
manual describes them.

    setup_test.py RECKON
"""

import contextlib
import re
import shutil
import subprocess
import sys
import tempfile

from tests.docs import blocks, hosts

AVAILABILITY = hosts.TOP / "docs/operations/high-availability.md"
ENDPOINT = "10.0.0.100"


def expect_refusal(host, script, code, text):
    done = host.attempt(script, is_shown=True)
    if done.returncode != code or not re.search(text, done.stdout, re.DOTALL):
        raise SystemExit("expected the exit code %d and %r" % (code, text))


def mistakes_change_nothing(first, second):
    before = first.path("/etc/reckon/server.yaml").read_text()
    expect_refusal(first, "reckon init --cluster-cidr 10.96.0.0/16", 1,
                   "--cluster-cidr: the pod range overlaps.*configuration is unchanged")
    assert first.path("/etc/reckon/server.yaml").read_text() == before
    expect_refusal(second, "reckon join nonsense", 1, "token")
    expect_refusal(second, "reckon join --tls-san a nonsense", 2, "--tls-san needs --role server")
    expect_refusal(second, "reckon init --disable-agent --name a", 2, "--name has no effect")


def set_up(machines, flags):
    """The first three machines become servers, the others nodes. Returns the nodes' command."""
    commands = re.findall(r"reckon join .*", machines[0].run(
        "reckon init --journal-size 16 --tls-san %s --proxy-protocol-from %s %s"
        % (ENDPOINT, ENDPOINT, flags)))
    for place, machine in enumerate(machines[1:]):
        machine.run(commands[min(place, 2)])
    machines[0].wait("[ $(reckon member list | grep -c voter) = 3 ]")
    return commands[2]


@contextlib.contextmanager
def load_balancer(network, server):
    """Start HAProxy and yield its machine. kubectl on `server` then goes through it."""
    balancer = network.add()
    balancer.set_address(ENDPOINT)
    balancer.run("mkdir -p /etc/haproxy")
    server.copy("/var/lib/reckon/server/pki/ca.crt", balancer, "/etc/haproxy/reckon-ca.crt")
    shutil.copy(hosts.TOP / "docs/examples/haproxy.cfg", balancer.path("/etc/haproxy"))
    server.run(*blocks.commands(AVAILABILITY, "HAProxy"))
    with subprocess.Popen(["nsenter", "--target", str(balancer.holder.pid), "--net", "--mount",
                           "haproxy", "-db", "-f", "/etc/haproxy/haproxy.cfg"]) as haproxy:
        try:
            yield balancer
        finally:
            haproxy.kill()


def await_nodes(host, count):
    host.wait("[ $(kubectl get nodes | grep -c ' Ready') = %d ]" % count)


def removal_takes_only_the_clusters_routes(node):
    """Another program uses reckon's default pod range."""
    node.wait("ip route | grep '^10.42.* via '")
    node.run("ip route add 10.244.7.0/24 via 10.0.0.77; systemctl stop reckon-agent; "
             "reckon agent --config /etc/reckon/agent.yaml --down")
    routes = node.run("ip route")
    assert "10.42." not in routes and "10.244.7.0/24" in routes, routes


def main():
    hosts.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-docs-") as folder, \
            hosts.Network(sys.argv[1], folder, is_confined=True) as network:
        machines = [network.add() for _ in range(4)]
        first = machines[0]
        mistakes_change_nothing(*machines[:2])
        machines[3].run(set_up(machines, "--cluster-domain example.test "
                                         "--service-cidr 10.43.0.0/16 --cluster-cidr 10.42.0.0/16"))
        for name in ("kubeconfig", "agent.token"):
            assert first.path("/etc/reckon/" + name).stat().st_mode & 0o077 == 0
        machines[1].wait("kubectl --kubeconfig /etc/reckon/kubeconfig get nodes")
        assert not machines[3].path("/etc/reckon/kubeconfig").exists()
        for name in ("10.43.0.1", "kubernetes.default.svc.example.test"):
            first.wait("kubectl --kubeconfig /etc/reckon/kubeconfig --server https://10.0.0.3:6443 "
                       "--tls-server-name %s get --raw /readyz" % name)
        with load_balancer(network, first):
            await_nodes(first, 4)
            for server in machines[:3]:
                server.run("systemctl kill --signal=KILL reckon-server")
                first.wait("kubectl label --overwrite namespace default without=" + server.name)
                server.run("systemctl start reckon-server")
        removal_takes_only_the_clusters_routes(machines[3])


if __name__ == "__main__":
    main()
