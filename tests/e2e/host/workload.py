# SPDX-License-Identifier: Apache-2.0
"""Pods that record how they are stopped, for packaged_test.py and tests/vm/run."""

import json
import os
import subprocess

TOP = os.path.realpath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
IMAGE = "httpd:1"
SERVE = ("trap 'echo $HOSTNAME SIGTERM >>/shared/events; exit 0' TERM; "
         "echo $HOSTNAME >/index.html; httpd -p 80 -h /; sleep 86400 & wait")
# The last pod to stop must still be reachable from the hooks of all others.
PRE_STOP = "echo $HOSTNAME preStop $(wget -qO- http://high) >>/shared/events"


def write_image(folder):
    """Writes an archive of IMAGE into the folder, and returns its path."""
    archive = os.path.join(folder, "httpd.tar")
    subprocess.run([TOP + "/tools/sample_images.py", folder], check=True)
    subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", "oci:%s/httpd:1" % folder,
                    "docker-archive:%s:%s" % (archive, IMAGE)], check=True)
    return archive


def pod(name, command="trap exit TERM; sleep 86400 & wait", container=None, **spec):
    return {"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "labels": {"app": name}},
            "spec": {"containers": [{"name": "main", "image": IMAGE,
                                     "command": ["sh", "-c", command], **(container or {})}],
                     **spec}}


def service(name, app, **spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"selector": {"app": app}, "ports": [{"port": 80}], **spec}}


def as_list(*objects):
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})


def manifest(shared):
    """The pods write to the file "events" in the node's directory `shared`."""
    def recorder(name, pre_stop, **spec):
        return pod(name, SERVE, {
            "volumeMounts": [{"name": "shared", "mountPath": "/shared"}],
            "lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", pre_stop]}}},
        }, volumes=[{"name": "shared", "hostPath": {"path": shared, "type": "DirectoryOrCreate"}}],
            terminationGracePeriodSeconds=120, **spec)

    return as_list(
        {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass",
         "metadata": {"name": "high"}, "value": 1000},
        service("high", "high"), service("web", "low", type="LoadBalancer"),
        recorder("high", "echo high preStop >>/shared/events", priorityClassName="high"),
        recorder("low", PRE_STOP),
        pod("once", restartPolicy="Never"),
        pod("stubborn", "exec sleep 86400", terminationGracePeriodSeconds=2))


def check_events(text):
    assert text.splitlines() == ["low preStop high", "low SIGTERM", "high preStop",
                                 "high SIGTERM"], text
