# SPDX-License-Identifier: Apache-2.0
"""IPv4 and IPv6 Services on two nodes with real containers, reached from pods, from nodes and
through node ports. The nftables rules must match the API after agents are killed and after a node
reboots.
"""

import itertools
import json
import os
import random
import re
import signal
import subprocess
import sys

from tests.e2e import machine, packet_filter
from tests.profile import production
from tests.support import seeds

NAME = "deployment/httpd-deploy1"
PROTOCOLS = {"TCP": 6, "UDP": 17, "SCTP": 132}
FAMILIES = ("IPv4", "IPv6")
AGENT_KILLS = 5


def service(name, port, number, **spec):
    """A Service with explicit cluster IPs and, if it has a type, an explicit node port."""
    ports = [{"port": port, "targetPort": 80,
              **({"nodePort": 30700 + number} if "type" in spec else {})}]
    addresses = ["10.96.77.%d" % number, "fd00:10:96::%d" % number]
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"clusterIP": addresses[0], "clusterIPs": addresses, "ports": ports,
                     "ipFamilyPolicy": "RequireDualStack", **spec}}


def slices_of(name, pods):
    """The endpoints of a Service without a selector, written by hand: a slice for each family."""
    return [{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
             "metadata": {"name": "%s-%d" % (name, place),
                          "labels": {"kubernetes.io/service-name": name}},
             "addressType": family, "ports": [{"name": "", "port": 80, "protocol": "TCP"}],
             "endpoints": [{"addresses": [pod["status"]["podIPs"][place]["ip"]],
                            "nodeName": pod["spec"]["nodeName"],
                            "conditions": {"ready": True}} for pod in pods]}
            for place, family in enumerate(FAMILIES)]


def apply(here, *objects):
    path = os.path.join(here.folder, "objects.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v1", "kind": "List", "items": objects}, file)
    here.k("apply", "-f", path, tells=False)


# Twelve connections, so that each of three endpoints is reached.
FETCH = """
import sys, urllib.request
for _ in range(12):
    with urllib.request.urlopen(sys.argv[1], timeout=int(sys.argv[2])) as page:
        print(page.read().decode().strip())
"""


# Fetches pages over new connections until stdin is closed, and reports the failures.
LOAD = """
import select, sys, urllib.request
count, faults = 0, []
while not select.select([sys.stdin], [], [], 0)[0]:
    try:
        with urllib.request.urlopen(sys.argv[1], timeout=10) as page:
            page.read()
        count += 1
    except OSError as error:
        faults.append(str(error))
print(count, faults)
"""


# Checks that the API is reachable. Both "ok" and a refusal of the anonymous client count.
GREET = """
import ssl, sys, urllib.error, urllib.request
try:
    urllib.request.urlopen(sys.argv[1], timeout=10, context=ssl._create_unverified_context())
except urllib.error.HTTPError as error:
    print(error.code)
"""


def expect_api(here, pod):
    """Pods reach the API servers through the "kubernetes" Service."""
    address = here.get("service", "kubernetes")["spec"]["clusterIP"]
    done = subprocess.run([*pod_space(here, pod), sys.executable, "-c", GREET,
                           "https://%s/healthz" % address], capture_output=True, text=True,
                          check=False, timeout=machine.TIMEOUT_S)
    if done.returncode != 0 or done.stdout.strip() not in ("", "401", "403"):
        raise SystemExit("a pod does not reach the API: %s%s" % (done.stdout, done.stderr))


def ask_pages(url, space=(), timeout_s=3):
    return subprocess.run([*space, sys.executable, "-c", FETCH, url, str(timeout_s)],
                          capture_output=True, text=True, check=False, timeout=machine.TIMEOUT_S)


def expect_pages(url, space=()):
    """Fetch `url` from the network namespace `space`. Every response must be "v1"."""
    done = ask_pages(url, space, timeout_s=30)
    if done.stdout.split() != ["v1"] * 12:
        raise SystemExit("%s from %s: %s%s" % (url, space, done.stdout, done.stderr))


def node_space(here, node):
    return ["nsenter", "--mount", "--net", "--target", str(here.agent(node))]


def pod_space(here, pod):
    node = pod["spec"]["nodeName"]
    return [*node_space(here, int(node[4:])), "nsenter",
            "--net=%s/%s/netns/%s" % (here.data, node, pod["metadata"]["uid"])]


def node_addresses(here, node):
    told = here.get("node", "node%d" % node)["status"]["addresses"]
    return [item["address"] for item in told if item["type"] == "InternalIP"]


