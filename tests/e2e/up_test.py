#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon up` as a user starts, disturbs and ends it.

    up_test.py RECKON

Runs in a network namespace of its own, which stands for the machine. Needs root; exits 77 (ctest:
skipped) without it. Whatever happens to the cluster, nothing is left but its data.
"""

import glob
import os
import random
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile

from tests.e2e import traces
from tests.support import daemon, seeds
from tests.support.polling import TIMEOUT_S


class Up:
    """One run of `reckon up`."""

    def __init__(self, reckon, data, *flags):
        self.data = data
        self.text = ""
        self.process = daemon.Daemon([reckon, "up", "--data", data, *flags],
                                     stderr=subprocess.STDOUT)

    def wait_for(self, pattern):
        """Read until a line matches; fails where it ends before."""
        for line in self.process.stdout:
            self.text += line
            match = re.search(pattern, line)
            if match:
                return match
        raise SystemExit("no %r in:\n%s" % (pattern, self.text))

    def end(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        return self.finish()

    def kill(self):
        """Send SIGKILL, and wait until all that it has started has ended."""
        # Once it is stopped, it cannot start a process that the list would miss.
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)
        tree = children(self.process.pid)
        self.end(signal.SIGKILL)
        for pid in tree:
            wait_for_end(pid)

    def finish(self):
        self.text += self.process.stdout.read()
        return self.process.wait(timeout=TIMEOUT_S)


def run(reckon, *words, code=0):
    done = subprocess.run([reckon, *words], capture_output=True, text=True, check=False,
                          timeout=TIMEOUT_S)
    if done.returncode != code:
        raise SystemExit("reckon %s: exit code %d, not %d\n%s%s" % (
            " ".join(words), done.returncode, code, done.stdout, done.stderr))
    return done.stdout + done.stderr


def wait_for_end(pid):
    """Of a process that is not our child."""
    try:
        descriptor = os.pidfd_open(pid)
    except ProcessLookupError:
        return
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    if not poll.poll(TIMEOUT_S * 1000):
        raise SystemExit("process %d does not end" % pid)
    os.close(descriptor)


def expect_clean(data, network):
    found = traces.find(data)
    now = traces.network()
    if found or now != network:
        raise SystemExit("left behind:\n%s\nnetwork before:\n%s\nnow:\n%s" % (
            "\n".join(found), "\n".join(network), "\n".join(now)))


def children(pid):
    """All that stem from the process."""
    found = []
    for path in glob.glob("/proc/%d/task/*/children" % pid):
        for child in map(int, traces.read(path).split()):
            found += [child] + children(child)
    return found


def ends_in_good_order(reckon, data, network, flags):
    """Twice over the same data; addresses stay."""
    places = []
    for _ in range(2):
        up = Up(reckon, data, *flags)
        up.wait_for("^ready: ")
        places.append(sorted(re.findall(r"https://\S+", up.text)))
        text = run(reckon, "up", "--data", data, *flags, code=1)
        if "--down" not in text:
            raise SystemExit("a second run says: %s" % text)
        run(reckon, "up", "--down", "--data", data)
        if up.finish() != 0:
            raise SystemExit("it ended with an error:\n%s" % up.text)
        expect_clean(data, network)
    if places[0] != places[1]:
        raise SystemExit("addresses changed: %s" % places)
    run(reckon, "up", "--down", "--data", data)


def brings_back_what_dies(reckon, data, network, flags):
    up = Up(reckon, data, *flags)
    up.wait_for("^ready: ")
    for name in ["server1", "server2"]:
        place = re.search("%s: the API is at (.*)" % name, up.text).group(1)
        pattern = re.compile(rb"server\0--data\0[^\0]*/%s\0" % name.encode())
        victim = [pid for pid in children(up.process.pid)
                  if pattern.search(traces.read("/proc/%d/cmdline" % pid))]
        os.kill(victim[0], signal.SIGKILL)
        up.wait_for("%s exited" % name)
        if up.wait_for("%s: the API is at (.*)" % name).group(1) != place:
            raise SystemExit("it came back elsewhere:\n%s" % up.text)
    if up.end(signal.SIGINT) != 0:
        raise SystemExit("it ended with an error:\n%s" % up.text)
    expect_clean(data, network)


def ends_when_it_is_killed(reckon, data, network, flags):
    """kill -9: the members end by themselves, --down removes what they cannot."""
    up = Up(reckon, data, *flags)
    up.wait_for("^ready: ")
    up.kill()
    run(reckon, "up", "--down", "--data", data)
    expect_clean(data, network)


def removes_what_a_killed_cluster_left(reckon, data, network):
    """Even without its data directory, which `--down` would need."""
    flags = ["--servers", "1", "--nodes", "1"]
    killed = Up(reckon, data + "-killed", *flags)
    killed.wait_for("server1: the API is at")
    killed.kill()
    shutil.rmtree(killed.data)
    up = Up(reckon, data, *flags)
    up.wait_for("server1: the API is at")
    if up.end() != 0 or "removed the bridge" not in up.text or "conflicting route" in up.text:
        raise SystemExit("the leftovers are not removed:\n%s" % up.text)
    expect_clean(data, network)


def may_be_interrupted(reckon, folder, network, flags, seed):
    """At any moment of the first start; then it goes on from there."""
    chance = random.Random(seed)
    for turn in range(6):
        data = "%s%d" % (folder, turn)
        up = Up(reckon, data, *flags)
        # A line that it says is a moment, too: some random time after one of them.
        for _ in range(chance.randrange(4)):
            up.wait_for("")
        select.select([], [], [], chance.random() * 0.2)
        number = chance.choice([signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
        code = up.end(number)
        # Before its first line it may not listen to signals yet, and has done nothing.
        if code != 0 and (code != -number or up.text):
            raise SystemExit("seed %d: it ended with %d:\n%s" % (seed, code, up.text))
        expect_clean(data, network)
    up = Up(reckon, data, *flags)
    up.wait_for("^ready: ")
    if up.end() != 0:
        raise SystemExit("seed %d: it ended with an error:\n%s" % (seed, up.text))
    expect_clean(data, network)


def replaces_a_used_token(reckon, data, network):
    """As after an interrupted join: the token is used, but the node has no certificate."""
    for _ in range(2):
        up = Up(reckon, data, "--servers", "1", "--nodes", "1")
        up.wait_for("^ready: ")
        if up.end() != 0:
            raise SystemExit("it ended with an error:\n%s" % up.text)
        shutil.rmtree(os.path.join(data, "node1", "pki"))
    expect_clean(data, network)


def says_what_is_missing(reckon, data, network):
    """A node cannot run without a container runtime: here the machine's are hidden."""
    folders = os.environ["PATH"].split(":") + ["/usr/local/sbin", "/usr/sbin", "/usr/bin"]
    found = {os.path.realpath(os.path.join(folder, name)) for folder in folders
             for name in ["runc", "crun"] if os.path.exists(os.path.join(folder, name))}
    hide = "mount --make-rprivate /\n%s\nexec \"$@\"" % "\n".join(
        "mount --bind /dev/null '%s'" % path for path in found)
    # What sanitizers say at an agent's end would be the last that it says.
    calm = {**os.environ, "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"}
    done = subprocess.run(["unshare", "--mount", "sh", "-ec", hide, "sh", reckon, "up", "--data",
                           data, "--servers", "1", "--nodes", "1"], text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT_S,
                          env=calm)
    if done.returncode != 1 or not done.stdout.endswith("run: apt install runc\n"):
        raise SystemExit("without a runtime it ends with %d:\n%s" % (done.returncode, done.stdout))
    expect_clean(data, network)


