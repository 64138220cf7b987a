#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Record kube-apiserver's responses to the requests in tests/golden/wire.

Sends all requests in order, and prints where a response differs from its recording. Protobuf bodies
and watches are compared only by their status and number of events. No controllers run:
tests/golden/wire-between.json has the writes that they would make.
"""

import argparse
import base64
import contextlib
import json
import pathlib
import re
import tempfile
import urllib.parse

from tests.support import https
from tests.twin.twin_test import harness

GOLDEN = harness.HERE.parent / "golden"
ADMIN = {"Authorization": "Bearer <cluster-admin token>"}
TOKENS = "admin-token,wire-admin,u1,system:masters\nviewer-token,wire-viewer,u2,viewers\n"
HEADERS = ["Cache-Control", "Content-Type", "Etag", "Expires", "Location", "Retry-After", "Vary",
           "Warning", "X-Content-Type-Options"]
VOLATILE = re.compile(r"/(uid|resourceVersion|time|\w+Time(stamp)?)$")
ABSENT = "<absent>"


def members(value, pointer):
    """The key, JSON pointer and value of everything directly below `value`."""
    pairs = value.items() if isinstance(value, dict) else (
        enumerate(value) if isinstance(value, list) else ())
    return [(key, "%s/%s" % (pointer, str(key).replace("~", "~0").replace("/", "~1")), member)
            for key, member in pairs]


def leaves(value, pointer=""):
    below = members(value, pointer)
    return {at: leaf for _, inner, member in below
            for at, leaf in leaves(member, inner).items()} if below else {pointer: value}


def merge(recording, old, new, pointer=""):
    """`new` with the volatile values of `old`, to which other recordings may refer."""
    def is_marked(mark):
        return pointer in recording.get(mark, ())

    def without_numbers(text):
        return re.sub(r"[0-9a-f-]{36}|\d+", "", str(text))

    if (is_marked("volatile")
            or is_marked("numbers") and without_numbers(old) == without_numbers(new)
            or is_marked("unordered") and sorted(map(str, old)) == sorted(map(str, new))):
        return old
    if pointer.endswith("/metadata/managedFields"):  # Their order depends on the clock.
        places = {(one["manager"], one.get("subresource")): i for i, one in enumerate(old)}
        new.sort(key=lambda one: places.get((one["manager"], one.get("subresource")), len(old)))
    before = {key: member for key, _, member in members(old, pointer)}
    merged = {key: merge(recording, before[key], member, inner) if key in before else member
              for key, inner, member in members(new, pointer)
              if key in before or not is_marked("trimmed")}
    if isinstance(new, list):
        return list(merged.values())
    if isinstance(new, dict) and "description" in before:
        merged["description"] = before["description"]
    return merged if isinstance(new, dict) else new


def without_descriptions(value):
    """Kubernetes' texts are not copied."""
    return {key: member for key, member in value.items()
            if key != "description" or not isinstance(member, str)}


def decode(response, data, is_watch):
    is_json = "json" in response.getheader("Content-Type", "")
    if is_watch and is_json:
        return {"frames": [json.loads(line, object_hook=without_descriptions)
                           for line in data.splitlines()]}
    if is_watch:
        frames = []
        while data:
            end = 4 + int.from_bytes(data[:4], "big")
            frames.append({"length": end - 4, "base64": base64.b64encode(data[4:end]).decode()})
            data = data[end:]
        return {"frames": frames}
    if is_json and data:
        return {"body": {"json": json.loads(data, object_hook=without_descriptions)}}
    if "proto" in response.getheader("Content-Type", ""):
        return {"body": {"base64": base64.b64encode(data).decode()}}
    return {"body": {"text": data.decode(errors="replace")}}


