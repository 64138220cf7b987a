#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Turn the files of a web page into C constants: page_files.py OUTPUT FILE..."""

import pathlib
import sys

TYPES = {".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
         ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}


def main() -> None:
    lines = ["/* Made by tools/page_files.py. */", '#include "ui/page_file.h"', ""]
    table = ["const struct page_file page_files[] = {"]
    for number, name in enumerate(sorted(sys.argv[2:])):
        path = pathlib.Path(name)
        data = path.read_bytes()
        lines.append("static const uint8_t file_%d[] = {" % number)
        lines += ["    %s," % ",".join(map(str, data[at:at + 32]))
                  for at in range(0, len(data), 32)]
        lines.append("};")
        table.append('    {"%s", "%s", {file_%d, sizeof file_%d}},' % (
            path.name, TYPES[path.suffix], number, number))
    lines += [*table, "    {0}};", ""]
    pathlib.Path(sys.argv[1]).write_text("\n".join(lines), encoding="utf-8")


if __name__ == "__main__":
    main()
