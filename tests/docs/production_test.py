#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Three servers behind HAProxy, with single sign-on, an audit sink and a backup in S3.

A user breaks a Service. The audit sink learns of it although the leader dies. All data directories
are lost, and the manual's commands restore the cluster to the revision before her change.

    production_test.py RECKON
"""

import contextlib
import json
import sys
import tempfile

from tests.docs import blocks, hosts, setup_test
from tests.e2e.host import workload
from tests.programs import audit_sink, conda, oidc_provider, s3_server

BACKUP = hosts.TOP / "docs/operations/continuous-backup.md"
OUTSIDE = "10.0.0.254"  # The address of the OIDC provider, the audit sink and S3.
USER = "developer@example.org"
SERVICE_WORKS = "[ $(kubectl exec on-host4 -- timeout 3 wget -qO- http://web) = v1 ]"


def status(server):
    """Warnings, such as that about a failing audit sink, are shown but not parsed."""
    server.attempt("reckon status --json >status.json", is_shown=True)
    return json.loads(server.path("/root/status.json").read_text())


def start_workload(machines, archive):
    first = machines[0]
    for machine in machines:
        machine.run("reckon image import %s --data /var/lib/reckon/agent" % archive)
    first.path("/root/workload.json").write_text(workload.as_list(
        *(workload.pod("on-" + machine.name, "exec /start", nodeName=machine.name)
          for machine in machines), workload.service("web", "on-host1")))
    first.run("kubectl apply -f workload.json; "
              "kubectl create rolebinding developers --clusterrole edit --group oidc:developers")
    first.run("kubectl wait --for=condition=Ready pod --all --timeout=%ds" % hosts.TIMEOUT_S)
    first.wait(SERVICE_WORKS)


def containers(server):
    """Return the containers' IDs, restart counts and process start times."""
    return server.run(
        "kubectl get pods -o jsonpath='{..containerID} {..restartCount}'; "
        "for pod in $(kubectl get pods -o name); do "
        "kubectl exec $pod -- cut -d' ' -f22 /proc/1/stat; done")


def break_service(servers, provider, sink):
    """Returns the revision of the change, as the audit sink knows it."""
    token = provider.login("developer", email=USER, email_verified=True, groups=["developers"])
    sink.status = 503
    servers[0].run("kubectl --kubeconfig /dev/null --server https://%s:6443 --token %s "
                   "--certificate-authority /var/lib/reckon/server/pki/ca.crt "
                   "set selector service web app=nothing" % (setup_test.ENDPOINT, token))
    leader, = (server for server in servers if status(server)["role"] == "leader")
    leader.run("systemctl kill --signal=KILL reckon-server")
    assert not [event for event in sink.events if event["user"]["username"] == USER]
    sink.status = 200
    event = sink.wait_for("the change", lambda event: event["user"]["username"] == USER)
    assert (event["verb"], event["objectRef"]["name"]) == ("patch", "web"), event
    assert "oidc:developers" in event["user"]["groups"], event
    leader.run("systemctl start reckon-server")
    servers[0].wait("kubectl exec on-host4 -- sh -c '! timeout 3 wget -qO- http://web'")
    return int(event["annotations"]["reckon.dev/revision"])


def restore(servers, revision):
    first = servers[0]
    _, restore_and_start = blocks.commands(BACKUP, "Restore to a point in time")
    first.wait("reckon backup list s3://backups/prod | awk -F '[.][.]' 'NR == 2 {exit $2+0 < %d}'"
               % revision)
    for server in servers:
        server.run("systemctl kill --signal=KILL reckon-server; rm -r /var/lib/reckon/server")
    output = first.run(restore_and_start.replace("--to 4703", "--to %d" % (revision - 1)))
    commands = [line for line in output.splitlines() if "reckon join --role server" in line]
    for server, command in zip(servers[1:], commands, strict=True):
        server.run(command)
    first.wait("[ $(reckon member list | grep -c voter) = 3 ]")


def main():
    conda.install("minio")
    oidc_provider.install()
    hosts.enter()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="reckon-docs-"))
        network = hosts.Network(sys.argv[1], folder)
        hosts.ip("link set lo up")
        hosts.ip("address add %s/24 dev lan" % OUTSIDE)
        provider = stack.enter_context(oidc_provider.Provider(folder, OUTSIDE))
        sink = stack.enter_context(audit_sink.AuditSink(OUTSIDE))
        s3 = stack.enter_context(s3_server.S3Server(folder, OUTSIDE))
        stack.enter_context(network)
        machines = [network.add() for _ in range(4)]
        servers, first = machines[:3], machines[0]
        first.environment.update(AWS_ENDPOINT_URL=s3.endpoint, AWS_REGION=s3_server.REGION,
                                 AWS_SHARED_CREDENTIALS_FILE=str(s3.credentials))
        setup_test.set_up(machines, " ".join([
            *provider.flags, "--backup-to", s3.url("prod"), *s3.flags,
            "--audit-webhook-config-file", sink.write_config(folder + "/sink.json")]))
        first.run(*blocks.commands(BACKUP, "Set it up"))
        stack.enter_context(setup_test.load_balancer(network, first))
        setup_test.await_nodes(first, 4)
        start_workload(machines, workload.write_image(folder))
        before = containers(first)

        restore(servers, break_service(servers, provider, sink))

        first.wait(SERVICE_WORKS)
        for machine in machines:
            lease = "kubectl get lease -n kube-node-lease -o jsonpath={..renewTime} " + machine.name
            first.wait(lease + " > renewed")
            first.wait("now=$(%s); [ \"$now\" != \"$(cat renewed)\" ]" % lease)
        setup_test.await_nodes(first, 4)
        assert containers(first) == before
        first.run("kubectl create configmap afterwards; reckon log verify")
        sink.wait_for("events of the restored cluster",
                      lambda event: event.get("objectRef", {}).get("name") == "afterwards")
        first.wait("reckon backup list s3://backups/prod | grep ^2-")
        first.run("reckon backup verify s3://backups/prod --backup-key backup.key")


if __name__ == "__main__":
    main()
