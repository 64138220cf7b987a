# SPDX-License-Identifier: Apache-2.0
"""A cluster without nodes in a private network namespace, and the programs that use it.

Each test takes one argument: the reckon binary, or the word "kubernetes" to run against
kube-apiserver, which shows whether the test itself is right.
"""

import contextlib
import json
import lzma
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile

from tests.e2e import machine, server_group
from tests.e2e.server_group import TIMEOUT_S, expect, wait_for
from tests.programs import conda
from tests.support import https

HERE = pathlib.Path(__file__).resolve().parent
SHARED = HERE.parents[2] / "shared"
PORTS = iter(range(20000, 30000))

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


def enter(*names):
    """Install the named entries of conda.PACKAGES, then continue without an uplink.

    Their programs are put on the PATH. Returns their directories.
    """
    if os.geteuid() != 0:
        print("not tested: this needs root")
        sys.exit(77)
    if sys.argv[1:] == ["kubernetes"]:
        names += ("kubernetes",)
    prefixes = [conda.install(name) for name in names]
    machine.kubectls_with_conda()
    server_group.enter()
    os.environ["PATH"] = ":".join([*(str(one / "bin") for one in prefixes), os.environ["PATH"]])
    return prefixes


def shared(name):
    """The path of public test data. Exits with 77 (skipped) if it is absent."""
    if not (SHARED / name).exists():
        print("not tested: there is no %s" % (SHARED / name))
        sys.exit(77)
    return SHARED / name


def json_lines(path):
    with (lzma.open if path.suffix == ".xz" else open)(path, "rb") as file:
        return [json.loads(line) for line in file]


def public_definitions():
    """137 CustomResourceDefinitions of real projects."""
    return [line["object"] for line in json_lines(shared("extend/definitions.jsonl.xz"))]


def gateway_api():
    """The standard channel: its definitions, and an admission policy with its binding."""
    objects = json_lines(shared("extend/gateway-definitions.jsonl"))
    return ([one for one in objects if one["kind"] == "CustomResourceDefinition"],
            [one for one in objects if one["kind"] != "CustomResourceDefinition"])


def free_port():
    """Return a new free port below the kernel's ephemeral range."""
    for port in PORTS:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port
    raise SystemExit("no port is free")


def certificate(folder, subject="/CN=webhook", names="IP:127.0.0.1"):
    """The paths of a new self-signed certificate for `names` and of its key."""
    stem = pathlib.Path(tempfile.mkdtemp(dir=folder))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", subject,
                    "-addext", "subjectAltName=" + names, "-out", stem / "tls.crt",
                    "-keyout", stem / "tls.key"], check=True, capture_output=True)
    return stem / "tls.crt", stem / "tls.key"


class Kubernetes:
    """etcd and kube-apiserver, with the interface of server_group.Group for one server."""

    api_host = "127.0.0.1"

    def __init__(self, folder):
        self.folder = folder
        self.processes = {}
        self.ports = {name: free_port() for name in ("api", "etcd", "peer")}
        self.cert, self.key = certificate(folder, "/O=system:masters/CN=admin",
                                          "IP:" + self.api_host)
        self.tls = https.context(self.cert, self.cert, self.key)
        pathlib.Path(folder, "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "admin",
            "contexts": [{"name": "admin", "context": {"cluster": "peer", "user": "admin"}}],
            "clusters": [{"name": "peer", "cluster": {
                "server": "https://%s:%d" % (self.api_host, self.ports["api"]),
                "certificate-authority": str(self.cert)}}],
            "users": [{"name": "admin", "user": {
                "client-certificate": str(self.cert), "client-key": str(self.key)}}]}))

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.kill(*self.processes)
        if failure is not None:
            subprocess.run("tail -n 25 %s/*.log" % self.folder, shell=True, check=False)

    def spawn(self, name, *flags):
        with open("%s/%s.log" % (self.folder, name), "ab") as log:
            self.processes[name] = subprocess.Popen([name, *flags], stdout=log, stderr=log)

    def kill(self, *names):
        for name in names:
            self.processes[name].kill()
            self.processes.pop(name).wait()

    def start_etcd(self, *flags):
        client, peer = ("http://127.0.0.1:%d" % self.ports[name] for name in ("etcd", "peer"))
        self.spawn("etcd", "--data-dir=%s/etcd" % self.folder, "--listen-client-urls=" + client,
                   "--advertise-client-urls=" + client, "--listen-peer-urls=" + peer,
                   "--initial-advertise-peer-urls=" + peer, "--initial-cluster=default=" + peer,
                   *flags)

    def start_api(self, *flags):
        self.spawn(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:%d" % self.ports["etcd"],
            "--bind-address=" + self.api_host, "--advertise-address=" + self.api_host,
            "--secure-port=%d" % self.ports["api"], "--tls-cert-file=%s" % self.cert,
            "--tls-private-key-file=%s" % self.key, "--client-ca-file=%s" % self.cert,
            "--service-account-issuer=https://kubernetes.default.svc",
            "--service-account-key-file=%s" % self.cert,
            "--service-account-signing-key-file=%s" % self.key, "--authorization-mode=Node,RBAC",
            "--service-cluster-ip-range=10.96.0.0/16", "--endpoint-reconciler-type=none",
            "--enable-priority-and-fairness=false", "--allow-privileged", *flags)

    def begin(self, _count):
        self.start_etcd()
        self.start_api()
        self.wait_for_path("/readyz")
        self.spawn("kube-controller-manager", "--kubeconfig=%s/kubeconfig" % self.folder,
                   "--leader-elect=false", "--secure-port=0", "--kube-api-qps=1000",
                   "--kube-api-burst=1000", "--use-service-account-credentials")
        self.wait_for_path("/api/v1/namespaces/default/serviceaccounts/default")

    def wait_for_path(self, path):
        def is_served():
            with contextlib.suppress(subprocess.TimeoutExpired):
                raise SystemExit("kube-apiserver exited with %d" %
                                 self.processes["kube-apiserver"].wait(timeout=0.1))
            return self.ask(1, "GET", path)[0] == 200

        wait_for(path + " is served", is_served)

    def connect(self):
        return https.Client("%s:%d" % (self.api_host, self.ports["api"]), self.tls)

    def ask(self, _number, method, path, body=None):
        with self.connect() as client:
            return client.request(method, path, body)


