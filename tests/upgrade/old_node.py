# SPDX-License-Identifier: Apache-2.0
"""Lets one node of `reckon up` run another binary, also after its agent or the node restarts."""

import contextlib
import os
import pathlib
import shlex
import shutil

DISPATCHER = """#!/bin/sh
case "$*" in "up node %s "*) exec %s "$@" ;; esac
exec %s "$@"
"""


@contextlib.contextmanager
def launcher(folder, current, old, node):
    """Yield the executable for a `reckon up` in which `node` runs `old`, and all else `current`.

    `reckon up` starts its members from the path that /proc/self/exe names. For a deleted file, that
    is "PATH (deleted)", so a script of that name can choose the binary for each member.
    """
    copy = os.path.join(os.path.realpath(folder), "reckon")
    shutil.copy(current, copy)
    dispatcher = pathlib.Path(copy + " (deleted)")
    dispatcher.write_text(DISPATCHER % (node, shlex.quote(old), shlex.quote(current)), "utf-8")
    dispatcher.chmod(0o755)
    with open(copy, "rb") as file:
        os.unlink(copy)
        yield "/proc/%d/fd/%d" % (os.getpid(), file.fileno())
