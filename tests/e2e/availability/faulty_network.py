# SPDX-License-Identifier: Apache-2.0
"""Hosts in network namespaces, with delay, loss and limited bandwidth between them.

The caller's namespace, which must be private, routes between the hosts and reaches each without
faults. Not every kernel has netem, so a faulty link is diverted through a TUN device and a thread.
"""

import contextlib
import dataclasses
import fcntl
import heapq
import itertools
import math
import os
import pathlib
import random
import select
import struct
import subprocess
import threading
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
MTU = 1500
SOURCE_HOST, DESTINATION_HOST = 14, 18  # Offsets of N in the addresses 10.80.N.2 of an IPv4 header.
QUEUE_S = 0.1  # A link drops a packet that would wait longer for its turn.
POLL_S = 0.1


@dataclasses.dataclass(frozen=True)
class Link:
    """One direction between two hosts."""
    delay_s: float = 0
    loss: float = 0
    bits_per_s: float = math.inf


HEALTHY, DOWN = Link(), Link(loss=1)


def between(*hosts):
    """Both directions between any two of the hosts."""
    return list(itertools.permutations(hosts, 2))


def configure(*commands, prefix=()):
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True,
                   check=True)


class Network(contextlib.ExitStack):
    def __init__(self, hosts):
        super().__init__()
        self.dice = random.Random(1)
        self.namespaces = {}
        self.links, self.busy_until = {}, {}  # By (source, destination).
        self.closing = threading.Event()
        for name, value in (("ip_forward", "1"), ("conf/all/rp_filter", "0"),
                            ("conf/default/rp_filter", "0")):
            pathlib.Path("/proc/sys/net/ipv4", name).write_text(value, encoding="ascii")
        self.tun = os.open("/dev/net/tun", os.O_RDWR)
        self.callback(os.close, self.tun)
        fcntl.ioctl(self.tun, TUNSETIFF, struct.pack("16sH22x", b"faults", IFF_TUN | IFF_NO_PI))
        configure("link set faults txqueuelen 10000 up", "route add default dev faults table 1")
        for host in hosts:
            self.add_host(host)
        thread = threading.Thread(target=self.forward, daemon=True)
        thread.start()
        self.callback(thread.join)
        self.callback(self.closing.set)

    def ip(self, host):
        return "10.80.%d.2" % host

    def command(self, host, *words):
        return ["nsenter", "--net=" + self.namespaces[host], *words]

    def add_host(self, host):
        holder = self.enter_context(subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, start_new_session=True))
        holder.stdout.readline()
        self.namespaces[host] = "/proc/%d/ns/net" % holder.pid
        device, gateway = "host%d" % host, "10.80.%d.1" % host
        configure("link add %s type veth peer name eth0 netns %d" % (device, holder.pid),
                  "address add %s/24 dev %s" % (gateway, device), "link set %s up" % device)
        self.callback(configure, "link delete " + device)
        configure("link set lo up", "link set eth0 up",
                  "address add %s/24 dev eth0" % self.ip(host), "route add default via " + gateway,
                  prefix=self.command(host))

    @contextlib.contextmanager
    def impaired(self, directions, link):
        """Within the block, packets in these directions pass through `link`."""
        rules = ["iif host%d to %s table 1" % (source, self.ip(destination))
                 for source, destination in directions if (source, destination) not in self.links]
        self.links.update(dict.fromkeys(directions, link))
        if rules:  # They stay, so that repeating a fault starts no process.
            configure(*("rule add " + rule for rule in rules))
            self.callback(configure, *("rule delete " + rule for rule in rules))
        try:
            yield
        finally:
            self.links.update(dict.fromkeys(directions, HEALTHY))

    def isolated(self, host):
        return self.impaired([pair for pair in between(*self.namespaces) if host in pair], DOWN)

    def arrival(self, packet):
        """When the packet reaches its destination, or None if it is lost."""
        direction, now = (packet[SOURCE_HOST], packet[DESTINATION_HOST]), time.monotonic()
        link = self.links.get(direction, DOWN)
        start = max(now, self.busy_until.get(direction, now))
        if packet[0] >> 4 != 4 or self.dice.random() < link.loss or start - now > QUEUE_S:
            return None
        self.busy_until[direction] = start + 8 * len(packet) / link.bits_per_s
        return self.busy_until[direction] + link.delay_s

    def forward(self):
        in_flight = []
        while not self.closing.is_set():
            wait_s = in_flight[0][0] - time.monotonic() if in_flight else POLL_S
            if wait_s <= 0:
                os.write(self.tun, heapq.heappop(in_flight)[1])
            elif select.select([self.tun], [], [], wait_s)[0]:
                packet = os.read(self.tun, MTU)
                if (arrival := self.arrival(packet)) is not None:
                    heapq.heappush(in_flight, (arrival, packet))
