#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Rotations, member changes and restores with the manual's commands, and kills between them.

A pod, a kubeconfig and a node must work after each step, unless the manual says that they stop.
Then doctor must say so too, and the manual's remedy must bring them back. Without steps, the seed
chooses an order that has every step.
"""

import argparse
import base64
import dataclasses
import os
import random
import re
import signal
import subprocess
import tempfile
import time

from tests.docs import blocks, hosts, rotation_clients
from tests.docs.drill_test import BACKUP, CONTINUOUS, FLAGS, SNAPSHOTS
from tests.docs.rotation_clients import AGENT, SHARED, Authorities, certificates, findings
from tests.docs.setup_test import AVAILABILITY
from tests.e2e.host import workload
from tests.support.polling import wait_for

CERTIFICATES = hosts.TOP / "docs/security/certificates.md"
ENCRYPTION = hosts.TOP / "docs/security/encryption-at-rest.md"
SETTINGS = "journal-size: 16\nbackup-to: %s\n" % BACKUP
INSTALLED = "/etc/reckon/kubeconfig"
STEPS = ("ca", "ca-forced", "miss-rotation", "encryption-key", "signing-key", "remove-signing-key",
         "revoke-kubeconfig", "revoke-node", "replace-server", "transfer", "crash-pod", "save",
         "restore-point", "restore-with-ca", "restore-new-ca", "recover")


@dataclasses.dataclass(frozen=True)
class Point:
    """What a restore brings back."""

    folder: str
    revision: int
    authorities: Authorities
    value: str
    pod: str
    server_ids: frozenset


class Drill:
    def __init__(self, network, seed):
        self.random = random.Random(seed)
        self.servers = [network.add() for _ in range(3)]
        self.server = self.servers[0]  # Where the next command runs.
        self.points, self.server_ids, self.value = [], set(), ""
        self.cas = []  # In the order of their creation.
        self.backed_up = []  # The points that the continuous backup has.
        self.is_pod_replaced = False  # The step has restored another pod than the running one.
        output = self.server.run("reckon init --disable-agent" + FLAGS)
        self.join_servers(output)
        self.adopt_new_ca()
        self.cas += self.authorities.trusted
        self.kubeconfig = rotation_clients.Kubeconfig(network.add())
        self.kubeconfig.take(self.server, INSTALLED, self.authorities)
        node = network.add()
        node.run("%s; reckon image import %s" % (re.findall("reckon join .*", output)[2],
                                                 workload.write_image(str(network.folder))))
        self.node = rotation_clients.Node(node, self.authorities)
        self.pod = rotation_clients.Pod(node, network.folder / "bin")
        self.server.path("/root/objects.json").write_text(workload.as_list(*self.pod.objects))
        self.kubectl("create secret generic precious")
        self.kubectl("create role reader --verb get --resource secrets")
        self.kubectl("create rolebinding reader --role reader --serviceaccount default:default")
        self.kubectl("apply --validate=false -f objects.json")
        self.change_secret()
        self.pod.await_start()

    def kubectl(self, words):
        """With a new kubeconfig, which does not depend on the clients under test."""
        self.server.wait("reckon kubeconfig >now; kubectl --kubeconfig now %s >output" % words)
        return self.server.path("/root/output").read_text()

    def change_secret(self):
        """Returns the revision."""
        self.value = base64.b64encode(self.random.randbytes(6).hex().encode()).decode()
        return int(self.kubectl(
            "patch secret precious -p '{\"data\": {\"key\": \"%s\"}}' "
            "-o jsonpath={.metadata.resourceVersion}" % self.value))

    def read_bundle(self):
        return certificates(self.server.path("/var/lib/reckon/server/pki/ca.crt").read_text())

    def adopt_new_ca(self):
        only, = self.read_bundle()
        self.authorities = Authorities([only], only)

    def others(self):
        return [server for server in self.servers if server is not self.server]

    # -- Members

    def members(self):
        """The IDs of the voters, by address."""
        self.server.wait("reckon member list >members")
        return {address: int(number) for number, address in re.findall(
            r"(?m)^(\d+) +([\d.]+):7420 +voter", self.server.path("/root/members").read_text())}

    def expect_new_id(self, server):
        number = wait_for("the server votes", lambda: self.members().get(server.address))
        assert number not in self.server_ids, "server ID %d is given twice" % number
        self.server_ids.add(number)

    def join_servers(self, output):
        """With the commands that reckon init prints."""
        commands = re.findall("reckon join --role server .*", output)
        for server, command in zip(self.others(), commands, strict=True):
            server.run(command)
        for server in self.servers:
            self.expect_new_id(server)

    def add_server(self, new):
        create, join = blocks.commands(AVAILABILITY, "Add a server")
        self.server.run(create)
        self.server.copy("/root/server.token", new, "/etc/reckon/server.token")
        new.run(join.replace("\nEND\n", "\n%sEND\n" % SETTINGS))
        self.expect_new_id(new)

    def replace_server(self):
        set_aside, remove = blocks.commands(AVAILABILITY, "Replace a damaged server")
        old = self.random.choice(self.others())
        number = self.members()[old.address]
        old.run("rm -rf /var/lib/reckon/server.damaged; " + set_aside)
        self.server.run(remove.replace("remove 3", "remove %d" % number))
        self.add_server(old)

    def transfer(self):
        command, = blocks.commands(AVAILABILITY, "Transfer leadership")
        self.server.run(command.splitlines()[0])

    def kill(self):
        """Kills a server or the agent, or nothing."""
        host = self.random.choice([*self.servers, self.node.host, None, None])
        if host is not None:
            unit = "reckon-server" if host in self.servers else "reckon-agent"
            host.run("systemctl kill --signal=KILL {0}; systemctl start {0}".format(unit))

    # -- Rotations and revocations

    def restart_pod(self):
        """A pod that starts in the first seconds of a CA is still listed as depending on others."""
        def restart():
            self.kubectl("delete pod --ignore-not-found " + self.pod.name)
            self.pod.await_start()
            self.kubectl("wait --for condition=Ready pod/" + self.pod.name)
            return not self.doctor_names(self.pod.name)

        wait_for("doctor does not list the new pod", restart, retry_on=())

    def crash_pod(self):
        """The container starts again in the same pod."""
        os.kill(int(self.pod.process().name), signal.SIGKILL)
        self.pod.await_start()

    def ca(self, is_forced=False):
        """The next step of the CA rotation."""
        before, step = self.authorities, self.authorities.step + 1
        command = blocks.commands(CERTIFICATES, "Rotate the cluster CA")[step - 1]
        rotate, rest = command.split("\n", 1)
        waits_for_pods = step == 3 or (step == 1 and before.cross_signer)
        if is_forced:
            rotate += " --force"
        elif waits_for_pods and before.newest not in self.pod.first_bundle:
            if before.newest not in self.pod.bundle:
                refusal = self.server.attempt(rotate, is_shown=True)
                assert refusal.returncode == 1 and self.pod.name in refusal.stdout
            self.restart_pod()
        self.server.wait(rotate + " >said")
        said = self.server.run("cat said; " + rest)
        bundle = self.read_bundle()
        if step == 1:
            assert bundle[:-1] == before.trusted
            assert not before.cross_signer or "previous rotation retired stop working" in said
            self.authorities = Authorities(bundle, bundle[-1], 1)
        elif step == 2:
            assert bundle == before.trusted[::-1]
            self.authorities = Authorities(bundle, before.newest, 2, before.trusted[0])
        else:
            assert bundle == [before.newest] and "of the old CA stop working now" in said
            self.authorities = Authorities(bundle, before.newest, 0, before.cross_signer)

    def ca_forced(self):
        self.ca(is_forced=True)

    def miss_rotation(self):
        """The agent is down for the rest of a rotation."""
        self.node.host.run("systemctl kill --signal=KILL reckon-agent")
        self.kubectl("patch node %s --subresource status -p '%s'" % (
            self.node.host.name,
            '{"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}'))
        for _ in range(self.authorities.step, 3):
            self.ca_forced()
        assert self.doctor_names(self.node.host.name), findings(self.server)
        self.node.host.run("systemctl start reckon-agent >/dev/null 2>&1 &")

    def encryption_key(self):
        self.server.run(*blocks.commands(ENCRYPTION, "Key rotation"))

    def signing_key(self):
        self.server.run("reckon signing-key rotate --after 0s")

    def remove_signing_key(self):
        former = re.findall(r"(?m)^(\S+) +\S+ +verifying",
                            self.server.run("reckon signing-key list"))
        for key in former:
            self.server.run("reckon signing-key remove --yes -- " + key)
        if former:
            self.restart_pod()

    def revoke(self, host, path):
        host.copy(path, self.server, "/root/ann.crt")
        command = blocks.commands(CERTIFICATES, "Revoke a certificate or token")[0]
        self.server.run(command.splitlines()[0])

    def revoke_kubeconfig(self):
        self.revoke(self.kubeconfig.host, "/root/.kube/reckon")
        self.kubeconfig.issuer = ""

    def revoke_node(self):
        self.revoke(self.node.host, AGENT + "pki/node.crt")
        self.node.issuer = ""

    # -- Restores

    def await_backup(self, revision):
        self.server.wait("reckon backup list %s | awk -F '[.][.]' 'END {exit $2+0 < %d}'"
                         % (BACKUP, revision))

    def save(self):
        revision = self.change_secret()
        folder = "/mnt/point-%d-%s" % (revision, self.value.replace("/", "_"))
        for heading, name in (("Save a snapshot", "new-ca"), ("Keep the CA", "with-ca")):
            self.server.run("rm -f cluster.reckon; %smkdir -p %s/%s; cp *.key* cluster.reckon $_"
                            % (blocks.commands(SNAPSHOTS, heading)[0], folder, name))
        self.await_backup(revision)
        self.points.append(Point(folder, revision, self.authorities, self.value, self.pod.name,
                                 frozenset(self.server_ids)))
        self.backed_up.append(self.points[-1])
        self.change_secret()

    def lose_servers(self, kind, points):
        """Returns the point to restore, whose files are then on the chosen server."""
        point = self.random.choice(points)
        print("restoring revision %d, at step %d of a rotation"
              % (point.revision, point.authorities.step), flush=True)
        stop = blocks.commands(SNAPSHOTS, "Restore a snapshot")[0]
        for server in self.servers:
            server.run("systemctl kill --signal=KILL reckon-server; "
                       "rm -rf /var/lib/reckon/server.old; " + stop)
        self.server.run("cp %s/%s/* ." % (point.folder, kind))
        self.authorities, self.value = point.authorities, point.value
        self.is_pod_replaced = point.pod != self.pod.name
        return point

    def restore_point(self):
        self.await_backup(self.change_secret())
        latest = self.authorities
        point = self.lose_servers("with-ca", self.backed_up)
        self.authorities = latest  # A continuous backup keeps the later steps.
        command = blocks.commands(CONTINUOUS, "Restore to a point in time")[1]
        self.join_servers(self.server.run(
            command.replace("s3://backups/prod", BACKUP).replace("4703", str(point.revision))))

    def empty_backup(self):
        """In place of the new prefix that a cluster may need after the restore of a snapshot."""
        self.server.run("rm -r %s/*" % BACKUP)
        self.backed_up = []

    def restore_with_ca(self):
        self.lose_servers("with-ca", self.points)
        self.empty_backup()
        self.join_servers(self.server.run(blocks.commands(SNAPSHOTS, "Keep the CA")[1]))

    def restore_new_ca(self):
        point = self.lose_servers("new-ca", self.points)
        _, restore, kubeconfig, _ = blocks.commands(SNAPSHOTS, "Restore a snapshot")
        self.empty_backup()
        self.server.run(restore)
        self.server.run(kubeconfig)
        self.adopt_new_ca()
        self.points, self.server_ids = [], set(point.server_ids)
        for server in self.others():
            self.add_server(server)

    def recover(self):
        compare, recover, retire = blocks.commands(SNAPSHOTS, "Recover from quorum loss")
        self.change_secret()
        self.kubeconfig.expect_working(self.server, self.value)
        for lost in self.others():
            lost.run("systemctl kill --signal=KILL reckon-server")
        self.server.run("rm -f before-recovery.reckon; " + compare + recover)
        for lost in self.others():
            lost.run("rm -rf /var/lib/reckon/server.old; " + retire)
            self.add_server(lost)

    # -- After each step

    def doctor_names(self, name):
        return any(name in finding["text"] + finding["next"] for finding in findings(self.server))

    def check_node(self):
        if not self.authorities.admits(self.node.issuer, self.node.bundle):
            wait_for("doctor lists the node", lambda: self.doctor_names(self.node.host.name))
            self.node.rejoin(self.server)
        self.node.expect_working(self.authorities)

    def check_pod(self):
        self.cas += [ca for ca in self.authorities.trusted if ca not in self.cas]
        if self.is_pod_replaced:
            self.pod.await_start()
        wait_for("the pod's volume has the cluster's CAs",
                 lambda: set(self.pod.mounted_bundle()) == set(self.authorities.trusted))
        if not self.authorities.verifies_with(self.pod.bundle):
            assert not self.is_pod_replaced, "a new pod has started with the former CAs"
            self.pod.expect_locked_out()
            # The manual says that doctor cannot tell who has only a CA of a discarded rotation.
            if self.cas.index(self.pod.bundle[0]) < self.cas.index(self.authorities.newest):
                wait_for("doctor lists the pod", lambda: self.doctor_names(self.pod.name))
            self.restart_pod()
        self.pod.expect_working(self.value)

    def check_kubeconfig(self):
        if not self.authorities.admits(self.kubeconfig.issuer, self.kubeconfig.bundle):
            self.kubeconfig.expect_locked_out(self.server)
            self.server.run(*blocks.commands(CERTIFICATES, "Certificate rotation"))
            self.kubeconfig.take(self.server, "/root/.kube/reckon", self.authorities)
        self.kubeconfig.expect_working(self.random.choice(self.servers), self.value)

    def check_doctor(self):
        """After its own remedies, it lists at most the pod, and the installed kubeconfig works."""
        def is_clean():
            found = findings(self.server)
            for finding in found:
                if finding["text"].startswith(INSTALLED):
                    self.server.run(finding["next"])
            return all(self.pod.name in finding["text"] for finding in found) and (
                not found or self.authorities.newest not in self.pod.first_bundle)

        wait_for("doctor is clean", is_clean, retry_on=())
        if self.server.path(INSTALLED).exists():
            self.server.wait("kubectl --kubeconfig %s get secret precious" % INSTALLED)

    def run_step(self, step):
        self.server, self.is_pod_replaced = self.random.choice(self.servers), False
        getattr(self, step.replace("-", "_"))()
        self.kill()
        self.check_node()
        self.check_pod()
        self.check_kubeconfig()
        self.check_doctor()


def random_order(seed):
    """Every step, two CA rotations at least, and a saved point before each restore."""
    steps = [*STEPS, "ca", "ca", "ca-forced", "ca-forced", "save", "save", "restore-point"]
    random.Random(seed).shuffle(steps)
    for restore in "restore-new-ca", "restore-with-ca":
        steps.insert(steps.index(restore) + 1, "save")
    return ["save", *steps]


def main():
    parser = argparse.ArgumentParser(description=__doc__, epilog="steps: " + " ".join(STEPS))
    parser.add_argument("reckon")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("steps", nargs="*", metavar="step")
    options = parser.parse_intermixed_args()
    if not set(options.steps) <= set(STEPS):
        parser.error("the steps are: " + " ".join(STEPS))
    steps = options.steps or random_order(options.seed)
    hosts.enter()
    print("--seed", options.seed, *steps, flush=True)
    with tempfile.TemporaryDirectory(prefix="reckon-docs-") as folder, \
            hosts.Network(options.reckon, folder) as network:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", "/mnt"], check=True)
        SHARED.mkdir()
        drill, start = Drill(network, options.seed), time.monotonic()
        for step in steps:
            drill.run_step(step)
            print("step %s passed after %d s" % (step, time.monotonic() - start), flush=True)


if __name__ == "__main__":
    main()
