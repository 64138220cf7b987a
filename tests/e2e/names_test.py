# SPDX-License-Identifier: Apache-2.0
"""Cluster DNS from real containers: short and full Service names, headless Services, external
names, reverse lookups, updates, and an agent restart while no server responds.
"""

import contextlib
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import threading

from tests.e2e import machine
from tests.e2e.security import confined_children

PORT = 5000  # The registry's port in the test's network namespace.
IMAGE = "127.0.0.1:%d/httpd:1" % PORT
SERVER = "10.96.0.10"
BOTH = {"ipFamilyPolicy": "PreferDualStack"}
DOMAIN = ".default.svc.cluster.local"
SLOW = b"\4slow\7example\3com\0"
SLOW_S = 1.3  # Longer than the agent's retry interval.
OUTSIDE = {b"\5store\7example\3com\0": "192.0.2.7", SLOW: "192.0.2.8"}
LOOPBACK = "127.0.0.1"


def resolve(address):
    """Run a DNS server that knows only the names in OUTSIDE, until the test exits."""
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # For a second cluster.
    server.bind((address, 53))

    def serve():
        while True:
            question, peer = server.recvfrom(4096)
            end = question.index(b"\0", 12) + 5
            name, kind = question[12:end - 4].lower(), question[end - 4:end - 2]
            found = OUTSIDE.get(name)
            has_answer = found is not None and kind == b"\0\1"
            reply = question[:2] + struct.pack(
                ">HHHHH", 0x8180 | (0 if found else 3), 1, has_answer, 0, 0) + question[12:end]
            if has_answer:
                reply += b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + socket.inet_aton(found)
            threading.Timer(SLOW_S if name == SLOW else 0, server.sendto, (reply, peer)).start()

    threading.Thread(target=serve, daemon=True).start()


class Pod:
    """A pod from which names are looked up."""

    def __init__(self, here, name):
        self.here, self.name = here, name

    def lookup(self, name, *words):
        done = subprocess.run(self.here.command(
            ["exec", self.name, "--", "/bin/busybox", "nslookup", *words, name]),
            capture_output=True, text=True, check=False, timeout=machine.TIMEOUT_S)
        return done.stdout + done.stderr

    # A name with a dot must be fully qualified, because busybox ignores ndots.
    def expect(self, name, *answers):
        """Look up `name` until the output contains all of `answers`."""
        said = [""]

        def is_said():
            said[0] = self.lookup(name)
            return all(answer in said[0] for answer in answers)

        try:
            self.here.until(is_said, "%s leads to %s" % (name, " ".join(answers)))
        finally:
            print("%s: nslookup %s\n%s" % (self.name, name, said[0]), flush=True)


def apply(here, *objects):
    path = os.path.join(here.folder, "objects.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v1", "kind": "List", "items": objects}, file)
    here.k("apply", "-f", path)