def url_of(address, port=80):
    return ("http://[%s]:%d/" if ":" in address else "http://%s:%d/") % (address, port)


def ends_of(slices, service, port, family):
    """Return the ready endpoints of a Service port in one address family."""
    ends = set()
    for one in slices:
        if one["metadata"]["namespace"] == service["metadata"]["namespace"] and \
                one["addressType"] == family and service["metadata"]["name"] == \
                one["metadata"].get("labels", {}).get("kubernetes.io/service-name"):
            ends |= {"%s . %d" % (end["addresses"][0], other["port"])
                     for other in one.get("ports") or []
                     if other.get("name", "") == port.get("name", "")
                     for end in one["endpoints"] or []
                     if end.get("conditions", {}).get("ready", True)}
    return ends


def wanted(here):
    """Return the endpoints of each cluster IP and port, according to the API."""
    slices = here.get("endpointslices", "-A")
    fronts = {}
    for item in here.get("services", "-A"):
        spec = item["spec"]
        if spec.get("clusterIP", "None") == "None" or item["metadata"]["name"] == "kube-dns":
            continue
        for port in spec["ports"]:
            number = PROTOCOLS[port["protocol"]]
            for family, address in zip(spec["ipFamilies"], spec["clusterIPs"]):
                ends = ends_of(slices, item, port, family)
                fronts["%s . %d . %d" % (address, number, port["port"])] = ends
                if "nodePort" in port:
                    every = "0.0.0.0" if family == "IPv4" else "::"
                    fronts["%s . %d . %d" % (every, number, port["nodePort"])] = ends
    return fronts


def found(here, node):
    """Return the endpoints of each cluster IP and port, according to the node's nftables maps."""
    table = packet_filter.read(here.agent(node))
    fronts = {front: set() for front in table["services"]}
    for key, end in [*table["endpoints_tcp"].items(), *table["endpoints_sctp"].items()]:
        front, _, place = key.rpartition(" . ")
        count = re.fullmatch(r"goto (?:port-)?pick-\w+-(\d+)", table["services"][front]).group(1)
        if int(place) >= int(count):
            raise SystemExit("%s has %s, but chooses of %s" % (front, key, count))
        fronts[front].add(end)
    return fronts


def expect_equal(here):
    """Wait until the nftables maps of every node match the API."""
    for node in range(1, here.nodes + 1):
        here.until(lambda node=node: wanted(here) == found(here, node),
                   "the kernel of node%d has what the API says" % node)


@production.without("pod-security", "the baseline standard forbids host ports")
def serves_while_terminating(here):
    """The last pod of a Service serves during its preStop hook, until its readiness probe fails."""
    busybox = "/bin/busybox"
    image = here.pods()[0]["spec"]["containers"][0]["image"]
    container = {"name": "c", "image": image, "ports": [{"containerPort": 80, "hostPort": 30711}],
                 "volumeMounts": [{"name": "state", "mountPath": "/state"}],
                 "readinessProbe": {"exec": {"command": [busybox, "test", "!", "-e", "/state/no"]},
                                    "periodSeconds": 1, "failureThreshold": 1,
                                    "timeoutSeconds": 30},
                 "lifecycle": {"preStop": {"sleep": {"seconds": 600}}}}
    apply(here, service("last", 80, 110, selector={"app": "last"}),
          {"apiVersion": "v1", "kind": "Pod",
           "metadata": {"name": "last", "labels": {"app": "last"}},
           "spec": {"terminationGracePeriodSeconds": 600, "containers": [container],
                    "volumes": [{"name": "state", "emptyDir": {}}]}})

    def is_serving():
        slices = here.get("endpointslices", "-l", "kubernetes.io/service-name=last")
        return any(end["conditions"]["serving"] for one in slices for end in one["endpoints"] or [])

    def has_event(reason):
        events = here.get("events", "--field-selector", "involvedObject.name=last")
        return any(event["reason"] == reason for event in events)

    here.until(is_serving, "the pod serves")
    apply(here, service("rival", 80, 11, type="NodePort"))
    here.until(lambda: has_event("HostPortConflict"), "the node port's conflict is reported")
    expect_equal(here)
    here.k("delete", "pod", "last", "--wait=false")
    here.until(lambda: has_event("Killing"), "the hook runs")
    for node in (1, 2):
        expect_pages(url_of("10.96.77.110"), node_space(here, node))
    here.k("exec", "last", "--", busybox, "touch", "/state/no")
    here.until(lambda: not is_serving(), "the failed probe ends it")
    here.k("delete", "pod/last", "service/last", "service/rival", "--grace-period=1")


