# SPDX-License-Identifier: Apache-2.0
"""Checks requests to the history API, and their responses, against the server's own OpenAPI.

The validator is python3-jsonschema. Unlike a client, it is told to refuse unknown fields.
"""

import datetime
import json
import re
import urllib.parse

import jsonschema

FORMATS = jsonschema.FormatChecker(())
FORMATS.checks("date-time", ValueError)(
    lambda value: not isinstance(value, str) or datetime.datetime.fromisoformat(value))


class Mismatch(SystemExit):
    """Fails the test."""


class Specification:
    """`seen` has the IDs of the operations that have succeeded."""

    def __init__(self, client):
        self.document, self.seen = client.get("/openapi/v3/record"), set()
        self.components = {"schemas": {
            name: {**schema, "additionalProperties": False}
            for name, schema in self.document["components"]["schemas"].items()}}

    def operations(self):
        return {(method.upper(), path): operation
                for path, methods in self.document["paths"].items()
                for method, operation in methods.items()}

    def find(self, method, path):
        for (known, template), operation in self.operations().items():
            pattern = re.sub(r"\{\w+\}", "[^/]+", template.replace("{tile}", ".+"))
            if known == method and re.fullmatch(pattern, path):
                return operation
        raise Mismatch("%s %s is not described" % (method, path))

    def check_body(self, what, description, media, body):
        if media not in description["content"]:
            raise Mismatch("%s has the type %s" % (what, media))
        if media != "application/json":
            return
        schema = {**description["content"][media]["schema"], "components": self.components}
        validator = jsonschema.Draft4Validator(schema, format_checker=FORMATS)
        for error in validator.iter_errors(json.loads(body)):
            raise Mismatch("%s, at %s: %.500s" % (what, list(error.absolute_path), error.message))

    def check(self, method, target, request, response, body):
        """A request is checked only if it succeeded."""
        url, what = urllib.parse.urlsplit(target), "%s %s" % (method, target)
        operation = self.find(method, url.path)
        self.check_body("the response to " + what,
                        operation["responses"]["200" if response.status == 200 else "default"],
                        response.headers.get_content_type(), body)
        if response.status != 200:
            return
        described = {one["name"] for one in operation["parameters"]}
        if unknown := set(urllib.parse.parse_qs(url.query)) - described:
            raise Mismatch("%s has parameters that are not described: %s" % (what, unknown))
        if request is not None:
            self.check_body("the body of " + what, operation["requestBody"], "application/json",
                            json.dumps(request))
        self.seen.add(operation["operationId"])

    def observe(self, client):
        """From now on, check everything that the https.Client exchanges below /record."""
        fetch = client.fetch

        def checked_fetch(method, path, request=None, *others, **options):
            code, body = fetch(method, path, request, *others, **options)
            if path.startswith("/record/"):
                self.check(method, path, request, client.response, body)
            return code, body

        client.fetch = checked_fetch


def observe(*clients):
    specification = Specification(clients[0])
    for client in clients:
        specification.observe(client)
    return specification
