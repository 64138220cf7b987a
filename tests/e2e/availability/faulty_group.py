# SPDX-License-Identifier: Apache-2.0
"""Three servers whose links, disks and processes can fail. Each fault is a context manager:

    with group.disks[1].hung(), group.network.isolated(2):
        ...
"""

import contextlib
import os
import re
import signal
import sys

from tests.e2e import server_group
from tests.e2e.availability.faulty_disk import Disk
from tests.e2e.availability.faulty_network import Network

SERVERS = (1, 2, 3)


def enter():
    """Like server_group.enter(). Also exits with 77 (skipped) without the devices for faults."""
    for device in ("/dev/net/tun", "/dev/loop-control"):
        if not os.path.exists(device):
            print("not tested: there is no " + device)
            sys.exit(77)
    server_group.enter()


def others(number):
    return [other for other in SERVERS if other != number]


class FaultyGroup(server_group.Group):
    """The servers' log output is not on the disks that hang."""

    def __init__(self, reckon, folder, *flags, has_disks=True):
        super().__init__(reckon, folder, *flags)
        with contextlib.ExitStack() as stack:
            self.network = stack.enter_context(Network(SERVERS))
            self.disks = {number: stack.enter_context(Disk(os.path.dirname(self.data(number))))
                          for number in SERVERS if has_disks}
            self.resources = stack.pop_all()

    def __exit__(self, *failure):
        with self.resources:
            super().__exit__(*failure)

    def ip(self, number):
        return self.network.ip(number)

    def reckon_command(self, number, *words):
        return self.network.command(number, self.reckon, *words)

    def raft_state(self, number):
        """Whether the server leads, and its term. The term is 0 if it does not say."""
        metrics = self.ask(number, "GET", "/metrics")[1]
        term = re.search(r"^reckon_log_term (\d+)", metrics, re.MULTILINE)
        return "\nreckon_log_is_leader 1\n" in metrics, int(term[1]) if term else 0

    def leader_and_term(self, among=SERVERS):
        """Wait until these servers are in the same term, and one of them leads."""
        def agreed():
            leads, terms = zip(*map(self.raft_state, among))
            return any(leads) and len(set(terms)) == 1 and (among[leads.index(True)], terms[0])

        return server_group.wait_for("one of the servers %s leads" % list(among), agreed)

    @contextlib.contextmanager
    def stopped(self, number):
        self.processes[number].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.processes[number].send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def killed(self, number):
        self.kill(number)
        yield
        self.start(number)