def service(name, **spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


def start_pods(here):
    for number in (1, 2):
        overrides = {"spec": {"nodeName": "node%d" % number, "hostname": "p%d" % number,
                              "subdomain": "pods"}}
        here.k("run", "p%d" % number, "--image", IMAGE, "--labels", "app=pods", "--overrides",
               json.dumps(overrides), expect="created")
    here.k("wait", "--for=condition=Ready", "pod", "--all", "--timeout=%ds" % machine.TIMEOUT_S)
    return [Pod(here, "p1"), Pod(here, "p2")]


def look_up(here, pods):
    addresses = [[one["ip"] for one in here.get("pod", pod.name)["status"]["podIPs"]]
                 for pod in pods]
    apply(here,
          service("web", selector={"app": "pods"}, ports=[{"name": "http", "port": 80}], **BOTH),
          service("pods", clusterIP="None", selector={"app": "pods"}, **BOTH),
          service("store", type="ExternalName", externalName="store.example.com"))
    web, web6 = here.get("service", "web")["spec"]["clusterIPs"]
    for pod in pods:
        here.k("exec", pod.name, "--", "/bin/busybox", "cat", "/etc/resolv.conf",
               expect="search default.svc.cluster.local svc.cluster.local cluster.local\n"
                      "nameserver %s\noptions ndots:5" % SERVER)
        pod.expect("web", web, web6)
        pod.expect("web" + DOMAIN, web, web6)
        pod.expect("pods", *addresses[0], *addresses[1])
        pod.expect("p2.pods" + DOMAIN, *addresses[1])
        pod.expect("store", "store.example.com", "192.0.2.7")
        pod.expect("store.example.com", "192.0.2.7")
        pod.expect("slow.example.com", "192.0.2.8")
        pod.expect(web, ".in-addr.arpa", "web" + DOMAIN)
        pod.expect(web6, ".ip6.arpa", "web" + DOMAIN)
        pod.expect("nobody", "nobody%s: NXDOMAIN" % DOMAIN)
    if "80 web" + DOMAIN not in pods[0].lookup("web" + DOMAIN, "-type=srv"):
        raise SystemExit("a Service's own name has no SRV record")
    return web


def change(here, pod):
    here.k("delete", "pod", "p2", "--grace-period=1", expect="deleted")
    pod.expect("p2.pods" + DOMAIN, "NXDOMAIN")
    here.k("delete", "service", "web", expect="deleted")
    pod.expect("web", "web%s: NXDOMAIN" % DOMAIN)


# Kills the agent, waits for its exit, and sends one query over UDP and one over TCP, without retry.
ASK_ONCE = r"""
import os, select, signal, socket, sys
agent = os.pidfd_open(int(sys.argv[1]))
signal.pidfd_send_signal(agent, signal.SIGKILL)
select.select([agent], [], [])
query = b"id\1\0\0\1\0\0\0\0\0\0\3web\7default\3svc\7cluster\5local\0\0\1\0\1"
udp, tcp = socket.socket(type=socket.SOCK_DGRAM), socket.socket()
for client, prefix in ((udp, b""), (tcp, len(query).to_bytes(2, "big"))):
    client.connect((sys.argv[2], 53))
    client.send(prefix + query)
sys.exit(any(socket.inet_aton(sys.argv[3]) not in client.recv(512) for client in (udp, tcp)))
"""


def answers_across_restart(here, web):
    agent = str(here.agent(1))
    subprocess.run(["nsenter", "--net", "--target", agent, sys.executable, "-c", ASK_ONCE, agent,
                    SERVER, web], check=True, timeout=machine.TIMEOUT_S)


def answers_without_agent(here, web):
    agent = here.agent(1)
    with open("/proc/%d/stat" % agent, encoding="utf-8") as file:
        supervisor = int(file.read().rpartition(")")[2].split()[1])
    with open("/proc/%d/ns/net" % agent, "rb") as network:
        os.kill(supervisor, signal.SIGSTOP)
        try:
            os.kill(agent, signal.SIGKILL)
            for name, address in (("web" + DOMAIN, web), ("store.example.com", "192.0.2.7")):
                said = subprocess.run(
                    ["nsenter", "--net=/proc/%d/fd/%d" % (os.getpid(), network.fileno()), "busybox",
                     "nslookup", "-type=a", name, SERVER], capture_output=True, text=True,
                    check=False, timeout=machine.TIMEOUT_S).stdout
                if address not in said:
                    raise SystemExit("no answer without an agent: " + said)
        finally:
            os.kill(supervisor, signal.SIGCONT)
    here.await_new_agent(1, agent)


def go_on_alone(here, web):
    """An agent that restarts while no server responds serves its cached DNS records."""
    server, before = here.processes("server", "server1")[0], here.agent(1)

    def is_answered():
        agent = here.agent(1)
        done = subprocess.run(["nsenter", "--net", "--target", str(agent), "busybox", "nslookup",
                               "web" + DOMAIN, SERVER], capture_output=True, text=True,
                              check=False, timeout=machine.TIMEOUT_S)
        return agent != before and web in done.stdout

    os.kill(server, signal.SIGSTOP)
    try:
        os.kill(before, signal.SIGKILL)
        here.until(is_answered, "the new agent answers")
    finally:
        os.kill(server, signal.SIGCONT)


@contextlib.contextmanager
def prepare_host(folder):
    """The host's resolver is on loopback. An overlay keeps the changes to /etc private."""
    for name in ("upper", "work"):
        os.mkdir(os.path.join(folder, name))
    subprocess.run(["mount", "-t", "overlay", "overlay", "-o",
                    "lowerdir=/etc,upperdir=%s/upper,workdir=%s/work" % (folder, folder), "/etc"],
                   check=True)
    try:
        with open("/etc/resolv.conf", "w", encoding="utf-8") as file:
            file.write("nameserver %s\nsearch .\n" % LOOPBACK)
        resolve(LOOPBACK)
        yield
    finally:
        subprocess.run(["umount", "/etc"], check=True)


def run(here):
    pods = start_pods(here)
    pods[0].expect("store.example.com", "192.0.2.7")
    resolve(here.gateway())
    with open("/etc/resolv.conf", "w", encoding="utf-8") as file:
        file.write("nameserver %s\n" % here.gateway())
    web = look_up(here, pods)
    confined_children.check(here, IMAGE, SERVER, web)
    answers_without_agent(here, web)
    answers_across_restart(here, web)
    go_on_alone(here, web)
    change(here, pods[0])
