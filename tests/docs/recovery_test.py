#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The recovery procedures of the manual, run as they are printed, on a cluster that was also
installed as printed. Unpacking the blocks of a section fails if the section gains or loses one.

    recovery_test.py RECKON PROCEDURE
"""

import re
import sys
import tempfile

from tests.docs import blocks, hosts
from tests.e2e.server_group import expect

INSTALL = "docs/getting-started/manual-setup.md"
AVAILABILITY = "docs/operations/high-availability.md"
BACKUP = "docs/operations/backup-restore.md"
CERTIFICATES = "docs/security/certificates.md"
DATA = "/var/lib/reckon/server"


def commands(page, heading):
    return blocks.commands(hosts.TOP / page, heading)


def add_server(member, new, voters):
    create_token, join = commands(AVAILABILITY, "Add a server")
    member.run(create_token)
    member.copy("/root/server.token", new, "/etc/reckon/server.token")
    new.run(join)
    member.wait("[ $(reckon member list | grep -c voter) = %d ]" % voters)


def install(network, count, node):
    """Install `count` servers, make server number `node` a node too, and create a Secret."""
    servers = [network.add() for _ in range(count)]
    servers[0].run("".join(commands(INSTALL, "Start the first server")))
    for voters, server in enumerate(servers[1:], 2):
        add_server(servers[0], server, voters)
    for server in servers:
        server.wait(*commands(INSTALL, "Get a kubeconfig"))
    expect_endpoints(servers[0], *range(1, count + 1))
    create_token, join = commands(AVAILABILITY, "Add a node")
    servers[0].run(create_token)
    servers[0].copy("/root/agent.token", servers[node - 1], "/etc/reckon/agent.token")
    servers[node - 1].run(join)
    servers[0].wait("kubectl create secret generic precious --from-literal=key=value")
    expect_working(servers[-1], servers[node - 1])
    return servers


def expect_endpoints(host, *numbers):
    host.wait("[ \"$(kubectl get endpoints kubernetes -o jsonpath='{..ip}' | xargs -n1 | sort | "
              "xargs)\" = '%s' ]" % " ".join("10.0.0.%d" % number for number in numbers))


def expect_working(host, node):
    """The Secret is readable, writes succeed, and the node renews its Lease."""
    host.wait("[ $(kubectl get secret precious -o jsonpath={.data.key} | base64 -d) = value ]")
    host.wait("kubectl annotate --overwrite secret precious checked=$RANDOM")
    lease = "kubectl get lease -n kube-node-lease %s -o jsonpath={.spec.renewTime}" % node.name
    host.wait(lease + " > renewed")
    host.wait("now=$(%s); [ \"$now\" != \"$(cat renewed)\" ]" % lease)


def restore_snapshot(servers):
    """Restore a snapshot on the second server, which had joined with a token."""
    first, second, third = servers
    stop, restore, kubeconfig, rejoin = commands(BACKUP, "Restore a snapshot")
    first.run(*commands(BACKUP, "Save a snapshot"))
    for name in ("cluster.reckon", "cluster.keys"):
        first.copy("/root/" + name, second)
    for server in servers:
        server.run(stop)
    second.run(restore)
    second.run(kubeconfig)
    expect_endpoints(second, 2)
    add_server(second, first, 2)
    add_server(second, third, 3)
    second.run(rejoin)
    expect_endpoints(second, 1, 2, 3)
    expect_working(second, second)


def check_restore(network):
    restore_snapshot(install(network, 3, node=2))


def check_stolen_ca(network):
    servers = install(network, 3, node=2)
    first, second, _ = servers
    restore_snapshot(servers)
    old_keys = second.path("/root/cluster.keys").read_text()
    second.run(*commands(CERTIFICATES, "Replace a compromised CA"))
    expect(second.path("/root/cluster.keys").read_text() != old_keys, "there is a new key")
    expect_working(second, second)
    answer = first.attempt("kubectl --insecure-skip-tls-verify --server https://10.0.0.2:6443 "
                           "get --raw /api/v1/secrets", is_shown=True)
    expect(answer.returncode != 0 and re.search("logged in|Unauthorized|tls: ", answer.stdout),
           "a certificate of the old CA is rejected")


def expect_fencing(recovered, former, node):
    """The former members have a quorum while the recovered server is down, but no node follows
    them."""
    recovered.run("systemctl stop reckon-server")
    node.run("systemctl stop reckon-agent")
    for host in (former, node):
        host.run("systemctl start reckon-server")
    former.wait("kubectl annotate --overwrite secret precious diverged=yes")
    lease = "kubectl get lease -n kube-node-lease %s -o jsonpath={.spec.renewTime}" % node.name
    renewed = former.run(lease)
    node.run("cp /etc/reckon/agent.yaml .; echo 'server: 10.0.0.1:6443' >> /etc/reckon/agent.yaml; "
             ": > /var/log/reckon-agent.log; systemctl start reckon-agent >/dev/null 2>&1 &")
    node.wait("grep -q 'this server is a former member' /var/log/reckon-agent.log")
    expect(former.run(lease) == renewed, "the node does not renew its Lease there")
    recovered.run("systemctl start reckon-server")
    node.run("cp agent.yaml /etc/reckon; systemctl restart reckon-agent")
    expect_working(recovered, node)


def check_quorum_loss(network):
    first, second, third = install(network, 3, node=2)
    compare, recover, retire = commands(BACKUP, "Recover from quorum loss")
    third.wait("reckon member transfer 3 || reckon status --json | grep '\"leader\":3'")
    third.run("for i in $(seq 20); do reckon object put /things//$i; done")
    for lost in (first, second):
        lost.run("systemctl kill --signal=KILL reckon-server")
    expect(re.search(r"server 3: the log ends at term \d+, index \d+", third.run(compare)),
           "the dry run prints the end of the log")
    third.run(recover)
    third.run("[ $(reckon object list /things --json | wc -l) = 20 ]")
    expect_endpoints(third, 3)
    expect_working(third, second)
    expect_fencing(third, first, second)
    for voters, former in enumerate((first, second), 2):
        former.run(retire)
        add_server(third, former, voters)
    expect_endpoints(third, 1, 2, 3)
    expect_working(first, second)  # The old kubeconfig still works.


def check_new_address(network):
    server, = install(network, 1, node=1)
    server.set_address("10.0.0.9")
    on_server, on_node = commands(BACKUP, "Change the address of a single server")
    server.run(on_server)
    server.run(on_node)
    expect_endpoints(server, 9)
    expect_working(server, server)
    add_server(server, network.add(), 2)


def damage(server, name, offset):
    server.run("systemctl stop reckon-server")
    with server.path(DATA + name).open("r+b") as file:
        file.seek(offset)
        other = b"g" if file.read(1) == b"A" else b"A"
        file.seek(offset)
        file.write(other)
    expect("exit code 4" in server.attempt("systemctl start reckon-server", is_shown=True).stdout,
           "the server exits with code 4")


def check_damaged_server(network):
    first, second, third = install(network, 3, node=1)
    damage(second, "/pki/ca.key", 85)
    first.copy(DATA + "/pki/ca.key", second)
    second.run("systemctl start reckon-server")

    set_aside, remove = commands(AVAILABILITY, "Replace a damaged server")
    third.run("systemctl stop reckon-server; rm %s/archive; systemctl start reckon-server" % DATA)
    first.wait("kubectl get events | grep StorageRepaired")
    third.run("systemctl stop reckon-server; rm %s/watermark" % DATA)
    damage(third, "/journal-00", 10)
    third.run(set_aside)
    first.run(remove)
    add_server(first, third, 3)
    expect_working(third, first)


PROCEDURES = {"restore": check_restore, "stolen-ca": check_stolen_ca,
              "quorum-loss": check_quorum_loss, "new-address": check_new_address,
              "damaged-server": check_damaged_server}


def main():
    hosts.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-docs-") as folder, \
            hosts.Network(sys.argv[1], folder, is_confined=True) as network:
        PROCEDURES[sys.argv[2]](network)


if __name__ == "__main__":
    main()
