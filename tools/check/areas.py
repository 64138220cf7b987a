# SPDX-License-Identifier: Apache-2.0
"""Reads tests/areas.txt, which names the tests that a change of each file in src touches."""

import fnmatch
import pathlib
from typing import Iterator, List, NamedTuple, Optional

PATH = "tests/areas.txt"


class Area(NamedTuple):
    paths: List[str]  # Patterns of paths below src.
    patterns: List[str]  # Patterns of test names.

    def tests(self, names: List[str]) -> List[str]:
        """Those of `names` that belong to the area, the most important first."""
        return list(dict.fromkeys(
            name for pattern in self.patterns for name in fnmatch.filter(names, pattern)))


class Areas:
    def __init__(self, root: pathlib.Path) -> None:
        self.sources = root / "src"
        self.all: List[Area] = []
        for paragraph in (root / PATH).read_text("utf-8").split("\n\n"):
            area = Area([], [])
            for line in paragraph.splitlines():
                if not line.startswith("#"):
                    (area.patterns if line.startswith(" ") else area.paths).extend(line.split())
            if area.paths or area.patterns:
                self.all.append(area)

    def of(self, file: pathlib.Path) -> Optional[Area]:
        path = str(file.relative_to(self.sources))
        return next((area for area in self.all
                     if any(fnmatch.fnmatchcase(path, one) for one in area.paths)), None)

    def faults(self, names: List[str]) -> Iterator[str]:
        """`names` are those of all tests."""
        files = sorted(file for file in self.sources.rglob("*") if file.is_file())
        paths = [str(file.relative_to(self.sources)) for file in files]
        for file, path in zip(files, paths):
            if (found := self.of(file)) is None or not found.patterns:
                yield "src/%s has no tests" % path
        for area in self.all:
            yield from ("%s matches no file" % one for one in area.paths
                        if not fnmatch.filter(paths, one))
            yield from ("%s matches no test" % one for one in area.patterns
                        if not fnmatch.filter(names, one))