def main():
    if os.geteuid() != 0:
        print("this needs root")
        return 77
    if os.environ.get("RECKON_INSIDE") is None:
        os.environ["RECKON_INSIDE"] = "yes"
        os.execvp("unshare", ["unshare", "--net", *sys.orig_argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    reckon = os.path.realpath(sys.argv[1])
    network = traces.network()
    seed = seeds.choose()
    with tempfile.TemporaryDirectory(prefix="reckon-up-") as folder:
        says_what_is_missing(reckon, os.path.join(folder, "missing"), network)
        removes_what_a_killed_cluster_left(reckon, os.path.join(folder, "next"), network)
        replaces_a_used_token(reckon, os.path.join(folder, "token"), network)
        for nodes in ["0", "1"]:
            flags = ["--servers", "2", "--nodes", nodes]
            for test in [ends_in_good_order, brings_back_what_dies, ends_when_it_is_killed]:
                print("--- %s with %s nodes" % (test.__name__, nodes), flush=True)
                test(reckon, os.path.join(folder, test.__name__ + nodes), network, flags)
            print("--- may_be_interrupted with %s nodes, RECKON_SEED=%d" % (nodes, seed),
                  flush=True)
            may_be_interrupted(reckon, os.path.join(folder, "interrupted%s-" % nodes), network,
                               flags, seed)
    return 0


if __name__ == "__main__":
    sys.exit(main())
