#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""With the same hardening flags, reckon and kube-apiserver give the same answers."""

import json
import pathlib
import ssl
import subprocess
import sys

import jwt

from tests.programs import harness
from tests.programs.harness import expect, server_group, wait_for
from tests.support import https
from tests.support.peer_cache import PeerCache, as_json

NAMESPACES = "/api/v1/namespaces"
CONFIG = "apiserver.config.k8s.io/v1"
PLUGINS = {
    "PodSecurity": {
        "apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration",
        "defaults": {"enforce": "baseline", "enforce-version": "v1.30", "warn": "restricted"},
        "exemptions": {"namespaces": ["exempt"], "usernames": ["root"], "runtimeClasses": ["vm"]}},
    "PodNodeSelector": {"podNodeSelectorPluginConfig": {
        "clusterDefaultNodeSelector": "zone=a", "pinned": "zone=b,disk=ssd"}},
    "EventRateLimit": {"apiVersion": "eventratelimit.admission.k8s.io/v1alpha1",
                       "kind": "Configuration",
                       "limits": [{"type": "Namespace", "qps": 1, "burst": 3}]}}


def write(path, content):
    path.write_text(json.dumps(content))
    return path


def make_flags(folder):
    ca, ca_key = harness.certificate(folder, "/CN=proxy-ca")
    for name, usage in ("proxy", "client"), ("other", "client"), ("serving", "server"):
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/O=system:masters/CN=" + name.replace("serving", "proxy"),
             "-CA", ca, "-CAkey", ca_key, "-addext", "basicConstraints=CA:FALSE",
             "-addext", "extendedKeyUsage=%sAuth" % usage, "-out", name + ".crt",
             "-keyout", name + ".key"], cwd=folder, check=True, capture_output=True)
    (folder / "tokens").write_text("secret,tom,1\n")
    return [
        "--token-auth-file=%s/tokens" % folder,
        "--authentication-config=%s" % write(folder / "authentication", {
            "apiVersion": CONFIG, "kind": "AuthenticationConfiguration",
            "anonymous": {"enabled": True, "conditions": [{"path": "/livez"}, {"path": "/api"}]}}),
        "--admission-control-config-file=%s" % write(folder / "admission", {
            "apiVersion": CONFIG, "kind": "AdmissionConfiguration",
            "plugins": [{"name": name, "path": write(folder / name, one).name}
                        for name, one in PLUGINS.items()]}),
        "--enable-admission-plugins=AlwaysPullImages,DenyServiceExternalIPs," + ",".join(PLUGINS),
        "--default-not-ready-toleration-seconds=0", "--default-unreachable-toleration-seconds=60",
        "--service-account-extend-token-expiration=false",
        "--tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
        "--requestheader-client-ca-file=%s" % ca, "--requestheader-allowed-names=proxy",
        "--requestheader-username-headers=X-Who,X-Remote-User",
        "--requestheader-uid-headers=X-Remote-Uid", "--requestheader-group-headers=X-Team",
        "--requestheader-extra-headers-prefix=X-More-"]


def client_tls(certificate=None, cipher=None):
    tls = https.unverified_context()
    if certificate:
        tls.load_cert_chain("%s.crt" % certificate, "%s.key" % certificate)
    if cipher:
        tls.maximum_version = ssl.TLSVersion.TLSv1_2
        tls.set_ciphers(cipher)
    return tls


class Api:
    def __init__(self, port, admin):
        self.port, self.admin = port, admin

    def ask(self, path, body=None, tls=None, headers=None):
        """The status code, the body and the warnings. The code is None if TLS fails."""
        with https.Client(self.port, tls or self.admin, headers=headers) as client:
            try:
                response = client.open("POST" if body else "GET", path, body)
            except (ssl.SSLError, ConnectionError):
                return None, None, None
            text = response.read()
        return (response.status, json.loads(text) if text.startswith(b"{") else text,
                response.getheader("Warning"))

    def refusal(self, path, tls):
        """A health check may fail under load, so only refusals are told apart."""
        code = self.ask(path, tls=tls)[0]
        return code if code in (None, 401, 403) else "served"

    def user(self, tls, headers):
        code, body, _ = self.ask("/apis/authentication.k8s.io/v1/selfsubjectreviews",
                                 {"kind": "SelfSubjectReview"}, tls, headers)
        return body["status"]["userInfo"] if code == 201 else code

    def pod(self, namespace, user="ann", query="?dryRun=All", **spec):
        code, body, warning = self.ask("%s/%s/pods%s" % (NAMESPACES, namespace, query), {
            "metadata": {"name": "a"}, "spec": {
                "initContainers": [{"name": "i", "image": "a:1", "imagePullPolicy": "Never"}],
                "containers": [{"name": "c", "image": "a:1"}], **spec}},
            headers={"Impersonate-User": user, "Impersonate-Group": "system:masters"})
        if code != 201:
            return code, body["message"]
        spec = body["spec"]
        return (code, warning, spec.get("nodeSelector"), spec["tolerations"],
                [one["imagePullPolicy"] for one in spec["initContainers"] + spec["containers"]])


