# SPDX-License-Identifier: Apache-2.0
"""Advice about objects that a real Argo CD manages."""

import contextlib
import copy
import json
import shutil
import subprocess

from tests.programs import harness
from tests.programs.harness import expect
from tests.rollback.advice import follows
from tests.rollback.cluster import Resource
from tests.support.polling import wait_for

GIT = "git -C repo -c user.name=ci -c user.email=ci@example.com "
REDIS_PORT, REPO_PORT = 6379, 8081  # The defaults; the test has a network of its own.


def spawn(user, command):
    process = user.cluster.stack.enter_context(subprocess.Popen(
        "exec env %s >> argocd.log 2>&1" % command, shell=True, cwd=user.cluster.folder,
        env={**user.cluster.environment, "TMPDIR": str(user.cluster.folder)}))
    user.cluster.stack.callback(process.kill)


def start_argo_cd(user):
    """Return an Application that keeps the user's namespace as the repository describes it."""
    cluster, namespace = user.cluster, user.namespace.name
    for one in harness.public_definitions():
        if one["metadata"]["name"] in ("applications.argoproj.io", "appprojects.argoproj.io"):
            user.create(one["kind"], one["metadata"]["name"], spec=one["spec"])
            names = one["spec"]["names"]
            cluster.resources[names["kind"]] = Resource(
                "argoproj.io/v1alpha1", names["plural"], True)
    metadata = {"labels": {"app.kubernetes.io/part-of": "argocd"}}
    user.create("ConfigMap", "argocd-cm", metadata=metadata)
    user.create("Secret", "argocd-secret", metadata=metadata, stringData={"server.secretkey": "-"})
    user.create("AppProject", "default", spec={
        "sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}]})
    for name in "argocd-application-controller", "argocd-repo-server":
        (cluster.folder / name).symlink_to(shutil.which("argocd"))
    redis = "--redis 127.0.0.1:%d" % REDIS_PORT
    spawn(user, "redis-server --bind 127.0.0.1 --save ''")
    spawn(user, "ARGOCD_GPG_ENABLED=false argocd-repo-server --revision-cache-expiration 1s "
          + redis)
    spawn(user, "ARGOCD_FAKE_IN_CLUSTER=true argocd-application-controller -n %s %s --repo-server "
          "127.0.0.1:%d --app-resync 2 --app-resync-jitter 0" % (namespace, redis, REPO_PORT))
    return user.create("Application", "shop", spec={
        "project": "default", "syncPolicy": {"automated": {"selfHeal": True}},
        "source": {"repoURL": "file://%s/repo" % cluster.folder, "path": "."},
        "destination": {"server": "https://kubernetes.default.svc", "namespace": namespace}})


def commit(user, colour):
    (user.cluster.folder / "repo/shop.json").write_text(json.dumps({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shop"},
        "data": {"colour": colour}}))
    user.run("%s add . && %s commit -qm %s" % (GIT, GIT, colour))


@follows("suspend its sync, or revert the commit", is_long=True)
def object_of_argo_cd(user):
    def await_sync(colour):
        user.wait(key, lambda one: one and one["data"]["colour"] == colour)
        user.wait(application, lambda one: "operation" not in one
                  and one["status"]["sync"]["status"] == "Synced")
        return user.mark(key)

    key, user.cluster = user.key("ConfigMap", "shop"), copy.copy(user.cluster)
    user.run("git init -q repo")
    commit(user, "blue")
    with contextlib.ExitStack() as user.cluster.stack:
        application = start_argo_cd(user)
        user.cluster.start_mirror()
        words = ("rollback", key, "--to", await_sync("blue"), "--apply-to", user.cluster.kubeconfig)
        commit(user, "red")
        await_sync("red")
        user.reckon(*words)
        await_sync("red")  # The warning is true.
        user.cluster.patch(application, spec={"syncPolicy": None})
        user.reckon(*words)
        wait_for("Argo CD has seen the rollback",
                 lambda: user.cluster.find(
                     application)["status"]["sync"]["status"] == "OutOfSync",
                 retry_on=())
        expect("operation" not in user.cluster.find(application), "no sync")
        user.expect_restored(key)
        user.run(GIT + "revert --no-edit HEAD")
        user.cluster.patch(application, spec={"syncPolicy": {"automated": {"selfHeal": True}}})
        await_sync("blue")
    shutil.rmtree(user.cluster.data)  # Another case starts a mirror there.
