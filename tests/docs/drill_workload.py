# SPDX-License-Identifier: Apache-2.0
"""The applications of drill_test.py. They write what happens to them to files in SHARED."""

import os

from tests.e2e.host import workload

SHARED = "/mnt/shared"
WAIT = "trap exit TERM; sleep 86400 & wait"

DATABASE = """
import http.server, socketserver, sqlite3
database = sqlite3.connect("/data/rows.db", isolation_level=None)
database.execute("create table if not exists rows (number)")
class Insert(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        database.execute("insert into rows values (?)", [int(self.path[1:])])
        self.send_response(200)
        self.end_headers()
socketserver.TCPServer(("", 80), Insert).serve_forever()
"""
CLIENT = """
until wget -qO- http://database/0; do sleep 1; done
n=0; while sleep 0.3; do
    n=$((n + 1))
    if wget -qO- http://database/$n; then echo $n >>/shared/acknowledged
    else echo $n >>/shared/failed; fi
done
"""


def pod(name, script, node, mounts=None, **spec):
    """`mounts` maps paths in the container to volume sources."""
    mounts = {"/shared": {"hostPath": {"path": SHARED}}, **(mounts or {})}
    return workload.pod(
        name, script, {"volumeMounts": [{"name": path[1:], "mountPath": path} for path in mounts]},
        volumes=[{"name": path[1:], **source} for path, source in mounts.items()],
        nodeSelector={"kubernetes.io/hostname": node}, terminationGracePeriodSeconds=1, **spec)


def with_claim(name, node, script=WAIT, mounts=None):
    """A claim, and a pod that records each start on an empty volume."""
    return [{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
             "spec": {"accessModes": ["ReadWriteOnce"],
                      "resources": {"requests": {"storage": "1Mi"}}}},
            pod(name, "[ -e /data/used ] || { touch /data/used; echo %s >>/shared/once; }; %s"
                % (name, script), node,
                {"/data": {"persistentVolumeClaim": {"claimName": name}}, **(mounts or {})})]


def job(name, node):
    """A Job that records each run, and finishes when a file with its name exists."""
    script = "echo {0} >>/shared/once; until [ -e /shared/{0} ]; do sleep 0.3; done".format(name)
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name},
            "spec": {"template": {"spec": pod(name, script, node, restartPolicy="Never")["spec"]}}}


def applications(first, second):
    """The objects that last for the whole drill, on two nodes."""
    python = {path: {"hostPath": {"path": os.path.realpath(path)}}
              for path in ("/usr", "/lib", "/lib64") if os.path.exists(path)}
    tick = pod("tick", "echo $HOSTNAME >>/shared/ticks", first, restartPolicy="Never")
    return [
        *with_claim("database", first, "exec /usr/bin/python3 -B -c '%s'" % DATABASE, python),
        workload.service("database", "database"), pod("client", CLIENT, second),
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
         "spec": {"selector": {"matchLabels": {"app": "web"}},
                  "template": {"metadata": {"labels": {"app": "web"}},
                               "spec": pod("web", WAIT, second)["spec"]}}},
        {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "tick"},
         "spec": {"schedule": "* * * * *", "concurrencyPolicy": "Forbid",
                  "jobTemplate": {"spec": {"template": {"spec": tick["spec"]}}}}}]
