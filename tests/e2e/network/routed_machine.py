# SPDX-License-Identifier: Apache-2.0
"""A cluster whose nodes are ordinary hosts in two subnets.

The test's network namespace is the router, and runs the server and the registry. It has no routes
to pods. Nodes with odd numbers are in the first subnet, the others in the second. Node 1 boots with
bridge filtering off, as on a host without br_netfilter.
"""

import glob
import json
import os
import signal
import subprocess
import threading

from tests.e2e import machine, traces
from tests.support import daemon

RANGES = "10.96.0.0/12,fd00:10:96::/112"
ROUTER = "172.30.1.1"
IMAGE = machine.image()[0] + ":1"

# Process 1 of a node. $1: the subnet, $2: the host, $3: the data directory; then the agent.
INIT = r"""
subnet=$1 host=$2 data=$3; shift 3
mount --make-rshared /
mount -t tmpfs none /var/lib && mount -t tmpfs none /run
echo >&3; read -r _ <&4
ip link set lo up
filter=/proc/sys/net/bridge/bridge-nf-call-iptables
[ $host != 11 ] || [ ! -e $filter ] || echo 0 > $filter
ip address add 172.30.$subnet.$host/24 dev eth0
echo 0 > /proc/sys/net/ipv6/conf/eth0/accept_dad
echo 1 > /proc/sys/net/ipv6/conf/eth0/keep_addr_on_down
ip address add fd00:30:$subnet::$host/64 dev eth0 nodad
ip link set eth0 up
ip route add default via 172.30.$subnet.1
ip -6 route add default via fd00:30:$subnet::1
echo 1 > /proc/sys/net/ipv4/conf/eth0/route_localnet
nft 'table ip registry {
  chain output { type nat hook output priority -100
    ip daddr 127.0.0.1 tcp dport 5000 dnat to 172.30.1.1; }
  chain leaving { type nat hook postrouting priority 100
    ip saddr 127.0.0.1 oifname eth0 masquerade; }
}'
while :; do "$@" $(cat "$data.flags"); sleep 0.1; done
"""


def run(text):
    subprocess.run(["sh", "-ec", text], check=True, timeout=machine.TIMEOUT_S)


def subnet_of(number):
    return 2 - number % 2


def address_of(number):
    return "172.30.%d.%d" % (subnet_of(number), 10 + number)


