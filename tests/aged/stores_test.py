#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A server starts on each golden store and backup, accepts writes, and has the recorded past.

    stores_test.py RECKON
"""

import random
import sys
import tempfile

from tests.aged import stores
from tests.aged.cluster import Cluster
from tests.aged.steps import Run
from tests.e2e import server_group


def main():
    server_group.enter()
    for name in stores.NAMES:
        print(name, flush=True)
        with tempfile.TemporaryDirectory(prefix="reckon-stores-") as folder, Cluster(
                sys.argv[1], folder) as cluster:
            number = cluster.new_machine()
            record = stores.install(cluster, number, name)
            cluster.start(number)
            cluster.renew_credentials()
            Run(cluster, record, random.Random(0)).check()
            cluster.stop(number)


if __name__ == "__main__":
    main()