def reaches_services(here):
    pods = here.pods()
    apply(here, service("web", 8080, 100, type="NodePort"), *slices_of("web", pods),
          service("nobody", 80, 101))
    expect_equal(here)
    spec = here.get("service", "web")["spec"]
    port = spec["ports"][0]["nodePort"]
    for pod in pods:
        expect_api(here, pod)
    for place, address in enumerate(spec["clusterIPs"]):
        inside = url_of(address, 8080)
        for pod in pods:
            expect_pages(inside, pod_space(here, pod))
        for node in (1, 2):
            outside = url_of(node_addresses(here, node)[place], port)
            expect_pages(inside, node_space(here, node))
            expect_pages(outside)
            expect_pages(outside, pod_space(here, pods[0]))
    for node in (1, 2):
        expect_pages(url_of("127.0.0.1", port), node_space(here, node))
    print("the Service answers to pods, nodes and the world", flush=True)


# Builds an SCTP INIT packet by hand, because a kernel without SCTP sockets can still forward it.
# With an argument, sends the packet to that address. Otherwise, prints what it receives.
SCTP = """
import socket, struct, sys
def sum_of(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return struct.pack("<I", crc ^ 0xffffffff)
raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, 132)
if len(sys.argv) > 1:
    head = struct.pack(">HHI", 5000, 80, 0)
    chunk = struct.pack(">BBHIIHHI", 1, 0, 20, 7, 65536, 1, 1, 7)
    packet = head + sum_of(head + bytes(4) + chunk) + chunk
    raw.sendto(packet, (sys.argv[1], 0))
else:
    print("listening", flush=True)
    raw.settimeout(60)
    print(struct.unpack(">H", raw.recv(2048)[22:24])[0])
"""


def leads_sctp(here):
    """An SCTP packet goes from a pod through a Service to another pod's target port."""
    pods = here.pods()
    sctp = service("association", 80, 103)
    sctp["spec"]["ports"][0].update(protocol="SCTP", targetPort=9000)
    slices = slices_of("association", pods[:1])
    for one in slices:
        one["ports"][0].update(protocol="SCTP", port=9000)
    apply(here, sctp, *slices)
    expect_equal(here)
    with subprocess.Popen([*pod_space(here, pods[0]), sys.executable, "-c", SCTP],
                          stdout=subprocess.PIPE, text=True) as server:
        server.stdout.readline()
        subprocess.run([*pod_space(here, pods[1]), sys.executable, "-c", SCTP,
                        sctp["spec"]["clusterIP"]], check=True, timeout=machine.TIMEOUT_S)
        said = server.stdout.read().strip()
    if said != "9000":
        raise SystemExit("SCTP came to the port %s" % said)
    print("SCTP is led to its endpoint", flush=True)


def loses_no_request(here):
    """All pods are replaced while both nodes send requests. The preStop sleep is needed because
    this web server drops requests in flight when it stops, and a busy machine responds slowly."""
    container = {"name": "httpd", "lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname",
              "whenUnsatisfiable": "DoNotSchedule", "matchLabelKeys": ["pod-template-hash"],
              "labelSelector": {"matchLabels": {"app": "httpd"}}}
    here.k("patch", NAME, "-p", json.dumps({"spec": {"template": {"spec": {
        "containers": [container], "topologySpreadConstraints": [spread]}}}}), expect="patched")
    here.k("rollout", "status", NAME, expect="successfully rolled out")
    apply(here, service("front", 80, 102, selector={"app": "httpd"}))
    addresses = here.get("service", "front")["spec"]["clusterIPs"]
    expect_equal(here)  # An earlier request would leave a conntrack entry without DNAT.
    for node, address in itertools.product((1, 2), addresses):
        here.until(lambda node=node, address=address:
                   ask_pages(url_of(address), node_space(here, node)).returncode == 0,
                   "the Service finds its pods at " + address)
    loads = [subprocess.Popen([*node_space(here, node), sys.executable, "-c", LOAD,
                               url_of(address)],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
             for node in (1, 2) for address in addresses]
    here.k("set", "env", NAME, "GENERATION=2", expect="updated")
    here.k("rollout", "status", NAME, expect="successfully rolled out")
    here.until(lambda: len(here.get("pods", "-l", "app=httpd")) == 3, "the old pods are gone")
    for load in loads:
        said = load.communicate("end", timeout=machine.TIMEOUT_S)[0].strip()
        print("requests, and those that failed: %s" % said, flush=True)
        if not said.endswith(" []") or said.startswith("0 "):
            raise SystemExit("requests failed while pods were replaced")


@production.without("network-policies", "its allow rule would open the pods")
def obeys_policies(here):
    """A NetworkPolicy for the Service's pods first denies all clients, then allows them
    by label."""
    inside = [url_of(address, 8080) for address in here.get("service", "web")["spec"]["clusterIPs"]]
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
              "metadata": {"name": "own"},
              "spec": {"podSelector": {"matchLabels": {"app": "httpd"}},
                       "policyTypes": ["Ingress"], "ingress": []}}
    apply(here, policy)
    for pod, url in itertools.product(here.pods(), inside):
        here.until(lambda pod=pod, url=url:
                   "timed out" in ask_pages(url, pod_space(here, pod)).stderr,
                   "the policy keeps %s out of %s" % (pod["metadata"]["name"], url))
    policy["spec"]["ingress"] = [{"from": [{"podSelector": policy["spec"]["podSelector"]}]}]
    apply(here, policy)
    for pod, url in itertools.product(here.pods(), inside):
        here.until(lambda pod=pod, url=url: ask_pages(url, pod_space(here, pod)).returncode == 0,
                   "the policy lets %s in to %s" % (pod["metadata"]["name"], url))
    here.k("delete", "networkpolicy/own", expect="deleted")
    print("policies are obeyed", flush=True)


