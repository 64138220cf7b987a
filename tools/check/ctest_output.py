# SPDX-License-Identifier: Apache-2.0
"""Parses the output of `ctest --verbose`, in which the lines of parallel tests are interleaved."""

import re
from typing import Dict, List, NamedTuple, Optional

# ctest drops the rest of a test's line after a NUL, including the newline. So its own lines can
# begin anywhere.
START = re.compile(r"Start +(\d+): (\S+)( \(.*\))?$")
END = re.compile(r"(?:\d+/(\d+) )?Test +#(\d+): (\S+) \.* *(?:\*\*\*)?(.*?) *[\d.]+ sec$")
OUTPUT = re.compile(r"(\d+): (.*)")
LAST_HEADER = "Test timeout computed to be: "


class Result(NamedTuple):
    name: str
    status: str  # As ctest prints it: Passed, Skipped, Failed, Timeout, Exception: SegFault, ...
    header: List[str]  # The command and its environment.
    output: List[str]

    def has_failed(self) -> bool:
        return self.status not in ("Passed", "Skipped")


class Parser:
    def __init__(self) -> None:
        self.running: Dict[str, Result] = {}  # By ctest's number of the test.
        self.messages: List[str] = []  # The lines that belong to no test.
        self.total = 0  # Known once a test has ended.

    def feed(self, line: str) -> Optional[Result]:
        """Return the result of the test that this line ends, if any."""
        end = END.search(line) if line.endswith(" sec") else None
        if end and end[2] in self.running and self.running[end[2]].name == end[3]:
            self.total = int(end[1] or self.total)
            self.add(line[:end.start()].rstrip())
            return self.running.pop(end[2])._replace(status=end[4])
        if (start := START.search(line)) and not self.is_output(line):
            self.running[start[1]] = Result(start[2], "Interrupted", [], [])
        else:
            self.add(line)
        return None

    def is_output(self, line: str) -> bool:
        match = OUTPUT.match(line)
        return match is not None and match[1] in self.running

    def add(self, line: str) -> None:
        match = OUTPUT.match(line)
        if match and (test := self.running.get(match[1])):
            test.output.append(match[2])
            if match[2].startswith(LAST_HEADER) and not test.header:
                test.header.extend(test.output)
                test.output.clear()
        elif line and not re.fullmatch(r"test \d+", line):
            self.messages.append(line)
