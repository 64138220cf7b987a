#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Continuous backup to a MinIO bucket with versioning and object lock. botocore checks every
signature. The proxy stands in for Amazon's tokens and redirects, which MinIO does not send.

    backup_lock_test.py RECKON
"""

import re
import sys
import tempfile

from tests.e2e.server_group import Group
from tests.programs import harness, s3_server
from tests.programs.backup_test import CONFIGMAPS, create, reckon, wait_until_shipped
from tests.programs.harness import expect, wait_for

LOCK = (b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
        b"<DefaultRetention><Mode>COMPLIANCE</Mode><Days>2</Days></DefaultRetention></Rule>"
        b"</ObjectLockConfiguration>")


def noncurrent_segments(s3):
    return s3.ask("GET", "", versions="", prefix="prod/log_")[1].count(b"<IsLatest>false")


def leak_and_redact(group, name, code=0):
    group.ask(1, "POST", CONFIGMAPS, {"metadata": {"name": name}, "data": {"a": "leaked-" + name}})
    wait_until_shipped(group, 1)
    group.ask(1, "DELETE", CONFIGMAPS + "/" + name)
    done = group.run(1, "redact", "configmap/" + name, "--field", "a", "--yes", check=False)
    expect(done.returncode == code and "files of the backup" in done.stdout, done)
    return done.stderr


def check_redaction_of_deleted(group, s3):
    """Redact a deleted copy of the backup twice. It stays deleted, and restorable."""
    group.ask(1, "POST", CONFIGMAPS, {"metadata": {"name": "old"}, "data": {"a": "leaked-old"}})
    group.ask(1, "DELETE", CONFIGMAPS + "/old")
    wait_until_shipped(group, 1)
    for key in s3.keys("prod/"):
        s3.ask("PUT", "former-" + key, s3.ask("GET", key)[1])
        s3.ask("DELETE", "former-" + key)
    former = s3.url("former-prod"), *s3.flags
    redact = "redact", "configmap/old", "--field", "a", "--yes", "--backup-to", *former
    done = group.run(1, *redact, check=False)
    expect("files of the backup" in done.stdout and "another destination" in done.stderr, done)
    expect(not s3.keys("former-prod/log_"), "no segment is current again")
    create(group, 1, "second", 20)
    group.ask(1, "DELETE", CONFIGMAPS + "/second")
    group.run(1, "redact", "configmap/second", *redact[2:], check=False)
    reckon("backup", "verify", *former, "--backup-key", group.data(1) + "/pki/ca.key")
    reckon("restore", *former, "--backup-key", group.data(1) + "/pki/ca.key", "--data",
           group.data(3))
    history = group.run(3, "history", "configmap/old", "-n", "default", "-o", "json").stdout
    expect('"old"' in history and "leaked-" not in history, history)


def check_service_without_versions(group, s3):
    """Such a service, like Garage, does not implement ListObjectVersions."""
    s3.fault = lambda _, path: "versions=" in path and (
        501, b"<Error><Code>NotImplemented</Code></Error>")
    expect("Warning" not in leak_and_redact(group, "unversioned"), "nothing is kept")
    s3.fault = lambda _, path: None


def check_redactions(group, s3):
    check_service_without_versions(group, s3)
    expect("Warning" not in leak_and_redact(group, "free"), "nothing is kept")
    expect(noncurrent_segments(s3) == 0, "the former versions are deleted")
    expect(s3.ask("PUT", "", LOCK, object_lock="")[0] == 200, "a default retention")
    warning = leak_and_redact(group, "locked", code=1)
    expect(re.search(r"object lock keeps \d+ former versions .* until \d{4}-", warning), warning)
    expect(noncurrent_segments(s3) > 0, "the lock holds")
    done = group.run(1, "redact", "configmap/locked", "--field", "a", "--yes", check=False)
    expect(done.returncode == 1 and "object lock keeps" in done.stderr, done)


def check_deleted(group, s3):
    source = s3.url("prod"), *s3.flags, "--backup-key", group.data(1) + "/pki/ca.key"
    s3.ask("DELETE", s3.keys("prod/log_")[1])
    reckon("backup", "verify", *source, code=4, says="--include-deleted")
    reckon("backup", "verify", *source, "--include-deleted")
    for key in s3.keys("prod/"):
        s3.ask("DELETE", key)
    reckon("restore", *source, "--data", group.data(2), says="behind their delete markers")
    history = group.run(2, "history", "configmaps", "-n", "default", "-o", "json").stdout
    expect("first" in history and "locked" in history and "leaked-" not in history, history)


def check_listings(s3):
    def list_with(*responses, flags=(), **expected):
        queue = list(responses)
        s3.fault = lambda *_: queue.pop(0) if queue else None
        reckon("backup", "list", s3.url("prod"), *s3.flags, *flags, **expected)

    def redirect(status, host):
        return status, b"<Error><Code>Redirect</Code><Endpoint>%s</Endpoint></Error>" % host

    list_with((200, b"<ListBucketResult><Conte"), says="1-00000000")
    list_with((200, b"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>"
                    b"a+b/c= d</NextContinuationToken></ListBucketResult>"),
              s3.ask("GET", "", list_type=2, prefix="prod/"), says="1-00000000")
    expect("token=a%2Bb%2Fc%3D%20d&" in s3.requests[-1][1], s3.requests[-1])
    list_with(s3.ask("GET", "", versions="", prefix="prod/", max_keys=3),
              flags=["--include-deleted"], says=r"1-00000000 +- +1\.\.")
    expect("key-marker=" in s3.requests[-1][1], s3.requests[-1])
    for status in (301, 307):
        list_with(redirect(status, b"127.0.0.1:%d" % s3.port), says="1-00000000")


def run(group, s3):
    expect(s3.ask("DELETE", "")[0] == 204 and s3.ask(
        "PUT", "", headers={"x-amz-bucket-object-lock-enabled": "true"})[0] == 200, "a new bucket")
    group.begin(1)
    create(group, 1, "first")
    wait_until_shipped(group, 1)
    check_redaction_of_deleted(group, s3)
    check_redactions(group, s3)
    wait_for("the leader probes", lambda: any(
        method == "GET" and "reckon-backup-1_" in path for method, path in s3.requests))
    wait_until_shipped(group, 1)
    group.kill(1)
    check_listings(s3)
    check_deleted(group, s3)
    group.start(1, "--backup-s3-sse", "aws:kms=alias/backup")
    wait_for("uploads ask for encryption", lambda: [
        s3.upload_headers["x-amz-server-side-encryption" + name]
        for name in ("", "-aws-kms-key-id")] == ["aws:kms", "alias/backup"])
    expect(not s3.unsigned, s3.unsigned)


def main():
    harness.enter("minio")
    with tempfile.TemporaryDirectory(prefix="reckon-backup-") as folder, s3_server.S3Server(
            folder) as s3:
        del s3.flags[2:4]  # MinIO names its region.
        with Group(sys.argv[1], folder, "--journal-size", "16", "--backup-to", s3.url("prod"),
                   *s3.flags) as group:
            run(group, s3)


if __name__ == "__main__":
    main()