def authentication(api, folder):
    named = {"X-Remote-User": "ann", "X-Team": "dev", "X-Remote-Uid": "7", "X-More-A%2fb": "c"}
    token = {"Authorization": "Bearer secret"}
    for path in "/livez", "/livez?verbose", "/livez/ping", "/readyz", "/version", "/api", "/none":
        yield path, api.refusal(path, client_tls())
    for cipher in "ECDHE-ECDSA-AES128-GCM-SHA256", "ALL:!ECDHE-ECDSA-AES128-GCM-SHA256":
        yield cipher, api.refusal("/livez", client_tls(cipher=cipher))
    for name in "proxy", "other", None:
        tls = client_tls(name and folder / name)
        yield name, api.refusal("/livez", tls)
        for headers in ({}, named, token, {**named, **token}, {**named, "X-Who": "bob"},
                        {**named, "Impersonate-User": "eve"},
                        {**named, "X-Team": "system:masters", "Impersonate-User": "eve"}):
            yield (name, headers), api.user(tls, headers)
    expect(api.user(client_tls(folder / "proxy"), named)["username"] == "ann", "the proxy's user")
    expect(api.user(client_tls(folder / "serving"), named) in (None, 401), "no client certificate")
    expect(api.user(api.admin, named)["username"] != "ann", "other clients' headers are ignored")


def admission(api):
    api.ask("/apis/node.k8s.io/v1/runtimeclasses", {"metadata": {"name": "vm"}, "handler": "vm"})
    for name, metadata in {
            "plain": {}, "exempt": {},
            "labelled": {"labels": {"pod-security.kubernetes.io/enforce": "privileged"}},
            "pinned": {"annotations": {"scheduler.alpha.kubernetes.io/node-selector": "zone=b"}},
    }.items():
        api.ask(NAMESPACES, {"metadata": {"name": name, **metadata}})
        api.ask("%s/%s/serviceaccounts" % (NAMESPACES, name), {"metadata": {"name": "default"}})
        for spec in ({}, {"hostPID": True}, {"hostPID": True, "user": "root"},
                     {"hostPID": True, "runtimeClassName": "vm"}, {"nodeSelector": {"zone": "b"}},
                     {"nodeSelector": {"disk": "hdd"}}):
            yield (name, spec), api.pod(name, **spec)
    yield "external IP", api.ask(NAMESPACES + "/plain/services", {
        "metadata": {"name": "a"},
        "spec": {"ports": [{"port": 80}], "externalIPs": ["192.0.2.1"]}})[0]
    api.pod("plain", query="")
    claims = jwt.decode(api.ask(NAMESPACES + "/plain/serviceaccounts/default/token", {"spec": {
        "expirationSeconds": 3607, "boundObjectRef": {
            "apiVersion": "v1", "kind": "Pod", "name": "a"}}})[1]["status"]["token"],
        options={"verify_signature": False})
    yield "token lifetime", claims["exp"] - claims["iat"]
    for name in "plain", "exempt":
        for count in range(1000):
            code, body, _ = api.ask("%s/%s/events" % (NAMESPACES, name), {
                "metadata": {"generateName": "a"}, "involvedObject": {"namespace": name}})
            if code != 201:
                break
        yield "events", (count >= 3, code, body.get("message"))


