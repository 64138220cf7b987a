#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""What a user reads who makes mistakes, and when a node or another client misbehaves.

    mistakes_test.py RECKON

One server, one node and real containers, in a network namespace of its own. Needs root and a
kubectl whose --validate knows strict, warn and ignore (1.27); exits 77 (ctest: skipped) without.
"""

import json
import os
import signal
import socket
import sys
import tempfile
import threading
import time

from tests.e2e import machine

PORT = 5000  # Of the registry, inside that namespace.
IMAGE = "127.0.0.1:%d/httpd:1" % PORT
KUBECTL_MIN = [1, 27]
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"},
       "spec": {"containers": [{"name": "a", "image": "b"}]}}
CONFIG = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}


def create(here, manifest, *flags, verb="create", **told):
    """The manifest is an object, or a text as it is."""
    path = os.path.join(here.folder, "manifest")
    with open(path, "w", encoding="utf-8") as file:
        file.write(manifest if isinstance(manifest, str) else json.dumps(manifest))
    here.k(verb, "-f", path, *flags, **told)


def say_what_is_wrong_with_a_manifest(here):
    create(here, "kind: ConfigMap\n a: b\n", code=1, expect="converting YAML to JSON")
    create(here, '{"kind":"ConfigMap",', code=1, expect="unexpected EOF")
    unknown = {**POD, "spec": {**POD["spec"], "foo": 1}}
    create(here, unknown, code=1, expect=r'strict decoding error: unknown field "spec\.foo"')
    create(here, unknown, "--validate=warn", "--dry-run=server",
           expect=r'created.*Warning: unknown field "spec\.foo"')
    create(here, unknown, "--validate=ignore", "--dry-run=server",
           expect=r"^pod/a created \(server dry run\)$")
    create(here, {**CONFIG, "data": {"a": 1}}, code=1,
           expect="cannot unmarshal number into Go struct field ConfigMap.data of type string")
    create(here, {**CONFIG, "metadata": {"name": "A_b"}}, code=1,
           expect='metadata.name: Invalid value: "A_b": a lowercase RFC 1123 subdomain')
    create(here, {**CONFIG, "metadata": {"name": "a", "namespace": "none"}}, code=1,
           expect='NotFound.*namespaces "none" not found')
    create(here, {**CONFIG, "data": {"a": "x" * 1100000}}, code=1,
           expect=r'ConfigMap "a" is invalid: \[\]: Too long: may not be more than 1048576 bytes')
    create(here, {**CONFIG, "data": {"a": "x" * 3200000}}, code=1,
           expect="Request entity too large: limit is 3145728")


def refuse_what_is_stale_or_fixed(here):
    create(here, {**CONFIG, "data": {"a": "1"}}, expect="created")
    old = here.get("configmap", "a")
    here.k("label", "configmap", "a", "x=y", expect="labeled")
    create(here, old, verb="replace", code=1,
           expect='Conflict.*Operation cannot be fulfilled on configmaps "a": the object has been '
                  "modified; please apply your changes to the latest version and try again")
    here.k("run", "web", "--image", IMAGE, expect="created")
    here.k("wait", "--for=condition=Ready", "pod/web", machine.WAIT)
    here.k("patch", "pod", "web", "-p", '{"spec":{"nodeName":"other"}}', code=1,
           expect="spec: Forbidden: pod updates may not change fields other than")


def state(here, pod, field="state"):
    statuses = here.get("pod", pod)["status"].get("containerStatuses", [{}])
    return next(iter(statuses[0].get(field, {}).values()), {})


def write_too_much(here):
    """Each pod writes 2 MiB where 1 MiB is allowed."""
    command = ["/bin/sh", "-c", "dd if=/dev/zero of=/data/file bs=1M count=2; sleep 1000"]
    volume = {"name": "greedy-volume", "image": IMAGE, "command": command,
              "volumeMounts": [{"name": "x", "mountPath": "/data"}]}
    layer = {"name": "greedy", "image": IMAGE,
             "command": command[:2] + [command[2].replace("/data", "")],
             "resources": {"limits": {"ephemeral-storage": "1Mi"}}}
    for container in (volume, layer):
        create(here, {**POD, "metadata": {"name": container["name"]}, "spec": {
            "containers": [container],
            "volumes": [{"name": "x", "emptyDir": {"sizeLimit": "1Mi"}}]}}, expect="created")


def explain_evictions(here):
    for name, message in [
            ("greedy-volume", 'Usage of EmptyDir volume "x" exceeds the limit "1Mi".'),
            ("greedy", "Pod ephemeral local storage usage exceeds the total limit of containers "
                       "1Mi.")]:
        here.until(lambda name=name: here.get(
            "events", "--field-selector", "reason=Evicted,involvedObject.name=" + name),
                   "it is evicted")
        here.k("wait", "--for=jsonpath={.status.phase}=Failed", "pod", name, machine.WAIT)
        here.await_output("describe", "pod", name, expect=(
            r"Status: +Failed\s+Reason: +Evicted\s+Message: +%s.*Warning +Evicted .*%s" % (
                message, message)))


def explain_pods_that_do_not_run(here):
    here.k("run", "nothing", "--image", "127.0.0.1:%d/nothing:1" % PORT, expect="created")
    here.k("run", "lost", "--image", IMAGE, "--command", "--", "/no/such", expect="created")
    here.k("run", "ends", "--image", IMAGE, "--command", "--", "/bin/sh", "-c",
           "echo tired >/dev/termination-log; exit 3", expect="created")
    here.until(lambda: state(here, "nothing").get("reason") == "ImagePullBackOff", "it backs off")
    here.await_output("describe", "pod", "nothing", expect=(
        r"Reason: +ImagePullBackOff.*Pulling image \"127\.0\.0\.1:\d+/nothing:1\".*"
        r"Failed to pull image .*manifest unknown.*Error: ErrImagePull.*Back-off pulling image"))
    for name, ending in [("lost", r"StartError.*/no/such.*no such file.*Exit Code: +128"),
                         ("ends", r"Error\s+Message: +tired\s+Exit Code: +3")]:
        here.until(lambda name=name: state(here, name).get("reason") == "CrashLoopBackOff",
                   "it backs off")
        here.await_output("describe", "pod", name, expect=(
            r"Reason: +CrashLoopBackOff.*Last State: +Terminated\s+Reason: +%s.*"
            r"Back-off restarting failed container %s in pod %s_default" % (ending, name, name)))
    here.await_output("describe", "pod", "ends", expect=r"Container created.*Container started")
    here.await_output("describe", "pod", "web",
                      expect=r"Successfully assigned default/web to node1")


def keep_secrets_out_of_errors(here):
    here.k("create", "secret", "generic", "login", "--from-literal=KEY=swordfish", expect="created")
    base = {"image": IMAGE, "envFrom": [{"secretRef": {"name": "login"}}],
            "env": [{"name": "PLACE", "value": "/$(KEY)"}]}
    create(here, {**POD, "metadata": {"name": "quotes"}, "spec": {
        "volumes": [{"name": "v", "emptyDir": {}}],
        "containers": [{**base, "name": "a", "command": ["db --key=$(KEY)"]},
                       {**base, "name": "b", "volumeMounts": [
                           {"name": "v", "mountPath": "/v", "subPathExpr": "$(PLACE)"}]}]}})
    for part in ("db --key=", "is not relative"):
        here.until(lambda part=part: part in here.k("get", "events", tells=False),
                   "an Event has " + part)
    if "swordfish" in here.k("get", "events,pods", "-o", "json", tells=False):
        raise SystemExit("an error quotes the Secret")
    here.k("delete", "pod", "quotes", expect="deleted")


class Slow(threading.Thread):
    """A client that sends `head`, then `piece` every second until it is cut off."""

    def __init__(self, here, head, piece, is_secure=True):
        super().__init__(daemon=True)
        host, _, port = here.api(1).rpartition(":")
        self.line = socket.create_connection((host, int(port)))
        if is_secure:
            self.line = here.tls().wrap_socket(self.line, server_hostname=host)
        self.head, self.piece = head, piece
        self.start()

    def run(self):
        self.line.settimeout(1)
        try:
            self.line.sendall(self.head)
            while True:
                try:
                    if not self.line.recv(1000):
                        return
                except socket.timeout:
                    self.line.sendall(self.piece)
        except OSError:
            pass


def is_ready(here):
    conditions = here.get("node", "node1")["status"]["conditions"]
    return next(one["status"] for one in conditions if one["type"] == "Ready") == "True"


def outlast_slow_clients_and_a_node_that_dies(here):
    post = (b"POST /api/v1/namespaces/default/configmaps HTTP/1.1\r\nHost: a\r\n"
            b"Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n")
    clients = [Slow(here, b"", b"", is_secure=False), Slow(here, b"GET /api HTTP/1.1\r\nA: ", b"a"),
               Slow(here, post, b"1\r\n \r\n")]
    agent = here.agent(1)
    os.kill(agent, signal.SIGSTOP)
    try:
        here.k("logs", "web", code=1, expect=r"[\d.]+:\d+ is not responding")
        here.until(lambda: not is_ready(here), "the node is lost")
        here.await_output("describe", "node", "node1", expect=(
            r"node.kubernetes.io/unreachable:NoSchedule.*Ready +Unknown .*NodeStatusUnknown +"
            r"Kubelet stopped posting node status.*Node node1 status is now: NodeNotReady"))
        here.await_output("describe", "node", "node1", expect="EvictionPaused.*no node is ready")
        here.await_output("describe", "pod", "web",
                          expect=r"Ready +False.*NodeNotReady.*Node is not ready")
    finally:
        os.kill(agent, signal.SIGCONT)
    here.until(lambda: is_ready(here), "the node is back")
    here.k("wait", "--for=condition=Ready", "pod/web", machine.WAIT)
    end = time.monotonic() + machine.TIMEOUT_S
    for client in clients:
        client.join(end - time.monotonic())
        if client.is_alive():
            raise SystemExit("a slow client is still there: %r" % client.head)


def main():
    machine.enter()
    kubectls = [one for one in machine.kubectls() if machine.version(one) >= KUBECTL_MIN]
    if not kubectls:
        print("no kubectl from 1.27 on is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-mistakes-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1, registry=PORT) as here:
        here.kubectl = kubectls[-1]
        write_too_much(here)  # Which is noticed meanwhile.
        say_what_is_wrong_with_a_manifest(here)
        refuse_what_is_stale_or_fixed(here)
        explain_pods_that_do_not_run(here)
        keep_secrets_out_of_errors(here)
        explain_evictions(here)
        outlast_slow_clients_and_a_node_that_dies(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
