# SPDX-License-Identifier: Apache-2.0
"""A wrong field or type in a typed look-up is a compile error.

    schema_fields_test.py COMPILER FLAG...
"""

import subprocess
import sys

# Each look-up that must not compile, beside a similar one that must.
PAIRS = [("GET(doc, Pod.spec.nodename)", "GET(doc, Pod.spec.nodeName)"),
         ("GET(doc, Node.spec.containers)", "GET(doc, Pod.spec.containers)"),
         ("GET(doc, Pod.spec.containers.name)", "GET(doc, Container.name)"),
         ("GET_INT(doc, Pod.spec.nodeName)", "GET_INT(doc, ServicePort.targetPort)"),
         ("GET_TEXT(doc, ServicePort.port)", "GET_TEXT(doc, ServicePort.targetPort)"),
         ("GET_BOOL(doc, Condition.status)", "GET_BOOL(doc, Workload.spec.paused)"),
         ("GET_LIST(doc, Object.metadata.labels)", "GET_COUNT(doc, Object.metadata.labels)"),
         ("GET_INT(doc, Change.who.revison)", "GET_INT(doc, WhyStep.who.revision)"),
         ("GET_BOOL(doc, Plan.verdict)", "GET_TEXT(doc, ApplyResult.verdict)")]


def compiles(lookup):
    source = ('#include "schema/history/history_field.h"\n'
              "void f(struct doc *doc) { (void)%s; }\n" % lookup)
    return subprocess.run([*sys.argv[1:], "-fsyntax-only", "-xc", "-"], input=source, text=True,
                          capture_output=True, check=False).returncode == 0


for wrong, right in PAIRS:
    assert compiles(right), right
    assert not compiles(wrong), wrong
