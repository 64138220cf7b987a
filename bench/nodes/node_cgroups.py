# SPDX-License-Identifier: Apache-2.0
"""The cgroups of one node: NAME for its pods, and NAME-daemons for all other processes."""

import contextlib
import os
import pathlib
import signal

from tests.programs.harness import wait_for

ROOT = pathlib.Path("/sys/fs/cgroup")
IS_V1 = (ROOT / "cpuacct").is_dir()
ACCOUNTING = ROOT / "cpuacct" if IS_V1 else ROOT


def hierarchies() -> set[pathlib.Path]:
    return {path.resolve() for path in ROOT.iterdir()} if IS_V1 else {ROOT}


class NodeCgroups:
    """Context manager. On exit, it kills the cgroups' processes and removes the cgroups."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.accounted = [ACCOUNTING / name, ACCOUNTING / (name + "-daemons")]
        self.wrapper = ["sh", "-c", 'echo $$ >"$0"/cgroup.procs && exec "$@"',
                        str(self.accounted[1])]

    def __enter__(self) -> "NodeCgroups":
        self.accounted[1].mkdir()
        return self

    def __exit__(self, *_: object) -> None:
        wait_for("the node's processes have ended", self.kill)
        wait_for("the node's cgroups are removed", self.remove)

    def create_pod_parent(self) -> None:
        for hierarchy in hierarchies():
            (hierarchy / self.name).mkdir()

    def pids(self) -> list[int]:
        found = set()
        for top in self.accounted:
            for folder, _, _ in os.walk(top):
                with contextlib.suppress(OSError):
                    found.update(pathlib.Path(folder, "cgroup.procs").read_text().split())
        return [int(pid) for pid in found]

    def cpu_seconds(self) -> float:
        """Return the CPU time of all processes, including those that have exited."""
        existing = filter(pathlib.Path.exists, self.accounted)
        if IS_V1:
            return sum(int((one / "cpuacct.usage").read_text()) for one in existing) / 1e9
        return sum(int((one / "cpu.stat").read_text().split()[1]) for one in existing) / 1e6

    def kill(self) -> bool:
        pids = self.pids()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        return not pids

    def remove(self) -> bool:
        for top in self.accounted[1], *(hierarchy / self.name for hierarchy in hierarchies()):
            for folder, _, _ in os.walk(top, topdown=False):
                os.rmdir(folder)
        return True
