# SPDX-License-Identifier: Apache-2.0
"""Advice about pods that keep a reverted template."""

import json
import time

from tests.programs.harness import expect
from tests.rollback.advice import follows


def template(image):
    return {"metadata": {"labels": {"app": "db"}},
            "spec": {"containers": [{"name": "app", "image": image}]}}


def await_image(user, image):
    """Wait until the only pod has this image, and return its key."""
    pods = user.key("Pod", "")
    user.wait(pods, lambda found: [
        one["spec"]["containers"][0]["image"] for one in found["items"]] == [image])
    return user.key("Pod", user.cluster.find(pods)["items"][0]["metadata"]["name"])


def make_ready(user, pod):
    """Stands in for a node."""
    user.cluster.patch(pod, subresource="/status", status={
        "phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})


def start_container(user, pod):
    """Stands in for a node too."""
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    user.cluster.patch(pod, subresource="/status", status={"containerStatuses": [{
        "name": "app", "image": "app", "imageID": "", "ready": True, "restartCount": 0,
        "state": {"running": {"startedAt": now}}}]})
    make_ready(user, pod)


def bad_rollout(user, kind, spec, change=None):
    """Return the workload, its pod with the bad image, and the revision before the rollout."""
    key = user.create(kind, "db", spec={
        "selector": {"matchLabels": {"app": "db"}}, "template": template("good"), **spec})
    pod = await_image(user, "good")
    user.wait(key, lambda one: one["status"].get("observedGeneration") == 1)
    good = user.mark()
    user.cluster.patch(key, spec={"template": template("bad"), **(change or {})})
    if kind != "Deployment":
        user.delete(pod, wait=False)
    return key, await_image(user, "bad"), good


@follows("roll that back instead")
def pod_of_a_workload(user):
    _, pod, good = bad_rollout(user, "Deployment", {"strategy": {"type": "Recreate"}})
    user.reckon("rollback", pod, "--to", good, fails=True)
    for is_last in (False, True):
        owner = user.key(*user.printed(r"is managed by (\S+ \S+):").split())
        user.reckon("rollback", owner, "--to", good, fails=not is_last)
    await_image(user, "good")


@follows("may keep the newer template until you delete them")
def unready_pod_of_a_stateful_set(user):
    _, pod, good = bad_rollout(user, "StatefulSet", {})
    user.roll_back(good, "--no-restart")
    user.run("%s %s -n %s --wait=false"
             % (user.printed("with (kubectl delete pod)"), pod.name, pod.namespace))
    await_image(user, "good")


@follows("keeps the reverted values until you replace it")
def reader_without_a_rolling_update(user):
    spec = template("good")
    spec["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "settings"}}]
    user.create("ReplicaSet", "db", spec={
        "selector": {"matchLabels": {"app": "db"}}, "template": spec})
    pod = await_image(user, "good")
    good = user.break_settings()
    user.cluster.patch(pod, subresource="/status", status={"containerStatuses": [
        {"name": "app", "image": "good", "state": {"running": {}}}]})
    user.roll_back(good, fails=True)
    user.repeat_with(r"to accept that, add (--\w+)")
    user.delete(user.key("Pod", user.printed(r"keep +pod/(\S+) .* until you")))
    user.expect_restored()


@follows()
def stateful_set_after_rollout_undo(user):
    key, _, good = bad_rollout(user, "StatefulSet", {})
    user.cluster.patch(key, spec={"template": template("good")})
    user.wait(key, lambda one: one["status"].get("observedGeneration") == 3)
    user.roll_back(good, "--no-restart")
    user.printed("(Nothing to do)")
    user.roll_back(good)
    await_image(user, "good")


def start_reader(user, spec):
    """Create a Deployment, and let its pod start now. Stands in for a node."""
    key = user.create("Deployment", "db", spec={
        "selector": {"matchLabels": {"app": "db"}}, "template": spec})
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    user.cluster.patch(await_image(user, "good"), subresource="/status", status={
        "phase": "Running", "containerStatuses": [
            {"name": "app", "image": "good", "state": {"running": {"startedAt": now}}}]})
    return key


def restart_time(user, key):
    return user.cluster.find(key)["spec"]["template"]["metadata"].get("annotations")


def variable(name):
    spec = template("good")
    spec["spec"]["containers"][0]["env"] = [
        {"name": "A", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": name}}}]
    return spec


@follows()
def value_that_was_set_back_by_hand(user):
    good = user.break_settings()
    key = start_reader(user, variable("colour"))
    user.cluster.patch(user.settings, data={"colour": "blue", "extra": None})
    user.reckon("rollback", user.settings, "--to", good)
    first = restart_time(user, key)
    expect(first, "the pod that started with the bad value is replaced")
    user.reckon("rollback", user.settings, "--to", good)
    expect(restart_time(user, key) == first, "the restart is not repeated")
    user.printed("(until its rollout has ended)")
    user.reckon("rollback", user.settings, "--to", good, "--timeout 1s", fails=True)
    user.printed("(Not ready: deployment/db)")


@follows("roll back its workload too")
def key_that_a_workload_requires(user):
    good = user.break_settings()
    key = start_reader(user, variable("extra"))
    user.reckon("rollback", user.settings, "--to", good, fails=True)
    user.reckon("rollback", user.settings, "--to", good, "--partial")
    user.reckon("rollback", user.settings, "--to", good, fails=True)
    expect(not restart_time(user, key), "no pod is started that lacks its key")
    user.reckon("rollback", user.settings.operand(), key, "--to", good, "--yes")
    user.expect_restored()


@follows("refuses the pod that would replace it")
def restart_that_a_quota_blocks(user):
    quota = user.create("ResourceQuota", "pods", spec={"hard": {"pods": "1"}})
    user.wait(quota, lambda one: one["status"].get("used"))
    good = user.break_settings()
    key = start_reader(user, variable("colour"))
    make_ready(user, await_image(user, "good"))
    user.wait(key, lambda one: one["status"].get("availableReplicas"))
    user.reckon("rollback", user.settings, "--to", good, fails=True)
    user.cluster.patch(quota, spec={"hard": {"pods": "2"}})
    user.wait(quota, lambda one: one["status"]["hard"]["pods"] == "2")
    user.run(user.command)
    user.expect_restored()


@follows()
def repetition_while_a_quota_blocks(user):
    quota = user.create("ResourceQuota", "pods", spec={"hard": {"pods": "1"}})
    user.wait(quota, lambda one: one["status"].get("used"))
    good = user.break_settings()
    key = start_reader(user, variable("colour"))
    make_ready(user, await_image(user, "good"))
    user.wait(key, lambda one: one["status"].get("availableReplicas"))
    user.reckon("rollback", user.settings, "--to", good, "--partial")
    user.wait(key, lambda one: "ReplicaFailure" in str(one["status"]))
    user.reckon("rollback", user.settings, "--to", good, fails=True)
    user.printed("(has stalled)")


@follows()
def undelete_that_a_quota_blocks(user):
    key = start_reader(user, template("good"))
    make_ready(user, await_image(user, "good"))
    user.wait(key, lambda one: one["status"].get("availableReplicas"))
    quota = user.create("ResourceQuota", "pods", spec={"hard": {"pods": "0"}})
    user.delete(key)
    user.wait(quota, lambda one: one["status"].get("used") == {"pods": "0"})
    user.reckon("undelete", key, fails=True)
    user.printed("(exceed a quota)")
    user.cluster.patch(quota, spec={"hard": {"pods": "1"}})
    user.wait(quota, lambda one: one["status"]["hard"]["pods"] == "1")
    user.run(user.command)
    await_image(user, "good")


@follows("exclude that too")
def excluded_workload_that_needs_a_new_object(user):
    good, spec = user.mark(), template("good")
    new = user.create("ConfigMap", "settings-2")
    spec["spec"]["volumes"] = [{"name": "in", "configMap": {"name": new.name}}]
    key = start_reader(user, spec)
    user.roll_back(good, "--exclude", key.operand(), fails=True)
    user.expect_exists(new)
    user.roll_back(good, "--exclude", key.operand(), "--exclude", new.operand())


@follows()
def file_of_an_init_container(user):
    good, spec = user.break_settings(), template("good")
    spec["spec"]["volumes"] = [{"name": "in", "configMap": {"name": "settings"}}]
    spec["spec"]["initContainers"] = [
        {"name": "render", "image": "good", "volumeMounts": [{"name": "in", "mountPath": "/in"}]}]
    key = start_reader(user, spec)
    user.reckon("rollback", user.settings, "--to", good)
    expect(restart_time(user, key), "the init container runs again")


def delete_kept_pod(user, kind, spec):
    _, pod, good = bad_rollout(user, kind, spec)
    make_ready(user, pod)
    user.roll_back(good, fails=True)
    user.repeat_with(r"to accept that, add (--\w+)")
    kept = user.key("Pod", user.printed(r"keep +pod/(\S+) .* until you"))
    if kind == "StatefulSet":
        user.roll_back(good, fails=True)
    user.delete(kept, wait=False)
    await_image(user, "good")


@follows("keeps the newer template until you delete it")
def on_delete_strategy(user):
    delete_kept_pod(user, "StatefulSet", {"updateStrategy": {"type": "OnDelete"}})


@follows("may keep the newer template until you delete it")
def replica_set(user):
    delete_kept_pod(user, "ReplicaSet", {})


@follows("until you set its StatefulSet's partition to 0")
def canary(user):
    def partition(number):
        return {"updateStrategy": {"rollingUpdate": {"partition": number}}}

    key, pod, good = bad_rollout(user, "StatefulSet", partition(1), partition(0))
    make_ready(user, pod)
    user.roll_back(good, "--partial")
    user.cluster.patch(key, spec=partition(int(user.printed(r"partition to (\d+)"))))
    await_image(user, "good")


@follows("revert the change of the template instead")
def canary_that_was_widened(user):
    def partition(number):
        return {"updateStrategy": {"rollingUpdate": {"partition": number}}}

    key = user.create("StatefulSet", "db", spec={
        "selector": {"matchLabels": {"app": "db"}}, "template": template("good"), **partition(1)})
    start_container(user, await_image(user, "good"))
    user.cluster.patch(key, spec={"template": template("bad")})
    user.wait(key, lambda one: one["status"].get("observedGeneration") == 2)
    held = user.mark()
    user.cluster.patch(key, spec=partition(0))
    start_container(user, await_image(user, "bad"))
    user.roll_back(held, fails=True)
    user.printed("(revert the change of the template) instead")
    user.reckon("history", key, "--grep bad")
    user.reckon("revert", user.printed(r"(?m)^(\d+) .*bad"), key, "--yes")
    await_image(user, "good")


@follows("to undo it too, run: reckon rollback")
def edit_that_a_later_restart_loaded(user):
    reader = template("good")
    reader["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "settings"}}]
    user.create("Deployment", "db", spec={
        "selector": {"matchLabels": {"app": "db"}}, "template": reader})
    first = await_image(user, "good")
    start_container(user, first)
    worked = user.mark()
    user.break_settings()
    still_worked = user.mark()
    user.delete(first)
    start_container(user, await_image(user, "good"))
    user.roll_back(still_worked, fails=True)
    expect(int(user.printed(r"run: reckon rollback .* --to (\d+)")) >= worked, "it worked then")
    user.reckon(user.printed(r"run: reckon (rollback .* --to \d+)"), "--yes")
    user.expect_restored()


@follows("until you resume its Deployment with kubectl rollout resume")
def paused_deployment(user):
    key, _, good = bad_rollout(user, "Deployment", {"strategy": {"type": "Recreate"}})
    bad = user.mark()
    user.cluster.patch(key, spec={"paused": True})
    user.reckon("rollback", key, "--to", good, "--until", bad, "--partial")
    resume = user.printed("with (kubectl rollout resume)")
    user.run(user.command, fails=True)
    user.run("%s %s" % (resume, key))
    await_image(user, "good")


@follows("kubectl get rollbackdeadline", "pods keep the reverted version until you")
def automatic_rollback_that_may_not_delete_pods(user):
    key = user.create("StatefulSet", "db", spec={
        "selector": {"matchLabels": {"app": "db"}}, "template": template("good")})
    make_ready(user, await_image(user, "good"))
    name = user.namespace.name
    user.create("ClusterRole", name, rules=[
        {"apiGroups": ["*"], "resources": ["statefulsets", "namespaces"], "verbs": ["*"]}])
    user.create("ClusterRoleBinding", name, subjects=[user.account._asdict()],
                roleRef={"kind": "ClusterRole", "name": name})
    # With a cluster-scoped object, the Event does not repeat the message.
    (user.cluster.folder / "release.json").write_text(json.dumps({
        "apiVersion": "apps/v1", "kind": key.kind, "spec": {"template": template("bad")},
        "metadata": {"name": key.name, "namespace": name}}) + json.dumps({
            "apiVersion": "v1", "kind": "Namespace",
            "metadata": {"name": "default", "labels": {"release": "2"}}}))
    user.run("reckon apply -f release.json --force-conflicts --rollback-on-failure --timeout 5s "
             "--partial --kubeconfig %s" % user.kubeconfig(user.account), fails=True)
    user.run("kubectl get events -n " + name)
    user.run(user.printed("for details, run: (.*)"))
    user.run("%s db-0 -n %s --wait=false" % (user.printed("with (kubectl delete pod)"), name))
    await_image(user, "good")


@follows("to pin the former one afterwards, run: ")
def moved_tag(user):
    def start(digest):
        pod = await_image(user, "app:stable")
        user.cluster.patch(pod, subresource="/status", status={"containerStatuses": [{
            "name": "app", "image": "app:stable", "imageID": "app@sha256:" + digest * 64,
            "ready": True, "restartCount": 0}]})
        make_ready(user, pod)
        user.wait(key, lambda one: one["status"].get("readyReplicas"))
        return pod

    key = user.create("StatefulSet", "db", spec={
        "selector": {"matchLabels": {"app": "db"}}, "template": template("app:stable")})
    pod, good = start("a"), user.mark()
    uid = user.cluster.find(pod)["metadata"]["uid"]
    user.delete(pod, wait=False)
    user.wait(pod, lambda one: one and one["metadata"]["uid"] != uid)
    start("b")
    user.roll_back(good, fails=True)
    user.run(user.printed("run: (kubectl set image .*)"))
    await_image(user, "app@sha256:" + "a" * 64)
