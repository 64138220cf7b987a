#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""While 100 volumes of a CSI driver hang, a pod with another of its volumes starts and is deleted.

Usage: hung_volumes_test.py RECKON
"""

import sys
import time

from tests.e2e.server_group import expect
from tests.twin.csi import storage
from tests.twin.pods import lab

HUNG = 100


def start_and_delete(store, name):
    volume = storage.Volume(store, name)
    volume.create()
    start = time.monotonic()
    volume.add_pod()
    store.wait_for(name + " runs", lambda: volume.phases() == ["Running"])
    started = time.monotonic()
    volume.delete_pods()
    store.wait_for(name + " is deleted and unstaged",
                   lambda: volume.phases() == ["deleted"] and not volume.mounts())
    print("%s: started in %.2f s, deleted in %.2f s"
          % (name, started - start, time.monotonic() - started))


def hang(store, number):
    """Of three volumes, one hangs while it is staged, one while it is published, one is inline."""
    volume = storage.Volume(store, "hung-%d" % number)
    volume.script(**{storage.PUBLISH if number % 3 else storage.STAGE: "hang"})
    if number % 3 == 2:
        volume.add_inline_pod()
    else:
        volume.create()
        volume.add_pod()
    return volume


def main():
    lab.enter()
    with lab.Lab() as cluster:
        cluster.begin(sys.argv[1])
        store = storage.Storage(*cluster.add(lab.Agent))
        store.start_driver(storage.DRIVER, attachRequired=False,
                           volumeLifecycleModes=["Persistent", "Ephemeral"])
        start_and_delete(store, "first")  # This one also unpacks the image.
        start_and_delete(store, "alone")
        hung = [hang(store, number) for number in range(HUNG)]
        store.wait_for("all volumes hang", lambda: not [
            one.name for one in hung if not any(call["outcome"] for call in one.calls())])
        start_and_delete(store, "beside-hung-volumes")
        expect(all(one.phases() == ["Pending"] for one in hung), "the other pods still wait")
        cluster.expect_no_sanitizer_reports()


if __name__ == "__main__":
    main()