class RoutedMachine(machine.Machine):
    """`flags` are passed to the agents. A node reboots when its PID 1 is killed."""

    def __init__(self, reckon, folder, nodes=3, flags=(), ranges=RANGES):
        super().__init__(reckon, folder, servers=1, nodes=nodes, registry=5000, flags=flags)
        self.ranges = ranges
        self.server_flags = []
        self.cgroup = "reckon-routed%d" % os.getpid()
        self.hosts, self.keepers = {}, []
        self.lock = threading.Lock()
        self.is_stopping = False
        self.kubectl = machine.kubectls()[-1]

    def gateway(self):
        return ROUTER

    def start(self):
        os.mkdir(self.data)
        for subnet in (1, 2):
            run(f"ip link add lan{subnet} address 02:00:00:00:00:0{subnet} type bridge;"
                f"ip link set lan{subnet} up;"
                f"ip address add 172.30.{subnet}.1/24 dev lan{subnet};"
                f"ip address add fd00:30:{subnet}::1/64 dev lan{subnet} nodad")
        run("echo 1 > /proc/sys/net/ipv4/ip_forward;"
            "echo 1 > /proc/sys/net/ipv6/conf/all/forwarding")
        self.start_server(*self.server_flags)
        subprocess.run([os.path.join(machine.TOP, "tools/sample_images.py"), self.folder,
                        self.start_registry()], check=True, timeout=machine.TIMEOUT_S)
        self.write(self.config, self.quietly("kubeconfig"))
        self.write(self.folder + "/resolv.conf", "nameserver %s\n" % ROUTER)
        self.set_flags(*self.flags)
        token = self.quietly("token", "create", "--uses", str(self.nodes))
        for number in range(1, self.nodes + 1):
            self.write(self.node(number) + ".token", token)
            self.keepers.append(threading.Thread(target=self.keep, args=(number,)))
            self.keepers[-1].start()
        self.until(lambda: len(self.get("nodes")) == self.nodes, "all nodes have joined")

    def server_command(self, *flags):
        return [self.reckon, "server", "--data", self.server(1), "--listen", ROUTER + ":7420",
                "--api", ROUTER + ":6443", "--journal-size", "16", "--service-cidr", self.ranges,
                *flags]

    def start_server(self, *flags):
        self.stop_server()
        self.up = daemon.start(self.server_command(*flags), self.server(1) + ".trace")

    def stop_server(self):
        if self.up is not None:
            self.up.terminate()
            self.up.wait()

    def quietly(self, *words):
        return subprocess.run([self.reckon, *words, "--data", self.server(1)], check=True,
                              text=True, capture_output=True, timeout=machine.TIMEOUT_S).stdout

    @staticmethod
    def write(path, text):
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)

    def node(self, number):
        return os.path.join(self.data, "node%d" % number)

    def set_flags(self, *flags):
        """Set the flags for the next start of each agent."""
        for number in range(1, self.nodes + 1):
            self.write(self.node(number) + ".flags", " ".join(flags).replace("{}", str(number)))

    def restart_agents(self, *flags):
        self.set_flags(*flags)
        for number in range(1, self.nodes + 1):
            before = self.agent(number)
            os.kill(before, signal.SIGTERM)
            self.await_new_agent(number, before)

    def expect_no_warning(self, text):
        for number in range(1, self.nodes + 1):
            if text.encode() in traces.read(self.node(number) + ".trace"):
                raise SystemExit("node%d has logged: %s" % (number, text))

    def processes(self, command, name):
        """Exclude a node's PID 1, whose command line also contains the agent's arguments."""
        return [pid for pid in super().processes(command, name)
                if traces.link("/proc/%d/exe" % pid) == self.reckon]

    def boot(self, number):
        data, subnet = self.node(number), subnet_of(number)
        with open(data + ".trace", "ab") as trace:
            host = subprocess.Popen(
                ["unshare", "--net", "--mount", "--uts", "--pid", "--kill-child", "--mount-proc",
                 "sh", "-c", "exec 3>&1 4<&0 1>&2 </dev/null; hostname node%d\n%s" % (number, INIT),
                 "init", str(subnet), str(10 + number), data,
                 self.reckon, "agent", "--data", data, "--token-file", data + ".token",
                 "--cgroup-parent", self.cgroup, "--resolv-conf", self.folder + "/resolv.conf",
                 "--log-links", data + "/links"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=trace)
        host.stdout.readline()
        run(f"ip link delete port{number} 2>/dev/null || :;"
            f"ip link add port{number} type veth peer eth0 netns {host.pid};"
            f"ip link set port{number} master lan{subnet} up; ip neighbor flush dev lan{subnet}")
        host.stdin.close()
        return host

    def keep(self, number):
        while True:
            with self.lock:
                if self.is_stopping:
                    return
                self.hosts[number] = self.boot(number)
            self.hosts[number].wait()

    def on(self, number, text, check=True):
        """Run a shell command in the network namespace of a node."""
        return subprocess.run(["nsenter", "--net", "--target", str(self.hosts[number].pid), "sh",
                               "-ec", text], check=check, stdout=subprocess.PIPE, text=True,
                              stderr=None if check else subprocess.DEVNULL,
                              timeout=machine.TIMEOUT_S).stdout

    def apply(self, *objects):
        path = os.path.join(self.folder, "objects.json")
        self.write(path, json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        self.k("apply", "-f", path, tells=False)

    def start_pod(self, name, number, labels=None, **container):
        self.apply({"apiVersion": "v1", "kind": "Pod",
                    "metadata": {"name": name, "labels": labels or {"app": "web"}},
                    "spec": {"nodeName": "node%d" % number, "terminationGracePeriodSeconds": 1,
                             "containers": [{"name": "web", "image": IMAGE, **container}]}})

    def await_pods(self):
        self.k("wait", "--for=condition=Ready", "pod", "--all", "--timeout=%ds" % machine.TIMEOUT_S)
        return {pod["metadata"]["name"]: pod for pod in self.get("pods")}

    def stop(self):
        with self.lock:
            self.is_stopping = True
        for host in self.hosts.values():
            host.kill()
        for keeper in self.keepers:
            keeper.join()
        self.stop_registry()
        self.stop_server()
        self.until(self.remove_cgroups, "the cgroups are empty")
        self.check_crashes()

    def remove_cgroups(self):
        for top in [*glob.glob("/sys/fs/cgroup/*/" + self.cgroup), "/sys/fs/cgroup/" + self.cgroup]:
            for folder, _, _ in os.walk(top, topdown=False):
                try:
                    os.rmdir(folder)
                except OSError:
                    return False
        return True

    def abort(self):
        for name in sorted(glob.glob(os.path.join(self.data, "*.trace"))):
            print("--- %s\n%s" % (name, traces.read(name).decode(errors="replace")[-6000:]))
        self.stop()
