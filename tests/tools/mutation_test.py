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
            "a && !(b || c) => false": "11111111",
            'printf("%d%.0s", allows(i & 4, i & 2, i & 1), "if (x) {") => dropped': ""}
CALLS = """static int store(const char *text)
{
    return fputs(text, stdout) < 0;
}

int main(void)
{
    int err = store("a");

    (void)store("b");
    store("c");
    free(NULL);
    return err;
}
"""
EXPECTED_CALLS = {'store("a") => dropped': "bc", 'store("b") => dropped': "ac",
                  'store("c") => dropped': "ab"}
EARLY_RETURNS = """#include "base/try.h"

static enum err store(const char *text)
{
    return fputs(text, stdout) < 0;
}

static enum err check_size(int size)
{
    return size;
}

static enum err store_all(void)
{
    TRY(store("a"));
    TRY(check_size(1));
    return store("b");
}

int main(void)
{
    return store_all() > 1;
}
"""
EXPECTED_EARLY_RETURNS = {'store("a") => dropped': "", "check_size(1) => ERR_OK": "ab"}
TABLES = """enum { READ, WRITE, RESTART };
static const char *const names[] = {"x", "y", NULL};

int main(void)
{
    static const char *const verbs[] = {[WRITE] = "put", [RESTART] = "put", [READ] = "get"};
    static const bool flags[2] = {[WRITE] = true};
    const char *const *name = names;
    int size = printf("%s %s %s %s%s %d %zu", verbs[READ], verbs[WRITE], verbs[RESTART], name[0],
        name[1], flags[WRITE], sizeof names / sizeof names[0]);

    return size < 0;
}
"""
EXPECTED_TABLES = {'"x" => "y"': "get put put yy 1 3", '"y" => "x"': "get put put xx 1 3",
                   '[WRITE] = "put" => "get"': "get get put xy 1 3",
                   '[RESTART] = "put" => "get"': "get put get xy 1 3",
                   '[READ] = "get" => "put"': "put put put xy 1 3",
                   "[WRITE] = true => false": "get put put xy 0 3"}


def check_mutants(folder, text, unchanged, expected):
    source, program, log = Source("a.c", text), folder / "program", folder / "log"
    log.unlink(missing_ok=True)
    subprocess.run([sys.argv[1], "-Wall", "-Wextra", "-Werror", "-I", ROOT / "src", "-o", program,
                    "-xc", "-"], input=source.instrumented(), text=True, check=True)

    def output(**variables):
        return subprocess.check_output([program], env=variables, text=True)

    assert output(RECKON_MUTANT_LOG=log) == unchanged
    assert sorted(log.read_text().split()) == sorted(one.id for one in source.mutants)
    outputs = {one.change: output(RECKON_MUTANT=one.id) for one in source.mutants}
    assert outputs == expected, outputs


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
        check_mutants(pathlib.Path(directory), PROGRAM, "11110111", EXPECTED)
        check_mutants(pathlib.Path(directory), CALLS, "abc", EXPECTED_CALLS)
        check_mutants(pathlib.Path(directory), EARLY_RETURNS, "a", EXPECTED_EARLY_RETURNS)
        check_mutants(pathlib.Path(directory), TABLES, "get put put xy 1 3", EXPECTED_TABLES)
        if os.geteuid() != 0:
            print("not tested: the sandbox needs root")
            sys.exit(77)
        check_sandbox(pathlib.Path(directory))
