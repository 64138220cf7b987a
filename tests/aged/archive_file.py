# SPDX-License-Identifier: Apache-2.0
"""Finds the records in an archive file (docs/internals/formats/archive.md)."""

import collections
import mmap
import struct

PAGE, PAGE_HEADER = mmap.PAGESIZE, 16
BRANCH_PAGE = OVERFLOW_NODE = 1
META_ROOT, META_TRANSACTION, TABLE_ROOT = 128, 144, 40
BUNDLE_KINDS = (2, 3)

Record = collections.namedtuple("Record", "key offset size head")
Snapshot = collections.namedtuple("Snapshot", "index revision")


def number(data, offset):
    return struct.unpack_from("<q", data, offset)[0]


def leaves(data, page):
    """The records of the LMDB tree with this root."""
    if page < 0:
        return
    start = page * PAGE
    page_flags, end = struct.unpack_from("<HH", data, start + 10)
    for (node,) in struct.iter_unpack("<H", data[start + PAGE_HEADER:start + end]):
        size_or_child, node_flags, key_size = struct.unpack_from("<IHH", data, start + node)
        if page_flags & BRANCH_PAGE:
            yield from leaves(data, size_or_child)
            continue
        offset = start + node + 8 + key_size
        key = data[offset - key_size:offset]
        if node_flags & OVERFLOW_NODE:
            offset = number(data, offset) * PAGE + PAGE_HEADER
        yield Record(key, offset, size_or_child, data[offset:offset + 48])


def newest_root(data):
    return max((number(data, meta + META_TRANSACTION), number(data, meta + META_ROOT))
               for meta in (0, PAGE))


def records(folder, table):
    """The server may be running: the file is read again if it commits meanwhile."""
    while True:
        with open(folder + "/archive", "rb", 0) as file:
            before = newest_root(file.read(2 * PAGE))
            with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as data:
                try:
                    found = [record for one in leaves(data, before[1]) if one.key == table.encode()
                             for record in leaves(data, number(one.head, TABLE_ROOT))]
                    if newest_root(data) == before:
                        return found
                except (struct.error, OverflowError, RecursionError):
                    if newest_root(data) == before:
                        raise


def snapshots(folder):
    """The complete historical snapshots, oldest first."""
    return [Snapshot(number(record.head, 16), number(record.head, 24))
            for record in records(folder, "shelf") if record.key[8:] == bytes(4)]


def entries(record):
    """The indexes in a record of the table "headers"."""
    first = int.from_bytes(record.key, "big")
    return range(first, first + int.from_bytes(record.head[8:12], "little"))


def last_compressed(folder):
    """The index of the last entry in a bundle, or 0."""
    return max((entries(record)[-1] for record in records(folder, "headers")
                if record.head[12] in BUNDLE_KINDS), default=0)
