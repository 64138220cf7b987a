# SPDX-License-Identifier: Apache-2.0
"""The steps of a case: initialization, start, one change, and deletion.

A step acts on an instance, and returns a function that tells when the node has done its part.
"""

from tests.twin.pods import facts, inputs
from tests.twin.pods.instance import RARE_S, handlers, instrument_container, is_init
from tests.twin.pods.lab import IMAGE

STUCK = {"CreateContainerConfigError", "CreateContainerError", "ErrImageNeverPull"}


def is_finished(one):
    return one.pod["status"]["phase"] in ("Succeeded", "Failed") and not one.running()


def is_up(one, container):
    name = container["name"]
    status = one.statuses()[name]
    return (status["ready"] and name in one.running()
            and one.count(name, "start") > one.count(name, "exit")
            and all(one.count(name, kind) for kind, handler in handlers(container).items()
                    if "exec" in handler and kind != "preStop"))


def has_started(one):
    """Whether the pod has got as far as it can."""
    if is_finished(one):
        return True
    for container in inputs.containers(one.spec):
        state = one.statuses().get(container["name"], {}).get("state")
        if not state:
            return False
        if state.get("waiting", {}).get("reason") in STUCK:
            if container not in one.spec["containers"]:
                return True
        elif "waiting" in state:
            return any(event["reason"] == "FailedMount" for event in facts.lasting_events(one))
        elif not ("terminated" in state if is_init(one.spec, container) else is_up(one, container)):
            return False
    return True


def init_containers(spec):
    return [one["name"] for one in inputs.containers(spec) if is_init(spec, one)]


def initialize(one):
    """Start the pod, and hold it in its first init container."""
    name = init_containers(one.spec)[0]
    (one.prepare().out / (name + ".hold")).touch()
    one.create()
    return lambda: has_started(one) or name in one.running() and one.count(name, "start")


def start(one):
    if one.pod is None:
        one.prepare().create()
    for path in one.out.glob("*.hold"):
        path.unlink()
    return lambda: has_started(one)


def come_back(one):
    """After a reboot. The instance still has its status from before."""
    former = {name: one.statuses()[name]["containerID"] for name in one.running()}
    return lambda: has_started(one) and all(
        one.statuses()[name]["containerID"] != former.get(name) for name in one.running())


def report(one):
    names = one.running()
    for name in names:
        (one.out / (name + ".report")).unlink(missing_ok=True)
        one.order(name, "report")
    return lambda: all((one.out / (name + ".report")).exists() for name in names)


def after_exit(one, code):
    main = one.spec["containers"][0]
    policy = main.get("restartPolicy", one.pod["spec"]["restartPolicy"])
    if policy == "Always" or code and (policy == "OnFailure" or "restartPolicyRules" in main):
        return lambda: has_restarted(one, "main")
    if len(one.spec["containers"]) == 1:
        return lambda: is_finished(one)
    return lambda: "terminated" in one.statuses()["main"]["state"]


def has_restarted(one, name):
    return one.statuses()[name]["restartCount"] > 0 and has_started(one)


def exit_with(code):
    def step(one):
        one.order("main", "finish %d" % code)
        return after_exit(one, code)
    return step


def crash_sidecar(one):
    one.order("sidecar", "finish 3")
    return lambda: has_restarted(one, "sidecar")


def fail_liveness(one):
    (one.out / "main.fail-livenessProbe").touch()
    return lambda: has_restarted(one, "main")


def fail_readiness(one):
    (one.out / "main.fail-readinessProbe").touch()
    return lambda: not one.statuses()["main"]["ready"]


def change_image(one):
    one.patch({"spec": {"containers": [{"name": "main", "image": IMAGE + "next"}]}})
    return lambda: has_restarted(one, "main")


def update_sources(one):
    one.api.ask("PATCH", one.root + "configmaps/changing", {"data": {"a": None, "c": "new"}})
    one.order("main", "await test -e /changing/c -a ! -L /changing/a; log updated")
    return lambda: one.count("main", "updated")


def update_large(one):
    one.api.ask("PATCH", one.root + "secrets/large", {"data": {"k0": None, "c": "bmV3"}})
    one.order("main", "await test -e /large/c -a ! -L /large/k0; set -- /large/*; log updated $#")
    return lambda: one.count("main", "updated")


def debug(one):
    container = instrument_container({"name": "debugger", "targetContainerName": "main",
                                      "securityContext": {"runAsUser": 1000}}, {})
    one.write_settings(container)
    one.order("debugger", "report; finish 0")
    one.patch({"spec": {"ephemeralContainers": [container]}}, "/ephemeralcontainers")
    return lambda: "terminated" in one.statuses().get("debugger", {}).get("state", {})


def resize(one):
    one.patch({"spec": {"containers": [{"name": "main", "resources": {
        "limits": {"cpu": "800m", "memory": "200Mi"}}}]}}, "/resize")
    return lambda: one.statuses()["main"]["resources"]["limits"]["memory"] == "200Mi"


def expire(one):
    one.patch({"spec": {"activeDeadlineSeconds": 1}})
    return lambda: is_finished(one)


def delete(one):
    one.delete()
    return lambda: one.is_released() and is_finished(one)


def main_has(**fields):
    return inputs.in_container("main", fields)


EXEC = {"exec": {"command": []}}
# Each change with the part that it adds to the pod, and the fields that the pod must not have.
CHANGES = {
    "none": (None, {}, []),
    "succeed": (exit_with(0), {}, []),
    "fail": (exit_with(3), {}, []),
    "complete": (exit_with(0), {"restartPolicy": "OnFailure"}, []),
    "fail-for-good": (exit_with(3), {"restartPolicy": "Never"}, []),
    "crash-sidecar": (crash_sidecar, inputs.in_container("sidecar", {}), []),
    "fail-liveness": (fail_liveness, main_has(livenessProbe=EXEC), ["restartPolicy"]),
    "fail-readiness": (fail_readiness, main_has(readinessProbe=EXEC), []),
    "change-image": (change_image, {}, ["restartPolicy"]),
    "update-sources": (update_sources, {
        "volumes": [{"name": "changing", "configMap": {"name": "changing"}}],
        **main_has(volumeMounts=[{"name": "changing", "mountPath": "/changing"}])}, []),
    "debug": (debug, {}, []),
    "resize": (resize, main_has(resources={"requests": {"cpu": "10m", "memory": "50Mi"},
                                           "limits": {"cpu": "700m", "memory": "150Mi"}}),
               ["resources"]),
    "expire": (expire, {}, []),
}
# The changes that generated pods get.
GENERATED = list(CHANGES)
CHANGES["update-large"] = (update_large, {
    "volumes": [{"name": "large", "secret": {"secretName": "large"}}],
    **main_has(volumeMounts=[{"name": "large", "mountPath": "/large"}])}, [])

ONE_FAILURE = {"tcpSocket": {"port": 80}, "periodSeconds": RARE_S, "failureThreshold": 1}
# Cases that every run has, because they need more time or space than a generated pod gets.
FIXED = [
    {"name": "slow-starter", "change": "none", "parts": {"main": main_has(
        args=["slow"], livenessProbe=ONE_FAILURE,
        readinessProbe={"httpGet": {"port": 80, "path": "/odd"}})}},
    {"name": "long-hooks", "change": "none", "parts": {"main": main_has(lifecycle={
        "postStart": {"exec": {"command": ["slow"]}},
        "preStop": {"httpGet": {"port": 80, "path": "/slow"}}})}},
    {"name": "large-volume", "change": "update-large", "parts": {"main": main_has()}},
]
