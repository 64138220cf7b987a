#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The mutation tool's mutants behave as described, and its sandbox protects the host.

    mutation_test.py COMPILER
"""

import os
import pathlib
import socket
import subprocess
import sys
import tempfile

from tools.mutation import sandbox
from tools.mutation.mutants import Source

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Prints, for each combination of a, b and c, whether it is allowed.
PROGRAM = """static int allows(int a, int b, int c)
{
    /* if (a) { */
    if (a && !(b || c)) {
        return 0;
    }
    return 1;
}

int main(void)
{
    for (int i = 0; i < 8; i++) {
        printf("%d%.0s", allows(i & 4, i & 2, i & 1), "if (x) {");
    }
    return 0;
}
"""
EXPECTED = {"a => true": "01110111", "a => negated": "01111111",
            "b => false": "11110101", "b => negated": "11111101",
            "c => false": "11110011", "c => negated": "11111011",
            "a && !(b || c) => false": "11111111"}


def check_mutants(folder):
    source, program, log = Source("a.c", PROGRAM), folder / "program", folder / "log"
    subprocess.run([sys.argv[1], "-I", ROOT / "src", "-o", program, "-xc", "-"],
                   input=source.instrumented(), text=True, check=True)

    def output(**variables):
        return subprocess.check_output([program], env=variables, text=True)

    assert output(RECKON_MUTANT_LOG=log) == "11110111"
    assert sorted(log.read_text().split()) == sorted(one.id for one in source.mutants)
    outputs = {one.change: output(RECKON_MUTANT=one.id) for one in source.mutants}
    assert outputs == EXPECTED, outputs


def check_sandbox(folder):
    def probe():
        pathlib.Path("/tmp/scratch").write_text("writable")
        return (os.access(folder, os.W_OK), os.access("/etc", os.W_OK), os.getpid(),
                socket.socket().connect_ex(listener.getsockname()) == 0)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        assert sandbox.run(probe) == (False, False, 1, False)
    assert os.access(folder, os.W_OK)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        check_mutants(pathlib.Path(directory))
        if os.geteuid() != 0:
            print("not tested: the sandbox needs root")
            sys.exit(77)
        check_sandbox(pathlib.Path(directory))