class Recorder:
    def __init__(self, peer):
        self.port, self.tls = peer.ports["api"], https.context(peer.cert)
        self.revisions, self.names = {}, {}  # The recordings' values, and this server's.

    def translate(self, text):
        def revision(match):
            known = [one for one in self.revisions if 100 <= one <= int(match[2]) < 50000]
            return match[1] + (self.revisions[max(known)] if known else match[2])

        for old, new in self.names.items():
            text = text.replace(old, new)
        return re.sub(r'(resourceVersion(?:=|":"))(\d+)', revision, text)

    def learn(self, old, new):
        old, new = leaves(old), leaves(new)
        for pointer in old.keys() & new.keys():
            if pointer == "/body/json/metadata/resourceVersion" and old[pointer].isdigit():
                self.revisions[int(old[pointer])] = new[pointer]
            elif pointer in ("/body/json/metadata/uid", "/body/json/metadata/continue"):
                self.names[old[pointer]] = new[pointer]

    def send(self, method, path, headers, body=None):
        form, content = next(iter((body or {"text": ""}).items()))
        data = base64.b64decode(content) if form == "base64" else self.translate(
            json.dumps(content, separators=(",", ":")) if form == "json" else content).encode()
        if data.startswith(b"<ConfigMap JSON with "):
            data = b" " * 3200000
        headers = {name: value.replace("<cluster-admin token>", "admin-token")
                   for name, value in headers.items()}
        if headers.pop("If-None-Match", None):
            headers["If-None-Match"] = self.send(method, path, headers)["headers"].get("Etag", "")
        with contextlib.closing(https.Client(self.port, self.tls).connection) as connection:
            with contextlib.suppress(BrokenPipeError):  # A body may be refused before its end.
                connection.request(method, self.translate(path), data or None, headers)
            response = connection.getresponse()
            kept = {name: response.headers.get_all(name) for name in HEADERS}
            is_watch = response.status == 200 and re.search(r"/watch/|watch=(true|1)", path)
            return {"status": response.status,
                    "headers": {name: values if values[1:] else values[0]
                                for name, values in kept.items() if values},
                    **decode(response, response.read(), is_watch)}

    def write(self, method, path, body, media="application/json"):
        response = self.send(method, path, {**ADMIN, "Content-Type": media},
                             body and {"json": body})
        self.add_account(path, response)
        return response

    def add_account(self, path, response):
        name = leaves(response).get("/body/json/metadata/name")
        if urllib.parse.urlsplit(path).path == "/api/v1/namespaces" and name:
            self.write("POST", "/api/v1/namespaces/%s/serviceaccounts" % name,
                       {"metadata": {"name": "default"}})

    def do_step(self, step):
        if step["path"].endswith("/binding"):
            step["body"]["metadata"] = {"name": step["path"].split("/")[-2]}
        response = self.write(step["method"], step["path"], step.get("body"),
                              step.get("type", "application/json"))
        if response["status"] >= 300:
            print("before %(before)s: %(method)s %(path)s:" % step, response["status"])
        elif "revision" in step:
            metadata = response["body"]["json"]["metadata"]
            self.revisions[int(step["revision"])] = metadata["resourceVersion"]

    def record(self, recording):
        """Replace the recording's response, and return the differences."""
        old, new = recording.get("response", {}), self.send(**recording["request"])
        if new["status"] == 301 and old.get("status") != 301:
            new = self.send(**{**recording["request"], "path": new["headers"]["Location"]})
        self.add_account(recording["request"]["path"], new)
        self.learn(old, new)
        text = json.dumps(new)
        for recorded, current in self.names.items():
            text = text.replace(current, recorded)
        new = json.loads(text)
        body = new.get("body", {})
        if "json" in body and "json" in (old.get("body") or {}):
            body["json"] = merge(recording, old["body"]["json"], body["json"])
        elif "json" in body:
            recording["volatile"] = [at for at in leaves(body["json"]) if VOLATILE.search(at)]
        recording["response"] = new
        old, new = (leaves({"status": one.get("status"), "events": len(one.get("frames", ())),
                            "warnings": one.get("headers", {}).get("Warning"),
                            **(one.get("body") or {}), "base64": None}) for one in (old, new))
        return ["%s: %.100r, recorded as %.100r" % (at, new.get(at, ABSENT), old.get(at, ABSENT))
                for at in {**old, **new} if old.get(at, ABSENT) != new.get(at, ABSENT)]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write", metavar="REGEX", help="save the recordings whose names match")
    options = parser.parse_args()
    harness.enter("kubernetes")
    steps = json.loads((GOLDEN / "wire-between.json").read_bytes())
    paths, changed = sorted(GOLDEN.glob("wire/*.json")), 0
    with tempfile.TemporaryDirectory() as folder, harness.Kubernetes(folder) as peer:
        pathlib.Path(folder, "tokens").write_text(TOKENS, encoding="ascii")
        peer.start_etcd()
        peer.start_api("--token-auth-file=%s/tokens" % folder)
        peer.wait_for_path("/readyz")
        version = json.loads(peer.ask(1, "GET", "/version")[1])["gitVersion"]
        recorder = Recorder(peer)
        recorder.write("POST", "/api/v1/namespaces", {"metadata": {"name": "kinds"}})
        for path in paths:
            for step in (one for one in steps if one["before"] == path.stem):
                recorder.do_step(step)
            recording = json.loads(path.read_bytes())
            differences = recorder.record(recording)
            changed += bool(differences)
            for line in differences[:5]:
                print(path.stem, line)
            if options.write and re.search(options.write, path.stem):
                recording["source"] = "kube-apiserver " + version
                path.write_text(json.dumps(recording, indent=1) + "\n", encoding="ascii")
    print("%d of %d responses of kube-apiserver %s differ" % (changed, len(paths), version))


if __name__ == "__main__":
    main()
