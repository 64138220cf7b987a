#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Print what must be built for some tests: one line "PRESET TARGET..." per preset.

    test_targets.py BUILD [CTEST-OPTION ...]

BUILD is the folder of the presets' build directories, of which dev is configured. The options
select tests as they do for ctest. A test needs every path below BUILD that its command names.
"""

import collections
import json
import pathlib
import re
import subprocess
import sys
from typing import Dict, Iterator, List, Set, Tuple

# ctest itself omits the command of a test whose program is not built yet.
ADD_TEST = re.compile(r"^add_test\((?:\[=+\[(.*?)\]=+\]|(\S+)) (.*)\)$", re.MULTILINE)
# For tests that read the sources with the compiler's flags: they include generated headers.
GENERATED = "generated/schema_tables.c"


def selected_tests(dev: pathlib.Path, options: List[str]) -> Set[str]:
    listing = subprocess.run(["ctest", "--test-dir", str(dev), "--show-only=json-v1", *options],
                             stdout=subprocess.PIPE, text=True, check=True).stdout
    return {test["name"] for test in json.loads(listing[listing.index("{"):])["tests"]}


def targets_of(build: pathlib.Path, command: str) -> Iterator[Tuple[str, str]]:
    """(preset, target) for each path of the command that is inside a build directory."""
    for preset, path in re.findall(r'"%s/(\w+)/?([^"]*)"' % re.escape(str(build)), command):
        if not path:
            yield preset, GENERATED
        else:
            yield preset, path + "/all" if (build / preset / path).is_dir() else path


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).absolute()
    names = selected_tests(build / "dev", sys.argv[2:])
    needed: Dict[str, Set[str]] = collections.defaultdict(set)
    for file in (build / "dev").glob("tests/**/CTestTestfile.cmake"):
        for quoted, plain, command in ADD_TEST.findall(file.read_text(encoding="utf-8")):
            if (quoted or plain) in names:
                for preset, target in targets_of(build, command):
                    needed[preset].add(target)
    for preset in sorted(needed):
        print(preset, *sorted(needed[preset]))


if __name__ == "__main__":
    main()
