# SPDX-License-Identifier: Apache-2.0
"""The memory cap of the limits tests. It rules out builds with sanitizers."""

import resource

MIB = 1 << 20
MEMORY_MAX = 1 << 30


def capped(*command):
    """The command line that runs a command under the cap."""
    return ["prlimit", "--data=%d" % MEMORY_MAX, *command]


def cap(pid, size=MEMORY_MAX):
    resource.prlimit(pid, resource.RLIMIT_DATA, (size, size))
