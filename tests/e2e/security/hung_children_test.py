#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The agent replaces children that hang or die, but not slow ones. reckon doctor reports them, and
a firewall that stops their probes. After a shutdown, the data disk can be unmounted.

    hung_children_test.py RECKON [--long]

Only --long waits for the deadline of a pull's children, and for pulls to count as slow. The
registry is a stand-in, because no real one answers slowly on request.
"""

import concurrent.futures
import contextlib
import http.server
import os
import signal
import ssl
import subprocess
import sys
import tempfile
import threading

from tests.docs import hosts, setup_test
from tests.e2e.host import workload
from tests.e2e.server_group import expect
from tests.support import selection
from tests.support.polling import wait_for

OUTSIDE = "10.0.0.254"
REGISTRY = OUTSIDE + ":443"
DISK = "/var/lib/disk"
DOCTOR = "reckon doctor --data %s/agent" % DISK
SLOW_S = 70  # Longer than a child may be silent.
FIREWALL = """table inet site {
    chain out {
        type filter hook output priority 0
        oif lo accept; ct state established,related accept; meta skuid > 0 reject
    }
}"""


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        """The repository "slow" sends its error a few bytes at a time, and "endless" does not
        finish that; "stuck" sends nothing."""
        repository = self.path.split("/")[2]
        self.server.repositories.add(repository)
        if repository.startswith("stuck"):
            self.server.has_ended.wait()
            return
        pieces = {"slow": SLOW_S, "endless": 1000}.get(repository, 0)
        self.send_response(404)
        self.send_header("Content-Length", str(pieces * 10))
        self.end_headers()
        with contextlib.suppress(OSError):  # The pull was cancelled.
            for _ in range(pieces):
                self.server.has_ended.wait(1)
                self.wfile.write(b" " * 10)


@contextlib.contextmanager
def registry(folder):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=a",
                    "-addext", "subjectAltName=IP:" + OUTSIDE, "-keyout", folder + "/key", "-out",
                    folder + "/ca.crt"], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder + "/ca.crt", folder + "/key")
    with http.server.ThreadingHTTPServer((OUTSIDE, 443), Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.repositories, server.has_ended = set(), threading.Event()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.has_ended.set()
            server.shutdown()


def children(host, name):
    done = host.attempt("pgrep -x %s -P $(cat /run/reckon-agent.pid)" % name)
    return [int(pid) for pid in done.stdout.split()]


def await_child(host, name, former=None):
    return wait_for("the agent has a new " + name,
                    lambda: set(children(host, name)) - {former}).pop()


def await_event(host, text):
    host.wait("kubectl get events -A | grep '%s'" % text)


def signal_two_pulls(host, server, number):
    """A node pulls two images at a time."""
    host.run("for name in stuck1 stuck2; do kubectl run $name --image %s/$name; done" % REGISTRY)
    wait_for("both pulls wait", lambda: {"stuck1", "stuck2"} <= server.repositories)
    for pid in children(host, "reckon-pull"):
        os.kill(pid, number)
    host.run("kubectl run third --image %s/third" % REGISTRY)


def check_holder(host, number, cause):
    pid = await_child(host, "reckon-dns")
    os.kill(pid, number)
    await_child(host, "reckon-dns", pid)
    await_event(host, "reckon-dns failed and will be started again: " + cause)


def start_slow_commands(host, executor, image):
    """Returns the future result of each command, and a text that its output must have."""
    def start(name, script):
        return executor.submit(host.attempt, "mkdir %s; %s" % (name, script))

    # The pipe delivers more than it can buffer first, so that both children are at work.
    pipe = ("{ head -c 500000 %s; %%s; tail -c +500001 %s; } | "
            "reckon image import /dev/stdin --data %%s" % (image, image))
    stop = "kill -STOP $(pgrep -x reckon-%s -P $(pgrep -P $$ -f '^reckon image import .* %s$'))"
    return [
        (start("slow", "reckon image pull --data slow %s/slow" % REGISTRY), "404"),
        (start("paused", pipe % ("sleep %d" % SLOW_S, "paused") + "; echo done"), "done"),
        *((start(name, pipe % (stop % (name, name), name)), "reckon-%s made no progress" % name)
          for name in ("inflate", "unpack"))]


def check_deadlines(host, server, image):
    with concurrent.futures.ThreadPoolExecutor() as executor:
        commands = start_slow_commands(host, executor, image)
        signal_two_pulls(host, server, signal.SIGSTOP)
        check_holder(host, signal.SIGSTOP, "it stopped responding")
        await_event(host, "reckon-pull made no progress for 60 s")
        for future, text in commands:
            expect(text in future.result().stdout, "%r is in %s" % (text, future.result()))


def check_slow_pulls(host, server):
    """Two replicas take both regular slots. Another image overtakes the third replica."""
    run = "kubectl run %s --image " + REGISTRY + "/%s"
    host.run("; ".join(run % (name, "endless") for name in ("first", "second")))
    pids = wait_for("both pulls run", lambda: "endless" in server.repositories and len(
        found := set(children(host, "reckon-pull"))) == 2 and found)
    host.run(run % ("replica", "endless") + "; " + run % ("other", "other"))
    wait_for("the other image is pulled", lambda: "other" in server.repositories)
    await_event(host, "Warning *PullSlow *pod/first .*has not finished after")
    await_event(host, "Warning *PullWaiting *pod/replica .*has waited for")
    delay = "{ %s || true; } | grep '^warning  *children .*over a minute: %%s'" % DOCTOR
    host.wait(delay % "2 running, 1 waiting")
    host.run("kubectl delete pod replica")
    host.wait(delay % "2 running, 0 waiting")
    expect(pids <= set(children(host, "reckon-pull")), "the slow pulls continue")
    host.run("kubectl delete pod first second other")
    wait_for("doctor reports no delay", lambda: host.attempt(delay % "").returncode != 0)


def check_doctor(host):
    for name in "reckon-dns", "reckon-pull":
        host.wait("{ %s || true; } | grep '^warning  *children  *%s on host1'" % (DOCTOR, name))
    host.run("{ %s || true; } | grep '^ok  *children .*reckon-probes, reckon-resolver'" % DOCTOR)


def check_firewall(host):
    """The second pod's port is closed, as while its probes keep restarting it."""
    probe = {"readinessProbe": {"httpGet": {"port": "web"}, "periodSeconds": 1},
             "ports": [{"name": "web", "containerPort": 80}]}
    for name, command in (("open", "exec /start"), ("closed", "exec sleep 86400")):
        host.path("/root/pod.json").write_text(workload.as_list(
            workload.pod(name, command, probe, terminationGracePeriodSeconds=0)))
        host.run("kubectl create -f pod.json")
        host.wait("{ %s || true; } | grep '^ok  *probes .*reaches pod %s'" % (DOCTOR, name))
        host.run("nft -f - <<END\n%s\nEND" % FIREWALL)
        setup_test.expect_refusal(host, DOCTOR, 1, r"error +probes .*the user nobody \(65534\)")
        host.run("nft delete table inet site")


