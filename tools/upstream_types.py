# SPDX-License-Identifier: Apache-2.0
"""Read the API types of a checkout of k8s.io/api.

Numbers and types come from generated.proto. The Go types beside it add what protobuf does not
say: a field's name in JSON, and whether it is a pointer or embedded.
"""

import dataclasses
import pathlib
import re

MESSAGE = re.compile(r"^message (\w+) \{$(.*?)^\}", re.M | re.S)
FIELD = re.compile(r"((?:^ *//.*\n)*)^ *(?:(optional|repeated) (\S+)|map<string, (\S+)>)"
                   r" (\w+) = (\d+);", re.M)
GO_STRUCT = re.compile(r"^type (\w+) struct \{$(.*?)^\}", re.M | re.S)
GO_FIELD = re.compile(r'^\t(?:\w+ +)?([^\s/]+) +`.*?json:"([^"]*)".*?protobuf:"\w+,(\d+)', re.M)


@dataclasses.dataclass
class Field:
    name: str
    number: int
    shape: str  # ONE, LIST or MAP, as in schema_tables.py.
    type: str  # A scalar of protobuf, or the OpenAPI name of a message.
    markers: list[tuple[str, str]]  # Comments such as +listType=atomic.
    is_pointer: bool = False
    is_omitted: bool = True  # From JSON, if it is empty.
    is_embedded: bool = False

    def marked(self, name: str) -> list[str]:
        return [value for key, value in self.markers if key == name]


@dataclasses.dataclass
class Message:
    fields: list[Field]
    is_kind: bool


def openapi_name(package: str, name: str) -> str:
    if "." in name:
        return name.lstrip(".").replace("k8s.io.", "io.k8s.", 1)
    return f"{package}.{name}" if name[0].isupper() else name


def read_fields(package: str, message: str, struct: str) -> list[Field]:
    in_go = {int(number): (go_type, tag) for go_type, tag, number in GO_FIELD.findall(struct)}
    fields = []
    for comment, label, plain, mapped, name, number in FIELD.findall(message):
        shape = {"optional": "ONE", "repeated": "LIST", "": "MAP"}[label]
        field = Field(name, int(number), shape, openapi_name(package, plain or mapped),
                      re.findall(r"// \+(\w+)(?:=(.*))?$", comment, re.M))
        if field.number in in_go:
            go_type, tag = in_go[field.number]
            field.name = tag.partition(",")[0]
            field.is_embedded = not field.name
            field.is_pointer = go_type.startswith("*")
            field.is_omitted = ",omit" in tag
        fields.append(field)
    return fields


def read(checkout: pathlib.Path) -> dict[str, Message]:
    """All messages, by their OpenAPI names."""
    messages = {}
    for path in sorted(checkout.glob("*/*/generated.proto")):
        package = "io.k8s.api." + ".".join(path.parts[-3:-1])
        structs = {name: body for source in path.parent.glob("*types*.go")
                   for name, body in GO_STRUCT.findall(source.read_text(encoding="utf-8"))}
        for name, body in MESSAGE.findall(path.read_text(encoding="utf-8")):
            struct = structs.get(name, "")
            messages[f"{package}.{name}"] = Message(
                read_fields(package, body, struct),
                "metav1.TypeMeta" in struct and "metav1.ObjectMeta" in struct)
    return messages
