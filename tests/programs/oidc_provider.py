# SPDX-License-Identifier: Apache-2.0
"""A real OpenID Connect provider for tests: npm's oidc-provider, run by Node.js from conda-forge.

    oidc_provider.install()                 # while the network is still reachable
    with oidc_provider.Provider(folder, host) as provider:
        start_server(*provider.flags)
        token = provider.login("ann", email="ann@example.org", groups=["developers"])
"""

import base64
import fcntl
import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import urllib.parse

from tests.programs import conda
from tests.support import https

SOURCE = pathlib.Path(__file__).resolve().parent / "oidc"
CLIENTS = {"reckon": "RS256", "reckon-es256": "ES256", "reckon-ps256": "PS256"}
REDIRECT = "https://localhost/callback"  # Never requested: login() stops at this redirect.
SECRET = "secret"
KEY_OPTIONS = {"rsa": ["RSA", "-pkeyopt", "rsa_keygen_bits:2048"],
               "ec": ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]}


def install():
    """Returns the path of node, and that of the modules of package-lock.json."""
    prefix = conda.install("nodejs")
    digest = hashlib.sha256((SOURCE / "package-lock.json").read_bytes()).hexdigest()[:8]
    folder = prefix / ("oidc-provider-" + digest)
    with open(prefix / "oidc-provider.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "complete").exists():
            shutil.copytree(SOURCE, folder, dirs_exist_ok=True)
            subprocess.run([prefix / "bin/npm", "ci", "--ignore-scripts", "--no-audit"],
                           cwd=folder, check=True,
                           env={**os.environ, "PATH": "%s/bin:%s" % (prefix, os.environ["PATH"])})
            (folder / "complete").touch()
    return prefix / "bin/node", folder / "node_modules"


def claims_of(token):
    """The claims of a JWT, unverified."""
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


class Provider:
    """Listens on the IPv4 address `host`, and keeps its port over restarts."""

    def __init__(self, folder, host="127.0.0.1", **client):
        self.client = client  # Replaces metadata of each client.
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="oidc-", dir=folder))
        self.host, self.port, self.issuer, self.process = host, 0, None, None
        self.ca_file = self.folder / "tls.crt"
        self.accounts, self.keys, self.generation = {}, [], 0
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=provider",
                        "-addext", "subjectAltName=IP:" + host, "-out", self.ca_file,
                        "-keyout", self.folder / "tls.key"], check=True, capture_output=True)
        self.new_keys()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    @property
    def flags(self):
        """The server flags for this provider. The user is the claim `email`, and groups get the
        prefix "oidc:"."""
        return ["--oidc-issuer-url=" + self.issuer, "--oidc-client-id=reckon",
                "--oidc-ca-file=%s" % self.ca_file, "--oidc-username-claim=email",
                "--oidc-groups-claim=groups", "--oidc-groups-prefix=oidc:"]

    def new_keys(self):
        """From the next start on, an RSA and an ECDSA key replace the present ones."""
        self.generation += 1
        self.keys = ["%s-%d" % (kind, self.generation) for kind in KEY_OPTIONS]
        for name, options in zip(self.keys, KEY_OPTIONS.values()):
            subprocess.run(["openssl", "genpkey", "-algorithm", *options, "-out",
                            self.folder / (name + ".pem")], check=True, capture_output=True)

    def start(self):
        (self.folder / "settings.json").write_text(json.dumps({
            "host": self.host, "port": self.port, "keys": self.keys, "clients": CLIENTS,
            "secret": SECRET, "redirect": REDIRECT, "client": self.client}))
        node, modules = install()
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen([node, SOURCE / "provider.mjs", modules, self.folder],
                                            stdout=subprocess.PIPE, stderr=log, text=True)
        for line in self.process.stdout:
            if line.startswith("issuer "):
                self.issuer = line.split()[1]
                self.port = urllib.parse.urlsplit(self.issuer).port
                return
        raise SystemExit("the provider did not start: " + (self.folder / "log").read_text())

    def stop(self):
        self.process.kill()
        self.process.communicate()

    def key_requests(self):
        """How often its keys were fetched."""
        return (self.folder / "requests").read_text().split().count("/jwks")

    def request(self, cookies, url, form=None):
        """The Location and the body of the response."""
        with https.Client("%s:%d" % (self.host, self.port), https.context(self.ca_file)) as client:
            response = client.open("POST" if form else "GET", url.removeprefix(self.issuer),
                                   urllib.parse.urlencode(form).encode() if form else None,
                                   "application/x-www-form-urlencoded",
                                   {"Cookie": "; ".join(map("=".join, cookies.items()))})
            cookies.update(header.split(";")[0].split("=", 1)
                           for header in response.headers.get_all("Set-Cookie", []))
            return response.getheader("Location"), response.read().decode()

    def add_account(self, subject, **claims):
        """`claims` may have email, email_verified, groups, team, and the tokens' lifetime in s."""
        self.accounts[subject] = claims
        (self.folder / "accounts.new").write_text(json.dumps(self.accounts))
        (self.folder / "accounts.new").replace(self.folder / "accounts.json")

    def authorize(self, url, subject):
        """Fill in the login and consent forms at `url`. Returns the client's URL with the code."""
        cookies = {}
        url, body = self.request(cookies, url)
        for form in {"prompt": "login", "login": subject, "password": "any"}, {"prompt": "consent"}:
            url, body = self.request(cookies, self.request(cookies, url, form)[0])
        if not url or "code=" not in url:
            raise SystemExit("the login failed: %s %s" % (url, body))
        return url

    def login(self, subject, client="reckon", **claims):
        """An ID token from the authorization code flow."""
        self.add_account(subject, **claims)
        url = self.authorize("/auth?" + urllib.parse.urlencode({
            "client_id": client, "response_type": "code", "scope": "openid",
            "redirect_uri": REDIRECT}), subject)
        return json.loads(self.request({}, "/token", {
            "grant_type": "authorization_code", "redirect_uri": REDIRECT, "client_id": client,
            "client_secret": SECRET,
            "code": urllib.parse.parse_qs(urllib.parse.urlsplit(url).query)["code"][0],
        })[1])["id_token"]
