# SPDX-License-Identifier: Apache-2.0
"""Services through kubectl, and API access from pods. Allocated addresses stay unique while three
servers assign them and the leader is killed.
"""

import concurrent.futures
import re
import subprocess
import sys
import urllib.request

from tests.e2e import machine
from tests.support import https

NAME = "httpd-deploy1"
SERVICES = "/api/v1/namespaces/default/services"
CREATES = 90


def works_with_kubectl(here):
    here.k("cluster-info", expect="control plane.* is running at ")
    here.k("expose", "deployment", NAME, "--port=80", "--name=web", expect="web exposed")
    here.k("create", "service", "nodeport", "outer", "--tcp=80:80", expect="outer created")
    here.until(lambda: len(re.findall(r"10\.244\.\d+\.\d+:80", here.k(
        "describe", "service", "web"))) == 3, "the Service leads to three pods")
    here.k("get", "services,endpoints,endpointslices", expect=r"service/kubernetes .*443/TCP")
    here.k("get", "--raw", SERVICES + "/web:80/proxy/", expect="^v1")
    forward = subprocess.Popen(here.command(["port-forward", "service/web", ":80"]),
                               stdout=subprocess.PIPE, text=True)
    port = re.search(r":(\d+) ->", forward.stdout.readline()).group(1)
    with urllib.request.urlopen("http://127.0.0.1:%s/" % port, timeout=60) as page:
        print("port-forward: %s" % page.read(), flush=True)
    forward.kill()
    forward.wait()


# Connects from a pod's network to the API address in its environment, with each TLS server name.
ASK = """
import socket, ssl, sys
context = ssl.create_default_context(cadata=sys.argv[1])
for name in (sys.argv[2], "kubernetes", "kubernetes.default", "kubernetes.default.svc",
             "kubernetes.default.svc.cluster.local"):
    with socket.create_connection((sys.argv[2], int(sys.argv[3])), timeout=10) as line:
        with context.wrap_socket(line, server_hostname=name) as tls:
            tls.sendall(b"GET /readyz HTTP/1.0\\r\\n\\r\\n")
            print(name, tls.recv(100).split(b"\\r\\n")[0].decode())
"""


def pods_find_the_api(here):
    here.until(lambda: len([end for one in here.get(
        "endpointslices", "-l", "kubernetes.io/service-name=kubernetes")
        for end in one["endpoints"]]) == here.servers, "kubernetes leads to all servers")
    here.tls()
    pod = here.pods()[0]
    told = here.k("exec", pod["metadata"]["name"], "--", "/bin/busybox", "env",
                  expect="KUBERNETES_PORT_443_TCP_ADDR=")
    host, port = (re.search(r"^KUBERNETES_SERVICE_%s=(\S+)" % name, told, re.MULTILINE).group(1)
                  for name in ("HOST", "PORT"))
    node = pod["spec"]["nodeName"]
    space = ["nsenter", "--mount", "--net", "--target", str(here.agent(int(node[4:]))), "nsenter",
             "--net=%s/%s/netns/%s" % (here.data, node, pod["metadata"]["uid"])]
    done = subprocess.run([*space, sys.executable, "-c", ASK,
                           https.Kubeconfig(here.config).pem("certificate-authority"), host, port],
                          capture_output=True, text=True, check=False, timeout=machine.TIMEOUT_S)
    print(done.stdout + done.stderr, flush=True)
    if done.stdout.count("HTTP/1.1 ") != 5:
        raise SystemExit("a pod does not reach the API")


def create(here, context, number):
    """Create a Service, trying each server in turn until one succeeds."""
    body = {"metadata": {"name": "many-%d" % number},
            "spec": {"type": "NodePort", "ports": [{"port": 80}]}}
    turn = number
    while True:
        turn = turn % here.servers + 1
        with https.Client(here.api(turn), context, timeout=30) as client:
            try:
                code, text = client.request("POST", SERVICES, body)
            except https.ERRORS:
                continue
        # 409: an earlier attempt succeeded, but its response was lost.
        if code in (201, 409):
            return
        if code < 500 and code != 429:
            raise SystemExit("%d: %s" % (code, text))


def addresses_stay_different(here):
    context = here.tls()
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        made = [pool.submit(create, here, context, number) for number in range(CREATES)]
        concurrent.futures.wait(made[:CREATES // 3])
        here.kill_server(here.leader())
        for one in made:
            one.result()
    services = here.get("services", "-A")
    addresses = [one["spec"]["clusterIP"] for one in services]
    ports = [port["nodePort"] for one in services for port in one["spec"]["ports"]
             if "nodePort" in port]
    known = [one["metadata"]["name"] for one in here.get("ipaddresses")]
    print("%d Services, %d addresses, %d ports of nodes" % (
        len(services), len(set(addresses)), len(set(ports))), flush=True)
    if len(set(addresses)) != len(services) or not len(set(ports)) == len(ports) == CREATES + 1:
        raise SystemExit("given twice: %s %s" % (sorted(addresses), sorted(ports)))
    if sorted(known) != sorted(addresses):
        raise SystemExit("other addresses are noted: %s" % sorted(known))


def run(here):
    here.k("apply", "-f", machine.MANIFEST, expect="created")
    here.k("rollout", "status", "deployment/" + NAME, expect="successfully rolled out")
    works_with_kubectl(here)
    pods_find_the_api(here)
    addresses_stay_different(here)
