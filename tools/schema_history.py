#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generate the OpenAPI document of the history API from its tables, src/schema/history/*.def.

    schema_history.py OUTPUT VERSION TABLE...   write it as a C constant

TABLE are the tables of kinds, to whose structures those of the history API may refer.
"""

import importlib
import json
import pathlib
import sys
from typing import Any, Dict, List

sys.dont_write_bytecode = True  # The build must not write into the source tree.
schema_tables = importlib.import_module("schema_tables")  # It has no type annotations.

DIRECTORY = pathlib.Path(__file__).resolve().parents[1] / "src/schema/history"
Json = Dict[str, Any]
SCALARS: Dict[str, Json] = {
    "STRING": {"type": "string"},
    "BOOL": {"type": "boolean"},
    "INT32": {"type": "integer", "format": "int32"},
    "INT64": {"type": "integer", "format": "int64"},
    "TIME": {"type": "string", "format": "date-time"},
    "BYTES": {"type": "string", "format": "byte"},
    "INT_OR_STRING": {"oneOf": [{"type": "integer", "format": "int64"}, {"type": "string"}]},
    "STRINGS": {"type": "array", "items": {"type": "string"}},
    "ANY": {},
}


def expanded_fields(struct: Any, structs: Dict[str, Any]) -> List[Any]:
    """The fields, with those of the named structure in the place of each `include`."""
    fields = []
    for field in struct.fields:
        if field.name != "include":
            fields.append(field)
        elif field.target in structs:
            fields += expanded_fields(structs[field.target], structs)
        else:
            sys.exit("%s: there is no structure %s" % (field.where, field.target))
    return fields


def read_tables() -> Any:
    """The tables of the history API. The target of a field is the name of a structure."""
    tables = schema_tables.Tables()
    try:
        for path in sorted(DIRECTORY.glob("*.def")):
            tables.read(path)
    except schema_tables.Bad as bad:
        sys.exit("%s: %s" % (tables.where, bad))
    structs = {struct.name: struct for struct in tables.structs.values()}
    for struct in [*structs.values(), *(route for route, _ in tables.routes)]:
        struct.fields = expanded_fields(struct, structs)
        if len({field.name for field in struct.fields}) != len(struct.fields):
            sys.exit("%s: %s has two fields of one name" % (struct.where, struct.name))
        for part in [struct, *struct.fields]:
            if not part.doc:
                sys.exit("%s: %s has no description" % (part.where, part.name))
    return tables


class Document:
    """Builds operations, and collects the schemas to which they refer."""

    def __init__(self, structs: Dict[str, Any]) -> None:
        self.structs = structs
        self.schemas: Dict[str, Json] = {}

    def reference(self, target: Any) -> Json:
        """`target` is a structure, or its name."""
        struct = self.structs[target] if isinstance(target, str) else target
        if struct.name not in self.schemas:
            schema = self.schemas[struct.name] = {"type": "object", "description": struct.doc}
            required = [field.name for field in struct.fields if "REQUIRED" in field.flags]
            if required:
                schema["required"] = required
            schema["properties"] = {field.name: self.property(field) for field in struct.fields}
        return {"$ref": "#/components/schemas/" + struct.name}

    def value(self, field: Any) -> Json:
        schema = self.reference(field.target) if field.target else dict(SCALARS[field.type])
        if field.values:
            schema["enum"] = field.values
        if field.shape == "LIST":
            return {"type": "array", "items": schema}
        if field.shape == "MAP":
            return {"type": "object", "additionalProperties": schema}
        return schema

    def property(self, field: Any) -> Json:
        schema = self.value(field)
        # OpenAPI 3.0 ignores the siblings of a reference.
        return {"description": field.doc, **({"allOf": [schema]} if "$ref" in schema else schema)}

    def parameter(self, path: str, field: Any) -> Json:
        is_in_path = "{%s}" % field.name in path
        return {"name": field.name, "in": "path" if is_in_path else "query",
                "description": field.doc, "required": is_in_path or "REQUIRED" in field.flags,
                "schema": self.value(field)}

    def content(self, name: str) -> Json:
        """`name` is that of a structure, or a media type."""
        if name == "text/plain":
            return {name: {"schema": {"type": "string"}}}
        if name == "application/octet-stream":
            return {name: {"schema": {"type": "string", "format": "binary"}}}
        return {"application/json": {"schema": self.reference(name)}}

    def operation(self, route: Any, options: Dict[str, str]) -> Json:
        operation = {
            "operationId": options["id"], "description": route.doc,
            "parameters": [self.parameter(route.name, field) for field in route.fields],
            "responses": {
                "200": {"description": "OK", "content": self.content(options["response"])},
                "default": {"description": "An error", "content": self.content("Status")}}}
        if "request" in options:
            operation["requestBody"] = {"required": True,
                                        "content": self.content(options["request"])}
        return operation


def build(version: str, paths: List[str]) -> Json:
    kinds, history = schema_tables.Tables(), read_tables()
    for path in paths:
        kinds.read(path)
    kinds.finish()
    document = Document({struct.name: struct for tables in (kinds, history)
                         for struct in tables.structs.values()})
    routes: Dict[str, Json] = {}
    for route, options in history.routes:
        routes.setdefault(route.name, {})[options["method"]] = document.operation(route, options)
    return {
        "openapi": "3.0.3",
        "info": {"title": "reckon history API", "version": version},
        "paths": routes,
        "security": [{"BearerToken": []}],
        "components": {"schemas": dict(sorted(document.schemas.items())),
                       "securitySchemes": {"BearerToken": {"type": "http", "scheme": "bearer"}}}}


def main() -> None:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    data = json.dumps(build(sys.argv[2], sys.argv[3:]), separators=(",", ":")).encode()
    pathlib.Path(sys.argv[1]).write_text("\n".join([
        "/* Generated by tools/schema_history.py. Do not edit. */",
        '#include "schema/history/history_openapi.h"',
        "static const uint8_t text[] = {",
        *("    %s," % ",".join(map(str, data[at:at + 32])) for at in range(0, len(data), 32)),
        "};",
        "const struct bytes history_openapi = {text, sizeof text};\n"]))


if __name__ == "__main__":
    main()
