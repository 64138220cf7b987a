# SPDX-License-Identifier: Apache-2.0
"""Writes at a fixed rate during a fault.

A client that waited for each response would measure its own timeout whenever a request is dropped.
"""

import base64
import concurrent.futures
import itertools
import os
import statistics
import time
from typing import Any, NamedTuple

from bench.availability.fault_cases import Case
from bench.availability.systems import System
from tests.e2e.availability.faulty_group import SERVERS, others
from tests.e2e.server_group import wait_for
from tests.support import https

RATE, TIMEOUT_S, WARM_UP_S = 20, 5, 1
SMALL_SIZE, LARGE_SIZE, LARGE_INTERVAL_S = 16, 400_000, 5


class Write(NamedTuple):
    key: str
    value: str
    sent: float
    acknowledged: float


class Result(NamedTuple):
    sent: int
    writes: int
    large_writes: int
    median_ms: float | None
    longest_pause_ms: float
    elections: int
    lost: int


class Load(concurrent.futures.ThreadPoolExecutor):
    def __init__(self, system: System) -> None:
        super().__init__(2 * RATE * TIMEOUT_S)
        self.system = system
        self.idle_clients: dict[int, list[Any]] = {server: [] for server in SERVERS}
        self.keys = itertools.count()
        self.writes: list[Write] = []

    def write(self, server: int, size: int = SMALL_SIZE) -> bool:
        key = "write-%d" % next(self.keys)
        value = base64.b64encode(os.urandom(size * 3 // 4)).decode()
        try:
            client = self.idle_clients[server].pop()
        except IndexError:
            client = self.system.connect(server, timeout=TIMEOUT_S)
        sent = time.monotonic()
        try:
            is_acknowledged = self.system.put(client, key, value)
        except https.ERRORS:
            client.close()
            return False
        if is_acknowledged:
            self.writes.append(Write(key, value, sent, time.monotonic()))
        self.idle_clients[server].append(client)
        return is_acknowledged

    def send(self, servers: list[int], seconds: float,
             has_large_writes: bool = False) -> list[concurrent.futures.Future[bool]]:
        start, requests = time.monotonic(), []
        for turn in range(round(seconds * RATE)):
            is_large = has_large_writes and turn % (LARGE_INTERVAL_S * RATE) == 0
            requests.append(self.submit(self.write, servers[turn % len(servers)],
                                        LARGE_SIZE if is_large else SMALL_SIZE))
            time.sleep(max(0, start + (turn + 1) / RATE - time.monotonic()))
        return requests

    def await_service(self) -> None:
        wait_for("all servers accept writes", lambda: all(map(self.write, SERVERS)))

    def count_lost(self) -> int:
        copies = [wait_for("server %d serves reads" % server, lambda: self.system.contents(server))
                  for server in SERVERS]
        return sum(any(copy.get(write.key) != write.value for copy in copies)
                   for write in self.writes)


def measure(system: System, case: Case, seconds: float) -> Result:
    system.begin(len(SERVERS))
    with Load(system) as load:
        load.await_service()
        concurrent.futures.wait(load.send(list(SERVERS), WARM_UP_S))
        leader, term = system.leader_and_term()
        faulty = others(leader)[0] if case.hits_follower else leader
        with case.inject(system, faulty):
            start = time.monotonic()
            requests = load.send(others(faulty), seconds, case.has_large_writes)
            end = time.monotonic()
        for request in requests:
            request.result()
        load.await_service()
    writes = [write for write in load.writes if start <= write.acknowledged <= end]
    times = sorted([start, end, *(write.acknowledged for write in writes)])
    latencies = [write.acknowledged - write.sent for write in writes]
    return Result(
        sent=len(requests), writes=len(writes),
        large_writes=sum(len(write.value) == LARGE_SIZE for write in writes),
        median_ms=1000 * statistics.median(latencies) if writes else None,
        longest_pause_ms=1000 * max(after - before for before, after in itertools.pairwise(times)),
        elections=system.leader_and_term()[1] - term, lost=load.count_lost())
