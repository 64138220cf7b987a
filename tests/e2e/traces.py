# SPDX-License-Identifier: Apache-2.0
"""What a cluster of `reckon up` leaves on the machine: nothing, once it is down.

A test takes find(data) after the end and expects an empty list. Everything is looked for by the
names that only this cluster has: its data directory, and the four digits in its record. What lives
in the network namespace of the caller (links, routes, tables of the packet filter) is listed by
network(), to be compared before and after: give each test a namespace of its own (unshare --net).
"""

import glob
import os
import re
import subprocess


def read(path):
    """The bytes of a file of /proc, b"" where its process has gone."""
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError:
        return b""


def link(path):
    try:
        return os.readlink(path)
    except OSError:
        return ""


def processes(data):
    """Those that name the directory in their words, or stand in it; not the caller's own line."""
    own = set()
    pid = os.getpid()
    while pid > 1:
        own.add(pid)
        pid = int(read("/proc/%d/stat" % pid).rpartition(b")")[2].split()[1])
    for folder in glob.glob("/proc/[0-9]*"):
        words = read(folder + "/cmdline").replace(b"\0", b" ").decode(errors="replace").strip()
        place = link(folder + "/cwd") + " " + link(folder + "/root")
        if int(folder[6:]) in own or (data not in words and data not in place):
            continue
        yield "process %s: %s" % (folder[6:], words)


def mounts(data):
    """In any mount namespace."""
    seen = set()
    for folder in glob.glob("/proc/[0-9]*"):
        space = link(folder + "/ns/mnt")
        if not space or space in seen:
            continue
        seen.add(space)
        for line in read(folder + "/mountinfo").decode(errors="replace").splitlines():
            if data in line:
                yield "mount of process %s: %s" % (folder[6:], line)


def cgroups(name):
    for folder, _, _ in os.walk("/sys/fs/cgroup"):
        if "reckon-" + name in folder.split("/"):
            yield "control group %s" % folder


def files(data, allowed):
    """In the data directory, beside what has to be there."""
    for name in sorted(os.listdir(data)) if os.path.isdir(data) else []:
        if not re.fullmatch(allowed, name):
            yield "file %s/%s" % (data, name)


DATA = r"up|up\.lock|up\.trace|kubeconfig|(server|node)\d+(\.(trace|token))?"


def find(data):
    """Every trace but the data, as texts for people."""
    data = os.path.realpath(data)
    found = list(processes(data)) + list(mounts(data)) + list(files(data, DATA))
    text = read(data + "/up").decode()
    record = re.search(r"^name (\d+)$", text, re.MULTILINE)
    # A cluster without nodes does not reserve its name, so another test's cluster may have it too.
    if record and "\nnodes 0\n" not in text:
        found += cgroups("%04x" % int(record.group(1)))
    return found


def network():
    """Links, addresses, routes, and the packet filter of the caller's network namespace."""
    lines = []
    for words in (["ip", "-brief", "link"], ["ip", "-brief", "address"], ["ip", "route"]):
        done = subprocess.run(words, capture_output=True, text=True, check=True, timeout=60)
        lines += [" ".join(line.split()) for line in done.stdout.splitlines()]
    if os.access("/usr/sbin/nft", os.X_OK):
        done = subprocess.run(["/usr/sbin/nft", "list", "ruleset"], capture_output=True, text=True,
                              check=True, timeout=60)
        lines += done.stdout.splitlines()
    lines.append("ip_forward %s" % read("/proc/sys/net/ipv4/ip_forward").decode().strip())
    return lines
