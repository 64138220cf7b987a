# SPDX-License-Identifier: Apache-2.0
"""The steps of a sequence. Each starts and ends with three running servers."""

import concurrent.futures
import contextlib
import copy
import dataclasses
import itertools
import json
import shutil
import subprocess
from pathlib import Path

from tests.aged import archive_file
from tests.aged.cluster import DISK, NO_LIMIT_MIB, Cluster, NotYet, eventually, fetch
from tests.aged.record import NAMESPACE, RESOURCES, Record, put
from tests.e2e.damage import file_damage
from tests.e2e.server_group import expect
from tests.support import polling
from tests.support.polling import wait_for

FILLER_SIZE = 1000000
HISTORICAL_SNAPSHOT_MB = 17
MERKLE_SPAN, BUNDLE_ENTRIES = 256, 768
RETENTION_DAYS = 30
TABLES = ("headers", "bodies", "shelf", "tree", "images", "catalogs")
FREQUENT_BACKUPS = ("--backup-snapshot-interval", "1s")
SERIALS = itertools.count()
STEPS = {}


@dataclasses.dataclass
class Run:
    cluster: Cluster
    record: Record
    dice: object = None  # Of the current step.
    encryption_keys: str = ""
    saved: Record = None  # The record when the snapshot file was saved.

    def server(self):
        return self.dice.choice(self.cluster.servers)

    def edit(self):
        self.record.edit(self.cluster.client(self.server()), self.dice)

    def file(self, name):
        return Path(self.cluster.folder, name)

    def check(self):
        """Add to the record, and compare every server with all of it."""
        cluster = self.cluster
        self.edit()
        self.record.add_checkpoint([cluster.client(number) for number in cluster.servers])
        for number in cluster.servers:
            self.record.check_states(cluster.client(number))
            self.record.check_proofs(cluster.client(number))
        cluster.wait_until_intact()
        if self.record.redacted:
            eventually(expect_erased, cluster, self.record.redacted, NotYet)


def step(*variants):
    """Register a step. It is called with one of the variants, if there are any."""
    def register(function):
        STEPS[function.__name__.replace("_", "-")] = function, variants
        return function

    return register


def scribble(client, count, size=1):
    """Write to an object that is not recorded."""
    for serial in itertools.islice(SERIALS, count):
        put(client, "configmaps", "scratch", {"text": str(serial) + "+-"[serial % 2] * size})


def has_snapshots(cluster, after):
    return all(any(one.index > after for one in archive_file.snapshots(cluster.data(number)))
               for number in cluster.servers)


def write_snapshot(run):
    """Write until each server has a new historical snapshot, which lies among small entries."""
    def is_written():
        scribble(client, 1, FILLER_SIZE)
        for _ in polling.attempts(0.3):
            scribble(client, 1)
        return has_snapshots(run.cluster, start)

    client, start = run.cluster.client(run.server()), run.cluster.last_index()
    scribble(client, HISTORICAL_SNAPSHOT_MB - 1, FILLER_SIZE)
    wait_for("each server has a new historical snapshot", is_written, retry_on=())


def prepare_cut(run):
    """Retention cuts the log at a historical snapshot that is older than the Raft snapshot."""
    if not has_snapshots(run.cluster, run.record.first_index + MERKLE_SPAN):
        scribble(run.cluster.client(run.server()), MERKLE_SPAN)
        write_snapshot(run)


def write_raft_snapshots(run):
    """With FREQUENT_BACKUPS, a leader writes one without another 64 MiB of entries."""
    def has_raft_snapshot(number, index):
        if cluster.metric(number, "log_snapshot_index") > index:
            return True
        if not cluster.metric(number, "log_is_leader"):
            eventually(cluster.admin, number, "member", "transfer", cluster.status(number)["id"])
        scribble(cluster.client(number), 1)
        return False

    cluster = run.cluster
    run.edit()
    last = run.cluster.last_index()
    for number in cluster.servers:
        wait_for("server %d has a Raft snapshot" % number,
                 lambda at=number: has_raft_snapshot(at, last), retry_on=())


def note_expired(run):
    """From now on, the states before a server's oldest historical snapshot may be missing."""
    cluster, record = run.cluster, run.record
    for number in cluster.servers:
        first = cluster.status(number)["firstIndex"]
        oldest = min(one for one in archive_file.snapshots(cluster.data(number))
                     if one.index >= first - 1)
        record.first_index = max(record.first_index, oldest.index + 1)
        record.first_revision = max(record.first_revision, oldest.revision)