def proxies(api):
    """The nodes claim that their kubelet is at the API server's own port."""
    for name, kind, address in ("ip", "InternalIP", "127.0.0.1"), ("dns", "Hostname", "localhost"):
        api.ask("/api/v1/nodes", {"metadata": {"name": name}, "status": {
            "addresses": [{"type": kind, "address": address}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": api.port}},
            "nodeInfo": {"containerRuntimeVersion": "containerd://2"}}})
        code, body, _ = api.ask("/api/v1/nodes/%s/proxy/version" % name)
        yield "proxy to a node on loopback", (name, code, body.get("message"))
    named = {"metadata": {"name": "manual"}}
    api.ask(NAMESPACES + "/plain/services", {**named, "spec": {"ports": [{"port": 80}]}})
    api.ask(NAMESPACES + "/plain/endpoints", {**named, "subsets": [{
        "addresses": [{"ip": "192.0.2.9"}], "ports": [{"port": 80}]}]})
    code, body, _ = api.ask(NAMESPACES + "/plain/services/manual/proxy/")
    yield "proxy to an endpoint without a pod", (code, body.get("message"))


def only_a_verified_kubelet_may_be_on_loopback(api):
    api.ask(NAMESPACES + "/plain/pods", {"metadata": {"name": "local"}, "spec": {
        "nodeName": "ip", "containers": [{"name": "c", "image": "i"}]}})
    for skips in True, False:
        code, body, _ = api.ask(
            NAMESPACES + "/plain/pods/local/log?insecureSkipTLSVerifyBackend=%s" % skips)
        expect(code == 500 and ("address not allowed" in body["message"]) == skips, body)


def controllers_and_other_servers_obey(group, api):
    group.flags = ()
    group.start(2, "--join", group.run(1, "member", "add").stdout.strip())
    wait_for("server 2 has the state", lambda: group.ask(2, "GET", NAMESPACES + "/plain")[0] == 200)
    for name in "good", "bad":
        deployment = harness.deployment(name, 1, {"app": name})
        deployment["spec"]["template"]["spec"]["hostPID"] = name == "bad"
        api.ask("/apis/apps/v1/namespaces/default/deployments", deployment)
    expect("violates PodSecurity" in group.ask(2, "POST", NAMESPACES + "/plain/pods", {
        **deployment["spec"]["template"], "metadata": {"name": "b"}})[1], "server 2 refuses")
    wait_for("a pod", lambda: '"imagePullPolicy":"Always"' in
             group.ask(1, "GET", NAMESPACES + "/default/pods")[1])
    wait_for("a refusal", lambda: "violates PodSecurity" in
             group.ask(1, "GET", "/apis/apps/v1/replicasets")[1])
    group.run(1, "log", "verify", "--decisions")


def settings_change_at_a_restart(group, api, folder):
    def restart(*flags):
        group.kill(1)
        return group.try_start(1, *flags)

    for flags, message in (
            (["--enable-admission-plugins=AlwaysDeny"], '"AlwaysDeny" is not supported'),
            (["--encrypt-resources=pods"], '"pods" cannot be encrypted'),
            (["--anonymous-auth=true", "--authentication-config=%s/authentication" % folder],
             "mutually exclusive")):
        restart(*flags)
        expect(group.processes[1].wait(harness.TIMEOUT_S) != 0 and
               message in (folder / "1.log").read_text(), message)
    restart("--anonymous-auth=false", "--tls-min-version=VersionTLS13",
            "--enable-admission-plugins=none")
    expect(api.ask("/livez", tls=client_tls())[0] == 401, "no anonymous request")
    expect(api.ask("/livez", tls=client_tls(cipher="ALL"))[0] is None, "no TLS 1.2")
    wait_for("the plugins are off", lambda: api.pod("exempt")[-1] == ["Never", "IfNotPresent"])
    expect(api.pod("plain", hostPID=True)[0] == 403, "the other settings stay")
    restart("--tls-cipher-suites=TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
            "--requestheader-client-ca-file=%s/pki/ca.crt" % group.data(1),
            "--requestheader-username-headers=X-Who")
    expect(api.ask("/version", tls=client_tls(cipher="ECDHE+aRSA"))[0] == 200, "an RSA suite")
    wait_for("the server is ready", lambda: api.ask("/readyz")[0] == 200)
    expect(api.user(api.admin, {"X-Who": "ann"})["username"] != "ann",
           "a certificate of the cluster CA is a proxy's only if it is named")


def ask_kubernetes(folder, flags):
    with harness.Kubernetes(str(folder)) as peer:
        peer.start_etcd()
        peer.start_api(*flags)
        peer.wait_for_path("/readyz")
        api = Api(peer.ports["api"], peer.tls)
        return [*authentication(api, folder), *admission(api), *proxies(api)]


def main():
    harness.enter("kubernetes")
    with server_group.memory_folder() as name:
        folder = pathlib.Path(name)
        flags = make_flags(folder)
        with server_group.Group(sys.argv[1], name, *flags) as group:
            with PeerCache() as cache:
                # The client's library decides which cipher suites are offered.
                expected = cache.answers(lambda: ask_kubernetes(folder, flags), ssl.OPENSSL_VERSION)
                group.begin(1)
                api = Api(6443, group.tls)
                found = as_json([*authentication(api, folder), *admission(api), *proxies(api)])
                expect(found == expected, "\n".join(
                    "%s, not %s" % pair for pair in zip(expected, found) if pair[0] != pair[1]))
            print("%d equal answers" % len(found))
            only_a_verified_kubelet_may_be_on_loopback(api)
            controllers_and_other_servers_obey(group, api)
            settings_change_at_a_restart(group, api, folder)


if __name__ == "__main__":
    main()
