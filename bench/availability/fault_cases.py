# SPDX-License-Identifier: Apache-2.0
"""The faults of the availability benchmark."""

import concurrent.futures
import contextlib
import threading
from typing import Callable, ContextManager, Iterator, NamedTuple

from bench.availability.systems import System
from tests.e2e.availability.faulty_group import SERVERS, others
from tests.e2e.availability.faulty_network import DOWN, Link, between

THAW_S = 0.01  # Between two stalls of a disk, so that waiting writes complete.

Fault = ContextManager[None]
Injector = Callable[[System, int], Fault]  # The number is that of the faulty server.


class Case(NamedTuple):
    inject: Injector
    hits_follower: bool = False
    has_large_writes: bool = False


def periodic(inject: Injector, on_s: float, off_s: float) -> Injector:
    @contextlib.contextmanager
    def repeated(system: System, server: int) -> Iterator[None]:
        done = threading.Event()

        def repeat() -> None:
            while not done.is_set():
                with inject(system, server):
                    done.wait(on_s)
                done.wait(off_s)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            task = pool.submit(repeat)
            try:
                yield
            finally:
                done.set()
            task.result()

    return repeated


def all_links(link: Link) -> Injector:
    return lambda system, _: system.network.impaired(between(*SERVERS), link)


def hung_disk(system: System, server: int) -> Fault:
    return system.disks[server].hung()


def one_way_partition(system: System, server: int) -> Fault:
    return system.network.impaired([(other, server) for other in others(server)], DOWN)


@contextlib.contextmanager
def slow_disks(system: System, _: int) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for server in SERVERS:
            stack.enter_context(periodic(hung_disk, 0.3, THAW_S)(system, server))
        yield


@contextlib.contextmanager
def three_regions(system: System, leader: int) -> Iterator[None]:
    near, far = others(leader)
    with system.network.impaired(between(near, far), Link(delay_s=0.05)), \
            system.network.impaired(between(leader, near), Link(delay_s=0.1)), \
            system.network.impaired(between(leader, far), Link(delay_s=0.15)):
        yield


CASES = {
    "healthy": Case(lambda system, server: contextlib.nullcontext()),
    "leader-disk-hangs": Case(hung_disk),
    "follower-disk-hangs": Case(hung_disk, hits_follower=True),
    "leader-disk-stalls": Case(periodic(hung_disk, 2, THAW_S)),
    "all-disks-slow": Case(slow_disks),
    "leader-killed": Case(lambda system, server: system.killed(server)),
    "leader-silent": Case(lambda system, server: system.network.isolated(server)),
    "one-way-partition": Case(one_way_partition),
    "leader-stutters": Case(periodic(lambda system, server: system.stopped(server), 0.4, 0.1)),
    "dropouts": Case(periodic(all_links(DOWN), 0.25, 1.75)),
    "round-trip-260ms": Case(all_links(Link(delay_s=0.13, loss=0.002))),
    "three-regions": Case(three_regions),
    "large-writes-lossy": Case(all_links(Link(delay_s=0.02, loss=0.005)), has_large_writes=True),
    "large-writes-narrow": Case(all_links(Link(bits_per_s=4e6)), has_large_writes=True),
}
