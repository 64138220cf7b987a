#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Upgrades a cluster of the previous release, and returns to that release with the commands of
the manual. A pod with a local volume must keep running, and keep its data.

    downgrade_test.py RECKON
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile

from tests.docs import blocks, drill_workload, hosts, recovery_test
from tests.docs.recovery_test import commands
from tests.e2e.host import workload
from tests.upgrade import releases

UPGRADE = "docs/operations/upgrade.md"
# A package is a directory with the binary and the drop-in. All machines share them.
APT = """#!/bin/sh -e
package=$(eval echo "\\${$#}")
prefix=$(dirname "$0")/..
if [ -e "$prefix/installed-$(hostname)" ] && [ "$package/reckon" -ef "$prefix/old" ]; then
    case "$*" in *--allow-downgrades*) ;; *) exit 100 ;; esac
fi
touch "$prefix/installed-$(hostname)"
ln -f "$package/reckon" "$prefix/bin/reckon"
cp -p "$package/server-user.conf" "$prefix/share/reckon"
for unit in reckon-server reckon-agent; do
    ! systemctl is-active --quiet $unit || systemctl restart $unit
done
"""


def create_package(folder, name, binary, drop_in):
    package = folder / (name + "-package")
    package.mkdir()
    shutil.copy(binary, package / "reckon")
    (folder / name).hardlink_to(package / "reckon")
    (package / "server-user.conf").write_text(hosts.configure(drop_in, "%s/bin" % folder))
    return package


def offer(machines, package):
    for machine in machines:
        machine.run("rm -f reckon_*.deb; ln -s %s reckon_1.deb" % package)


def install(network, old):
    """Two servers. The second joined with a token, and is also the node."""
    machines = first, second = [network.add() for _ in range(2)]
    offer(machines, old)
    for machine in machines:
        machine.run("apt install -y ./reckon_*.deb; reckon service confine")
    first.run("".join(commands(recovery_test.INSTALL, "Start the first server")))
    recovery_test.add_server(first, second, 2)
    second.wait(*commands(recovery_test.INSTALL, "Get a kubeconfig"))
    create_token, join = commands(recovery_test.AVAILABILITY, "Add a node")
    second.run(create_token + "cp agent.token /etc/reckon; " + join)
    second.run("reckon image import " + workload.write_image(str(network.folder)))
    second.path("/root/pod.json").write_text(
        workload.as_list(*drill_workload.with_claim("keeper", second.name)))
    second.wait("kubectl apply --validate=false -f pod.json")
    second.wait("kubectl create secret generic precious --from-literal=key=value")
    second.wait("kubectl exec keeper -- sh -c 'echo kept | tee /data/file /dev/shm/file'")
    return machines


def upgrade(machines, new):
    snapshot, package, _ = commands(UPGRADE, "Rolling upgrade")
    machines[1].run(snapshot)
    offer(machines, new)
    for machine in machines:
        machine.wait(package)
    for machine in machines:
        machine.run(*blocks.commands(
            hosts.TOP / UPGRADE, "Run the server as its own user", ("text",)))
    machines[1].wait("kubectl create configmap newer")


def downgrade(machines, old):
    first, second = machines
    stop, package, restore, kubeconfig, rejoin = commands(UPGRADE, "Return to the snapshot")
    for machine in machines:
        machine.run(stop)
    offer(machines, old)
    for machine in machines:
        machine.run(package)
    second.run(restore + kubeconfig)
    recovery_test.add_server(second, first, 2)
    second.run(rejoin)


def main():
    version = next(iter(releases.COMMITS))
    binary = releases.binary(version)
    if binary is None:
        sys.exit(77)
    hosts.enter()
    name = "packaging/server-user.conf.in"
    drop_in = subprocess.run(
        ["git", "-C", hosts.TOP, "show", "%s:%s" % (releases.COMMITS[version], name)],
        capture_output=True, text=True, check=False).stdout
    with tempfile.TemporaryDirectory(prefix="reckon-docs-") as folder, \
            hosts.Network(binary, folder) as network:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", "/mnt"], check=True)
        pathlib.Path(drill_workload.SHARED).mkdir()
        hosts.install_server_user(network.folder)
        (network.folder / "bin/apt").write_text(APT)
        (network.folder / "bin/apt").chmod(0o755)
        old = create_package(network.folder, "old", binary, drop_in)
        new = create_package(network.folder, "new", sys.argv[1], (hosts.TOP / name).read_text())
        machines = _, node = install(network, old)
        upgrade(machines, new)

        downgrade(machines, old)

        recovery_test.expect_working(node, node)
        assert node.run("reckon version").split()[1] == version
        node.run("[ -z \"$(kubectl get configmap newer --ignore-not-found)\" ]")
        # /dev/shm would not outlast the pod.
        node.wait("[ \"$(kubectl exec keeper -- cat /data/file /dev/shm/file | xargs)\" = "
                  "'kept kept' ]")


if __name__ == "__main__":
    main()
