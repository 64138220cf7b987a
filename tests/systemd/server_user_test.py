#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The server's own user under a real systemd, with the package's files and scripts.

    server_user_test.py RECKON new|upgrade
"""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

from tests.docs import hosts
from tests.docs.setup_test import expect_refusal
from tests.support.polling import TIMEOUT_S

PACKAGING = hosts.TOP / "packaging"
DATA = "/var/lib/reckon/server"
DROP_INS = "/etc/systemd/system/reckon-server.service.d"
INIT = "reckon init --disable-agent --journal-size 16 "
AS_SERVER = "cd /; setpriv --reuid reckon-server --regid reckon-server --clear-groups "
FILES = """
umask 077
mkdir -p /etc/reckon/manifests/more /var/lib/reckon/agent
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: applied, namespace: default}}' \\
    >/etc/reckon/manifests/more/a.yaml
echo secret,ann,1 >/etc/reckon/tokens.csv
echo secret >/etc/reckon/webhook.token
echo '{clusters: [{name: a, cluster: {server: "https://10.0.0.1:1"}}], current-context: a,
  users: [{name: a, user: {tokenFile: webhook.token}}],
  contexts: [{name: a, context: {cluster: a, user: a}}]}' >/etc/reckon/webhook.yaml
sed s/webhook.token/alerts.token/ /etc/reckon/webhook.yaml >/etc/reckon/alerts.yaml
echo secret >/etc/reckon/alerts.token
echo key | tee /var/lib/reckon/agent/key >/etc/reckon/agent.token
chmod 755 /var/lib/reckon/agent
chown 1000 /var/lib/reckon/agent/key
"""
FLAGS = ("--backup-to /srv/backup --audit-log-path /var/log/reckon/audit.log "
         "--manifests /etc/reckon/manifests --token-auth-file /etc/reckon/tokens.csv "
         "--authentication-token-webhook-config-file /etc/reckon/webhook.yaml "
         "--incident-webhook /etc/reckon/alerts.yaml")
FINDING = "(reckon doctor || :) | grep -E '^[a-z]+ +files ' | grep "
OWNERS = ("find /etc/reckon /var/lib/reckon /var/log/reckon /srv -ignore_readdir_race "
          "-printf '%u:%g\\n' | sort -u")


class Machine(hosts.Host):
    def __init__(self, pid):
        self.name, self.pid = "machine", pid

    def attempt(self, script, is_shown=False):
        done = subprocess.run(
            ["nsenter", "--target", str(self.pid), "--all", "bash", "-e", "-o", "pipefail", "-c",
             "cd; umask 022; " + script], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            text=True, stderr=subprocess.STDOUT, check=False, timeout=TIMEOUT_S,
            env={**hosts.inherited_environment(), "PATH": hosts.SYSTEM_PATH, "HOME": "/root"})
        if is_shown:
            print("# %s\n%s" % (script.rstrip(), done.stdout), flush=True)
        return done

    def path(self, path):
        return pathlib.Path("/proc/%d/root%s" % (self.pid, path))

    def unpack(self, reckon):
        """Install the package's files."""
        shutil.copy(reckon, self.path("/usr/bin/reckon.new"))
        self.run("mv /usr/bin/reckon{.new,}; mkdir -p /usr/share/reckon")
        for name, place in (("reckon-server.service.in", "/usr/lib/systemd/system"),
                            ("reckon-agent.service.in", "/usr/lib/systemd/system"),
                            ("server-user.conf.in", "/usr/share/reckon"),
                            ("server.yaml", "/usr/share/reckon"),
                            ("agent.yaml", "/usr/share/reckon"),
                            ("debian/postinst", "/root"), ("debian/postrm", "/root")):
            target = self.path(place) / os.path.basename(name).removesuffix(".in")
            target.write_text(hosts.configure((PACKAGING / name).read_text()))
            target.chmod(0o644)

    def server_pid(self):
        return int(self.run("systemctl show -P MainPID reckon-server"))

    def server_status(self):
        text = self.path("/proc/%d/status" % self.server_pid()).read_text()
        return dict(re.findall(r"(\w+):\s*(\S*)", text))


