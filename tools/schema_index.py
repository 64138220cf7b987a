# SPDX-License-Identifier: Apache-2.0
"""Computes a structure's `struct field_index` (src/schema/field/field_index.h)."""

from typing import Any, Iterable

SLOTS = 64


def array(values: Iterable[int]) -> str:
    return "{%s}" % (", ".join(map(str, values)) or "0")


def mask(conditions: Iterable[object]) -> str:
    return "%#xU" % sum(1 << number for number, holds in enumerate(conditions) if holds)


def has_defaults(struct: Any) -> bool:
    return not struct.is_recursive and (bool(struct.fill) or any(
        field.fallback is not None or (field.target and has_defaults(field.target))
        for field in struct.fields))


def initializer(struct: Any) -> str:
    """`struct` is one that schema_tables.py has parsed."""
    fields = struct.fields
    names = [field.name.encode() for field in fields]
    # The hash of field_index_tag().
    tags = [(len(name) * 37 + name[0] * 5 + name[-1]) % 256 for name in names]
    slots = [0] * SLOTS
    for number, tag in reversed(list(enumerate(tags))):
        slots[tag % SLOTS] = number
    return "{%s}" % ", ".join([
        ".tags = " + array(tags), ".sizes = " + array(map(len, names)), ".slots = " + array(slots),
        ".has_defaults = %d" % has_defaults(struct),
        ".always = " + mask("ALWAYS" in field.flags for field in fields),
        ".defaulted = " + mask(field.fallback is not None for field in fields),
        ".checked = " + mask("NEEDED" in field.flags or field.ceilings or field.check
                             for field in fields)])
