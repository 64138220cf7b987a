#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Output of containers, commands in them and their ports, by every client that is there.

    streams_test.py RECKON

Three servers and two nodes with real containers; the kubectls go round the servers. Debian's
python3-kubernetes and Node's @kubernetes/client-node (found by NODE_PATH) are tried where they are
installed. Runs in a network namespace of its own. Needs root; exits 77 (ctest: skipped) without it.
"""

import hashlib
import http.client
import os
import re
import select
import signal
import subprocess
import sys
import tempfile

from tests.e2e import machine

PODS = """
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: streams}}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {seccompProfile: {type: RuntimeDefault}}
  containers:
  - {name: web, image: IMAGE, ports: [{containerPort: 80}]}
  - name: side
    image: IMAGE
    command: [sh, -c, 'for i in 1 2 3 4 5; do echo line $i; done; echo wrong >&2; exec sleep 10000']
  - {name: talk, image: IMAGE, command: [cat], stdin: true}
---
apiVersion: v1
kind: Pod
metadata: {name: again, labels: {app: streams}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: IMAGE
    command:
    - sh
    - -c
    - if [ -e /keep/seen ]; then echo second; exec sleep 1000; fi; echo first > /keep/seen;
      cat /keep/seen; exit 3
    volumeMounts: [{name: keep, mountPath: /keep}]
  volumes: [{name: keep, emptyDir: {}}]
"""

PYTHON = """
import sys
from kubernetes import client, config
from kubernetes.stream import portforward, stream
config.load_kube_config(sys.argv[1])
api = client.CoreV1Api()
print(api.read_namespaced_pod_log("web", "default", container="side", tail_lines=1), end="")
talk = stream(api.connect_get_namespaced_pod_exec, "web", "default", container="web",
              command=["sh", "-c", "read x; echo got $x; exit 4"], stdin=True, stdout=True,
              stderr=True, tty=False, _preload_content=False)
talk.write_stdin("it\\n")
talk.run_forever(timeout=30)
print(talk.read_stdout(), talk.returncode)
ports = portforward(api.connect_get_namespaced_pod_portforward, "web", "default", ports="80")
port = ports.socket(80)
port.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
port.settimeout(30)
page = b""
while b"v1" not in page:
    page += port.recv(4096)
print(page.decode().splitlines()[-1])
"""

NODE = """
const k8s = require('@kubernetes/client-node');
const { PassThrough } = require('stream');
const config = new k8s.KubeConfig();
config.loadFromFile(process.argv[1]);
const out = new PassThrough();
out.on('data', (data) => process.stdout.write(data));
new k8s.Exec(config).exec('default', 'web', 'web', ['sh', '-c', 'echo out; exit 5'], out, out, null,
  false, (status) => {
    console.log(status.details.causes[0].message);
    new k8s.Log(config).log('default', 'web', 'side', out, { tailLines: 1 }).then(() =>
      out.on('data', () => process.exit(0)));
  });
"""


class Streams(machine.Machine):
    """kubectl goes round the servers."""

    turn = 0

    def command(self, words):
        words = super().command(words)
        self.turn = self.turn % self.servers + 1
        return words[:1] + ["--server", "https://" + self.api(self.turn)] + words[1:]

    def talk(self, words, text="", code=0):
        """kubectl with an input; what it prints."""
        done = subprocess.run(self.command(words), input=text, capture_output=True, text=True,
                              check=False, timeout=machine.TIMEOUT_S)
        print("$ kubectl %s\n%s%s" % (" ".join(words), done.stdout, done.stderr), flush=True)
        if done.returncode != code:
            raise SystemExit("exit code %d, not %d" % (done.returncode, code))
        return done.stdout


def image():
    return machine.image()[0] + ":1"


def expect(found, wanted, what):
    if found != wanted:
        raise SystemExit("%s: %r, not %r" % (what, found, wanted))


def read_until(process, text):
    """What it prints up to a text; fails where that does not come."""
    found = b""
    while text not in found:
        if not select.select([process.stdout], [], [], machine.TIMEOUT_S)[0]:
            raise SystemExit("no %r in %r" % (text, found))
        some = os.read(process.stdout.fileno(), 65536)
        if not some:
            raise SystemExit("it ended without %r: %r" % (text, found))
        found += some
    return found.decode()


def output_is_read(up):
    lines = "".join("line %d\n" % i for i in range(1, 6))
    up.until(lambda: "wrong" in up.k("logs", "web", "-c", "side", tells=False), "it was said")
    expect(sorted(up.k("logs", "web", "-c", "side").splitlines()),
           sorted((lines + "wrong").splitlines()), "logs")
    expect(up.k("logs", "web", "-c", "side", "--limit-bytes=9"), "line 1\nli", "--limit-bytes")
    expect(len(up.k("logs", "web", "-c", "side", "--tail=2").splitlines()), 2, "--tail")
    expect(up.k("logs", "web", "-c", "side", "--since-time=2100-01-01T00:00:00Z"), "", "--since")
    expect(len(up.k("logs", "web", "-c", "side", "--since=1h").splitlines()), 6, "--since")
    up.k("logs", "web", "-c", "side", "--timestamps", expect=r"^20\d\d-\d\d-\d\dT\S+Z line 1\n")
    every = up.k("logs", "web", "--all-containers").splitlines()  # One after the other, somehow.
    expect({"serving v1 on port 80", "line 5"} - set(every), set(), "--all-containers")
    up.k("logs", "-l", "app=streams", "--all-containers", "--prefix", expect="pod/again/main")
    expect(up.k("logs", "again"), "second\n", "logs")
    expect(up.k("logs", "again", "--previous"), "first\n", "--previous")
    up.k("logs", "web", "-c", "none", code=1, expect="container none is not valid for pod web")
    up.k("logs", "web", "-c", "web", "--previous", code=1, expect="previous terminated container")


def output_is_followed(up):
    """What is said to a container that repeats it is read by who is attached and by who follows."""
    with subprocess.Popen(up.command(["logs", "-f", "web", "-c", "talk"]),
                          stdout=subprocess.PIPE) as follower:
        with subprocess.Popen(up.command(["attach", "-i", "web", "-c", "talk"]),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as talker:
            for word in ["one", "two"]:
                text = ("%s by %s\n" % (word, up.kubectl)).encode()
                talker.stdin.write(text)
                talker.stdin.flush()
                read_until(talker, text)
                read_until(follower, text)
            talker.send_signal(signal.SIGINT)
        follower.send_signal(signal.SIGINT)


def commands_run(up):
    up.k("exec", "web", "-c", "web", "--", "sh", "-c",
         "grep Seccomp: /proc/self/status; unshare -U true", code=1,
         expect=r"Seccomp:\s+2\n.*Operation not permitted")
    up.k("exec", "web", "-c", "web", "--", "sh", "-c", "echo out; echo err >&2; exit 7", code=7,
         expect="out.*err.*exit code 7")
    text = "".join("%d\t\n" % i for i in range(50000))
    expect(up.talk(["exec", "-i", "web", "-c", "web", "--", "md5sum"], text).split()[0],
           hashlib.md5(text.encode()).hexdigest(), "stdin")
    command = " ".join(up.command(["exec", "-it", "web", "-c", "web", "--", "tty"]))
    done = subprocess.run(["script", "-qec", command, "/dev/null"], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=True, timeout=machine.TIMEOUT_S)
    if "/dev/pts/" not in done.stdout:
        raise SystemExit("no terminal: %r" % done.stdout)
    up.k("exec", "web", "-c", "none", "--", "true", code=1, expect="none")
    up.k("exec", "web", "-c", "web", "--", "no-such-program", code=None, expect="no-such-program")
    expect(up.talk(["run", "once", "-i", "--rm", "--restart=Never",
                    "--image=" + image(), "--", "cat"], "through\n")
           .splitlines()[0], "through", "run")


def commands_are_recorded(up):
    """Who ran what stands in the log, on every server; what may have been a secret can go."""
    entry = re.compile(r"^ *(\d+)  .* by admin from \S+\n  exec   /pods/default/web "
                       r'{"command":\["echo"(?:,"\(encrypted\)"){3}\]', re.MULTILINE)

    def find():
        return entry.search(up.run("log", "show", "--data", up.server(1), "--last", "50"))

    up.k("exec", "web", "-c", "web", "--", "echo", "who", "was", "that", expect="who was that")
    up.until(find, "it is in the log")
    up.until(lambda: '"reckon.dev/session-start":"%s"' % find().group(1) in up.run(
        "log", "show", "--data", up.server(1), "--verb", "exec"), "it has an end")
    up.run("log", "purge", find().group(1), "--yes", "--data", up.server(1))
    up.until(lambda: not find(), "it is gone from the log")


def files_are_copied(up, folder):
    sent, back = os.path.join(folder, "sent"), os.path.join(folder, "back")
    with open(sent, "wb") as file:
        file.write(os.urandom(5 << 20))
    up.k("cp", sent, "web:/tmp/blob", "-c", "web")
    up.k("cp", "web:/tmp/blob", back, "-c", "web")
    with open(sent, "rb") as one, open(back, "rb") as other:
        if one.read() != other.read():
            raise SystemExit("what came back is not what was sent")


def ports_are_forwarded(up):
    with subprocess.Popen(up.command(["port-forward", "pod/web", ":80"]),
                          stdout=subprocess.PIPE) as forwarder:
        port = int(re.search(r"127\.0\.0\.1:(\d+)", read_until(forwarder, b" 80\n")).group(1))
        for _ in range(3):
            page = http.client.HTTPConnection("127.0.0.1", port, timeout=machine.TIMEOUT_S)
            page.request("GET", "/")
            expect(page.getresponse().read().strip(), b"v1", "port-forward")
            page.close()
        forwarder.send_signal(signal.SIGINT)


def pods_are_reached_through_servers(up):
    expect(up.k("get", "--raw", "/api/v1/namespaces/default/pods/web:80/proxy/").strip(), "v1",
           "proxy")
    node = up.get("pod", "web")["spec"]["nodeName"]
    expect(up.k("get", "--raw", "/api/v1/nodes/%s/proxy/healthz" % node), "ok", "proxy")


def libraries_work(up):
    """Those that are installed."""
    python, node = "/usr/bin/python3", "node"
    if subprocess.run([python, "-c", "import kubernetes"], check=False,
                      capture_output=True).returncode == 0:
        done = subprocess.run([python, "-c", PYTHON, up.config], capture_output=True, text=True,
                              check=False, timeout=machine.TIMEOUT_S)
        print("python3-kubernetes says:\n%s%s" % (done.stdout, done.stderr), flush=True)
        expect(done.stdout.splitlines()[1:], ["got it", " 4", "v1"], "python3-kubernetes")
    else:
        print("python3-kubernetes is not installed: not tried")
    try:
        has_node = subprocess.run([node, "-e", "require('@kubernetes/client-node')"], check=False,
                                  capture_output=True).returncode == 0
    except FileNotFoundError:
        has_node = False
    if has_node:
        done = subprocess.run([node, "-e", NODE, up.config], capture_output=True, text=True,
                              check=False, timeout=machine.TIMEOUT_S)
        print("@kubernetes/client-node says:\n%s%s" % (done.stdout, done.stderr), flush=True)
        expect(done.stdout.splitlines()[:2], ["out", "5"], "@kubernetes/client-node")
    else:
        print("@kubernetes/client-node is not installed: not tried")


def starting_agent(up):
    """A new agent that cannot list its pods does not deny that they exist."""
    node = int(up.get("pod", "web")["spec"]["nodeName"][-1])
    old = up.agent(node)
    ports = ", ".join(up.api(number).rpartition(":")[2] for number in range(1, up.servers + 1))
    with open("/proc/%d/ns/net" % old, "rb") as space:
        nft = ["nsenter", "--net=/proc/%d/fd/%d" % (os.getpid(), space.fileno()), "nft"]
        subprocess.run([*nft, "table ip cut { chain output { type filter hook output priority 0;"
                        " tcp dport { %s } reject with tcp reset; }; }" % ports], check=True)
        os.kill(old, signal.SIGKILL)
        up.until(lambda: old not in up.agents(), "the old agent has exited")
        up.until(lambda: up.k("get", "--raw", "/api/v1/nodes/node%d/proxy/configz" % node,
                              code=None), "the new agent listens")
        up.k("logs", "web", "-c", "web", code=1, expect="ServiceUnavailable.*agent is starting")
        # From 1.36 on, kubectl prints the message of a refused upgrade without its reason.
        is_new = machine.version(up.kubectl) >= [1, 36]
        prefix = "unable to upgrade" if is_new else "ServiceUnavailable"
        up.k("exec", "web", "-c", "web", "--", "true", code=1,
             expect=prefix + ".*agent is starting")
        subprocess.run([*nft, "delete table ip cut"], check=True)
    up.await_new_agent(node, old)
    up.k("exec", "web", "-c", "web", "--", "echo", "back", expect="back")


def main():
    clients = machine.kubectls_with_conda()
    machine.enter()
    kubectls = list(dict.fromkeys(machine.all_kubectls() + clients))
    if not kubectls:
        print("there is no kubectl")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-streams-") as folder, \
            Streams(sys.argv[1], folder, registry=int(machine.image()[1])) as up:
        up.kubectl = kubectls[0]
        up.talk(["apply", "-f", "-"], PODS.replace("IMAGE", image()))
        up.k("wait", "--for=condition=Ready", "pod/web", machine.WAIT)
        up.until(lambda: "second" in up.k("logs", "again", code=None, tells=False),
                 "it was started again")
        for up.kubectl in kubectls:
            print("--- %s" % up.kubectl, flush=True)
            commands_run(up)
            ports_are_forwarded(up)
        for up.kubectl in clients:
            print("--- %s" % up.kubectl, flush=True)
            output_is_read(up)
            output_is_followed(up)
            commands_are_recorded(up)
            files_are_copied(up, folder)
            pods_are_reached_through_servers(up)
        libraries_work(up)
        starting_agent(up)
    return 0


if __name__ == "__main__":
    sys.exit(main())
