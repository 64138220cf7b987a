# SPDX-License-Identifier: Apache-2.0
"""Starts the long-running reckon commands: server, mirror, agent, up and simulate."""

import contextlib
import pathlib
import re
import subprocess

# What each command prints once it is ready.
SERVER, AGENT, CLUSTER, SIMULATION = "^API at ", "serves at", "^ready: ", "nodes are ready"


class Daemon(subprocess.Popen):
    """Its standard error is appended to the file `log`, if given. `options` are Popen's.

    `output` is the standard output that has been read so far.
    """

    def __init__(self, command, log=None, **options):
        self.log, self.output = log, ""
        with contextlib.ExitStack() as stack:
            if log is not None:
                options["stderr"] = stack.enter_context(open(log, "ab"))
            super().__init__(command, stdout=subprocess.PIPE, text=True, **options)

    def becomes_ready(self, pattern=SERVER):
        """Wait for a line that matches. False means that the process is exiting."""
        for line in self.stdout:
            self.output += line
            if re.search(pattern, line):
                return True
        return False

    def expect_ready(self, pattern=SERVER):
        if not self.becomes_ready(pattern):
            code = self.wait()
            log = pathlib.Path(self.log).read_text("utf-8", "replace") if self.log else ""
            raise SystemExit("%s %s exited with %d:\n%s%s" % (
                *self.args[:2], code, self.output, log[-6000:]))


def start(command, log=None, ready=SERVER, **options):
    """Return the Daemon once it is ready. If it exits instead, the test fails with its log."""
    process = Daemon(command, log, **options)
    try:
        process.expect_ready(ready)
    except BaseException:
        process.kill()
        process.wait()
        raise
    return process


def simulate(reckon, folder, nodes):
    """Start a cluster with simulated nodes. Return its process and the path of its kubeconfig."""
    process = start([reckon, "simulate", "--data", folder, "--nodes", str(nodes), "--pods", "0"],
                    ready=SIMULATION)
    return process, re.search(CLUSTER + "[^=]*=(.*)", process.output, re.MULTILINE)[1]
