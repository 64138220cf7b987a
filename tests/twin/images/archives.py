# SPDX-License-Identifier: Apache-2.0
"""Imports of OCI layouts that skopeo writes. The digests are those of the registry."""

import json
import subprocess

from tests.e2e.server_group import expect
from tests.twin.images.registry import file

NAME = "org.opencontainers.image.ref.name"


def check_imports(cluster, agent):
    registry, layout = cluster.registry, cluster.folder / "layout"
    native = registry.push("entry", [[file("imported")]])
    foreign = registry.push("entry", [[file("other")]], architecture="s390x")
    index = registry.push_index("archive", foreign, native)
    subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", "--all", "--preserve-digests",
                    "--src-tls-verify=false", "docker://" + registry.reference("archive"),
                    "oci:%s:v1.0" % layout], check=True)

    def load(name, *entries):
        (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [
            {**one, "annotations": {NAME: name}} for one in entries]}))
        subprocess.run(["tar", "-C", layout, "-cf", "%s.tar" % layout, "."], check=True)
        return agent.image("import %s.tar" % layout).stdout

    def expect_digests(repository, suffix, entries, wanted):
        output = load(repository + suffix, *entries)
        found = {digest for image in map(json.loads, agent.image("ls --json").stdout.splitlines())
                 if image["pinned"] and repository + suffix in image["names"]
                 for digest in image["digests"] if digest.startswith(repository)}
        expect(found == {"%s@%s" % (repository, one["digest"]) for one in wanted},
               "%s has its digests: %s %s" % (repository, found, output))

    expect_digests("a.test/pinned", "@" + index["digest"], [index], [index, native])
    expect_digests("a.test/index", ":1", [index], [index, native])
    expect_digests("a.test/flat", ":1",
                   [{**native, "digest": "sha512:" + "0" * 128}, native, foreign], [native])
    expect("specify a name" in load("v1.0", index), "a tag does not become a repository")
    expect("no manifest with this digest" in load("a.test/false@" + foreign["digest"], index),
           "a name cannot claim another image's digest")
    for blob in layout.glob("blobs/sha256/*"):
        if (data := blob.read_bytes()).startswith(b"\x1f\x8b"):
            blob.write_bytes(data[:4] + b"time" + data[8:])
    expect("does not match its digest" in load("a.test/altered:1", index), "layers are verified")
