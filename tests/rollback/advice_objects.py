# SPDX-License-Identifier: Apache-2.0
"""Advice about a built-in object that a plan refuses, keeps or warns of."""

import contextlib
import copy
import json
import subprocess

from tests.programs.harness import expect
from tests.rollback.advice import HOLD, MANIFESTS, follows
from tests.rollback.cluster import HELM_UPGRADE
from tests.support.polling import wait_for


@follows("try again when it is gone; to wait for that, run: kubectl wait")
def terminating_object(user):
    user.cluster.patch(user.settings, metadata=HOLD)
    good = user.mark()
    user.delete(user.settings, wait=False)
    user.roll_back(good, fails=True)
    user.release(user.settings)
    user.run("%s && %s" % (user.printed("(kubectl wait .*)"), user.command))
    user.expect_exists(user.settings)


@follows("does not exist: undelete it first")
def token_without_its_account(user):
    account = user.create("ServiceAccount", "robot")
    token = user.create("Secret", "token", type="kubernetes.io/service-account-token", metadata={
        "annotations": {"kubernetes.io/service-account.name": account.name}})
    user.wait(token, lambda one: "token" in one.get("data", {}))
    user.delete(account)
    user.wait(token, lambda one: one is None)
    user.reckon("undelete", token, fails=True)
    user.reckon("undelete", user.key(*user.printed(r"(\S+ \S+) does not exist").split()))
    user.reckon("undelete", token)
    user.wait(token, lambda one: "token" in one.get("data", {}))


@follows("for the state before that operation, roll back with --to")
def target_inside_a_helm_upgrade(user):
    def upgrade(version):
        user.run("%s%d -n %s" % (HELM_UPGRADE, version, user.namespace.name))

    upgrade(1)
    upgrade(3)
    config = user.key("ConfigMap", "store-1")
    user.roll_back(int(user.cluster.find(config)["metadata"]["resourceVersion"]) - 1, "--dry-run")
    user.roll_back(user.printed(r"roll back with --to (\d+)"))
    expect(user.cluster.find(config)["data"] == {"version": "1"}, "the first version")
    upgrade(5)


@follows("to make Helm agree, run: ")
def helm_keeps_one_deployed_revision(user):
    def deployed():
        user.run("helm history store -o json -n " + user.namespace.name)
        return [one["revision"] for one in json.loads(user.output) if one["status"] == "deployed"]

    user.run("%s1 -n %s" % (HELM_UPGRADE, user.namespace.name))
    good = user.mark()
    user.run("%s3 -n %s" % (HELM_UPGRADE, user.namespace.name))
    user.roll_back(good, "--dry-run")
    expect("Helm " not in user.output, "no warning if Helm's records go back too")
    user.roll_back(good, "--keep-new", "--partial")
    command = user.printed("run: (helm rollback .*)")
    expect(deployed() == [2], "one deployed revision")
    user.run(command)
    user.run("helm get values store -n " + user.namespace.name)
    user.printed("(version: 1)")


@follows("unlock it with: kubectl delete")
def helm_was_killed(user):
    user.run("%s1 -n %s" % (HELM_UPGRADE, user.namespace.name))
    good, config = user.mark(), user.key("ConfigMap", "store-1")
    with subprocess.Popen("exec %s3 -n %s --wait" % (HELM_UPGRADE, user.namespace.name),
                          shell=True, env=user.cluster.environment) as helm:
        user.wait(config, lambda one: one["data"] == {"version": "3"})
        helm.kill()
    user.reckon("rollback", config, "--to", good)
    command, upgrade = user.printed("with: (kubectl .*)"), "%s5 -n " % HELM_UPGRADE
    user.run(upgrade + user.namespace.name, fails=True)
    user.run(command)
    user.run(upgrade + user.namespace.name)


@follows("resume it with: ")
def object_that_flux_skips(user):
    """Flux cannot run here, so only the annotation is checked."""
    good = user.break_settings()
    annotations = {"kustomize.toolkit.fluxcd.io/reconcile": "disabled"}
    user.cluster.patch(user.settings, metadata={"annotations": annotations})
    user.roll_back(good)
    user.expect_restored()
    expect(user.cluster.find(user.settings)["metadata"]["annotations"] == annotations, "it stays")
    user.run(user.printed("resume it with: (.*)"))
    expect(not user.cluster.find(user.settings)["metadata"].get("annotations"), "it is resumed")


