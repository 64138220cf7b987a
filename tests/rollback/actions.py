# SPDX-License-Identifier: Apache-2.0
"""The random actions of a history.

Helm is the real program. Users and a deployment pipeline send the requests that kubectl would send.
The operators are stand-ins with their own ServiceAccounts, which act only when it is their turn.
"""

import base64
import itertools
import json
import uuid

from tests.rollback import catalog
from tests.rollback.cluster import DEFINITION, HELM_UPGRADE, Key
from tests.rollback.record import FINALIZER, Record

NAMESPACES = ("shop", "blog")
CONTAINERS = ("Namespace", DEFINITION.kind)
KUBECTL = "kubectl/v1.34.0"
# The names of the Secrets that operators write.
OWNED, ADOPTED, RENEWED = "main-credentials", "adopted", "web-tls"


def merge_patch(old, new):
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return new
    return {name: merge_patch(old.get(name), new.get(name))
            for name in sorted({*old, *new}) if old.get(name) != new.get(name)}


class Actions:
    def __init__(self, cluster, dice):
        self.cluster, self.dice, self.serial = cluster, dice, itertools.count(1)
        cluster.client.headers["User-Agent"] = KUBECTL
        self.pipeline = cluster.service_account("pipeline", KUBECTL)
        self.operator, self.issuer, self.balancer = (
            cluster.service_account(name, name + "/v1")
            for name in ("widget-operator", "cert-manager", "balancer"))
        self.record = Record(cluster, self.operator)
        common = catalog.common() + [catalog.Template(
            {"kind": "Namespace", "metadata": {"name": name}}) for name in NAMESPACES]
        self.common = self.place(common)
        self.templates = {**self.common, **self.place(
            catalog.others(cluster.resources.keys() - {one.kind for one in common}))}
        self.record.written.update(self.templates, (
            Key("Secret", one, name) for one in NAMESPACES for name in (OWNED, ADOPTED)))
        self.recent = []
        self.user = self.session = None

    def place(self, templates):
        return {Key(one.kind, namespace, one.name): one for one in templates for namespace in
                (NAMESPACES if self.cluster.resources[one.kind].is_namespaced else [""])}

    def populate(self):
        """Create an object of every kind, and a few in the second namespace."""
        self.begin_session()
        for key in [DEFINITION, *(Key("Namespace", "", name) for name in NAMESPACES)]:
            self.create(key)
        self.record.add("create the namespaces and the CRD")
        for key in self.templates:
            if key not in self.record.now and (
                    key.namespace != NAMESPACES[1] or self.dice.random() < 0.2):
                self.create(key)
        self.record.add("create the first objects")
        self.operate(NAMESPACES[0])
        self.helm(NAMESPACES[0])

    def step(self, action=None):
        self.begin_session()
        namespace = self.dice.choices(NAMESPACES, [3, 1])[0]
        for key in (Key("Namespace", "", namespace), DEFINITION):
            if key not in self.record.now:
                self.note(self.create(key))
                self.begin_session()
        weights = {self.change: 10, self.change_many: 6, self.interleave: 2, self.scale: 1,
                   self.helm: 1, self.reconcile: 2, self.adopt: 1, self.renew: 1,
                   self.assign_address: 1}
        (action or self.dice.choices(list(weights), weights.values())[0])(namespace)

    # -- Users -------------------------------------------------------------------------------------

    def begin_session(self, user=None, session=None):
        self.user = user or self.dice.choices([self.cluster.client, self.pipeline], [3, 1])[0]
        self.session = session or str(uuid.UUID(int=self.dice.getrandbits(128)))
        self.user.headers["Kubectl-Session"] = self.session

    def note(self, action):
        self.record.add(("pipeline: " if self.user is self.pipeline else "") + action, self.session)

    def create(self, key, manifest=None):
        codes = (201, 422) if key.kind == "Service" else (201,)  # Its node port may be taken.
        answer = self.cluster.create(key, self.user, codes,
                                     **manifest or self.templates[key].manifest)
        return "create %s%s" % (key, " (refused)" if answer["kind"] == "Status" else "")

    def delete(self, key):
        self.user.ask("DELETE", self.cluster.path(key), {"propagationPolicy": "Background"})
        return "delete %s" % (key,)

    def edit(self, key, list_edits=0):
        old = new = self.record.now[key]
        for _ in range(list_edits or 1):
            new = self.templates[key].edit(self.dice, new, list_edits > 0)
        patch = merge_patch(old, new)
        manager = self.dice.choice(["kubectl-edit", "kubectl-patch", "kubectl-client-side-apply"])
        answer = self.user.ask("PATCH", "%s?fieldManager=%s" % (self.cluster.path(key), manager),
                               patch, (200, 422))
        is_refused = answer["kind"] == "Status"
        return "patch %s %s" % (key, "(refused)" if is_refused else json.dumps(patch))

    def candidates(self, keys, namespace):
        return [key for key in keys if key.namespace in ("", namespace)]

    def write(self, key, deletions):
        if key not in self.record.now:
            return self.create(key)
        if key.name not in ("default", "cluster-admin") and self.dice.random() < deletions:
            return self.delete(key)
        return self.edit(key)

    def change(self, namespace):
        """Change one object. Recent ones are preferred, so that changes overlap."""
        key = self.dice.choice(self.dice.random() < 0.5 and self.candidates(
            self.recent[-3:], namespace) or self.candidates(self.common, namespace))
        self.recent.append(key)
        self.note(self.write(key, 0.3))
        if key not in self.record.now and self.dice.random() < 0.5:
            self.begin_session()
            template = self.templates[key]
            self.note(self.create(key, template.edit(self.dice, template.manifest)))

    def change_many(self, namespace):
        """Like kubectl apply --prune on a directory."""
        keys = self.dice.sample(self.candidates(self.templates, namespace), 10)
        keys += [key for key in self.candidates(self.common, namespace)
                 if key not in keys and self.templates[key].lists and self.dice.random() < 0.7]
        self.note("\n".join(self.write(key, 0 if key.kind in CONTAINERS else 0.2) for key in keys))

    def interleave(self, namespace):
        """Somebody edits an object between two requests of another user's command."""
        first, second = self.dice.sample(self.candidates(self.common, namespace), 2)
        command = self.user, self.session
        self.note(self.write(first, 0))
        self.begin_session()
        self.note(self.write(first, 0))
        self.begin_session(*command)
        self.note(self.write(second, 0))

    def edit_lists(self):
        """Insert, replace and remove items in all lists that objects.yaml names."""
        self.begin_session()
        self.note("\n".join(self.edit(key, list_edits=2) for key, template in self.common.items()
                            if template.lists and key in self.record.now))

    def change_all(self):
        self.begin_session()
        keys = [key for key in self.templates if key in self.record.now]
        self.note("\n".join(self.write(key, 0 if key.kind in CONTAINERS else 0.5) for key in keys))

    def delete_container(self, namespaces=NAMESPACES):
        """Delete a namespace or the CRD, with all that is in it."""
        self.begin_session()
        key = self.dice.choice([DEFINITION, *(Key("Namespace", "", name) for name in namespaces)])
        if key in self.record.now:
            self.note(self.delete(key))

    # -- Tools -------------------------------------------------------------------------------------

    def scale(self, namespace):
        key, replicas = Key("Deployment", namespace, "web"), self.dice.choice([0, 3])
        if key in self.record.now:
            self.cluster.patch(key, self.user, "/scale?fieldManager=nightly-script",
                               spec={"replicas": replicas})
            self.note("a script scales %s to %d" % (key, replicas))

    def helm(self, namespace):
        if Key("Deployment", namespace, "store") in self.record.now and self.dice.random() < 0.25:
            command = "helm uninstall store --ignore-not-found"
        else:
            command = "%s%d --force-conflicts" % (HELM_UPGRADE, next(self.serial))
        code, output = self.cluster.run("%s -n %s" % (command, namespace))
        if code != 0:
            raise SystemExit("%s failed:\n%s" % (command, output))
        self.record.add("helm %s -n %s" % (command.split()[1], namespace))

    # -- Operators ---------------------------------------------------------------------------------

    def operate(self, namespace):
        for action in (self.reconcile, self.renew, self.assign_address):
            action(namespace)

    def apply_secret(self, client, manager, key, metadata, kind, names):
        value = base64.b64encode(b"%d" % next(self.serial)).decode()
        client.ask("PATCH", "%s?force=true&fieldManager=%s" % (self.cluster.path(key), manager), {
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": key.name, **metadata},
            "type": kind, "data": dict.fromkeys(names, value)},
            media="application/apply-patch+yaml")

    def reconcile(self, namespace):
        """Like a database operator: a finalizer, a failover in the status, and an owned Secret."""
        key = Key("Widget", namespace, "main")
        if key in self.record.now:
            self.cluster.patch(key, self.operator, metadata={"finalizers": [FINALIZER]})
            self.cluster.patch(key, self.operator, "/status", status={"primary": next(self.serial)})
            self.apply_secret(self.operator, "widget-operator", Key("Secret", namespace, OWNED),
                              self.cluster.owned_by(key), "Opaque", ["password"])
            self.record.add("an operator reconciles %s" % (key,), is_by_operator=True)

    def adopt(self, namespace):
        key, owner = Key("Secret", namespace, ADOPTED), Key("Widget", namespace, "main")
        if key not in self.record.now:
            self.note(self.create(key, {"data": {"password": "YQ=="}}))
        if owner not in self.record.now:
            self.begin_session()
            self.note(self.create(owner))
        self.cluster.patch(key, self.operator, metadata=self.cluster.owned_by(owner))
        self.record.add("an operator adopts %s" % (key,), is_by_operator=True)

    def renew(self, namespace):
        """Like cert-manager: a Secret without an owner reference, and a status."""
        key, manager = Key("Secret", namespace, RENEWED), "cert-manager-certificates-issuing"
        self.cluster.patch(
            Key("Namespace", "", "kube-system"), self.issuer, "/status?fieldManager=" + manager,
            status={"conditions": [
                {"type": "Issued", "status": "True", "message": "%d" % next(self.serial)}]})
        self.apply_secret(self.issuer, manager, key,
                          {"annotations": {"cert-manager.io/certificate-name": "web"}},
                          "kubernetes.io/tls", ["tls.crt", "tls.key"])
        self.record.add("an operator renews %s" % (key,), is_by_operator=True)

    def assign_address(self, namespace):
        """Like MetalLB: an allocation that is only in the status."""
        key = Key("Service", namespace, "balanced")
        if key in self.record.now:
            self.cluster.patch(key, self.balancer, "/status", status={
                "loadBalancer": {"ingress": [{"ip": "2001:db8::%x" % next(self.serial)}]}})
            self.record.add("an operator assigns an address to %s" % (key,), is_by_operator=True)
