# SPDX-License-Identifier: Apache-2.0
"""An application of real servers: portal (lighttpd) proxies to ingest, and docs is a bystander.

ingest is a shell script that is ready while it can use the backends that a scenario chooses:
cache (memcached), broker (mosquitto), queue (beanstalkd), assets (lighttpd).
"""

import functools

from tests.outages.client import manifest
from tests.outages.images import image
from tests.outages.scoring import scenario
from tests.outages.team import TeamApplication

SUMMARY = ", as summarized in danluu/post-mortems"
SETTINGS = [{"configMapRef": {"name": "settings"}}]
FUNCTIONS = r"""ask() {
  host=$1 port=$2; shift 2; printf '%s\r\n' "$@" quit | nc -w 5 $host $port | tr -d '\r'
}
expect() { awk -v want="$1" '$0 ~ want {ok=1} {last=$0} END {if (!ok) print last; exit !ok}'; }
publish() {
  error=`timeout 6 mosquitto_pub -h $BROKER_HOST -u "$MQTT_USERNAME" -P "$MQTT_PASSWORD" \
    -V 5 -q 1 -t sensors/1 -m 20 "$@" 2>&1` && [ -z "$error" ] || ! echo "$error"
}"""
LIGHTTPD = 'server.port = 8080\nserver.document-root = "/www"\nserver.upload-dirs = ("/tmp")\n'


class Telemetry(TeamApplication):
    def __init__(self, cluster, namespace):
        super().__init__(cluster, namespace)
        self.settings = {"BATCH_SIZE": "50"}
        self.add(manifest("ConfigMap", "settings", data=self.settings))
        self.add_client("ingest")
        self.container("ingest")["envFrom"] = SETTINGS
        self.workloads["ingest"]["spec"]["strategy"] = {"type": "Recreate"}
        for name in "portal", "docs":
            self.add_web_server(name)
            del self.workloads[name]["spec"]["strategy"]
        self.files("portal")["lighttpd.conf"] += (
            'server.modules += ("mod_proxy")\n'
            'proxy.server = ("" => (("host" => "ingest", "port" => 80, "connect-timeout" => 3)))\n')
        probe = self.container("portal")["readinessProbe"]
        probe["httpGet"] = {"path": "/ready", **probe.pop("tcpSocket")}

    def add_client(self, name, kind="Deployment"):
        self.add_workload(name, kind)
        self.container(name)["image"] = image("ingest")
        self.startup[name].append(FUNCTIONS)

    def add_server(self, name, port, command, kind="Deployment"):
        self.add_workload(name, kind)
        self.objects["service/" + name]["spec"]["ports"] = [{"name": "tcp", "port": port}]
        self.container(name).update(
            image=image(command[0]), command=command, ports=[{"containerPort": port}],
            readinessProbe={"tcpSocket": {"port": port}, "periodSeconds": 5, "timeoutSeconds": 5,
                            "failureThreshold": 2})
        if kind == "Deployment":
            self.workloads[name]["spec"]["strategy"] = {"type": "Recreate"}

    def add_web_server(self, name):
        self.add_server(name, 8080, ["lighttpd", "-D", "-f", "/etc/app/lighttpd.conf"])
        self.files(name)["lighttpd.conf"] = LIGHTTPD

    def depend(self, check, **settings):
        self.checks["ingest"].append(check)
        self.settings.update(settings)

    def use_cache(self):
        self.add_server("cache", 11211, ["memcached", "-u", "nobody", "-t", "1", "-o",
                                         "no_lru_maintainer,no_lru_crawler"])
        self.depend("ask $CACHE_HOST 11211 'set last 0 0 2' 20 | expect STORED", CACHE_HOST="cache")

    def use_queue(self):
        self.add_server("queue", 11300, ["beanstalkd"])
        self.depend("ask $QUEUE_HOST 11300 'put 0 0 60 2' 20 | expect INSERTED", QUEUE_HOST="queue")

    def use_broker(self):
        self.add_server("broker", 1883, ["mosquitto"], "StatefulSet")
        self.container("broker")["command"] = ["sh", "-c", (
            'mosquitto_passwd -c -b /tmp/users "$MQTT_USERNAME" "$MQTT_PASSWORD" &&'
            " exec mosquitto -c /etc/app/mosquitto.conf")]
        self.files("broker").update({"acl": "user ingest\ntopic sensors/#\n", "mosquitto.conf": (
            "user root\npassword_file /tmp/users\nacl_file /etc/app/acl\nlistener 1883\n")})
        login = {"username": "ingest", "password": "b4Xc92mNsd"}
        self.add(manifest("Secret", "mqtt", stringData=login))
        for name in "broker", "ingest":
            self.container(name)["env"] = [{"name": "MQTT_" + key.upper(), "valueFrom": {
                "secretKeyRef": {"name": "mqtt", "key": key}}} for key in login]
        self.depend("publish", BROKER_HOST="broker")

    def use_assets(self, persistent=False):
        self.add_web_server("assets")
        self.depend("call $ASSETS_URL", ASSETS_URL="http://assets:8080/index.html")
        if persistent:
            self.add(manifest("PersistentVolumeClaim", "assets", spec={
                "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}))
            self.mount("assets", "/www", persistentVolumeClaim={"claimName": "assets"})
            self.initializers.append(self.upload_assets)

    def upload_assets(self):
        self.execute("assets", "echo firmware >/www/index.html")

    def make_harmless_changes(self):
        with self.lock:
            client, value = self.client("colleague"), f"r{self.random.randrange(10 ** 6)}"
            name = self.random.choice(sorted(self.workloads))
            key, body = self.random.choice((
                ("configmap/settings", {"data": {"LOG_TAG": value}}),
                ("configmap/ingest-files", {"data": {"contact": value}}),
                ("configmap/portal-files", {"data": {"notice.html": value}}),
                ("service/" + name, {"metadata": {"annotations": {"example.org/review": value}}}),
                ("deployment/" + name, {"metadata": {"labels": {"budget": value}}}),
                (None, None)))
            if key in self.objects and client.read(self.objects[key]):
                written = client.patch(self.objects[key], body)
            else:
                written = client.create(manifest("ConfigMap", "dashboard-" + value, self.namespace))
            self.harmless.add(int(written["metadata"]["resourceVersion"]))


report = functools.partial(scenario, application=Telemetry)
