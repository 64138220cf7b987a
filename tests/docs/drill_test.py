#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A disaster drill with the manual's commands: all servers are lost while the nodes keep running.

Each round makes changes and restores: `earliest` to before them all, `same-address` and
`new-address` to a random revision, and `snapshot` from a file. The oracles are the processes, the
nodes' disks and the applications' own records.

The servers run as their own user, and root works under umask 077. Each round replaces the
credentials of the servers' webhooks.
"""

import argparse
import collections
import contextlib
import json
import pathlib
import random
import re
import sqlite3
import subprocess
import tempfile
import time

from tests.docs import blocks, credentials, drill_workload, hosts, setup_test
from tests.e2e.host import workload
from tests.support.polling import wait_for

CONTINUOUS = hosts.TOP / "docs/operations/continuous-backup.md"
SNAPSHOTS = hosts.TOP / "docs/operations/backup-restore.md"
AFTERWARDS = hosts.TOP / "docs/operations/after-a-restore.md"
BACKUP = "/mnt/backup"
FLAGS = " --journal-size 16 --backup-to " + BACKUP
PERSISTENT = "/var/lib/reckon/agent/persistent/"
SHARED = pathlib.Path(drill_workload.SHARED)


def records(name):
    return (SHARED / name).read_text().split() if (SHARED / name).exists() else []


def running_pods():
    """The pods that have a process. The test has its own PID namespace."""
    names = set()
    for path in pathlib.Path("/proc").glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            text = path.read_text(errors="replace")
            if "KUBERNETES_SERVICE_HOST=10.96." in text:
                names.update(re.findall("(?:^|\0)HOSTNAME=([^\0]+)", text))
    return names


class Drill:
    def __init__(self, network, logins, seed):
        self.network, self.logins, self.random = network, logins, random.Random(seed)
        self.servers = [self.add_server() for _ in range(3)]
        self.nodes = [network.add() for _ in range(2)]
        self.admin = network.add()  # Its kubeconfig must outlast all restores.
        self.claims = {}  # The names of all claims so far, by volume.
        self.seen = ""  # What find_differences() compared last.
        output = self.servers[0].run("reckon init --disable-agent" + FLAGS)
        self.join_servers(output)
        self.servers[0].run(*blocks.commands(CONTINUOUS, "Set it up"))
        self.servers[0].copy("/root/backup.key", self.admin)
        self.admin.run("mkdir .kube")
        self.servers[0].copy("/etc/reckon/kubeconfig", self.admin, "/root/.kube/reckon")
        archive = workload.write_image(str(network.folder))
        for node in self.nodes:
            node.run(re.findall("reckon join .*", output)[2] + "; reckon image import " + archive)
        self.apply(*drill_workload.applications(*(node.name for node in self.nodes)))
        wait_for("the database answers", lambda: records("acknowledged"), retry_on=())

    def add_server(self):
        server = self.network.add()
        self.logins.install(server)
        server.run("echo 'audit-webhook-config-file: /etc/reckon/audit-webhook.yaml' "
                   ">>/etc/reckon/server.yaml")
        return server

    def join_servers(self, output):
        commands = re.findall("reckon join --role server .*", output)
        for server, command in zip(self.servers[1:], commands, strict=True):
            server.run(command)
        self.servers[0].wait("[ $(reckon member list | grep -c voter) = 3 ]")

    def use(self, server):
        self.admin.run("sed -i 's|https://[0-9.]*:|https://%s:|' $KUBECONFIG" % server.address)

    def get(self, kinds):
        self.admin.wait("kubectl get %s -o json >list.json" % kinds)
        items = json.loads(self.admin.path("/root/list.json").read_text())["items"]
        return {item["metadata"]["name"]: item for item in items}

    def apply(self, *objects):
        self.admin.path("/root/objects.json").write_text(workload.as_list(*objects))
        self.admin.wait("kubectl apply --validate=false -f objects.json")

    def revision(self):
        self.admin.wait("kubectl get --raw /api/v1/namespaces >list.json")
        return int(json.loads(
            self.admin.path("/root/list.json").read_text())["metadata"]["resourceVersion"])

    def directories(self):
        return {path.name: node for node in self.nodes for path in node.path(PERSISTENT).glob("*")}

    # -- Before the disaster

    def start(self, *objects):
        self.apply(*objects)
        names = {item["metadata"]["name"] for item in objects}
        wait_for("the pods have started", lambda: names <= set(records("once")), retry_on=())
        self.claims.update((claim["spec"]["volumeName"], name)
                           for name, claim in self.get("pvc").items())

    def volume_of(self, claim):
        return next(volume for volume, name in self.claims.items() if name == claim)

    def trash(self, claim):
        self.admin.wait("kubectl delete --ignore-not-found pod,pvc " + claim)
        self.admin.wait("kubectl get trashedvolume " + self.volume_of(claim))

    def erase(self, claim):
        self.trash(claim)
        self.admin.wait("kubectl delete --ignore-not-found trashedvolume " + self.volume_of(claim))

    def finish(self, job):
        (SHARED / job).touch()
        wait_for("the Job has finished", lambda: self.get("jobs")[job]["status"].get("succeeded"),
                 retry_on=())
        self.admin.wait("kubectl delete --ignore-not-found job " + job)

    def make_changes(self, number, saves_snapshot):
        """Returns the revisions before and after them."""
        erased, trashed, expired, late, job = (
            "%s-%d" % (name, number) for name in ("erased", "trashed", "expired", "late", "job"))
        node = self.random.choice(self.nodes).name
        self.start(drill_workload.job(job, node),
                   *(item for name in (erased, trashed, expired)
                     for item in drill_workload.with_claim(name, node)))
        self.trash(expired)
        changes = [
            lambda: self.erase(erased), lambda: self.erase(expired), lambda: self.trash(trashed),
            lambda: self.start(*drill_workload.with_claim(late, node)), lambda: self.finish(job),
            lambda: self.admin.wait("kubectl set env deployment/web ROUND=%d" % number)]
        if saves_snapshot:
            changes.append(lambda: self.servers[0].run(
                "rm -f cluster.reckon; " + blocks.commands(SNAPSHOTS, "Keep the CA")[0]))
        first = self.revision()
        for change in self.random.sample(changes, len(changes)):
            change()
        last = self.revision()
        wait_for("the volumes are erased",
                 lambda: not {self.volume_of(erased), self.volume_of(expired)}
                 & set(self.directories()),
                 retry_on=())
        self.admin.wait("reckon backup list %s | awk -F '[.][.]' 'END {exit $2+0 < %d}'"
                        % (BACKUP, last))
        return first, last

    # -- The restore

    def restore(self, kind, target):
        stop, command = blocks.commands(CONTINUOUS, "Restore to a point in time")
        command = command.replace("s3://backups/prod", BACKUP).replace("4703", str(target))
        for server in self.servers:
            server.run("systemctl kill --signal=KILL reckon-server; rm -rf /var/lib/reckon/*.old; "
                       + stop)
        if kind == "snapshot":
            command = blocks.commands(SNAPSHOTS, "Keep the CA")[1]
        elif kind == "new-address":
            self.servers = [self.add_server() for _ in self.servers]
            command = command.rstrip() + FLAGS
        else:
            self.random.shuffle(self.servers)
        first = self.servers[0]
        self.admin.copy("/root/backup.key", first)
        output = first.run(command)
        assert "CronJob default/tick may repeat" in output
        self.use(first)
        if kind == "new-address":
            assert output.count("reckon reconnect") == len(self.nodes)
            tell, = blocks.commands(SNAPSHOTS, "Tell a node the server's address")
            for node in self.nodes:
                node.run(tell.replace("10.0.0.9", first.address))
        self.join_servers(output)

    # -- Afterwards

    def pods_agree(self, lost):
        """Every pod runs and is ready, unless it has succeeded or its data is lost."""
        pods, blocked = self.get("pods"), {self.claims[volume] for volume in lost}
        wanted = {name for name, pod in pods.items()
                  if pod["status"]["phase"] != "Succeeded" and name not in blocked}
        ready = {name for name, pod in pods.items() for one in pod["status"].get("conditions", [])
                 if (one["type"], one["status"]) == ("Ready", "True")}
        self.seen += "\nnot ready: %s, wrong status: %s" % (wanted - ready, ready ^ running_pods())
        return wanted == ready == running_pods()

    def find_differences(self):
        """The lost volumes and unknown directories, once doctor and the pods agree with them."""
        report = self.servers[0].attempt("reckon doctor | grep ' restore '").stdout
        volumes, directories = self.get("pv,trashedvolumes"), set(self.directories())
        trash = {name for name, volume in volumes.items() if volume["kind"] == "TrashedVolume"}
        lost, unknown = set(volumes) - trash - directories, directories - set(volumes)
        self.seen = "%slost: %s, unknown: %s" % (report, lost, unknown)
        return ("CronJob" in report and "has not reported" not in report
                and lost == set(re.findall(r"volume (\S+) of claim \S+ has no data", report))
                and unknown == set(re.findall(r"directory persistent/(\S+) on node", report))
                and self.pods_agree(lost) and (lost, unknown))

    def await_differences(self, condition=bool):
        def check():
            found, seen = self.find_differences(), self.seen
            return condition(found) and (found, seen)

        found, seen = wait_for("the API agrees with the nodes", check, retry_on=())
        print(seen, flush=True)
        return found

    def resolve(self, lost, unknown):
        volumes = self.get("pv")
        for volume in lost:
            node, = (node for node in self.nodes
                     if '"%s"' % node.name in json.dumps(volumes[volume]["spec"]["nodeAffinity"]))
            self.admin.wait("kubectl delete --ignore-not-found pod " + self.claims[volume])
            create, = blocks.commands(AFTERWARDS, "A volume has no data")
            node.run("VOLUME=%s; %s" % (volume, create))
        for volume in unknown:
            claim, node = self.claims[volume], self.directories()[volume].name
            self.admin.run("VOLUME=%s NAMESPACE=default CLAIM=%s NODE=%s; %s" % (
                volume, claim, node, *blocks.commands(AFTERWARDS, "Adopt a directory")))
            self.apply(*drill_workload.with_claim(claim, node))
        self.await_differences(lambda found: found == (set(), set()))

    def check_applications(self):
        count = len(records("acknowledged"))
        wait_for("requests go on", lambda: len(records("acknowledged")) > count, retry_on=())
        acknowledged = set(map(int, records("acknowledged")))
        path = self.nodes[0].own / "lib/reckon/agent/persistent" / self.volume_of("database")
        with contextlib.closing(sqlite3.connect(path / "rows.db", hosts.TIMEOUT_S)) as database:
            assert acknowledged <= {row for row, in database.execute("select number from rows")}
        assert not records("failed"), records("failed")
        assert set(collections.Counter(records("once")).values()) == {1}, records("once")
        assert set(self.get("nodes")) == {node.name for node in self.nodes}

    def lose_each_server(self):
        """A node that reaches a server puts its annotation back."""
        key = "reckon.dev/volume-directories"
        for node in self.nodes:
            node.wait(" && ".join("grep -q %s: /var/lib/reckon/agent/api-servers" % server.address
                                  for server in self.servers))
        for place, server in enumerate(self.servers):
            server.run("systemctl kill --signal=KILL reckon-server")
            self.use(self.servers[place - 1])
            self.admin.wait("kubectl annotate nodes --all --overwrite %s=0" % key)
            wait_for("the nodes respond",
                     lambda: all(node["metadata"]["annotations"][key] != "0"
                                 for node in self.get("nodes").values()),
                     retry_on=())
            server.run("systemctl start reckon-server")

    def run_round(self, number, kind):
        first, last = self.make_changes(number, kind == "snapshot")
        self.restore(kind, first if kind == "earliest" else self.random.randint(first, last))
        lost, unknown = self.await_differences()
        if kind == "earliest":
            assert lost == {self.volume_of("erased-%d" % number)}, lost
            assert unknown == {self.volume_of("late-%d" % number)}, unknown
            self.servers[0].wait("(reckon doctor || :) | grep 'Job default/job-%d '" % number)
            for text in ("AlreadyFinished", "TrashedVolumeLost", "FailedMount.*has no data"):
                self.admin.wait("kubectl get events | grep '%s'" % text)
            expired = self.volume_of("expired-%d" % number)
            assert expired in self.get("trashedvolumes")
            self.admin.wait("kubectl delete --ignore-not-found trashedvolume " + expired)
            lost, unknown = self.await_differences()
            assert expired in lost, lost
        self.resolve(lost, unknown)
        self.logins.replace(self.servers)
        if kind != "earliest":
            self.lose_each_server()
        self.check_applications()

    def check_former_server(self):
        setup_test.expect_refusal(
            self.nodes[0], "echo 99999999999999 >/var/lib/reckon/agent/incarnation; "
            "reckon reconnect %s:6443" % self.servers[0].address, 1, "before the last restore")

    def check_pinned_node(self):
        setup_test.expect_refusal(
            self.nodes[0], "echo 'server: 10.0.0.1:6443' >>/etc/reckon/agent.yaml; "
            "reckon reconnect %s:6443" % self.servers[0].address, 1, 'from the setting "server"')


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("rounds", nargs="+",
                        choices=["earliest", "same-address", "new-address", "snapshot"])
    options = parser.parse_args()
    hosts.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-docs-") as folder, \
            hosts.Network(options.reckon, folder, is_confined=True) as network, \
            credentials.Credentials() as logins:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", "/mnt"], check=True)
        SHARED.mkdir()
        drill, start = Drill(network, logins, options.seed), time.monotonic()
        for number, kind in enumerate(options.rounds):
            ticks = len(records("ticks"))
            drill.run_round(number, kind)
            print("round %s passed after %d s" % (kind, time.monotonic() - start), flush=True)
        wait_for("the CronJob goes on",
                 lambda: len(records("ticks")) > ticks
                 and not drill.get("cronjobs")["tick"]["status"].get("active"),
                 retry_on=())
        drill.check_former_server()
        drill.check_pinned_node()


if __name__ == "__main__":
    main()
