#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Print the structures of the schema tables and their fields as JSON.

    schema_structures.py [TABLE ...]
"""

import importlib
import json
import pathlib
import sys

sys.dont_write_bytecode = True
schema_tables = importlib.import_module("schema_tables")  # It has no type annotations.


def main() -> None:
    tables = schema_tables.Tables()
    for path in sys.argv[1:]:
        tables.read(pathlib.Path(path))
    if sys.argv[1:]:
        tables.finish()
    print(json.dumps({
        name: [{"name": field.name, "shape": field.shape, "type": field.type,
                "target": field.target.full if field.type == "OBJECT" else None}
               for field in struct.fields] for name, struct in tables.structs.items()}))


if __name__ == "__main__":
    main()
