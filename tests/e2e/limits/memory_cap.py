# SPDX-License-Identifier: Apache-2.0
"""The memory cap of the limits tests. It rules out builds with sanitizers."""

import contextlib
import os
import pathlib
import resource

MIB = 1 << 20
MEMORY_MAX = 1 << 30


def capped(*command):
    """The command line that runs a command under the cap."""
    return ["prlimit", "--data=%d" % MEMORY_MAX, *command]


def cap(pid, size=MEMORY_MAX):
    resource.prlimit(pid, resource.RLIMIT_DATA, (size, size))


@contextlib.contextmanager
def memory_cgroup(size):
    """The directory of a new cgroup, v1 or v2, with this memory limit and without swap."""
    parent, files = pathlib.Path("/sys/fs/cgroup"), {"memory.max": size, "memory.swap.max": 0}
    for line in pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers == "memory":
            own = parent / "memory" / path.lstrip("/")
            parent = own if own.is_dir() else parent / "memory"
            files = {"memory.limit_in_bytes": size, "memory.memsw.limit_in_bytes": size}
    if "memory.max" in files:
        (parent / "cgroup.subtree_control").write_text("+memory", encoding="utf-8")
    cgroup = parent / ("reckon-limits-%d" % os.getpid())
    cgroup.mkdir()
    try:
        for name, value in files.items():
            if "sw" not in name or (cgroup / name).exists():
                (cgroup / name).write_text(str(value), encoding="utf-8")
        yield cgroup
    finally:
        cgroup.rmdir()
