#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Commands work on a server that has just joined and is still receiving the log. reckon join relies
on this: it creates the token for the machine's own node at once.

    new_member_test.py RECKON
"""

import concurrent.futures
import sys
import tempfile

from tests.e2e.server_group import Group, enter, expect

COMMANDS = ((("token", "create"), "reckon1."),
            (("member", "add"), "reckon1."),
            (("version", "--cluster"), "127.0.0.1"))


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-new-member-") as folder, \
            Group(sys.argv[1], folder) as group, concurrent.futures.ThreadPoolExecutor() as pool:
        group.begin(1)
        for number in range(10):
            expect(group.create(1, "large-%d" % number, 900_000)[0] == 201, "the log grows")
        for number in (2, 3):
            group.start(number, "--join", group.run(1, "member", "add").stdout.strip())
            runs = [(pool.submit(group.run, number, *words, "--timeout", "120", check=False), text)
                    for words, text in COMMANDS]
            for run, text in runs:
                expect(run.result().returncode == 0 and text in run.result().stdout, run.result())
    return 0


if __name__ == "__main__":
    sys.exit(main())
