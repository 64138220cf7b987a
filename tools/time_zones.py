#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Turn the system's time zones into C constants: time_zones.py OUTPUT [FOLDER]

Each zone becomes a list of UTC offsets with their start times, up to the year LAST. Zones with
identical lists share one. The input files are TZif (RFC 8536). Python's zoneinfo evaluates their
footer, which has the rule for the years after the last listed transition.
"""

import datetime
import pathlib
import struct
import sys
import zoneinfo
from typing import Dict, Iterator, List, Tuple

FIRST, LAST = 1700, 2100
STEP = 6 * 86400  # No footer changes the offset twice within this many seconds.
UTC = datetime.timezone.utc

Offsets = Tuple[Tuple[int, int], ...]


def seconds(year: int) -> int:
    return int(datetime.datetime(year, 1, 1, tzinfo=UTC).timestamp())


def offset(zone: zoneinfo.ZoneInfo, at: int) -> int:
    shift = datetime.datetime.fromtimestamp(at, zone).utcoffset()
    return 0 if shift is None else int(shift.total_seconds())


def transitions(data: bytes) -> Tuple[int, ...]:
    """The times in the second data block, which has 64 bits for each."""
    universal, standard, leaps, times, types, characters = struct.unpack_from(">6I", data, 20)
    second = 44 + 5 * times + 6 * types + characters + 8 * leaps + standard + universal
    count, = struct.unpack_from(">I", data, second + 32)
    return struct.unpack_from(">%dq" % count, data, second + 44)


def offsets(zone: zoneinfo.ZoneInfo, data: bytes) -> Offsets:
    """Return the zone's (start time, UTC offset) pairs."""
    at, end = seconds(FIRST), seconds(LAST)
    found = [(at, offset(zone, at))]
    for at in (one for one in transitions(data) if seconds(FIRST) < one < end):
        if offset(zone, at) != found[-1][1]:
            found.append((at, offset(zone, at)))
    now = found[-1][1]
    if b"," not in data.rsplit(b"\n", 2)[1]:
        return tuple(found)  # The footer has no daylight saving time.
    while at < end:
        low, high = at, at + STEP
        at, then = high, offset(zone, high)
        if then == now:
            continue
        while high - low > 1:
            middle = (low + high) // 2
            low, high = (middle, high) if offset(zone, middle) == now else (low, middle)
        found.append((high, then))
        now = then
    return tuple(found)


def names(folder: pathlib.Path) -> Iterator[Tuple[str, pathlib.Path]]:
    for path in sorted(folder.rglob("*")):
        name = str(path.relative_to(folder))
        if path.is_file() and name.split("/")[0] not in ("posix", "right", "localtime",
                                                         "posixrules", "Factory"):
            with path.open("rb") as file:
                if file.read(4) == b"TZif":
                    yield name, path


def main() -> None:
    output = pathlib.Path(sys.argv[1])
    folder = pathlib.Path(sys.argv[2] if len(sys.argv) > 2 else "/usr/share/zoneinfo")
    by_bytes: Dict[bytes, Offsets] = {}
    lists: Dict[Offsets, int] = {}
    zones: List[Tuple[str, int, int]] = []
    for name, path in names(folder):
        data = path.read_bytes()
        if data not in by_bytes:
            with path.open("rb") as file:
                by_bytes[data] = offsets(zoneinfo.ZoneInfo.from_file(file), data)
        number = lists.setdefault(by_bytes[data], len(lists))
        zones.append((name, number, len(by_bytes[data])))
    if not zones:
        sys.exit("time_zones.py: no time zones in %s (Debian's package tzdata has them)" % folder)
    lines = ["/* Made by tools/time_zones.py. */", '#include "schema/groups/batch/time_zone.h"', ""]
    for changes, number in lists.items():
        lines.append("static const struct time_zone_change changes_%d[] = {" % number)
        lines += ["    {INT64_C(%d), %d}," % change for change in changes]
        lines.append("};")
    lines.append("const struct time_zone time_zones[] = {")
    for name, number, count in sorted(zones):
        lines.append('    {"%s", changes_%d, %d},' % (name, number, count))
    lines += ["};", "const uint32_t time_zones_count = %d;" % len(zones), ""]
    output.write_text("\n".join(lines))


if __name__ == "__main__":
    main()
