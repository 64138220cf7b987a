#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Print the tests that run the release binary instead of the one with ASan.

    binaries.py BUILD mixed|release SEED

Only Python tests that take the binary of the preset dev can change, and not those with the label
`core` or `asan`. With `mixed`, about one in three keeps ASan, depending on SEED and its name.
"""

import hashlib
import pathlib
import sys

import listing


def uses_release(test: listing.Test, build: pathlib.Path, mode: str, seed: str) -> bool:
    if not test.script() or not test.runs_reckon(build, "dev") or {"core", "asan"} & {*test.labels}:
        return False
    digest = hashlib.sha256(("%s %s" % (seed, test.name)).encode()).hexdigest()
    return mode == "release" or int(digest, 16) % 3 != 0


def main() -> None:
    if len(sys.argv) != 4 or sys.argv[2] not in ("mixed", "release"):
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).absolute()
    for test in listing.tests(build, []):
        if uses_release(test, build, sys.argv[2], sys.argv[3]):
            print(test.name)


if __name__ == "__main__":
    main()