@contextlib.contextmanager
def boot(hierarchy):
    with tempfile.TemporaryDirectory(prefix="reckon-systemd-") as folder:
        cgroup = hierarchy / os.path.basename(folder)
        cgroup.mkdir()
        try:
            with subprocess.Popen([pathlib.Path(__file__).with_name("boot.sh"), folder, cgroup],
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
                machine = Machine(int(process.stdout.readline()))
                try:
                    machine.wait("systemctl is-active systemd-journald")
                    yield machine
                except BaseException:
                    machine.attempt("journalctl --no-pager -n 60", is_shown=True)
                    raise
                finally:
                    os.kill(machine.pid, signal.SIGKILL)
        finally:
            subprocess.run(["find", cgroup, "-depth", "-type", "d", "-delete"], check=False)


def expect_working(machine):
    """The manifests are applied, and a new write reaches the audit log and the backup."""
    machine.wait("reckon object get /configmaps/default/applied")
    name = "check-%d" % machine.server_pid()
    machine.run("touch marker; echo '{apiVersion: v1, kind: Namespace, metadata: {name: %s}}' "
                ">/etc/reckon/manifests/%s.yaml" % (name, name))
    machine.wait("grep -q %s /var/log/reckon/audit.log" % name)
    machine.wait("find /srv/backup -type f -newer marker ! -name '*.tmp' | grep .")


def expect_confined(machine):
    status = machine.server_status()
    assert status["Uid"] == status["Gid"] == machine.run("id -u reckon-server").strip(), status
    assert (status["Seccomp"], status["NoNewPrivs"]) == ("2", "1"), status
    assert int(status["CapEff"], 16) == 1 << 10, status  # CAP_NET_BIND_SERVICE
    root = "/proc/%d/root" % machine.server_pid()
    assert machine.run("ls -A %s/var/lib/reckon/agent" % root) == ""
    assert machine.run("stat -c %%s %s/etc/reckon/agent.token" % root) == "0\n"
    expect_refusal(machine, AS_SERVER + "ls /var/lib/reckon/agent/key", 2, "Permission denied")
    assert machine.run("stat -c %u /var/lib/reckon/agent/key") == "1000\n"
    assert machine.run(AS_SERVER + "find /etc/reckon -writable") == ""
    assert machine.run("stat -c %a:%G /var/lib/reckon") == "710:reckon-server\n"
    expect_working(machine)


def expect_root(machine):
    assert machine.server_status()["Uid"] == "0"
    assert "reckon-server" not in machine.run(OWNERS)
    expect_working(machine)


def commands_leave_files_of_the_server(machine):
    machine.run("reckon encryption rotate; reckon encryption key >keys; reckon ca rotate; "
                "systemctl stop reckon-server; rm %s/archive-lock; reckon log verify --offline; "
                "reckon backup --offline saved; reckon recover --data %s" % (DATA, DATA))
    assert machine.run("find %s ! -user reckon-server" % DATA) == ""
    assert machine.run("stat -c %U saved") == "root\n"
    machine.run("cp -a %s copy; reckon log stat --offline --data /root/copy" % DATA)


def traps_do_not_reach_other_files(machine):
    machine.run("echo unchanged >/var/victim; chmod 600 /var/victim")
    recover = "reckon recover --advertise 10.0.0.1:7421 --data /var/trap"
    for trap, command, text in (
            ("ln -s /var/victim addresses.new", recover, "addresses"),
            ("ln /var/victim addresses.new", recover, "addresses"),
            ("ln -sf /var/victim archive-lock", recover, "archive"),
            ("rm pki/ca.crt; ln -s /var/victim pki/ca.crt", "reckon kubeconfig", "denied"),
            ("rm api-address; mkfifo api-address", "reckon kubeconfig", "not a regular file"),
            (r"printf 'a:1\nusers: []' >api-address", "reckon kubeconfig", "holds no address")):
        machine.run("cd /var; rm -rf trap; cp -a %s trap; cd trap; %s" % (DATA, trap))
        done = machine.attempt(command if command == recover else command + " --data /var/trap",
                               is_shown=True)
        assert done.returncode != 0 and text in done.stdout, trap
        assert machine.run("cat /var/victim; stat -c %U /var/victim") == "unchanged\nroot\n"


def replaced_files_become_readable(machine):
    machine.run("umask 077; cd /etc/reckon; echo new | install -m 600 /dev/stdin alerts.token; "
                "mkdir renewed; echo new >renewed/token; "
                "sed s,webhook.token,renewed/token, webhook.yaml >new; mv new webhook.yaml")
    machine.wait(AS_SERVER + "cat /etc/reckon/{alerts.token,webhook.yaml,renewed/token}")
    machine.run("install -m 600 -o daemon /etc/reckon/{webhook,alerts}.token")
    machine.wait(FINDING + "'^warning.*alerts.token.*chown it to root:root'")
    machine.run("chown root:root /etc/reckon/alerts.token; chmod g+r /etc/reckon/renewed")
    machine.wait(FINDING + "^ok")
    watcher = machine.run("pgrep -f '^/usr/bin/reckon service watch'").strip()
    # CAP_CHOWN, CAP_DAC_READ_SEARCH, CAP_SETGID and CAP_SETUID.
    machine.run("grep 'CapPrm:.0*c5$' /proc/%s/status" % watcher)
    machine.run("systemctl restart reckon-server; "
                "! grep -s 'State:.[RS]' /proc/%s/status" % watcher)


def the_sandbox_is_taken_into_account(machine):
    machine.run("cd /etc/reckon; echo new >new; mv new agent.token")
    machine.wait("stat -c %a /etc/reckon/agent.token | grep -x 640")
    machine.run("cd /etc/reckon; mv alerts.token alerts.old; mkdir -p /run/user; "
                "echo new >/run/user/token; ln -s /run/user/token alerts.token")
    machine.wait(FINDING + "'^warning.*systemd hides /run/user'")
    expect_refusal(machine, "reckon service confine --dry-run", 1, "systemd hides /run/user")
    machine.run("printf '[Service]\\nProtectHome=read-only\\n' >{0}/home.conf; "
                "systemctl daemon-reload; reckon service confine --dry-run; rm {0}/home.conf; "
                "systemctl daemon-reload; mv /etc/reckon/alerts.{{old,token}}; "
                "systemctl restart reckon-server".format(DROP_INS))


def files_of_the_environment_become_readable(machine):
    """No S3 service answers, but the server does not start without the file."""
    put = ("printf '[default]\\naws_access_key_id = a\\naws_secret_access_key = b\\n' "
           "| install -m 600 /dev/stdin /etc/reckon/aws")
    machine.run(put + "; cp /etc/reckon/server.yaml .; "
                "sed -i 's,^backup-to:.*,backup-to: s3://backups/prod,' /etc/reckon/server.yaml; "
                "printf '[Service]\\nEnvironment=AWS_SHARED_CREDENTIALS_FILE=/etc/reckon/aws "
                "AWS_ENDPOINT_URL=http://10.0.0.1:1\\n' >%s/aws.conf; "
                "systemctl daemon-reload; systemctl restart reckon-server; %s" % (DROP_INS, put))
    machine.wait(AS_SERVER + "cat /etc/reckon/aws")
    machine.run("cp server.yaml /etc/reckon; rm %s/aws.conf; systemctl daemon-reload" % DROP_INS)


def confine_starts_what_systemd_was_starting(machine):
    machine.run("printf '[Service]\\nRestartSec=1h\\n' >%s/pause.conf; systemctl daemon-reload; "
                "chown daemon: /etc/reckon/tokens.csv; chmod 600 /etc/reckon/tokens.csv; "
                "! systemctl restart reckon-server" % DROP_INS)
    assert machine.run("systemctl show -P SubState reckon-server") == "auto-restart\n"
    machine.run("chown root: /etc/reckon/tokens.csv; reckon service confine")
    assert machine.run("systemctl show -P ActiveState reckon-server") != "inactive\n"
    machine.wait("systemctl is-active reckon-server")
    machine.run("rm %s/pause.conf; systemctl stop reckon-server; reckon service confine" % DROP_INS)
    assert machine.run("systemctl show -P ActiveState reckon-server") == "inactive\n"
    machine.run("systemctl start reckon-server")


def check_new(machine, reckon):
    machine.unpack(reckon)
    machine.run("sh postinst configure ''; test ! -e %s; %s" % (DATA, FILES))
    machine.run("install -m 600 /etc/reckon/tokens.csv /root; mkdir /srv/shared; "
                "touch /srv/shared/other")
    expect_refusal(machine, INIT + "--token-auth-file tokens.csv", 1,
                   "/root/tokens.csv: .*cannot enter /root")
    expect_refusal(machine, INIT + "--audit-log-path /srv/shared/audit.log", 1,
                   "/srv/shared, which also holds other")
    expect_refusal(machine, INIT + "--audit-log-path /var/backups/audit.log", 1,
                   "/var/backups, which is also for other files")
    machine.run(INIT + FLAGS)
    machine.run("systemctl restart reckon-server")
    expect_confined(machine)
    machine.run("systemd-analyze security --offline=true --threshold=20 reckon-server.service "
                "| tail -n 1")
    replaced_files_become_readable(machine)
    the_sandbox_is_taken_into_account(machine)
    confine_starts_what_systemd_was_starting(machine)
    commands_leave_files_of_the_server(machine)
    traps_do_not_reach_other_files(machine)
    machine.run("rm -r %s /srv/backup/*; reckon restore saved --encryption-keys keys --data %s "
                "--advertise 10.0.0.1:7420; systemctl start reckon-server" % (DATA, DATA))
    expect_confined(machine)
    files_of_the_environment_become_readable(machine)
    machine.run("systemctl disable --now reckon-server; sh postrm purge; test ! -e %s; "
                "! grep reckon /etc/passwd /etc/group" % DROP_INS)


def check_upgrade(machine, reckon):
    """The server runs as root, like one that a release before 0.9.0 installed."""
    machine.unpack(reckon)
    machine.run("sh postinst configure 0.8.0; %s%s" % (FILES, INIT + FLAGS))
    expect_working(machine)
    before = machine.server_status()
    # The second call is that of a first package on a machine that was set up without one.
    machine.run("sh postinst configure 0.10.0; sh postinst configure ''; "
                "! grep reckon /etc/passwd")
    after = machine.server_status()
    assert after["Pid"] != before["Pid"] and after["Seccomp_filters"] == before["Seccomp_filters"]
    expect_root(machine)
    assert "reckon service confine" in machine.attempt("reckon doctor", is_shown=True).stdout

    plan = machine.run("reckon service confine --dry-run; ! grep reckon /etc/passwd")
    assert all(path + ":" in plan for path in (DATA, "/srv/backup", "webhook.token")), plan
    machine.run("mkdir %s/photos" % DATA)
    expect_refusal(machine, "reckon service confine", 1, "nothing was changed.*holds photos")
    assert machine.server_status()["Pid"] == after["Pid"]

    machine.run("rmdir %s/photos; printf '[Service]\\nExecStartPre=/usr/bin/test -O /etc\\n' "
                ">%s/only-root.conf" % (DATA, DROP_INS))
    expect_refusal(machine, "reckon service confine", 1, "is back to the user root")
    expect_root(machine)

    machine.run("rm %s/only-root.conf; reckon service confine" % DROP_INS)
    expect_confined(machine)
    assert int(machine.server_status()["Seccomp_filters"]) > int(before["Seccomp_filters"])
    assert "service confine" not in machine.attempt("reckon doctor", is_shown=True).stdout


def main():
    hierarchies = [path.parent for path in map(pathlib.Path, (
        "/sys/fs/cgroup/cgroup.controllers", "/sys/fs/cgroup/unified/cgroup.controllers"))
        if path.exists()]
    if os.geteuid() != 0 or not hierarchies or not os.path.exists("/lib/systemd/systemd"):
        print("not tested: this needs root, systemd and cgroup v2")
        sys.exit(77)
    os.environ["PATH"] = hosts.SYSTEM_PATH + ":" + os.environ.get("PATH", "")
    with boot(hierarchies[0]) as machine:
        {"new": check_new, "upgrade": check_upgrade}[sys.argv[2]](machine, sys.argv[1])


if __name__ == "__main__":
    main()
