# SPDX-License-Identifier: Apache-2.0
"""The services that a cluster's servers log in to, and the replacement of their credentials as the
manual describes it. The oracle is what the services receive."""

import contextlib
import http.server
import json
import threading
import uuid

from tests.docs import blocks, hosts
from tests.programs import audit_sink
from tests.support.polling import wait_for

OUTSIDE = "10.0.0.254"
MANUAL = hosts.TOP / "docs/getting-started/install.md"
SETTINGS = {"authentication": "authentication-token-webhook-config-file",
            "authorization": "authorization-webhook-config-file", "incidents": "incident-webhook"}
STATUS = {"authentication": {"authenticated": True, "user": {"username": "guest"}},
          "authorization": {"allowed": False}}


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        name, owner = self.path[1:], self.server.owner
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_accepted = self.headers["Authorization"] == "Bearer " + owner.token
        if name == "authentication" and not body["spec"]["token"].startswith("guest-"):
            body["status"] = {"authenticated": False}
        elif name in STATUS:
            body["status"] = STATUS[name]
        if is_accepted:
            owner.accepted.add((name, self.client_address[0]))
        self.send_response(200 if is_accepted else 401)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


class Credentials(contextlib.ExitStack):
    """A context manager for the webhooks. Each accepts only the newest token, and so does `s3`."""

    def __init__(self):
        super().__init__()
        hosts.ip("link set lo up")
        hosts.ip("address add %s/24 dev lan" % OUTSIDE)
        self.token, self.accepted, self.s3 = "first", set(), None
        self.sink = self.enter_context(audit_sink.AuditSink(OUTSIDE))
        self.webhooks = self.enter_context(http.server.ThreadingHTTPServer((OUTSIDE, 0), Webhook))
        self.webhooks.owner = self
        threading.Thread(target=self.webhooks.serve_forever, daemon=True).start()
        self.callback(self.webhooks.shutdown)

    def files(self):
        """The contents of the files in /etc/reckon, by name."""
        urls = {name: "http://%s:%d/%s" % (*self.webhooks.server_address, name)
                for name in SETTINGS}
        files = {}
        for name, url in {**urls, "audit": self.sink.url}.items():
            files[name + ".token"] = self.token
            files[name + "-webhook.yaml"] = json.dumps({
                "clusters": [{"name": "a", "cluster": {"server": url}}],
                "users": [{"name": "a", "user": {"tokenFile": name + ".token"}}]})
        if self.s3 is not None:
            files["s3-credentials"] = self.s3.credentials_for(self.token)
        return files

    def put(self, server):
        command, = blocks.commands(MANUAL, "Replace a credential", ("text",))
        script = ""
        for name, text in self.files().items():
            server.path("/root/new-" + name).write_text(text)
            script += command.replace("new.token", "new-" + name).replace("siem.token", name)
        server.run(script)

    def demand(self, token):
        self.token = self.sink.token = token
        if self.s3 is not None:
            self.s3.access_key = token

    def install(self, server):
        """The caller adds the settings of the audit webhook and the backup."""
        self.demand(self.token)
        self.put(server)
        with server.path("/etc/reckon/server.yaml").open("a", encoding="utf-8") as file:
            file.writelines("%s: /etc/reckon/%s-webhook.yaml\n" % (setting, name)
                            for name, setting in SETTINGS.items())
            file.write("incident-interval: 3\n")

    def expect_logins(self, servers):
        """Every server logs in to both access webhooks, and the leader to the other services."""
        def has_logged_in(server):
            server.attempt("kubectl --kubeconfig /dev/null --insecure-skip-tls-verify --server "
                           "https://{0}:6443 --token guest-{1} get --raw /api/v1/nodes/{1}"
                           .format(server.address, uuid.uuid4()))
            return {(name, server.address) for name in STATUS} <= self.accepted

        self.accepted = set()
        uploads = self.s3 and self.s3.uploads
        name = "login-%s" % uuid.uuid4()
        servers[0].wait("kubectl --kubeconfig /etc/reckon/kubeconfig create configmap " + name)
        for server in servers:
            wait_for(server.name + " logs in to the access webhooks",
                     lambda server=server: has_logged_in(server), retry_on=())
        self.sink.wait_for(name, lambda event: event.get("objectRef", {}).get("name") == name)
        wait_for("alerts arrive", lambda: "incidents" in dict(self.accepted.copy()), retry_on=())
        if self.s3 is not None:
            wait_for("the backup goes on", lambda: self.s3.uploads > uploads, retry_on=())

    def replace(self, servers):
        pids = [server.run("cat /run/reckon-server.pid") for server in servers]
        self.demand(uuid.uuid4().hex)
        for server in servers:
            self.put(server)
        self.expect_logins(servers)
        assert pids == [server.run("cat /run/reckon-server.pid") for server in servers]

    def expect_old_ones_kept(self, servers):
        """The files belong to another user, so the servers cannot get them."""
        names = " ".join(name for name in self.files() if not name.endswith(".yaml"))
        for server in servers:
            server.run("cd /etc/reckon; chown daemon: {0}; chmod 600 {0}".format(names))
        for server in servers:
            server.wait("(reckon doctor || :) | grep '^warning *files .*chown it to root:root'")
        servers[0].wait("grep -h 'incidents.token.*last contents stay' %s" % " ".join(
            str(server.own / "log/reckon-server.log") for server in servers))
        self.expect_logins(servers)
        for server in servers:
            server.run("cd /etc/reckon; chown root:root " + names)
        for server in servers:
            server.wait("(reckon doctor || :) | grep '^ok *files '")