class Cluster(contextlib.ExitStack):
    """The cluster that the command line asks for. Programs find it by KUBECONFIG."""

    def __init__(self, servers=1):
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(server_group.memory_folder()))
        self.is_reckon = sys.argv[1] != "kubernetes"
        self.servers = servers if self.is_reckon else 1
        self.group = self.enter_context(
            server_group.Group(sys.argv[1], str(self.folder)) if self.is_reckon
            else Kubernetes(str(self.folder)))
        self.kubectl_path = machine.kubectls_with_conda()[-1]
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder),
                            "GOGC": os.environ.get("GOGC", "100"),
                            "KUBECONFIG": str(self.folder / "kubeconfig")}

    def __enter__(self):
        try:
            self.group.begin(self.servers)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        self.push(self.check_servers)
        return self

    def check_servers(self, failure, *_):
        if failure is None:
            for name, process in self.group.processes.items():
                expect(process.poll() is None, "server %s still runs" % name)

    def run(self, *words, stdin=None, code=0, says=None):
        """Run a program and return its standard output. What it prints must match `says`."""
        done = subprocess.run(words, input=stdin, env=self.environment, cwd=self.folder,
                              capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        output = done.stdout + done.stderr
        print("$ %s\n%s%s" % (" ".join(map(str, words)), done.stdout[-1000:], done.stderr[-6000:]),
              flush=True)
        expect(done.returncode == code, "exit code %d, not %d" % (code, done.returncode))
        expect(says is None or re.search(says, output, re.DOTALL), "output like %r" % says)
        return done.stdout

    def kubectl(self, *words, **options):
        return self.run(self.kubectl_path, *words, **options)

    def apply(self, *objects, flags=(), **options):
        return self.kubectl("apply", *flags, "-f", "-", **options,
                            stdin="\n".join(map(json.dumps, objects)))

    def define(self, *definitions):
        """Apply CustomResourceDefinitions and wait until they are established."""
        self.apply(*definitions, flags=["--server-side", "--force-conflicts"])
        for one in definitions:
            path = "%s/%s" % (DEFINITIONS, one["metadata"]["name"])
            wait_for(path + " is established",
                     lambda path=path: has_condition(self.get(path)["status"], "Established"))

    def spawn(self, *words):
        """Start a program that runs until the cluster ends. Its log is shown after a failure."""
        with open(self.folder / (words[0] + ".log"), "ab") as log:
            process = subprocess.Popen(words, env=self.environment, cwd=self.folder, stdout=log,
                                       stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def ask(self, method, path, body=None, server=1):
        """The status code and the decoded response."""
        code, text = self.group.ask(server, method, path, body)
        return code, json.loads(text)

    def get(self, path, server=1):
        code, body = self.ask("GET", path, server=server)
        expect(code == 200, "GET %s succeeds: %s" % (path, body))
        return body

    def create(self, path, body, server=1):
        code, created = self.ask("POST", path, body, server)
        expect(code == 201, "POST %s succeeds: %s" % (path, created))
        return created


def has_condition(status, name):
    return any(one["type"] == name and one["status"] == "True"
               for one in status.get("conditions") or [])


def resource(api_version, kind, name, labels=None, **fields):
    return {"apiVersion": api_version, "kind": kind,
            "metadata": {"name": name, **({"labels": labels} if labels else {})}, **fields}


def deployment(name, replicas, labels):
    return resource("apps/v1", "Deployment", name, spec={
        "replicas": replicas, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels},
                     "spec": {"containers": [{"name": "app", "image": "app.example/app:1"}]}}})
