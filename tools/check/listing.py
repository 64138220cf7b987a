# SPDX-License-Identifier: Apache-2.0
"""Lists the tests of the preset dev, whether or not their programs are built."""

import json
import pathlib
import re
import subprocess
from typing import List, NamedTuple, Optional

# ctest itself omits the command of a test whose program is not built yet.
ADD_TEST = re.compile(r"^add_test\((?:\[=+\[(.*?)\]=+\]|(\S+)) (.*)\)$", re.MULTILINE)
WORD = re.compile(r'"((?:[^"\\]|\\.)*)"')


class Test(NamedTuple):
    name: str
    command: List[str]
    labels: List[str]

    def script(self) -> Optional[pathlib.Path]:
        """The Python script that the test runs, if any."""
        return next((pathlib.Path(word) for word in self.command if word.endswith(".py")), None)

    def runs_reckon(self, build: pathlib.Path, *presets: str) -> bool:
        return any(str(build / preset / "reckon") in self.command for preset in presets)


def tests(build: pathlib.Path, options: List[str]) -> List[Test]:
    """The tests that ctest's `options` select. `build` holds the presets' build directories."""
    dev = build / "dev"
    text = subprocess.run(["ctest", "--test-dir", str(dev), "--show-only=json-v1", *options],
                          stdout=subprocess.PIPE, text=True, check=True).stdout
    commands = {quoted or plain: WORD.findall(command)
                for file in dev.glob("tests/**/CTestTestfile.cmake")
                for quoted, plain, command in ADD_TEST.findall(file.read_text(encoding="utf-8"))}
    return [Test(test["name"], commands[test["name"]],
                 [label for one in test.get("properties", []) if one["name"] == "LABELS"
                  for label in one["value"]])
            for test in json.loads(text[text.index("{"):])["tests"]]
