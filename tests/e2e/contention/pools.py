# SPDX-License-Identifier: Apache-2.0
"""Everything that several writers compete for, each with `count` writers at once.

Each case takes a burst.Lab and checks the result against what it asked for.
"""

from tests.e2e.server_group import expect, wait_for

API_CLIENTS = 64
ROOMY = {"pods": "100000", "requests.cpu": "1000", "requests.memory": "1Ti",
         "count/jobs.batch": "100000"}


def pod_spec(container=None, **more):
    return {"terminationGracePeriodSeconds": 0, "tolerations": [{"operator": "Exists"}], **more,
            "containers": [{"name": "app", "image": "registry.example/app:1",
                            "resources": {"requests": {"cpu": "1m", "memory": "1Mi"}},
                            **(container or {})}]}


def creations(path, count, make, prefix="n"):
    return [("POST", path, {"metadata": {"name": "%s-%d" % (prefix, number),
                                         "labels": {"app": "all"}}, **make(number)})
            for number in range(count)]


def idle_pods(lab, count, prefix="n"):
    return creations(lab.path("pods"), count, lambda _: {"spec": pod_spec(schedulerName="none")},
                     prefix)


def expect_distinct(values, count, what):
    expect(None not in values and len(set(values)) == count, "%d different %s: %s" % (
        count, what, sorted(map(str, values))))


