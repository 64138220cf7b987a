#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Clusters created with --pki-dir from keys that openssl made. kube-apiserver confirms key IDs."""

import base64
import json
import pathlib
import ssl
import subprocess
import sys
import tempfile

import jwt

from tests.programs import harness
from tests.programs.harness import expect, server_group, wait_for
from tests.support import https

DEFAULT = "/api/v1/namespaces/default"
TRUST = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
P256, P384 = ("EC -pkeyopt ec_paramgen_curve:P-%d" % bits for bits in (256, 384))


def make_keys(pki, ca_type, account_type, is_intermediate):
    def openssl(words):
        return subprocess.run(["openssl", *words.split()], cwd=pki, check=True, text=True,
                              capture_output=True).stdout

    def certificate(name, key_type, issuer, is_ca=True):
        """Create a certificate without key identifiers, as old kubeadm releases did."""
        openssl("genpkey -out %s.key -algorithm %s" % (name, key_type))
        openssl("req -x509 -days 2 -key {0}.key -out {0}.crt -subj /O=system:masters/CN={0} "
                "-config /dev/null -addext basicConstraints=CA:{1} "
                "-addext subjectKeyIdentifier=none -addext authorityKeyIdentifier=none"
                .format(name, str(is_ca).upper()) +
                (" -CA {0}.crt -CAkey {0}.key".format(issuer) if issuer else ""))

    pki.mkdir()
    certificate("root", P256, None)
    certificate("front-proxy-ca", P256, None)
    certificate("ca", ca_type, "root" if is_intermediate else None)
    certificate("user", P256, "ca", is_ca=False)
    certificate("outsider", P256, "root", is_ca=False)
    openssl("genpkey -out former.key -algorithm " + P256)
    openssl("genpkey -out sa.key -algorithm " + account_type)
    (pki / "sa.pub").write_text(openssl("pkey -pubout -in former.key") +
                                openssl("pkey -pubout -in sa.key"))
    (pki / "ca.key").write_text(openssl("pkey -traditional -in ca.key"), encoding="utf-8-sig",
                                newline="\r\n")


def use(group, pki, name):
    group.tls = https.context(pki / "ca.crt", pki / (name + ".crt"), pki / (name + ".key"))
    group.tls.verify_flags = ssl.VERIFY_X509_PARTIAL_CHAIN


def ask(group, path, body=None, number=2):
    code, text = group.ask(number, "POST" if body else "GET", path, body)
    expect(code in (200, 201), "%s succeeds: %s" % (path, text))
    return json.loads(text)


def accepts(group, token):
    return ask(group, "/apis/authentication.k8s.io/v1/tokenreviews",
               {"spec": {"token": token}})["status"].get("authenticated", False)


def token_secret(group, name, **data):
    secret = ask(group, DEFAULT + "/secrets", {
        "type": "kubernetes.io/service-account-token", "stringData": data,
        "metadata": {"name": name, "annotations": {"kubernetes.io/service-account.name": "app"}}})
    return base64.b64decode(secret["data"]["token"]).decode()


def check_tokens(group, pki):
    """Returns tokens that must stay valid."""
    uid = ask(group, DEFAULT + "/serviceaccounts", {"metadata": {"name": "app"}})["metadata"]["uid"]
    issued = token_secret(group, "new")
    header = jwt.get_unverified_header(issued)
    keys = jwt.PyJWKSet.from_dict(ask(group, "/openid/v1/jwks"))
    claims = jwt.decode(issued, keys[header["kid"]].key, algorithms=[header["alg"]])
    expect(claims["iss"] == "kubernetes/serviceaccount" and
           claims["kubernetes.io/serviceaccount/service-account.uid"] == uid, claims)
    del claims["jti"]
    claims["kubernetes.io/serviceaccount/secret.name"] = "old"
    old = jwt.encode(claims, (pki / "former.key").read_text(), "ES256")
    expect(not accepts(group, old), "a token is refused without its Secret")
    return issued, token_secret(group, "old", token=old)


def check_cluster(folder, pki):
    """Returns the published keys."""
    with server_group.Group(sys.argv[1], str(folder)) as group:
        group.start(1, "--pki-dir", pki)
        group.start(2, "--join", group.run(1, "member", "add").stdout.strip())
        use(group, pki, "user")
        wait_for("the CAs are published", lambda: group.ask(2, "GET", TRUST)[0] == 200)
        trust = ask(group, TRUST)["data"]
        expect(trust["client-ca-file"] == (pki / "ca.crt").read_text(), trust)
        expect(trust["requestheader-client-ca-file"] == (pki / "front-proxy-ca.crt").read_text(),
               trust)
        published, tokens = ask(group, "/openid/v1/jwks")["keys"], check_tokens(group, pki)
        expect(all(accepts(group, token) for token in tokens), "both keys verify tokens")

        use(group, pki, "outsider")
        try:
            expect(group.ask(2, "GET", DEFAULT)[0] == 401, "the CA's own issuer is not trusted")
        except OSError:
            pass  # The handshake failed.

        group.run(1, "signing-key", "rotate", "--after", "0s")
        for step in range(3):
            wait_for("CA rotation step %d" % step, lambda: group.run(1, "ca", "rotate"))
        own = pathlib.Path(group.data(2), "pki/ca.crt")
        wait_for("the old CA is gone", lambda: trust["client-ca-file"] not in own.read_text())
        group.kill(2)
        group.start(2)
        use(group, pathlib.Path(group.data(1), "pki"), "admin")
        wait_for("the server is back", lambda: group.ask(2, "GET", TRUST)[0] == 200)
        expect(all(accepts(group, token) for token in tokens), "tokens survive both rotations")
        return published


def main():
    harness.enter("kubernetes")
    with tempfile.TemporaryDirectory(prefix="reckon-adopt-") as folder:
        published, flags = [], []
        for name, *keys in (("rsa", "RSA", "RSA -pkeyopt rsa_keygen_bits:3072", False),
                            ("intermediate", P384, P384, True)):
            pki = pathlib.Path(folder, name)
            make_keys(pki, *keys)
            published += check_cluster(pki, pki)
            flags.append("--service-account-key-file=%s/sa.pub" % pki)
        with harness.Kubernetes(folder) as peer:
            peer.start_etcd()
            peer.start_api(*flags)
            peer.wait_for_path("/openid/v1/jwks")
            theirs = ask(peer, "/openid/v1/jwks")["keys"]
        expect(len(published) == 4 and all(key in theirs for key in published), (published, theirs))


if __name__ == "__main__":
    main()
