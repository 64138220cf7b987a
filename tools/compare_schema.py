#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compare the schema tables with a checkout of k8s.io/api, and print the lines to add.

Exits with 1 if they differ. docs/internals/new-kubernetes-release.md has the whole procedure.
"""

import argparse
import importlib
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import Any

import upstream_types

schema_tables = importlib.import_module("schema_tables")  # It has no type annotations.
ROOT = pathlib.Path(__file__).resolve().parent.parent
# The tables' types for protobuf types, if they have another name.
TYPES = {"Time": "time", "MicroTime": "microtime", "Quantity": "quantity", "double": "number",
         "IntOrString": "int-or-string", "RawExtension": "any", "ExtraValue": "strings",
         "AttestationValue": "strings"}
PREFIXES = {"ONE": "", "LIST": "[]", "MAP": "map[string]"}
# kube-apiserver stores these, but does not serve them.
INTERNAL_KINDS = ("PodStatusResult", "RangeAllocation")


def short(name: str) -> str:
    return name.rpartition(".")[2]


def upstream_type(field: upstream_types.Field) -> str:
    return PREFIXES[field.shape] + TYPES.get(short(field.type), short(field.type))


def table_type(field: Any) -> str:
    names = {symbol: name for name, symbol in schema_tables.SCALARS.items()}
    return PREFIXES[field.shape] + str(field.target.name if field.target else names[field.type])


def table_number(field: Any) -> str:
    outer, number = field.numbers
    return ".".join(str(part) for part in (outer % 16, outer // 16, number) if part)


class Comparison:
    def __init__(self, tables: Any, messages: dict[str, upstream_types.Message],
                 release: str) -> None:
        self.tables, self.messages, self.release = tables, messages, release
        self.new_structs: list[str] = []
        self.equal = self.missing = self.changed = 0

    def fields(self, name: str, prefix: str = "") -> Iterator[tuple[str, upstream_types.Field]]:
        """The fields that a message has in JSON, with their numbers as the tables write them."""
        for field in self.messages[name].fields:
            if field.is_embedded and field.type in self.messages:
                yield from self.fields(field.type, f"{prefix}{field.number}.")
            else:
                yield f"{prefix}{field.number}", field

    def need(self, name: str) -> None:
        if (name in self.messages and short(name) not in TYPES
                and name not in self.tables.structs and name not in self.new_structs):
            self.new_structs.append(name)

    def line(self, number: str, field: upstream_types.Field, *options: str) -> str:
        self.need(field.type)
        is_struct = field.shape == "ONE" and upstream_type(field)[0].isupper()
        suffix = "?" if field.is_pointer else "!" if is_struct or not field.is_omitted else ""
        if options and suffix == "!":  # A new field must be absent during an upgrade.
            suffix = "?"
        words = [field.name, upstream_type(field) + suffix, "#" + number]
        words += ["map=" + ",".join(field.marked("listMapKey")) if value == "map" else value
                  for value in field.marked("listType")]
        if any("merge" in value for value in field.marked("patchStrategy")):
            words.append("=".join(["merge"] + field.marked("patchMergeKey")))
        words += options
        words += [f"/* Feature gate {gate} */" for gate in field.marked("featureGate")]
        return "  " + " ".join(words)

    def compare(self, struct: Any) -> Iterator[str]:
        ours = {field.name: field for field in struct.fields if field.numbers != (0, 0)}
        for number, field in self.fields(struct.full):
            own = ours.pop(field.name, None)
            if own is None:
                self.missing += 1
                yield self.line(number, field, "since=" + self.release)
            elif (table_number(own), table_type(own)) != (number, upstream_type(field)):
                self.changed += 1
                yield (f"  /* {field.name} is {upstream_type(field)} #{number}, "
                       f"not {table_type(own)} #{table_number(own)} */")
            else:
                self.equal += 1
        for name, own in ours.items():
            if own.since and not own.is_removed:
                yield f"  /* {name} is newer than this checkout, or was removed */"
            elif not own.is_removed:
                self.changed += 1
                yield f"  /* {name} does not exist in this checkout: mark it as removed */"

    def report(self) -> Iterator[str]:
        for struct in self.tables.structs.values():
            lines = list(self.compare(struct)) if struct.full in self.messages else []
            if lines:
                yield from [f"/* {struct.where.removeprefix(f'{ROOT}/')} */",
                            f"struct {struct.name}", *lines, ""]
        served = {kind.package for kind in self.tables.kinds}
        for name, message in self.messages.items():
            package = name.rpartition(".")[0]
            is_stable = re.search(r"\.v\d+$", package) is not None
            if message.is_kind and (package in served or is_stable):
                if short(name) not in INTERNAL_KINDS:
                    self.need(name)
        for name in self.new_structs:  # It grows while its structures are printed.
            yield f"/* New {'kind' if self.messages[name].is_kind else 'structure'} {name} */"
            yield f"struct {short(name)}"
            yield from (self.line(number, field) for number, field in self.fields(name))
            yield ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=pathlib.Path)
    parser.add_argument("tables", nargs="*", type=pathlib.Path,
                        default=sorted(ROOT.glob("src/schema/groups/*/*.def")))
    arguments = parser.parse_args()
    messages = upstream_types.read(arguments.checkout)
    if not messages:
        parser.error(f"{arguments.checkout} has no GROUP/VERSION/generated.proto")
    tables = schema_tables.Tables()
    try:
        for path in arguments.tables:
            tables.read(path)
        tables.finish()
    except schema_tables.Bad as error:
        parser.error(f"{tables.where}: {error}")
    release = re.findall(r"project\(reckon VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())
    comparison = Comparison(tables, messages, release[0])
    lines = list(comparison.report())
    print(*lines, f"/* Fields: {comparison.equal} equal, {comparison.missing} missing, "
          f"{comparison.changed} different. New structures: {len(comparison.new_structs)}. */",
          sep="\n")
    return 1 if comparison.missing or comparison.changed or comparison.new_structs else 0


if __name__ == "__main__":
    sys.exit(main())
