/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "schema/patch_strategic.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "schema/tree.h"
#include "support/wire_vector.h"

static enum err patch(const char *structure, const char *target, const char *change,
    const char *expected, const char *message)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc before, patch_doc, wanted, made;
    struct error error = {0};
    enum err err;

    arena_init(&arena, 1 << 20);
    before = wire_vector_json(target, &arena);
    patch_doc = wire_vector_json(change, &arena);
    err =
        patch_strategic(schema_struct_find(structure), &before, &patch_doc, &arena, &made, &error);
    if (expected != NULL) {
        if (err != ERR_OK) {
            fail_msg("%s: %s", change, error.text);
        }
        wanted = wire_vector_json(expected, &arena);
        wire_vector_assert_equal(&made, &wanted);
        wanted = wire_vector_json(target, &arena);
        wire_vector_assert_equal(&before, &wanted);
    } else if (message != NULL) {
        assert_string_equal(error.text, message);
    }
    return err;
}

static void assert_pod_spec(const char *target, const char *change, const char *expected)
{
    assert_int_equal(patch("io.k8s.api.core.v1.PodSpec", target, change, expected, NULL), ERR_OK);
}

static void lists_are_merged_by_their_keys(void **cmocka_state)
{
    (void)cmocka_state;
    assert_pod_spec("{\"containers\":[{\"name\":\"a\",\"image\":\"1\"},{\"name\":\"b\"}]}",
        "{\"containers\":[{\"name\":\"b\",\"image\":\"2\"},{\"name\":\"c\",\"image\":null}]}",
        "{\"containers\":[{\"name\":\"a\",\"image\":\"1\"},{\"name\":\"b\",\"image\":\"2\"},"
        "{\"name\":\"c\"}]}");
    assert_pod_spec("{\"tolerations\":[{\"key\":\"a\"}]}", "{\"tolerations\":[{\"key\":\"b\"}]}",
        "{\"tolerations\":[{\"key\":\"b\"}]}");
    assert_pod_spec("{}",
        "{\"containers\":[{\"name\":\"a\",\"env\":[{\"name\":\"x\",\"$patch\":"
        "\"delete\"}]}]}",
        "{\"containers\":[{\"name\":\"a\",\"env\":[]}]}");
}

static void directives_delete_and_replace(void **cmocka_state)
{
    (void)cmocka_state;
    assert_pod_spec("{\"containers\":[{\"name\":\"a\"},{\"name\":\"b\"}]}",
        "{\"containers\":[{\"name\":\"a\",\"$patch\":\"delete\"}]}",
        "{\"containers\":[{\"name\":\"b\"}]}");
    assert_pod_spec("{\"containers\":[{\"name\":\"a\"},{\"name\":\"b\"}]}",
        "{\"containers\":[{\"$patch\":\"replace\"},{\"name\":\"c\"}]}",
        "{\"containers\":[{\"name\":\"c\"}]}");
    assert_pod_spec("{\"securityContext\":{\"runAsUser\":1,\"fsGroup\":2}}",
        "{\"securityContext\":{\"$patch\":\"replace\",\"runAsUser\":3}}",
        "{\"securityContext\":{\"runAsUser\":3}}");
    assert_pod_spec("{\"securityContext\":{\"runAsUser\":1}}",
        "{\"securityContext\":{\"$patch\":\"delete\"}}", "{\"securityContext\":{}}");
    assert_pod_spec("{\"nodeSelector\":{\"a\":\"1\",\"b\":\"2\"}}",
        "{\"nodeSelector\":{\"a\":null,\"c\":\"3\"}}",
        "{\"nodeSelector\":{\"b\":\"2\",\"c\":\"3\"}}");
    assert_pod_spec("{\"nodeSelector\":{\"a\":\"1\"}}",
        "{\"nodeSelector\":{\"$patch\":\"replace\",\"c\":\"3\"}}",
        "{\"nodeSelector\":{\"c\":\"3\"}}");
}

static void a_map_is_emptied_as_a_whole(void **cmocka_state)
{
    static const char structure[] = "io.k8s.api.core.v1.ConfigMap";
    static const char target[] = "{\"data\":{\"a\":\"1\",\"b\":\"2\"}}";
    (void)cmocka_state;

    assert_int_equal(
        patch(structure, target, "{\"data\":{\"$patch\":\"delete\"}}", "{\"data\":{}}", NULL),
        ERR_OK);
    assert_int_equal(
        patch(structure, "{}", "{\"data\":{\"$patch\":\"delete\"}}", "{}", NULL), ERR_OK);
    assert_int_equal(patch(structure, target, "{\"data\":{\"$patch\":\"merge\",\"a\":null}}",
                         "{\"data\":{\"b\":\"2\"}}", NULL),
        ERR_OK);
    assert_int_equal(patch(structure, target, "{\"data\":{\"$patch\":\"empty\"}}", NULL,
                         "unknown patch type found in $patch"),
        ERR_INVALID);
}

