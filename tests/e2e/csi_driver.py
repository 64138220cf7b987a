#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A small CSI driver with its registrar, over the real gRPC library.

    csi_driver.py NAME NODE FOLDER

Volumes are directories in FOLDER, which all nodes on the machine can reach. The driver listens
under /var/lib/kubelet and registers as a real one does. It logs each request as a line of JSON in
FOLDER/NODE.log.

The file FOLDER/HANDLE.json, which write_script() replaces, maps methods to their outcome for that
volume. An inline volume names its file in the attribute "script". The outcomes are:

    a gRPC code   fail with it, for example "INTERNAL"
    "hang"        wait until the script changes
    "lost"        do the work, but answer DEADLINE_EXCEEDED, as a proxy does that lost the answer
    "silent"      do the work, and never answer

With the key "size_max", the outcome of NodeExpandVolume applies only to larger sizes.
"""

import json
import os
import signal
import subprocess
import sys
import threading
from concurrent import futures

import grpc  # type: ignore

ROOT = "/var/lib/kubelet"
STAGE, EXPAND, GROUP = 1, 3, 6

# Protobuf fields by number: a name and a type (string, string map or nested message).
CAPABILITY = {1: ("block", {}), 2: ("mount", {1: ("fsType", str), 2: ("flags", list),
                                              3: ("group", str)}),
              3: ("access", {1: ("mode", int)})}
REQUESTS = {
    "NodeStageVolume": {1: ("volume", str), 2: ("context", dict), 3: ("staging", str),
                        4: ("capability", CAPABILITY), 5: ("secrets", dict),
                        6: ("attributes", dict)},
    "NodeUnstageVolume": {1: ("volume", str), 2: ("staging", str)},
    "NodePublishVolume": {1: ("volume", str), 2: ("context", dict), 3: ("staging", str),
                          4: ("target", str), 5: ("capability", CAPABILITY), 6: ("readonly", int),
                          7: ("secrets", dict), 8: ("attributes", dict)},
    "NodeUnpublishVolume": {1: ("volume", str), 2: ("target", str)},
    "NodeExpandVolume": {1: ("volume", str), 2: ("path", str),
                         3: ("range", {1: ("required", int)}), 4: ("staging", str),
                         5: ("capability", CAPABILITY), 6: ("secrets", dict)},
    "NotifyRegistrationStatus": {1: ("registered", int), 2: ("error", str)},
}


# -- Messages --------------------------------------------------------------------------------------

def varint(data, place):
    value = shift = 0
    while True:
        value |= (data[place] & 127) << shift
        shift += 7
        place += 1
        if data[place - 1] < 128:
            return value, place


def read(data, fields):
    found, place = {}, 0
    while place < len(data):
        head, place = varint(data, place)
        size, place = varint(data, place)
        name, kind = fields.get(head >> 3, (None, None))
        if head & 7 == 0:
            found[name] = size
            continue
        part = data[place:place + size]
        place += size
        if kind is str:
            found[name] = part.decode()
        elif kind is list:
            found.setdefault(name, []).append(part.decode())
        elif kind is dict:
            pair = read(part, {1: ("key", str), 2: ("value", str)})
            found.setdefault(name, {})[pair["key"]] = pair.get("value", "")
        elif kind is not None:
            found[name] = read(part, kind)
    return found


def number(value):
    out = b""
    while value > 127:
        out += bytes([value & 127 | 128])
        value >>= 7
    return out + bytes([value])


def field(place, value):
    if isinstance(value, int):
        return number(place << 3) + number(value)
    value = value.encode() if isinstance(value, str) else value
    return number(place << 3 | 2) + number(len(value)) + value


# -- Driver ----------------------------------------------------------------------------------------

def write_script(folder, handle, script):
    path = "%s/%s.json" % (folder, handle)
    with open(path + ".new", "w", encoding="utf-8") as file:
        json.dump(script, file)
    os.replace(path + ".new", path)


class Driver:
    def __init__(self, name, node, folder):
        self.name, self.node, self.folder = name, node, folder
        self.socket = "%s/plugins/%s/csi.sock" % (ROOT, name)
        self.inline_scripts = {}

    def note(self, method, request):
        with open("%s/%s.log" % (self.folder, self.node), "a", encoding="utf-8") as file:
            file.write(json.dumps({"method": method, **request}) + "\n")

    def script_name(self, request):
        handle = request.get("volume")
        if "script" in request.get("attributes", {}):
            self.inline_scripts[handle] = request["attributes"]["script"]
        return self.inline_scripts.get(handle, handle)

    def outcome(self, method, request):
        try:
            with open("%s/%s.json" % (self.folder, self.script_name(request)),
                      encoding="utf-8") as file:
                script = json.load(file)
        except FileNotFoundError:
            return None
        if "range" in request and request["range"]["required"] <= script.get("size_max", 0):
            return None
        return script.get(method)

    def answer(self, method, data, context):
        request = read(data, REQUESTS.get(method, {}))
        outcome, ended = self.outcome(method, request), threading.Event()
        self.note(method, {**request, "script": self.script_name(request), "outcome": outcome})
        if not context.add_callback(ended.set):
            ended.set()
        while outcome == "hang":
            if ended.wait(1):
                return b""
            outcome = self.outcome(method, request)
        if outcome in grpc.StatusCode.__members__:
            context.abort(grpc.StatusCode[outcome], "the script says so")
        try:
            response = getattr(self, method)(request) or b""
        except (OSError, subprocess.CalledProcessError) as error:
            context.abort(grpc.StatusCode.INTERNAL, "%s: %s" % (request.get("volume"), error))
        if outcome == "lost":
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the answer is lost")
        if outcome == "silent":
            ended.wait()
        return response

    def GetInfo(self, _request):
        return (field(1, "CSIPlugin") + field(2, self.name) + field(3, self.socket) +
                field(4, "1.0.0"))

    def NotifyRegistrationStatus(self, request):
        if not request.get("registered"):
            print("not registered: %s" % request.get("error"), flush=True)
            os._exit(1)

    def NodeGetInfo(self, _request):
        segment = field(1, "topology.%s/rack" % self.name) + field(2, "r1")
        return field(1, "id-of-" + self.node) + field(2, 4) + field(3, field(1, segment))

    def NodeGetCapabilities(self, _request):
        return b"".join(field(1, field(1, field(1, one))) for one in (STAGE, EXPAND))

    def NodeStageVolume(self, request):
        mount(os.path.join(self.folder, request["volume"]), request["staging"])

    def NodePublishVolume(self, request):
        source = request.get("staging") or os.path.join(self.folder, request["volume"])
        mount(source, request["target"])

    def NodeUnpublishVolume(self, request):
        unmount(request["target"])
        if os.path.exists(request["target"]):
            os.rmdir(request["target"])

    def NodeUnstageVolume(self, request):
        unmount(request["staging"])

    def NodeExpandVolume(self, request):
        return field(1, request["range"]["required"])


def is_mounted(target):
    """Read mountinfo, because os.path.ismount() misses bind mounts within a file system."""
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        return any(line.split()[4] == target for line in file)


def mount(source, target):
    os.makedirs(source, exist_ok=True)
    os.makedirs(target, exist_ok=True)
    if not is_mounted(target):
        subprocess.run(["mount", "--bind", source, target], check=True)


def unmount(target):
    if is_mounted(target):
        subprocess.run(["umount", target], check=True)


# -- Servers ---------------------------------------------------------------------------------------

class Services(grpc.GenericRpcHandler):
    def __init__(self, driver):
        self.driver = driver

    def service(self, details):
        method = details.method.rpartition("/")[2]
        return grpc.unary_unary_rpc_method_handler(
            lambda data, context: self.driver.answer(method, data, context))


def serve(driver, path):
    if os.path.exists(path):
        os.unlink(path)
    server = grpc.server(futures.ThreadPoolExecutor(512))
    server.add_generic_rpc_handlers((Services(driver),))
    server.add_insecure_port("unix:" + path)
    server.start()
    return server


def main():
    name, node, folder = sys.argv[1:]
    driver = Driver(name, node, folder)
    os.makedirs(folder, exist_ok=True)
    if not os.path.isdir(os.path.dirname(driver.socket)):
        os.mkdir(os.path.dirname(driver.socket))  # The node must have created the parent.
    registration = "%s/plugins_registry/%s-reg.sock" % (ROOT, name)
    servers = [serve(driver, driver.socket), serve(driver, registration)]

    def end(_number, _frame):
        os.unlink(registration)
        os._exit(0)

    signal.signal(signal.SIGTERM, end)
    print("%s serves %s" % (name, node), flush=True)
    for server in servers:
        server.wait_for_termination()


if __name__ == "__main__":
    main()