def deployments(lab, count):
    """Deployments lose their pods together, as when a node is drained."""
    def deployment(number):
        labels = {"app": "app-%d" % number}
        return {"spec": {"selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels}, "spec": pod_spec(schedulerName="none")}}}

    lab.set_up(creations(lab.path("deployments", "apps/v1"), count, deployment))
    wait_for("each Deployment has a pod", lambda: lab.count("pods") == count and all(
        one["status"].get("replicas") == 1 for one in lab.items("deployments", "apps/v1")))
    old = {pod["metadata"]["uid"] for pod in lab.items("pods")}
    lab.at_once([("DELETE", lab.path("pods"))], lambda: lab.count("pods") == count)
    expect(not old & {pod["metadata"]["uid"] for pod in lab.items("pods")}, "all pods are new")


def deployments_with_quota(lab, count):
    lab.limit(ROOMY)
    deployments(lab, count)
    expect(lab.used()["pods"] == str(count), lab.used())


def api_pods(lab, count):
    codes = lab.at_once(idle_pods(lab, count), clients=API_CLIENTS)
    expect(codes == {201: count}, codes)


def api_pods_with_quota(lab, count):
    lab.limit(ROOMY)
    api_pods(lab, count)
    expect(lab.used()["requests.memory"] == "%dMi" % count, lab.used())


def jobs_with_quota(lab, count):
    lab.limit(ROOMY)
    codes = lab.at_once(creations(lab.path("jobs", "batch/v1"), count, lambda _: {"spec": {
        "template": {"spec": pod_spec(schedulerName="none", restartPolicy="Never")}}}),
        lambda: lab.count("pods") == count)
    expect(codes == {201: count} and lab.used()["pods"] == str(count), (codes, lab.used()))


def last_of_a_quota(lab, count):
    room = count // 5
    lab.limit({"pods": str(room)})
    codes = lab.at_once(idle_pods(lab, count))
    expect(codes == {201: room, 403: count - room}, codes)
    expect(lab.count("pods") == room and lab.used() == {"pods": str(room)}, lab.used())


def addresses_and_node_ports(lab, count):
    codes = lab.at_once(creations(lab.path("services"), count, lambda _: {
        "spec": {"type": "NodePort", "ports": [{"port": 80}]}}))
    specs = [service["spec"] for service in lab.items("services")]
    expect(codes == {201: count}, codes)
    expect_distinct([spec["clusterIP"] for spec in specs], count, "ClusterIPs")
    expect_distinct([spec["ports"][0]["nodePort"] for spec in specs], count, "node ports")


def volumes(lab, count):
    """Every claim fits every volume of a pool."""
    spec = {"storageClassName": lab.namespace, "accessModes": ["ReadWriteOnce"]}
    lab.set_up(creations("/api/v1/persistentvolumes", count, lambda number: {"spec": {
        **spec, "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/pool/%d" % number}}},
        lab.namespace))
    lab.at_once(creations(lab.path("persistentvolumeclaims"), count, lambda _: {"spec": {
        **spec, "resources": {"requests": {"storage": "1Gi"}}}}), lambda: all(
            one["status"]["phase"] == "Bound" for one in lab.items("persistentvolumeclaims")))
    expect_distinct([one["spec"]["volumeName"] for one in lab.items("persistentvolumeclaims")],
                    count, "volumes")


def node_creations(lab, count):
    resources = {"cpu": "64", "memory": "64Gi", "pods": "1000"}
    requests = creations("/api/v1/nodes", count, lambda _: {"status": {
        "capacity": resources, "allocatable": resources,
        "conditions": [{"type": "Ready", "status": "True"}]}}, lab.namespace)
    for _, _, node in requests:
        node["metadata"]["labels"] = {"pool": lab.namespace}
    return requests


def pod_networks(lab, count):
    def networks():
        nodes = lab.client.get("/api/v1/nodes?labelSelector=pool%3D" + lab.namespace)["items"]
        return [node["spec"].get("podCIDR") for node in nodes]

    lab.at_once(node_creations(lab, count), lambda: all(networks()))
    expect_distinct(networks(), count, "pod networks")


def nodes_of_pods(lab):
    return [pod["spec"].get("nodeName") for pod in lab.items("pods")]


def host_ports(lab, count):
    lab.set_up(node_creations(lab, count))
    lab.at_once(creations(lab.path("pods"), count, lambda _: {"spec": pod_spec(
        {"ports": [{"containerPort": 80, "hostPort": 80}]}, nodeSelector={"pool": lab.namespace})}),
        lambda: all(nodes_of_pods(lab)))
    expect_distinct(nodes_of_pods(lab), count, "nodes")


def devices(lab, count):
    """Each pod claims one device of a class, of which there are as many as pods."""
    group, driver, per_node = "resource.k8s.io/v1", lab.namespace + ".example.com", 20
    nodes = node_creations(lab, count // per_node)
    lab.set_up(nodes + creations("/apis/%s/resourceslices" % group, len(nodes), lambda number: {
        "spec": {"driver": driver, "nodeName": nodes[number][2]["metadata"]["name"],
                 "pool": {"name": "pool-%d" % number, "generation": 1, "resourceSliceCount": 1},
                 "devices": [{"name": "d%d" % one} for one in range(per_node)]}}, lab.namespace))
    lab.client.ask("POST", "/apis/%s/deviceclasses" % group, {
        "metadata": {"name": driver},
        "spec": {"selectors": [{"cel": {"expression": 'device.driver == "%s"' % driver}}]}})
    lab.client.ask("POST", lab.path("resourceclaimtemplates", group), {
        "metadata": {"name": "one"}, "spec": {"spec": {"devices": {"requests": [
            {"name": "one", "exactly": {"deviceClassName": driver}}]}}}})
    lab.at_once(creations(lab.path("pods"), count, lambda _: {"spec": pod_spec(
        resourceClaims=[{"name": "one", "resourceClaimTemplateName": "one"}])}),
        lambda: all(nodes_of_pods(lab)))
    results = [claim["status"]["allocation"]["devices"]["results"][0]
               for claim in lab.items("resourceclaims", group)]
    expect_distinct([(one["pool"], one["device"]) for one in results], count, "devices")


def evictions(lab, count):
    """All pods of one PodDisruptionBudget are evicted, as by `kubectl drain`."""
    kept, budgets = count // 5, lab.path("poddisruptionbudgets", "policy/v1")
    pods = [lab.path("pods/n-%d" % number) for number in range(count)]
    lab.set_up(idle_pods(lab, count))
    lab.set_up([("PATCH", pod + "/status", {"status": {
        "phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}) for pod in pods])
    lab.client.ask("POST", budgets, {"metadata": {"name": "all"}, "spec": {
        "minAvailable": kept, "selector": {"matchLabels": {"app": "all"}}}})
    wait_for("the budget is counted", lambda: lab.client.get(
        budgets + "/all")["status"].get("disruptionsAllowed") == count - kept)
    codes = lab.at_once([("POST", pod + "/eviction", {
        "apiVersion": "policy/v1", "kind": "Eviction",
        "metadata": {"name": pod.rpartition("/")[2]}}) for pod in pods])
    expect(codes == {201: count - kept, 429: kept} and lab.count("pods") == kept, codes)


def one_object(lab, count):
    path = lab.path("configmaps")
    lab.client.ask("POST", path, {"metadata": {"name": "shared"}})
    codes = lab.at_once([("PATCH", path + "/shared", {"data": {"key-%d" % number: "1"}})
                         for number in range(count)])
    expect(codes == {200: count} and len(lab.client.get(path + "/shared")["data"]) == count, codes)


CASES = (deployments, deployments_with_quota, api_pods, api_pods_with_quota, jobs_with_quota,
         last_of_a_quota, addresses_and_node_ports, volumes, pod_networks, host_ports, devices,
         evictions, one_object)
