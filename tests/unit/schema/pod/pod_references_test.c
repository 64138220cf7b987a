/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/pod_references.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/field/field.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

enum { TEXT_SIZE = 512 };

/* Appends "USE RESOURCE NAME:VARIABLE:KEY:ITEMS:SUBPATH;", with a "?" if it is optional. */
static void describe(void *data, const struct pod_reference *reference)
{
    static const char *const uses[] = {"variable", "envFrom", "volume", "projection", "other"};
    char *text = data;
    const size_t size = strlen(text);

    assert_int_equal(reference->is_secret,
        reference->use != POD_USE_OTHER && strcmp(reference->resource, "secrets") == 0);
    (void)snprintf(text + size, TEXT_SIZE - size, "%s %s %.*s:%.*s:%.*s:%u:%.*s%s;",
        uses[reference->use], reference->resource, TEXT_OF(reference->name),
        TEXT_OF(reference->variable), TEXT_OF(reference->key), tree_count(reference->items),
        TEXT_OF(GET_TEXT(reference->mount, VolumeMount.subPath)),
        reference->is_optional ? "?" : "");
}

TEST(variables_come_before_whole_sources)
{
    char text[TEXT_SIZE] = "";

    pod_references_of_env(
        yaml_doc(
            "{envFrom: [{secretRef: {name: a, optional: true}}, {configMapRef: {name: b}}], "
            "env: [{name: X, value: x}, {name: W, valueFrom: {secretKeyRef: {name: c, key: k}}}, "
            "{name: Z, valueFrom: {configMapKeyRef: {name: d, key: l}}}]}"),
        describe, text);
    assert_string_equal(text, "variable secrets c:W:k:0:;variable configmaps d:Z:l:0:;"
                              "envFrom secrets a:::0:?;envFrom configmaps b:::0:;");
}

TEST(volumes_are_visited_once_or_for_each_mount)
{
    const struct doc *spec =
        yaml_doc("{volumes: [{name: u, secret: {secretName: a, items: [{key: k, path: p}]}}, "
                 "{name: v, projected: {sources: [{configMap: {name: b}}, {secret: {name: c}}]}}, "
                 "{name: w, rbd: {secretRef: {name: d}}}, {name: x, emptyDir: {}}]}");
    char all[TEXT_SIZE] = "", mounted[TEXT_SIZE] = "";

    pod_references_of_volumes(spec, describe, all);
    assert_string_equal(all, "volume secrets a:::1:;projection configmaps b:::0:;"
                             "projection secrets c:::0:;other secrets :::0:;");
    pod_references_of_mounts(spec,
        yaml_doc("{volumeMounts: [{name: u, subPath: p}, {name: missing}, {name: u}]}"), describe,
        mounted);
    assert_string_equal(mounted, "volume secrets a:::1:p;volume secrets a:::1:;");
}
