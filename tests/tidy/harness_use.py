# SPDX-License-Identifier: Apache-2.0
"""The rules of tidy.py for the Python code of tests and benchmarks."""

import pathlib
import re
import sys

IMPORT = re.compile(r"^ *(?:import (\w+)[\w.]*(?: as \w+)?(?: +#.*)?$|from (\w+)[\w.]* import )",
                    re.MULTILINE)
INTERPRETER = "#!/usr/bin/env tools/python"


def python_sources(tree):
    """tests/tidy is a program of its own, and quotes what it refuses."""
    for source in tree.files((".py", ""), "tests", "bench", "tools"):
        if source.parts[1] != "tidy" and (
                source.suffix == ".py" or re.match(r"#!.*python", source.text)):
            yield source


def check_imports(tree):
    sources = list(python_sources(tree))
    ours = {pathlib.PurePath(part).stem for source in sources if source.parts[0] != "tools"
            for part in source.parts[1:]} - {"tools", "kubernetes", *sys.stdlib_module_names}
    for source in sources:
        yield from source.findings(re.compile(r"\b(sys\.path)\b"),
                                   "{}: import by the full name instead", source.text)
        for match in IMPORT.finditer(source.text):
            name, line = match[1] or match[2], source.line_of(match.start())
            if name in ours and source.parts[0] != "tools":
                yield source.finding(line, "import %s by its full name" % name)
            elif (name in ("tests", "bench", "tools") and source.text.startswith("#!")
                  and source.lines[0] != INTERPRETER):
                yield source.finding(line, "this import needs the first line " + INTERPRETER)