@follows("correct the values or the chart first")
def helm_has_a_later_revision(user):
    def upgrade(version):
        user.run("%s%d -n %s" % (HELM_UPGRADE, version, user.namespace.name))

    for version in 1, 3, 3:
        upgrade(version)
    user.reckon("revert helm/store@2 --yes -n", user.namespace.name)
    expect("helm rollback" not in user.output, "no command that undoes the later revision")
    upgrade(1)
    config = user.cluster.find(user.key("ConfigMap", "store-1"))
    expect(config["data"] == {"version": "1"}, "the first version")


@follows()
def helm_upgrade_in_a_default_mirror(user):
    user.run("%s1 -n %s" % (HELM_UPGRADE, user.namespace.name))
    user.cluster = copy.copy(user.cluster)  # The other cases have no mirror.
    with contextlib.ExitStack() as user.cluster.stack:
        user.cluster.start_mirror(flags=())
        # Changes from during its import may still be on their way, and would make this a gap.
        good = user.mark(user.create("ConfigMap", "later-than-the-import"))
        user.run("%s3 -n %s" % (HELM_UPGRADE, user.namespace.name))
        record = user.cluster.path(user.key("Secret", "sh.helm.release.v1.store.v1"))
        wait_for("the mirror has the upgrade",
                 lambda: "superseded" in str(user.cluster.mirror.ask("GET", record)), retry_on=())
        user.roll_back(good, "--apply-to", user.cluster.kubeconfig, fails=True)
        user.proceed()
        user.printed("(Helm still has revision 2)")
    config = user.cluster.find(user.key("ConfigMap", "store-1"))
    expect(config["data"] == {"version": "1"}, "the first version")


def release_twice(user, name, template):
    """Install and upgrade a chart, in whose one object COLOUR is first blue and then red."""
    chart = user.cluster.folder / name
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("{apiVersion: v2, name: %s, version: 1.0.0}" % name)
    for colour in "blue", "red":
        (chart / "templates/all.yaml").write_text(json.dumps(template).replace("COLOUR", colour))
        user.run("helm upgrade --install %s %s -n %s" % (name, chart, user.namespace.name))


@follows("so name it too")
def release_with_an_object_outside_its_namespace(user):
    key = user.key("ClusterRole", "outside")
    release_twice(user, "outside", {
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": key.kind,
        "metadata": {"name": key.name, "labels": {"colour": "COLOUR"}}})
    target = "helm/%s/outside@1" % user.namespace.name
    user.roll_back(target, fails=True)
    user.roll_back(target, user.printed(r"(clusterrole/\S+): "))
    expect(user.cluster.find(key)["metadata"]["labels"]["colour"] == "blue", "the former label")


@follows()
def object_that_a_hook_left(user):
    release_twice(user, "hooked", {
        "apiVersion": "v1", "kind": "ConfigMap", "data": {"colour": "COLOUR"},
        "metadata": {"name": "hook", "annotations": {"helm.sh/hook": "pre-install,pre-upgrade"}}})
    user.reckon("revert helm/hooked@2 --yes -n", user.namespace.name)
    user.expect_restored(user.key("ConfigMap", "hook"))


@follows("to delete and recreate it, add --replace")
def immutable_object(user):
    good = user.break_settings()
    user.cluster.patch(user.settings, immutable=True)
    user.roll_back(good, fails=True)
    user.repeat_with(r"recreate it, add (\S+)")
    user.expect_restored()


@follows("choose another revision, or name only the other objects")
def redacted_version(user):
    key = user.create("ConfigMap", "leak", data={"colour": "blue"})
    earlier = user.mark()
    user.cluster.patch(key, data={"password": "a-leaked-password"})
    good = user.break_settings()
    user.cluster.patch(key, data={"password": None, "colour": "red"})
    user.reckon("redact", key, "--field password --yes")
    # The last pass deletes historical snapshots, which can fail a query that reads one.
    wait_for("the value is erased",
             lambda: "erased data in the archive"
             in user.cluster.log().partition("erased data in the journal")[2],
             retry_on=())
    user.roll_back(good, fails=True)
    user.reckon("rollback", user.settings, "--to", good)
    user.expect_restored()
    user.roll_back(earlier)
    user.expect_restored(key)


@follows("undelete the namespace first: reckon undelete")
def deleted_namespace(user):
    user.delete(user.settings)
    user.delete(user.namespace)
    user.reckon("undelete", user.settings, fails=True)
    user.run(user.printed("first: (reckon undelete .*)"))
    user.reckon("undelete", user.settings)
    user.expect_restored()


@follows("change or delete that one first")
def node_port_in_use(user):
    old = user.create("Service", "public")
    user.delete(old)
    new = user.create("Service", "other", spec=MANIFESTS["Service", "public"]["spec"])
    user.reckon("undelete", old, fails=True)
    user.delete(new)
    user.run(user.command)
    user.expect_exists(old)


