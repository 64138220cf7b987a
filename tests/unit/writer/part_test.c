/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/part.h"

#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "unit/unit.h"

static struct arena arena;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static struct doc doc_of(const char *yaml)
{
    struct doc doc;

    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &arena, &doc, NULL), ERR_OK);
    return doc;
}

/* Assert the result of updating `old` to `wanted` through the subresource `part`. */
static void expect_merged(
    enum builtin kind, const char *part, const char *old, const char *wanted, const char *expected)
{
    struct doc before = doc_of(old), object = doc_of(wanted), merged = doc_of(expected);
    struct tree tree;

    tree_init(&tree, &arena);
    part_merge(&tree, builtin_kind(kind), part, &before, &object);
    assert_int_equal(tree.err, ERR_OK);
    if (!doc_is_equal(&object, &merged)) {
        struct buffer text;
        buffer_init(&text, 1 << 16);
        assert_int_equal(doc_json_encode(&object, DOC_JSON_COMPACT, &text), ERR_OK);
        print_error("%.*s\n", TEXT_OF(buffer_bytes(&text)));
        buffer_deinit(&text);
        fail_msg("%s of %s: not %s", part == NULL ? "all" : part, wanted, expected);
    }
}

TEST_WITH(each_subresource_changes_only_its_own_fields, setup, teardown)
{
    static const char old[] =
        "{metadata: {labels: {l: 1}, annotations: {a: 1}}, spec: {s: 1}, status: {t: 1}}";
    static const char wanted[] =
        "{metadata: {labels: {l: 2}, annotations: {a: 2}}, spec: {s: 2}, status: {t: 2}}";

    expect_merged(KIND_DEPLOYMENT, NULL, old, wanted,
        "{metadata: {labels: {l: 2}, annotations: {a: 2}}, spec: {s: 2}, status: {t: 1}}");
    expect_merged(KIND_DEPLOYMENT, "status", old, wanted,
        "{metadata: {labels: {l: 1}, annotations: {a: 2}}, spec: {s: 1}, status: {t: 2}}");
    expect_merged(KIND_NAMESPACE, "finalize", "{spec: {finalizers: [a], s: 1}, status: {t: 1}}",
        "{spec: {s: 2}, status: {t: 2}}", "{spec: {s: 1}, status: {t: 1}}");
    expect_merged(KIND_POD, "ephemeralcontainers", "{spec: {containers: [{name: c}]}}",
        "{spec: {ephemeralContainers: [{name: e}]}}",
        "{spec: {containers: [{name: c}], ephemeralContainers: [{name: e}]}}");
    expect_merged(KIND_POD, "resize",
        "{spec: {containers: [{name: c, image: i}, {name: d, resources: {r: 1}}]}}",
        "{spec: {containers: [{name: c, image: j, resources: {r: 2}}, {name: d}]}}",
        "{spec: {containers: [{name: c, image: i, resources: {r: 2}}, {name: d}]}}");
}

/* The kinds are those for which kube-apiserver 1.34 ignores the annotation. */
TEST_WITH(a_status_update_keeps_the_metadata_of_newer_kinds, setup, teardown)
{
    static const enum builtin kinds[] = {KIND_API_SERVICE, KIND_FLOW_SCHEMA,
        KIND_PRIORITY_LEVEL_CONFIGURATION, KIND_RESOURCE_CLAIM, KIND_SERVICE_CIDR,
        KIND_VALIDATING_ADMISSION_POLICY, KIND_VOLUME_ATTACHMENT};
    static const char old[] = "{metadata: {annotations: {a: 1}}, status: {t: 1}}";
    static const char wanted[] = "{metadata: {annotations: {a: 2}}, status: {t: 2}}";

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        expect_merged(
            kinds[i], "status", old, wanted, "{metadata: {annotations: {a: 1}}, status: {t: 2}}");
    }
    expect_merged(KIND_CUSTOM_RESOURCE_DEFINITION, "status", old, wanted, wanted);
}

static uint32_t issues_of(const char *part, const char *old, const char *object)
{
    struct doc before = doc_of(old), now = doc_of(object);
    struct issues issues;

    issues_init(&issues, &arena);
    part_check(part, &before, &now, &issues);
    assert_int_equal(issues.err, ERR_OK);
    return issues.count;
}

TEST_WITH(ephemeral_containers_cannot_be_removed, setup, teardown)
{
    static const char one[] = "{spec: {ephemeralContainers: [{name: e, image: i}]}}";

    assert_int_equal(issues_of("ephemeralcontainers", one, one), 0);
    assert_int_equal(issues_of("ephemeralcontainers", "{spec: {}}", one), 0);
    assert_int_equal(issues_of("ephemeralcontainers", one, "{spec: {}}"), 1);
    assert_int_equal(issues_of("ephemeralcontainers", one,
                         "{spec: {ephemeralContainers: [{name: e, image: j}]}}"),
        1);
    assert_int_equal(issues_of(NULL, one, "{spec: {}}"), 0);
}

TEST_WITH(a_resize_keeps_the_qos_class_and_needs_node_support, setup, teardown)
{
    static const char small[] =
        "{spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}, status: "
        "{containerStatuses: [{state: {running: {}}, resources: {}}]}}";
    static const char stuck[] =
        "{spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}, status: "
        "{containerStatuses: [{state: {running: {}}}]}}";

    assert_int_equal(issues_of("resize", small,
                         "{spec: {containers: [{name: c, resources: {requests: {cpu: '2'}}}]}}"),
        0);
    assert_int_equal(issues_of("resize", small, "{spec: {containers: [{name: c}]}}"), 2);
    assert_int_equal(issues_of("resize", stuck, stuck), 1);
}