def survives_agents(here, kills):
    """Services come and go while agents are killed."""
    seed = seeds.choose()
    dice = random.Random(seed)
    pods = here.pods()
    for _ in range(kills):
        numbers = dice.sample(range(8), 3)
        names = ["s%d" % number for number in numbers]
        some = dice.sample(pods, dice.randrange(len(pods) + 1))
        apply(here, *[service("s%d" % number, 80, number + 1) for number in numbers],
              *[one for name in names for one in slices_of(name, some)])
        os.kill(here.agent(dice.randrange(2) + 1), signal.SIGKILL)
        here.k("delete", "service/" + names[0],
               *["endpointslice/%s-%d" % (names[0], place) for place in range(len(FAMILIES))],
               tells=False)
        here.until(lambda: len(here.agents()) == here.nodes, "every node has an agent")
    expect_equal(here)
    print("after %d killed agents the kernels have what the API says" % kills, flush=True)


def survives_a_restart(here):
    """A node reboots: it loses its processes and network configuration, and keeps its disk."""
    def ready_containers():
        return {one["containerID"] for pod in here.pods() if pod["spec"].get("nodeName") == "node2"
                for one in pod["status"].get("containerStatuses", []) if one["ready"]}

    old = {pod["status"]["containerStatuses"][0]["containerID"] for pod in here.pods()
           if pod["spec"]["nodeName"] == "node2"}
    agent = here.agent(2)
    with open("/proc/%d/status" % agent, encoding="utf-8") as file:
        first = int(re.search(r"^PPid:\s+(\d+)", file.read(), re.MULTILINE).group(1))
    os.kill(first, signal.SIGKILL)
    here.until(lambda: here.agent(2) != agent, "the node has begun again")
    # Until the new agent reports, the API shows the readiness and pod IPs from before the reboot.
    here.until(lambda: len(ready_containers() - old) == len(old), "the node's pods have restarted")
    here.expect_nodes()
    here.k("rollout", "status", NAME, expect="successfully rolled out")
    expect_equal(here)
    apply(here, *slices_of("web", here.pods()))
    expect_equal(here)
    for pod in here.pods():
        for address in here.get("service", "web")["spec"]["clusterIPs"]:
            here.until(lambda pod=pod, address=address:
                       ask_pages(url_of(address, 8080), pod_space(here, pod)).returncode == 0,
                       "the Service answers to " + pod["metadata"]["name"])
    print("after a restart of the node its kernel has what the API says", flush=True)


def run(here):
    here.k("apply", "-f", machine.MANIFEST, expect="created")
    here.k("rollout", "status", NAME, expect="successfully rolled out")
    loses_no_request(here)
    if len({pod["spec"]["nodeName"] for pod in here.pods()}) != here.nodes:
        raise SystemExit("a node has no pod of " + NAME)
    serves_while_terminating(here)
    reaches_services(here)
    leads_sctp(here)
    obeys_policies(here)
    survives_agents(here, AGENT_KILLS)
    survives_a_restart(here)