@step()
def retention(run):
    """Apply a size limit, and lift it again, so that no other step may remove anything."""
    def is_trimmed(number):
        scribble(cluster.client(number), 1)
        return cluster.status(number)["firstIndex"] > record.first_index

    cluster, record = run.cluster, run.record
    prepare_cut(run)
    cluster.wait_for_last_index("backup_index", any)  # Only a recorded lag holds followers.
    cluster.retention_mib = 1
    cluster.restart(cluster.servers, *FREQUENT_BACKUPS)
    write_raft_snapshots(run)
    wait_for("the logs are trimmed", lambda: all(map(is_trimmed, cluster.servers)), retry_on=())
    cluster.retention_mib = NO_LIMIT_MIB
    cluster.restart(cluster.servers)
    note_expired(run)


@step()
def compression(run):
    start = run.cluster.last_index()
    scribble(run.cluster.client(run.server()), BUNDLE_ENTRIES)
    write_snapshot(run)
    for number in run.cluster.servers:
        wait_for("server %d has compressed entry %d" % (number, start),
                 lambda at=number: archive_file.last_compressed(run.cluster.data(at)) >= start,
                 retry_on=())


def leaked_value(run, age, resources=RESOURCES):
    """Choose a value of the oldest or the newest state, and replace it in the live object."""
    record, resource = run.record, run.dice.choice(resources)
    for revision in (record.first_revision if age == "oldest" else 0, float("inf")):
        values = [value for data in record.state(resource, revision).values()
                  for value in data.values() if value not in record.redacted]
        if values:
            break
    leaked = run.dice.choice(values)
    for name, data in record.state(resource).items():
        if leaked in data.values():
            record.write(run.cluster.client(run.server()), resource, name, {
                key: "replaced-%04d" % len(record.writes) if value == leaked else value
                for key, value in data.items()})
    record.redacted.append(leaked)
    return leaked


def expect_erased(cluster, values, failure=SystemExit):
    """Compressed and encrypted copies show only in the comparison of past states."""
    command = ["grep", "-raoF", "\n".join(values), *map(cluster.data, cluster.servers)]
    if found := subprocess.run(command, capture_output=True, text=True, check=False).stdout:
        raise failure("redacted values are on disk:\n" + found)


def redact(cluster, number, value, **options):
    cluster.admin(number, "redact", "--value-stdin", "--yes", text=value, **options)
    expect_erased(cluster, [value])


@step("oldest", "newest")
def redaction(run, age):
    eventually(redact, run.cluster, run.server(), leaked_value(run, age))


@step("oldest", "newest")
def purge(run, age):
    """The oldest entries can precede the oldest historical snapshot."""
    def is_purged(at):
        return (cluster.status(at)["firstIndex"] > index or
                cluster.query(at, "log", "show", "--from", index, "--to", index)[0]["isPurged"])

    def attempt():
        """While a server is down, the command fails after it has purged the others."""
        if not is_purged(number):
            cluster.admin(number, "log", "purge", index, "--yes", timeout=2)

    cluster, number = run.cluster, run.server()
    scribble(cluster.client(number), 2)
    first = max(cluster.status(one)["firstIndex"] for one in cluster.servers)
    *former, _live = (
        entry["index"] for entry in cluster.query(number, "log", "show", "--from", first)
        if not entry["isPurged"]
        and [one["name"] for one in entry.get("operations", [])] == ["scratch"])
    index = {"oldest": min, "newest": max}[age](former)
    eventually(attempt)
    wait_for("entry %d is purged" % index, lambda: all(map(is_purged, cluster.servers)),
             retry_on=())


def save_encryption_keys(run):
    lines = eventually(run.cluster.admin, run.server(), "encryption", "key").splitlines(True)
    run.encryption_keys += "".join(line for line in lines if line not in run.encryption_keys)


@step()
def key_rotation(run):
    """Also delete the unused keys, as the leader would after ten minutes."""
    def delete_unused():
        for name in set(former) & set(key_names()):
            cluster.admin(number, "object", "delete", "reckon.dev/sealkeys//" + name)

    def key_names():
        return [line.split()[0]
                for line in cluster.admin(number, "encryption", "list").splitlines()[1:]]

    cluster, number = run.cluster, run.server()
    save_encryption_keys(run)
    former = eventually(key_names)
    eventually(cluster.admin, number, "encryption", "rotate")
    eventually(delete_unused)


@step("whole", "one-phase")
def ca_rotation(run, extent):
    for _ in range(3 if extent == "whole" else 1):
        eventually(run.cluster.admin, run.server(), "ca", "rotate", "--force")
        for number in run.cluster.servers:
            wait_for("all servers follow the rotation",
                     lambda at=number: not run.cluster.query(at, "ca", "status")[0]["notReady"],
                     retry_on=())
        run.cluster.renew_credentials()