@follows("a Node is rolled back only if you name it", "removes no Node: use kubectl delete")
def nodes(user):
    absent = user.mark()
    node = user.create("Node", "spare")
    good = user.mark()
    user.run("kubectl taint node spare --overwrite dedicated=typo:NoSchedule")
    user.reckon("rollback --all --to", good)
    user.name_kept(node, good)
    expect(MANIFESTS["Node", "spare"]["spec"]["taints"][0]
           in user.cluster.find(node)["spec"]["taints"], "the former taint")
    user.reckon("rollback", node, "--to", absent, fails=True)
    user.run("%s %s" % (user.printed("use (kubectl delete)"), node))
    expect(user.cluster.find(node) is None, "the Node is deleted")


@follows("this kind is never rolled back: use kubectl")
def lease(user):
    good = user.mark()
    key = user.create("Lease", "lock")
    user.reckon("rollback", key, "--to", good, fails=True)
    user.run("kubectl delete %s" % (key,))
    expect(user.cluster.find(key) is None, "the Lease is deleted")


def suspend(user, rule):
    user.reckon(user.printed("see reckon (admission suspend)"), rule.name, "--for 1h --reason test")


@follows("to get past this rule, see reckon admission suspend")
def denied_by_a_webhook(user):
    secret = user.create("Secret", "login")
    good = user.break_settings()
    user.delete(secret)
    rule = user.guard("secrets", user.webhook(lambda _: {"allowed": False}))
    user.roll_back(good, fails=True)
    user.printed("(--exclude secret/%s/login )" % secret.namespace)
    user.proceed()
    user.expect_restored()
    user.roll_back(good, fails=True)
    suspend(user, rule)
    user.roll_back(good)
    user.expect_exists(secret)


@follows("raise the quota first")
def quota_that_a_later_entry_frees(user):
    quota = user.create("ResourceQuota", "one", spec={"hard": {"secrets": "1"}})
    secret = user.create("Secret", "login")
    good = user.break_settings()
    user.delete(secret)
    newer = user.create("Secret", "newer")
    rule = user.guard("configmaps", user.webhook(lambda _: {"allowed": False}))
    scope = (user.namespace, rule, "--to", good, "--yes")
    user.reckon("rollback", *scope, "--dry-run", fails=True)
    user.cluster.patch(quota, spec={"hard": {"secrets": "2"}})
    user.reckon("rollback", *scope)
    user.expect_restored()
    user.expect_exists(secret)
    expect(user.cluster.find(newer) is None, "the newer Secret is deleted")
    expect(user.cluster.find(quota)["spec"]["hard"] == {"secrets": "1"}, "the former quota")


@follows("to get past it, see reckon admission suspend")
def webhook_blocks_the_first_entry(user):
    # The webhook's Service returns in one entry with its owner, which the webhook must admit.
    widget = user.widget()
    service = user.create("Service", "web", metadata=user.cluster.owned_by(widget))
    rule = user.guard("widgets", {"service": {"namespace": service.namespace, "name": "web"}})
    user.delete(widget)
    user.wait(service, lambda one: one is None)
    user.reckon("undelete", widget, fails=True)
    suspend(user, rule)
    user.reckon("undelete", widget)
    user.expect_exists(service)


@follows("prints them in full")
def summarized_file(user):
    lines = ["line %d\n" % number for number in range(60)]
    user.cluster.patch(user.settings, data={"file": "".join(lines)})
    good = user.mark()
    user.cluster.patch(user.settings, data={"file": "".join(lines[3:55])})
    user.roll_back(good)
    user.reckon(user.printed(r"`reckon (show \d+)`"))
    expect("+line 0\n" in user.output and "+line 59\n" in user.output, "both ends of the file")


@follows()
def namespace_labelled_by_an_administrator(user):
    for kind, role in ("RoleBinding", "admin"), ("ClusterRoleBinding", "reckon:rollback"):
        user.create(kind, user.namespace.name, subjects=[user.account._asdict()],
                    roleRef={"kind": "ClusterRole", "name": role})
    command = "reckon rollback --to %d --kubeconfig %s " % (user.break_settings(),
                                                            user.kubeconfig(user.account))
    user.cluster.patch(user.namespace, metadata={"labels": {"cost-centre": "7"}})
    user.create("ResourceQuota", "limits", spec={"hard": {"pods": "5"}})
    user.run(command + "--dry-run %s" % (user.namespace,), fails=True)
    user.proceed()
    user.run(user.printed("To apply this plan: (.*)"))
    user.expect_restored()
    expect("cost-centre" in user.cluster.find(user.namespace)["metadata"]["labels"], "the label")
