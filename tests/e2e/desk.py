# SPDX-License-Identifier: Apache-2.0
"""A machine of its own beside the cluster, from which somebody works: its cable can be pulled.

It stands on the bridge of `reckon up`, like the nodes. Without its cable, packets vanish both ways
and nobody is told.
"""

import glob
import re
import subprocess

from tests.e2e import traces


def links():
    """The bridge of the cluster, and by number what its nodes hang on."""
    done = subprocess.run(["ip", "-brief", "link"], capture_output=True, text=True, check=True,
                          timeout=60)
    bridge = re.search(r"^(reckon\w{4})\s", done.stdout, re.MULTILINE).group(1)
    return bridge, {int(node): name for name, node in
                    re.findall(r"^(rk\w{4}n(\d+))@", done.stdout, re.MULTILINE)}


def ip(words):
    subprocess.run(["ip", *words.split()], check=True, timeout=60)


def pull(link):
    """On a bridge that is down nothing passes. (On none the machine itself would answer.)"""
    ip("link set %s master nowhere" % link)


def plug(link):
    ip("link set %s master %s" % (link, links()[0]))


def connections(address):
    """How many of this machine somebody has open to an address."""
    peer = "".join("%02X" % int(part) for part in reversed(address.split(".")))
    with open("/proc/net/tcp", encoding="ascii") as file:
        return len(re.findall(r"^ *\d+: \w+:\w+ %s:\w+ 0[18] " % peer, file.read(), re.MULTILINE))


def runs(words):
    """Whether a program runs with these words, in whatever container."""
    wanted = "\0".join(words).encode() + b"\0"
    return any(traces.read(name) == wanted for name in glob.glob("/proc/[0-9]*/cmdline"))


class Desk:
    """Stands while a with statement lasts."""

    link = "desk"

    def __init__(self, here):
        self.here = here
        self.address = here.gateway().rpartition(".")[0] + ".250"
        self.holder = None

    def __enter__(self):
        self.holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        ip("link add nowhere type bridge")
        ip("link add %s type veth peer name eth0 netns %d" % (self.link, self.holder.pid))
        ip("link set %s master %s up" % (self.link, links()[0]))
        for words in ("link set lo up", "link set eth0 up",
                      "address add %s/24 dev eth0" % self.address):
            subprocess.run(self.words(["ip", *words.split()]), check=True, timeout=60)
        return self

    def __exit__(self, *_):
        ip("link delete " + self.link)
        ip("link delete nowhere")
        self.holder.stdin.close()
        self.holder.wait(timeout=60)

    def words(self, words):
        """A command as it is run there."""
        return ["nsenter", "--net=/proc/%d/ns/net" % self.holder.pid, *words]

    def begin(self, *words):
        """kubectl, with its input and output in our hands."""
        return subprocess.Popen(self.words(self.here.command(words)), stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def kubectl(self, *words):
        """kubectl to its end; what it prints."""
        done = subprocess.run(self.words(self.here.command(words)), capture_output=True, text=True,
                              check=False, timeout=180)
        print("desk$ kubectl %s\n%s%s" % (" ".join(words), done.stdout[-2000:], done.stderr),
              flush=True)
        if done.returncode != 0:
            raise SystemExit("exit code %d" % done.returncode)
        return done.stdout