@step("all", "one", "failed")
def replacement(run, which):
    def remove(address):
        for member in cluster.query(cluster.servers[-1], "member", "list"):
            if member["address"] == address:
                cluster.admin(cluster.servers[-1], "member", "remove", member["id"])

    cluster = run.cluster
    for number in cluster.servers if which == "all" else [run.server()]:
        if which == "failed":
            cluster.kill(number)
        else:
            cluster.add_server()
        eventually(remove, cluster.address(number))
        cluster.discard(number)
    if which == "failed":
        cluster.add_server()


def damage_record(run, number, record):
    print("  server %d: a bit of the record %s" % (number, record.key.hex()))
    file_damage.flip(Path(run.cluster.data(number), "archive"),
                     record.offset + run.dice.randrange(record.size))


def damage_all(run):
    """Neighbouring entries on each server, so that each entry has two intact copies."""
    cluster, numbers = run.cluster, run.cluster.servers
    first = run.record.first_index
    index = run.dice.randint(first, (first + run.cluster.last_index()) // 2)
    cluster.kill(*numbers)
    for number in numbers:
        for record in archive_file.records(cluster.data(number), "headers")[:-1]:
            if archive_file.entries(record).start >= index:
                damage_record(run, number, record)
                index = archive_file.entries(record).stop
                break
    with concurrent.futures.ThreadPoolExecutor(len(numbers)) as pool:  # They wait for each other.
        list(pool.map(cluster.start, numbers))


def damage_one(run, part):
    """The oldest or any record of a table, or a file."""
    cluster, number = run.cluster, run.server()
    cluster.kill(number)
    if part not in TABLES:
        kind = run.dice.choice(sorted(set(file_damage.KINDS) - {"an old copy"}))
        name = file_damage.files(cluster.data(number))[part]
        print("  server %d: %s, %s" % (number, name, kind))
        file_damage.KINDS[kind](Path(cluster.data(number), name), None)
    else:
        records = (archive_file.records(cluster.data(number), part) or
                   archive_file.records(cluster.data(number), "headers"))
        damage_record(run, number, run.dice.choice((records[0], run.dice.choice(records))))
    run.edit()
    cluster.start(number)


@step(*TABLES, "archive", "journal", "watermark", "all-servers")
def damage(run, part):
    if part == "all-servers":
        damage_all(run)
    else:
        damage_one(run, part)


@step("blocks", "inodes")
def full_disk(run, lacking):
    """A server's disk is full during writes and a redaction, and until the server is killed."""
    cluster, (number, other) = run.cluster, run.dice.sample(run.cluster.servers, 2)
    disk, value = cluster.disk(number), leaked_value(run, "newest", ["configmaps"])
    (disk / "filler").mkdir()
    limit = "size=%d" % (shutil.disk_usage(disk).used + (64 << 20))
    subprocess.run(["mount", "-o", "remount," + limit, disk], check=True)
    with contextlib.suppress(OSError):
        for name in itertools.count():
            (disk / "filler" / str(name)).write_bytes(bytes(1 << 20 if lacking == "blocks" else 0))
    scribble(cluster.client(other), 3, FILLER_SIZE // 20)
    run.record.edit(cluster.client(other), run.dice)
    with contextlib.suppress(NotYet):  # It may fail, but not report a false success.
        redact(cluster, other, value, timeout=2)
    cluster.kill(number)
    shutil.rmtree(disk / "filler")
    subprocess.run(["mount", "-o", "remount," + DISK, disk], check=True)
    cluster.start(number)
    eventually(redact, cluster, other, value)


def jumps_back(cluster):
    return [Path(cluster.folder, "%d.log" % number).read_bytes().count(b"clock moved back")
            for number in cluster.servers]


def expect_report(run, reason):
    path = NAMESPACE + "events?fieldSelector=reason%3D" + reason
    client = run.cluster.client(run.server())
    wait_for("there is the event " + reason,
             lambda: json.loads(eventually(fetch, client, path))["items"], retry_on=())


@step("ahead", "one-ahead", "ahead-at-start", "behind")
def clock_jump(run, how):
    """The jump exceeds the retention period, but not the lifetime of the certificates."""
    def set_clocks(days):
        for number in numbers:
            cluster.set_clock(number, days)

    cluster = run.cluster
    numbers = [run.server()] if how == "one-ahead" else cluster.servers
    days = run.dice.randint(2, 6) * RETENTION_DAYS * (-1 if how == "behind" else 1)
    prepare_cut(run)
    eventually(fetch, cluster.client(numbers[0]), NAMESPACE + "events", "DELETE")
    set_clocks(days if how == "ahead-at-start" else 0)
    cluster.restart(cluster.servers, *FREQUENT_BACKUPS, "--backup-retention", "30d")
    reported = jumps_back(cluster)
    set_clocks(days)
    if how == "behind":  # No client can connect meanwhile: its certificate is not valid yet.
        wait_for("the servers report the jump",
                 lambda: all(
                     count > before for count, before in zip(jumps_back(cluster), reported)),
                 retry_on=())
        set_clocks(0)
    if how != "ahead-at-start":
        expect_report(run, "ClocksDiffer" if how == "one-ahead" else "ClockJumped")
    write_raft_snapshots(run)
    run.edit()
    cluster.wait_for_last_index("store_archived_index", all)
    set_clocks(0)
    run.edit()
    cluster.clocks.clear()
    cluster.restart(cluster.servers)


@step("all", "long")
def outage(run, kind):
    """All servers crash, or one misses a purged entry, and so needs a Raft snapshot."""
    numbers = run.cluster.servers if kind == "all" else [run.server()]
    run.cluster.kill(*numbers)
    if kind == "long":
        run.edit()
        purge(run, "newest")
        run.cluster.restart(run.cluster.servers)
    for number in numbers:
        run.cluster.start(number)


@step("online", "offline", "damaged")
def backup(run, how):
    """A damaged server may refuse until it is repaired. A saved file must pass a test restore."""
    cluster, number, file = run.cluster, run.server(), run.file("snapshot")
    save_encryption_keys(run)
    file.unlink(missing_ok=True)
    if how == "damaged":
        damage_record(run, number, run.dice.choice(
            archive_file.records(cluster.data(number), "headers")))
    if how == "offline":
        cluster.stop(number)
        cluster.command(number, "snapshot", "save", file, "--offline")
        cluster.start(number)
    else:
        eventually(cluster.admin, number, "snapshot", "save", file)
    run.saved = copy.deepcopy(run.record)
    spare = cluster.new_machine()
    cluster.command(spare, "restore", file, "--yes")
    cluster.command(spare, "log", "verify", "--offline")
    cluster.discard(spare)


def restore_from(cluster, *source):
    cluster.discard(*cluster.servers)
    number = cluster.new_machine()
    cluster.command(number, "restore", *source, "--advertise", cluster.address(number))
    return number


def check_as_auditor(run):
    """The oldest checkpoint is accepted with the cluster's current key."""
    cluster, number, since = run.cluster, run.server(), run.file("checkpoint")
    since.write_text(run.record.checkpoints[0][0])
    run.file("key").write_text(eventually(cluster.admin, number, "log", "key"))
    run.file("proof").write_text(
        eventually(cluster.admin, number, "log", "prove", cluster.last_index(), "--since", since))
    subprocess.run([cluster.reckon, "log", "check", run.file("proof"), "--key", run.file("key"),
                    "--since", since], check=True, stdout=subprocess.DEVNULL)


def restore_snapshot(run):
    """Go back to the last snapshot file. The cluster gets new keys, and needs a new backup."""
    if run.saved is None:
        backup(run, "online")
    scribble(run.cluster.client(run.server()), 100)  # More revisions than joining servers take.
    run.edit()
    cluster, last_revision = run.cluster, run.record.writes[-1][0]
    run.file("keys").write_text(run.encryption_keys)
    number = restore_from(cluster, run.file("snapshot"), "--encryption-keys", run.file("keys"))
    shutil.rmtree(cluster.backup)
    cluster.grow_from(number)
    has_jumped = last_revision - run.saved.writes[-1][0] > 1000000  # By another restore.
    run.record, run.saved = dataclasses.replace(run.saved, public_key=""), None
    run.edit()
    expect(has_jumped or run.record.writes[-1][0] > last_revision, "no revision is used again")
    check_as_auditor(run)


def restore_continuous(run):
    """The backup has entries that had expired before a redaction, so that is repeated."""
    cluster = run.cluster
    run.file("backup.key").write_text(eventually(cluster.command, run.server(), "backup", "key"))
    run.edit()
    target = copy.deepcopy(run.record)
    run.edit()
    cluster.wait_for_last_index("backup_index", any)
    run.record = target
    number = restore_from(cluster, cluster.backup, "--backup-key", run.file("backup.key"), "--to",
                          target.writes[-1][0])
    cluster.grow_from(number)
    cluster.wait_until_intact()
    for value in target.redacted:
        eventually(redact, cluster, number, value)


def recover(run):
    cluster, survivor = run.cluster, run.server()
    cluster.discard(*set(cluster.servers) - {survivor})
    cluster.kill(survivor)
    cluster.command(survivor, "recover")
    cluster.grow_from(survivor)


@step("snapshot", "continuous", "survivor")
def restore(run, source):
    {"snapshot": restore_snapshot, "continuous": restore_continuous,
     "survivor": recover}[source](run)


@step("all", "one")
def upgrade(run, which):
    """Without an older binary, this is a rolling restart."""
    for number in run.cluster.servers if which == "all" else [run.server()]:
        run.cluster.stop(number)
        run.cluster.programs.pop(number, None)
        run.edit()
        run.cluster.start(number)
