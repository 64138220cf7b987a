# SPDX-License-Identifier: Apache-2.0
"""A cluster whose servers come and go. Each has a file system and a wall clock of its own."""

import glob
import itertools
import json
import os
import re
import subprocess
import threading
from pathlib import Path

from tests.e2e import server_group
from tests.e2e.server_group import expect
from tests.support import https
from tests.support.polling import TIMEOUT_S, wait_for

SERVERS = 3
DISK = "size=2g,nr_inodes=1000"
# With any size limit, retention runs whenever entries are archived, not just once a minute.
NO_LIMIT_MIB = 1000000
FAKETIME = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
# ASan's allocator must not read the clock, because libfaketime then allocates, and deadlocks.
FAKETIME_ASAN = "verify_asan_link_order=0:allocator_release_to_os_interval_ms=-1"


class NotYet(Exception):
    """A refusal that an election, a repair or other background work may end."""


def eventually(attempt, *arguments, **options):
    """Repeat `attempt` while it is refused. A wrong answer is never retried."""
    return wait_for("a request is not refused", lambda: [attempt(*arguments, **options)],
                    retry_on=(NotYet, *https.ERRORS))[0]


def fetch(client, path, method="GET", codes=(200,)):
    code, text = client.request(method, path)
    if code not in codes:
        raise NotYet("%s answers %s with %d: %s" % (client.connection.host, path, code, text))
    return text


class Cluster(server_group.Group):
    """A server's number is never reused, and is not its member ID."""

    def __init__(self, reckon, folder):
        super().__init__(reckon, folder, "--journal-size", "32", "--heartbeat-ms", "100")
        self.numbers = itertools.count(1)
        self.disks, self.clients = set(), {}
        self.programs = {}  # The servers that run another binary than self.reckon.
        self.clocks = {}  # The servers whose wall clock follows a file, from their next start.
        self.retention_mib = NO_LIMIT_MIB
        self.backup = folder + "/backup"

    def __exit__(self, failure, *_):
        self.kill(*self.servers)
        if failure is not None:
            subprocess.run(["tail", "-vn", "20", *map(self.log, sorted(self.disks))], check=False)
            if os.environ.get("RECKON_KEEP"):
                subprocess.run(["cp", "-a", self.folder, self.folder + ".kept"], check=True)
                print("the files are in %s.kept" % self.folder)
        self.discard(*self.disks)

    @property
    def servers(self):
        return sorted(self.processes)

    def log(self, number):
        return Path(self.folder, "%d.log" % number)

    def disk(self, number):
        return Path(self.data(number)).parent

    def new_machine(self):
        number = next(self.numbers)
        self.disk(number).mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", DISK, "none", self.disk(number)], check=True)
        self.disks.add(number)
        return number

    def discard(self, *numbers):
        self.kill(*set(numbers) & set(self.processes))
        for number in numbers:
            subprocess.run(["umount", "--lazy", self.disk(number)], check=True)
            self.disks.remove(number)

    def set_clock(self, number, days):
        self.clocks[number] = Path(self.folder, "%d.clock" % number)
        draft = Path(self.folder, "clock")
        draft.write_text("%+dd\n" % days)
        draft.replace(self.clocks[number])

    def reckon_command(self, number, *words):
        command = [self.programs.get(number, self.reckon), *map(str, words)]
        if words[0] != "server" or number not in self.clocks:
            return command
        return ["env", "LD_PRELOAD=" + FAKETIME[0], "FAKETIME_NO_CACHE=1",
                "FAKETIME_TIMESTAMP_FILE=%s" % self.clocks[number],
                "FAKETIME_DONT_FAKE_MONOTONIC=1", "NO_FAKE_STAT=1",
                "ASAN_OPTIONS=%s:%s" % (FAKETIME_ASAN, os.environ.get("ASAN_OPTIONS", "")),
                *command]

    def start(self, number, *flags):
        """A server that waits for a repair for too long is killed."""
        timer = threading.Timer(TIMEOUT_S, lambda: self.processes[number].kill())
        timer.start()
        try:
            super().start(number, "--retention-size", self.retention_mib, "--backup-to",
                          self.backup, *flags)
        finally:
            timer.cancel()

    def stop(self, number):
        self.processes[number].terminate()
        expect(self.processes[number].wait(TIMEOUT_S) == 0, "server %d exits with 0" % number)
        del self.processes[number]

    def restart(self, numbers, *flags):
        for number in numbers:
            self.stop(number)
            self.start(number, *flags)

    def command(self, number, *words, text=""):
        """The output of a command on this server's data directory."""
        done = subprocess.run(self.reckon_command(number, *words, "--data", self.data(number)),
                              input=text, capture_output=True, text=True, check=False,
                              env={**os.environ, "ASAN_OPTIONS": "detect_leaks=0"})  # For speed.
        expect(done.returncode >= 0 and "Sanitizer" not in done.stderr, "no crash: %s" % done)
        if done.returncode != 0:
            raise NotYet("reckon %s on server %d exits with %d: %s%s" % (
                " ".join(map(str, words)), number, done.returncode, done.stdout[-1000:],
                done.stderr))
        return done.stdout

    def admin(self, number, *words, timeout=TIMEOUT_S, text=""):
        """The same, for a command that connects to this server and no other."""
        return self.command(number, *words, "--server", self.address(number), "--timeout", timeout,
                            text=text)

    def query(self, number, *words):
        return [json.loads(line)
                for line in eventually(self.admin, number, *words, "--json").splitlines()]

    def status(self, number):
        return self.query(number, "status")[0]

    def metric(self, number, name):
        """This costs a tenth of a command."""
        text = eventually(fetch, self.client(number), "/metrics")
        return max(map(int, re.findall(r"^reckon_%s (\d+)$" % name, text, re.MULTILINE)), default=0)

    def last_index(self):
        return max(self.metric(number, "log_commit_index") for number in self.servers)

    def wait_for_last_index(self, name, quantifier):
        last = self.last_index()
        wait_for("%s reaches %d" % (name, last),
                 lambda: quantifier(self.metric(number, name) >= last for number in self.servers),
                 retry_on=())

    def renew_credentials(self):
        path = Path(self.folder, "kubeconfig")
        path.write_text(eventually(self.command, self.servers[0], "kubeconfig"))
        self.tls = https.Kubeconfig(path).context()
        while self.clients:
            self.clients.popitem()[1].close()

    def client(self, number):
        if number not in self.clients:
            self.clients[number] = self.connect(number, timeout=TIMEOUT_S)
        return self.clients[number]

    def add_server(self, program=None):
        """By default, it runs the same binary as the newest server."""
        member, number = self.servers[-1], self.new_machine()
        if program or member in self.programs:
            self.programs[number] = program or self.programs[member]
        self.start(number, "--join", eventually(self.admin, member, "member", "add").strip())
        eventually(fetch, self.client(number), "/readyz")
        wait_for("server %d votes" % number,
                 lambda: any(
                     (one["address"], one["role"]) == (self.address(number), "voter")
                     for one in self.query(member, "member", "list")),
                 retry_on=())

    def grow_from(self, number):
        """Start a cluster's only server, and add the others."""
        self.start(number)
        self.renew_credentials()
        while len(self.servers) < SERVERS:
            self.add_server()

    def wait_until_intact(self):
        """`log verify` also makes a server look at damage before the next scrub would."""
        def check_members():
            for member in self.query(self.servers[0], "member", "list"):
                if member.get("history") != "complete" or member["state"] == "repairing":
                    raise NotYet(member)

        for number in self.servers:
            eventually(self.admin, number, "log", "verify")
        eventually(check_members)