def check_restart_beside_hung_children(host):
    for name in "reckon-dns", "reckon-resolver":
        os.kill(await_child(host, name), signal.SIGSTOP)
    host.run("systemctl restart reckon-agent")
    host.wait("{ %s || true; } | grep '^ok  *pod DNS'" % DOCTOR)


def check_shutdown(host):
    await_child(host, "reckon-dns")
    host.run("systemctl kill --kill-whom=main --signal=USR1 reckon-agent; "
             "systemctl stop reckon-agent reckon-server; cp -a {0} /var/lib/copy 2>&- || true; "
             "umount --recursive {0}; mount --bind /var/lib/copy {0}; "
             "reckon agent --config /etc/reckon/agent.yaml --down".format(DISK))


def main():
    is_long = selection.has_flag("--long", sys.argv[2:])
    hosts.enter()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="reckon-children-"))
        network = stack.enter_context(hosts.Network(sys.argv[1], folder))
        hosts.ip("address add %s/24 dev lan" % OUTSIDE)
        server = stack.enter_context(registry(folder))
        host = network.add()
        setup_test.expect_refusal(
            host, "mkdir images; reckon image pull --data images %s/a" % REGISTRY, 1, "certificate")
        os.chmod(folder + "/ca.crt", 0o600)
        host.environment.update(SSL_CERT_FILE=folder + "/ca.crt",
                                KUBECONFIG="/etc/reckon/kubeconfig")
        image = workload.write_image(folder)
        host.run("mount --mkdir -t tmpfs disk {0}; reckon init --journal-size 16 --data {0}; "
                 "reckon image import {1} --data {0}/agent".format(DISK, image))
        if is_long:
            check_slow_pulls(host, server)
            check_deadlines(host, server, image)
        else:
            signal_two_pulls(host, server, signal.SIGKILL)
        wait_for("the third pull begins", lambda: "third" in server.repositories)
        host.run("kubectl delete pod stuck1 stuck2 third")
        check_holder(host, signal.SIGKILL, "it closed its socket")
        check_doctor(host)
        check_firewall(host)
        check_restart_beside_hung_children(host)
        check_shutdown(host)


if __name__ == "__main__":
    main()
