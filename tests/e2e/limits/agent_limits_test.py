#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The limits of docs/reference/limits.md that a node applies to all its pods and plugins together,
on an agent whose memory is capped. limit_cases.py has the usage; these cases share one node.
"""

import contextlib
import json
import pathlib
import subprocess
import sys
import tempfile
import threading
from concurrent import futures

import grpc

from tests.e2e import machine
from tests.e2e.csi_driver import field
from tests.e2e.limits.limit_cases import case, expect, long_case, reported, resource, selected
from tests.e2e.limits.memory_cap import MIB, cap
from tests.e2e.limits.network_limits_test import addresses
from tests.e2e.node_limits_test import create, expect_warning


def pod(name, script="exec sleep 3600", containers=1, container=None, **spec):
    return resource("v1", "Pod", name, {"labels": {"app": name}}, spec={
        "terminationGracePeriodSeconds": 0, "automountServiceAccountToken": False, **spec,
        "containers": [{"name": "c%d" % i, "image": machine.image()[0] + ":1",
                        "command": ["sh", "-c", script], **(container or {})}
                       for i in range(containers)]})


def apply(here, objects):
    path = pathlib.Path(here.folder, "objects.json")
    path.write_text("\n".join(map(json.dumps, objects)))
    subprocess.run([here.reckon, "apply", "--kubeconfig", here.config, "-f", path], check=True,
                   stdout=subprocess.DEVNULL, timeout=machine.TIMEOUT_S)


@contextlib.contextmanager
def running(here, *pods):
    names = ["pod/" + one["metadata"]["name"] for one in pods]
    create(here, *pods)
    here.k("wait", "--for=condition=Ready", machine.WAIT, *names, tells=False)
    yield
    here.k("delete", *names, tells=False)


@case
def device_plugins(here):
    def list_and_watch(*_):
        yield field(1, field(1, "device") + field(2, "Healthy"))
        has_ended.wait()

    def register(number):
        try:
            channel.unary_unary("/v1beta1.Registration/Register")(
                field(1, "v1beta1") + field(2, "plugin.sock") + field(3, "a.example/r%d" % number),
                timeout=machine.TIMEOUT_S, wait_for_ready=True)
        except grpc.RpcError as error:
            return error.details()
        return None

    def resources():
        capacity = here.get("node", "node1")["status"]["capacity"]
        return [value for name, value in capacity.items() if name.startswith("a.example/")]

    folder = "unix:/proc/%d/root/var/lib/kubelet/device-plugins/" % here.agent(1)
    has_ended, plugin = threading.Event(), grpc.server(futures.ThreadPoolExecutor(80))
    plugin.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("v1beta1.DevicePlugin", {
        "GetDevicePluginOptions": grpc.unary_unary_rpc_method_handler(lambda *_: b""),
        "ListAndWatch": grpc.unary_stream_rpc_method_handler(list_and_watch)})])
    plugin.add_insecure_port(folder + "plugin.sock")
    plugin.start()
    with contextlib.ExitStack() as stack:
        stack.callback(plugin.stop, 0)
        stack.callback(has_ended.set)
        channel = stack.enter_context(grpc.insecure_channel(folder + "kubelet.sock"))
        expect(not any(map(register, range(64))), "64 resources are registered")
        here.until(lambda: resources() == ["1"] * 64, "the node has 64 resources")
        refusals = set(map(register, range(64, 640)))
        expect(refusals == {"the node has 64 device plugins"}, refusals)


@case
def status_of_a_full_pod(here):
    """The pod bypasses the scheduler, which would refuse it."""
    create(here, pod("full", nodeName="node1", container={
        "image": "none", "imagePullPolicy": "Never", "args": ["a" * (2 * MIB - 1500)]}))
    expect_warning(here, "full", "exceeds 2 MiB")
    here.k("delete", "pod/full")


@long_case
def containers_with_metrics(here):
    """A pod may have at most four times the limit. One more container is enough."""
    def measured():
        items = json.loads(here.k("get", "--raw", "/apis/metrics.k8s.io/v1beta1/pods",
                                  tells=False))["items"]
        return {one["metadata"]["name"]: len(one["containers"]) for one in items}

    with running(here, pod("past", containers=65)), running(here, pod("at", containers=64)):
        here.until(lambda: measured().get("at") == 64, "all 64 containers have metrics")
        expect("past" not in measured(), "the pod with 65 containers has none")


@long_case
def refreshed_config_maps(here):
    """Only 4,096 of the 5,120 ConfigMaps are checked every 5 s, but all are refreshed."""
    def config_maps(value):
        return [resource("v1", "ConfigMap", "m%d" % i, data={"k%d" % i: value})
                for i in range(5120)]

    def reader(number):
        volumes = [{"name": "v%d" % first, "projected": {"sources": [
            {"configMap": {"name": "m%d" % i}} for i in range(first, first + 64)]}}
            for first in range(256 * number, 256 * (number + 1), 64)]
        return pod("reader%d" % number, volumes=volumes, container={"volumeMounts": [
            {"name": one["name"], "mountPath": "/v/" + one["name"]} for one in volumes]})

    apply(here, config_maps("0"))
    with running(here, *map(reader, range(20))):
        apply(here, config_maps("1"))
        for number in range(20):
            here.await_output("exec", "reader%d" % number, "--", "sh", "-c", "cat /v/*/k*",
                              expect="^1{256}$")


@long_case
def container_logs(here):
    """The container writes 100 MiB, which is twice the limit."""
    def files():
        return list(pathlib.Path(here.data).glob("node1/logs/default_talker_*/c0/*"))

    line = "a" * 1000
    script = "for i in $(seq 10); do yes %s | head -n 10500; sleep 12; done; echo end; sleep 3600"
    with running(here, pod("talker", script % line)):
        here.await_output("logs", "talker", "--tail=1", expect="end")
        here.until(lambda: len(files()) == 5, "five files are kept")


@long_case
def policy_rules_of_a_namespace(here):
    """Each pod has about 230 KiB of rules of its own, so eight of them fit in 2 MiB."""
    def policy(number):
        excepted = [one + "/32" for one in addresses(8000 + number, 4)]
        return resource("networking.k8s.io/v1", "NetworkPolicy", "p%d" % number, spec={
            "podSelector": {"matchLabels": {"app": "p%d" % number}},
            "ingress": [{"from": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": excepted}}]}]})

    def warned():
        return {one["involvedObject"]["name"] for one in here.get(
            "events", "--field-selector", "reason=FailedProgramming") if "2 MiB" in one["message"]}

    apply(here, map(policy, range(12)))
    with running(here, *(pod("p%d" % i) for i in range(8))):
        expect(not warned(), "no warning at the limit")
        with running(here, *(pod("p%d" % i) for i in range(8, 12))):
            here.until(warned, "a warning names the limit")


@case
def sources_of_one_pod(here):
    """They are more than the agent's API client can queue."""
    names = ["source-%d" % i for i in range(66 * 64)]
    apply(here, [resource("v1", "ConfigMap", name) for name in names])
    volumes = [{"name": "v%d" % i, "projected": {
        "sources": [{"configMap": {"name": name}} for name in names[i::66]]}} for i in range(66)]
    with running(here, pod("many-sources", volumes=volumes, container={"volumeMounts": [
            {"name": one["name"], "mountPath": "/" + one["name"]} for one in volumes]})):
        pass


def main():
    machine.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-limits-") as work, machine.Machine(
            sys.argv[1], work, servers=1, nodes=1, registry=int(machine.image()[1])) as here:
        here.kubectl = machine.kubectls()[-1]
        here.expect_nodes()
        agent = here.agent(1)
        cap(agent)
        for function in selected(sys.argv[2:]):
            with reported(function):
                function(here)
                expect(agent in here.agents(), "the agent has not restarted")


if __name__ == "__main__":
    main()
