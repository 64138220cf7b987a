#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Run unusual images on containerd and on reckon's agent, and compare files and processes. Then
pull through a faulty proxy with both, and import archives.

Usage: images_test.py RECKON
"""

import concurrent.futures
import contextlib
import os
import re
import stat
import sys

from tests.e2e.server_group import expect
from tests.twin.images import archives, cases, nodes, proxy
from tests.twin.images.registry import base_layer, digest_of, file
from tests.twin.pods import lab

SKIPPED_DIRECTORIES = "bin etc proc sys dev run var".split()
# reckon must refuse exactly these.
REFUSED = {"path-outside", "only-foreign", "user-nosuch", "link-across"}
INTENDED = {
    "path-outside": "containerd moves the file into the image",
    "parent-link": "containerd replaces a lower layer's link with a directory",
    "sparse-gnu": "containerd refuses GNU sparse files",
    "nested-second": "containerd searches only the first nested index",
    **dict.fromkeys(["user-app-44", "user-1000-video"], "the kubelet drops the group of USER")}


def describe_file(path):
    status = path.lstat()
    facts = [oct(status.st_mode), status.st_uid, status.st_gid, status.st_rdev]
    if stat.S_ISLNK(status.st_mode):
        return [*facts, os.readlink(path)]
    if stat.S_ISREG(status.st_mode):
        facts += [status.st_nlink, status.st_mtime_ns, digest_of(path.read_bytes())]
    return [*facts, {name: os.getxattr(path, name) for name in os.listxattr(path)}]


def describe_process(process):
    root = process / "root"
    facts = {name: set(ids.split()) for name, ids in
             re.findall(r"^(Uid|Gid|Groups):(.*)", (process / "status").read_text(), re.MULTILINE)}
    facts["cwd"] = os.readlink(process / "cwd")
    facts["env"] = sorted(one for one in (process / "environ").read_text().split("\0")
                          if not one.startswith(("HOSTNAME=", "KUBERNETES_", "CASE=")))
    facts["/"] = oct(root.stat().st_mode), root.stat().st_uid
    pending = [one for one in root.iterdir() if one.name not in SKIPPED_DIRECTORIES]
    for path in filter(os.path.lexists, pending):
        facts["/%s" % path.relative_to(root)] = describe_file(path)
        if stat.S_ISDIR(path.lstat().st_mode):
            pending += path.iterdir()
    return facts


def observe(cluster, node):
    """The facts of each container, once all of them run or have failed."""
    states = {one["name"]: one["state"]
              for one in cluster.status(node.kind).get("containerStatuses", [])}
    if not states or "ContainerCreating" in str(states):
        return None
    processes = {}
    for process in node.machine.path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if match := re.search(rb"\bCASE=([\w-]+)", (process / "environ").read_bytes()):
                processes[match[1].decode()] = process
    if any("running" in state and name not in processes for name, state in states.items()):
        return None
    return {name: describe_process(processes[name]) if "running" in state else {"failure": state}
            for name, state in states.items()}


def compare_containers(cluster):
    """Yield the unexpected results."""
    registry, base, layers = cluster.registry, base_layer(), cases.layers(cluster.folder)
    contexts = dict.fromkeys([*layers, *cases.push_indexes(registry, base)], {})
    for name, own in layers.items():
        registry.push(name, [base, *own])
    for name, (config, contexts[name]) in cases.CONFIGS.items():
        registry.push(name, [base, cases.DATA], config)
    for node in cluster.nodes:
        cluster.create_pod(node.kind, node, [
            {"name": name, "image": registry.reference(name), "args": ["sleep", "9999"],
             "env": [{"name": "CASE", "value": name}], "securityContext": context}
            for name, context in contexts.items()])
    results = [lab.wait_for("the containers start", lambda: observe(cluster, node))
               for node in cluster.nodes]
    for name in contexts:
        theirs, ours = (one[name] for one in results)
        if ("failure" in ours) != (name in REFUSED):
            yield "%s: reckon gives %a" % (name, ours.get("failure", "no error"))
        elif ours != theirs and not ("failure" in ours and "failure" in theirs):
            if name in INTENDED:
                print("%s differs: %s" % (name, INTENDED[name]))
            else:
                yield "%s: (containerd, reckon) = %a" % (name, {
                    key: (theirs.get(key), ours.get(key)) for key in {**theirs, **ours}
                    if theirs.get(key) != ours.get(key)})
    print("compared %d images" % len(contexts))


def pull_all(cluster, node, habits):
    cluster.proxy.requests.clear()
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        return dict(zip(habits, pool.map(
            lambda habit: node.pull(cluster.proxy.reference(habit, habit)), habits)))


def compare_pulls(cluster, kubelet, agent):
    """Yield the unexpected results."""
    for habit in proxy.HABITS + proxy.FAILURES:
        cluster.registry.push(habit, [
            [file("random", os.urandom(proxy.LAYER_SIZE))]
            for _ in range(proxy.PARALLEL_LAYERS if habit == "parallel" else 1)])
    theirs = pull_all(cluster, kubelet, proxy.HABITS)
    print("containerd fails with:", *(habit for habit in theirs if theirs[habit].returncode))
    ours = pull_all(cluster, agent, proxy.FAILURES + proxy.HABITS)
    for habit, done in ours.items():
        requests = cluster.proxy.requests[habit, True]
        if done.returncode != (habit in proxy.FAILURES) or requests > 10 or (
                habit == "warning" and "is deprecated" not in done.stdout):
            yield "%s: after %d requests: %s" % (habit, requests, done.stdout)


def main():
    lab.enter()
    with nodes.Lab() as cluster:
        cluster.begin(sys.argv[1])
        kubelet, agent = cluster.add(nodes.Kubelet, nodes.Agent)
        faults = [*compare_pulls(cluster, kubelet, agent), *compare_containers(cluster)]
        print(*faults, sep="\n")
        archives.check_imports(cluster, agent)
        cluster.expect_no_sanitizer_reports()
        expect(not faults, "there are no unexpected results")


if __name__ == "__main__":
    main()