static void only_retained_keys_stay(void **cmocka_state)
{
    (void)cmocka_state;
    assert_pod_spec("{\"volumes\":[{\"name\":\"v\",\"emptyDir\":{}}]}",
        "{\"volumes\":[{\"name\":\"v\",\"$retainKeys\":[\"name\",\"hostPath\"],\"hostPath\":{"
        "\"path\":\"/x\"}}]}",
        "{\"volumes\":[{\"name\":\"v\",\"hostPath\":{\"path\":\"/x\"}}]}");
    assert_int_equal(patch("io.k8s.api.apps.v1.DeploymentSpec", "{\"strategy\":{}}",
                         "{\"strategy\":{\"$retainKeys\":[\"type\"],\"rollingUpdate\":{}}}", NULL,
                         "the keys of the patch must be a subset of $retainKeys"),
        ERR_INVALID);
}

static void elements_come_in_the_order_that_was_set(void **cmocka_state)
{
    (void)cmocka_state;
    assert_pod_spec("{\"containers\":[{\"name\":\"a\"},{\"name\":\"b\"},{\"name\":\"c\"}]}",
        "{\"$setElementOrder/containers\":[{\"name\":\"c\"},{\"name\":\"a\"}]}",
        "{\"containers\":[{\"name\":\"b\"},{\"name\":\"c\"},{\"name\":\"a\"}]}");
    assert_pod_spec("{\"containers\":[{\"name\":\"a\"},{\"name\":\"b\"}]}",
        "{\"$setElementOrder/containers\":[{\"name\":\"n\"},{\"name\":\"b\"}],\"containers\":[{"
        "\"name\":\"n\"}]}",
        "{\"containers\":[{\"name\":\"n\"},{\"name\":\"a\"},{\"name\":\"b\"}]}");
    assert_int_equal(patch("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta",
                         "{\"finalizers\":[\"a\",\"b\",\"c\"]}",
                         "{\"$deleteFromPrimitiveList/finalizers\":[\"a\"],"
                         "\"$setElementOrder/finalizers\":[\"c\",\"d\",\"b\"],\"finalizers\":["
                         "\"d\",\"b\"]}",
                         "{\"finalizers\":[\"c\",\"d\",\"b\"]}", NULL),
        ERR_OK);
}

/* What somebody else has added stands where it was; what is new comes behind it where as much goes,
 * else before it. */
static void a_new_element_takes_the_place_of_one_that_goes(void **cmocka_state)
{
#define ORDERED(names, changes)                                                                    \
    "{\"$setElementOrder/containers\":[" names "],\"containers\":[" changes "]}"
#define NAME(name) "{\"name\":\"" name "\"}"
#define GONE(name) "{\"name\":\"" name "\",\"$patch\":\"delete\"}"
#define LIST(names) "{\"containers\":[" names "]}"
    (void)cmocka_state;
    assert_pod_spec(LIST(NAME("a") "," NAME("x")), ORDERED(NAME("b"), NAME("b") "," GONE("a")),
        LIST(NAME("x") "," NAME("b")));
    assert_pod_spec(LIST(NAME("x") "," NAME("a") "," NAME("y")),
        ORDERED(NAME("b") "," NAME("c"), NAME("b") "," NAME("c") "," GONE("a")),
        LIST(NAME("x") "," NAME("y") "," NAME("b") "," NAME("c")));
    assert_pod_spec(LIST(NAME("a") "," NAME("x")), ORDERED(NAME("a") "," NAME("b"), NAME("b")),
        LIST(NAME("a") "," NAME("b") "," NAME("x")));
}

static void what_does_not_fit_is_refused(void **cmocka_state)
{
    static const char *const changes[] = {"{\"$patch\":\"nope\"}",
        "{\"containers\":[{\"image\":\"x\"}]}", "{\"containers\":[1]}",
        "{\"$setElementOrder/containers\":{}}", "{\"$deleteFromPrimitiveList/containers\":1}",
        "{\"$retainKeys\":1}", "[]"};
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        assert_int_equal(patch("io.k8s.api.core.v1.PodSpec", "{\"containers\":[{\"name\":\"a\"}]}",
                             changes[i], NULL, NULL),
            ERR_INVALID);
    }
}

static void unknown_fields_are_kept_for_decoding_to_name(void **cmocka_state)
{
    (void)cmocka_state;
    assert_pod_spec("{\"x\":{\"a\":1}}", "{\"x\":{\"b\":2},\"y\":null,\"z\":[1]}",
        "{\"x\":{\"a\":1,\"b\":2},\"z\":[1]}");
}

/* Each patch was recorded after the one before it. */
static void recorded_patches_give_the_recorded_objects(void **cmocka_state)
{
    static const char *const names[] = {"035-dep-get-json", "077-dep-patch-smp",
        "078-dep-patch-smp-delete", "079-dep-patch-smp-retain", "080-dep-patch-smp-replace"};
    AUTO(arena_deinit) struct arena arena = {0};
    const struct schema_struct *structure = schema_struct_find("io.k8s.api.apps.v1.Deployment");
    struct wire_vector before, vector;
    (void)cmocka_state;

    arena_init(&arena, 1 << 23);
    wire_vector_load(&before, names[0], &arena);
    for (size_t i = 1; i < sizeof names / sizeof names[0]; i++) {
        struct error error = {0};
        struct doc made, object;

        wire_vector_load(&vector, names[i], &arena);
        if (patch_strategic(structure, before.response, vector.request, &arena, &made, &error) !=
            ERR_OK) {
            fail_msg("%s: %s", names[i], error.text);
        }
        assert_int_equal(schema_decode(structure, &made, &arena, &object, NULL, NULL), ERR_OK);
        assert_int_equal(schema_default(structure, &object, &arena), ERR_OK);
        wire_vector_assert_equal(tree_at(&object, "spec"), tree_at(vector.response, "spec"));
        before = vector;
    }
}

/* What `patch` makes of the containers {a,1}, {b,2}, {a,3}. */
static void assert_containers(const char *patch, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc target, change, made, wanted;

    arena_init(&arena, 1 << 20);
    target = wire_vector_json("{\"containers\":[{\"name\":\"a\",\"image\":\"1\"},"
                              "{\"name\":\"b\",\"image\":\"2\"},{\"name\":\"a\",\"image\":\"3\"}]}",
        &arena);
    change = wire_vector_json(patch, &arena);
    wanted = wire_vector_json(expected, &arena);
    assert_int_equal(patch_strategic(schema_struct_find("io.k8s.api.core.v1.PodSpec"), &target,
                         &change, &arena, &made, NULL),
        ERR_OK);
    wire_vector_assert_equal(tree_at(&made, "containers"), &wanted);
}

static void elements_of_one_key_are_deleted_together_and_may_come_back(void **cmocka_state)
{
    (void)cmocka_state;
    assert_containers("{\"containers\":[{\"name\":\"a\",\"$patch\":\"delete\"}]}",
        "[{\"name\":\"b\",\"image\":\"2\"}]");
    assert_containers("{\"containers\":[{\"name\":\"a\",\"$patch\":\"delete\"},{\"name\":\"a\","
                      "\"image\":\"4\"},{\"name\":\"c\"},{\"name\":\"c\",\"image\":\"5\"}]}",
        "[{\"name\":\"a\",\"image\":\"4\"},{\"name\":\"c\",\"image\":\"5\"},"
        "{\"name\":\"b\",\"image\":\"2\"}]");
}

/* As kube-apiserver 1.34 answers. */
static void directives_also_count_where_the_target_is_absent(void **cmocka_state)
{
    static const char *const refused[] = {"{\"containers\":[{\"name\":\"b\",\"$patch\":\"bad\"}]}",
        "{\"$setElementOrder/containers\":[1,null]}"};

    (void)cmocka_state;
    assert_pod_spec("{}", "{\"affinity\":{\"$patch\":\"delete\"}}", "{}");
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_int_equal(patch("io.k8s.api.core.v1.PodSpec", "{\"containers\":[{\"name\":\"a\"}]}",
                             refused[i], NULL, NULL),
            ERR_INVALID);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_are_merged_by_their_keys),
        cmocka_unit_test(directives_delete_and_replace),
        cmocka_unit_test(a_map_is_emptied_as_a_whole),
        cmocka_unit_test(only_retained_keys_stay),
        cmocka_unit_test(elements_come_in_the_order_that_was_set),
        cmocka_unit_test(a_new_element_takes_the_place_of_one_that_goes),
        cmocka_unit_test(directives_also_count_where_the_target_is_absent),
        cmocka_unit_test(what_does_not_fit_is_refused),
        cmocka_unit_test(unknown_fields_are_kept_for_decoding_to_name),
        cmocka_unit_test(recorded_patches_give_the_recorded_objects),
        cmocka_unit_test(elements_of_one_key_are_deleted_together_and_may_come_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
