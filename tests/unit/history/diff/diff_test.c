/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/diff.h"
#include "schema/builtin.h"
#include "support/diff_rig.h"
#include "unit/unit.h"

static int set_up(void **cmocka_state)
{
    *cmocka_state = diff_rig_create();
    return 0;
}

static int tear_down(void **cmocka_state)
{
    diff_rig_destroy(*cmocka_state);
    return 0;
}

/* Assert the diff's text in DIFF_LIST format. */
static void assert_shown(struct diff_rig *rig, enum builtin kind, unsigned flags,
    const char *before, const char *after, const char *expected)
{
    struct doc old = before == NULL ? doc_null() : diff_rig_parse(rig, before);
    struct doc new = after == NULL ? doc_null() : diff_rig_parse(rig, after);
    struct diff diff = {0};

    diff_find(&rig->tree, builtin_kind(kind), before == NULL ? NULL : &old,
        after == NULL ? NULL : &new, flags, &diff);
    diff_rig_assert_text(rig, &diff, DIFF_LIST, expected);
}

TEST_WITH(fields_have_readable_paths, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;

    assert_shown(rig, KIND_CONFIG_MAP, 0, "{\"data\":{\"colour\":\"blue\",\"old\":\"x\"}}",
        "{\"data\":{\"colour\":\"red\",\"extra\":\"1\"}}",
        "data.colour: blue → red; data.extra: + \"1\"; data.old: -");
    assert_shown(rig, KIND_CONFIG_MAP, 0,
        "{\"metadata\":{\"labels\":{\"app.kubernetes.io/"
        "name\":\"a\"}},\"data\":{\"a.conf\":\"1\"}}",
        "{\"metadata\":{\"labels\":{\"app.kubernetes.io/"
        "name\":\"b\"}},\"data\":{\"a.conf\":\"x\"}}",
        "metadata.labels[app.kubernetes.io/name]: a → b; data[a.conf]: \"1\" → x");
}

TEST_WITH(elements_are_matched_by_key_at_any_position, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;

    assert_shown(rig, KIND_POD, 0,
        "{\"spec\":{\"containers\":[{\"name\":\"a\",\"image\":\"x:1\"},"
        "{\"name\":\"b\",\"image\":\"y:1\"}]}}",
        "{\"spec\":{\"containers\":[{\"name\":\"new\",\"image\":\"z\"},"
        "{\"name\":\"a\",\"image\":\"x:1\"},{\"name\":\"b\",\"image\":\"y:2\"}]}}",
        "spec.containers[new]: + {\"name\":\"new\",\"image\":\"z\"}; "
        "spec.containers[b].image: y:1 → y:2");
}

TEST_WITH(several_keys_and_defaults_of_keys_count, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;

    assert_shown(rig, KIND_SERVICE, 0,
        "{\"spec\":{\"ports\":[{\"port\":53,\"protocol\":\"UDP\",\"name\":\"u\"},"
        "{\"port\":53,\"name\":\"t\"}]}}",
        "{\"spec\":{\"ports\":[{\"port\":53,\"protocol\":\"UDP\",\"name\":\"u\"},"
        "{\"port\":53,\"protocol\":\"TCP\",\"name\":\"t2\"}]}}",
        "spec.ports[53,TCP].protocol: + TCP; spec.ports[53,TCP].name: t → t2");
}

TEST_WITH(elements_with_the_same_key_are_counted, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;

    assert_shown(rig, KIND_POD, 0,
        "{\"spec\":{\"containers\":[{\"name\":\"a\",\"image\":\"1\"},"
        "{\"name\":\"a\",\"image\":\"x\"}]}}",
        "{\"spec\":{\"containers\":[{\"name\":\"a\",\"image\":\"1\"},"
        "{\"name\":\"a\",\"image\":\"z\"}]}}",
        "spec.containers[a#2].image: x → z");
}

TEST_WITH(another_order_is_a_difference, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;

    assert_shown(rig, KIND_POD, 0,
        "{\"spec\":{\"containers\":[{\"name\":\"a\"},{\"name\":\"b\"}]}}",
        "{\"spec\":{\"containers\":[{\"name\":\"b\"},{\"name\":\"a\"}]}}",
        "spec.containers: order [\"a\",\"b\"] → [\"b\",\"a\"]");
}

TEST_WITH(lists_without_keys_are_one_value, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;

    assert_shown(rig, KIND_POD, 0,
        "{\"spec\":{\"containers\":[{\"name\":\"a\",\"args\":[\"x\"]}]}}",
        "{\"spec\":{\"containers\":[{\"name\":\"a\",\"args\":[\"x\",\"y\"]}]}}",
        "spec.containers[a].args: [\"x\"] → [\"x\",\"y\"]");
}

TEST_WITH(added_and_removed_values_can_be_split_into_leaves, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    const char *pod = "{\"spec\":{\"volumes\":[{\"name\":\"v\",\"emptyDir\":{}}],"
                      "\"containers\":[{\"name\":\"a\",\"image\":\"x\"}]}}";

    assert_shown(rig, KIND_POD, DIFF_LEAVES, NULL, pod,
        "spec.volumes[v].name: + v; spec.volumes[v].emptyDir: + {}; "
        "spec.containers[a].name: + a; spec.containers[a].image: + x");
    assert_shown(rig, KIND_POD, DIFF_LEAVES, pod, "{\"spec\":{}}",
        "spec: + {}; spec.volumes[v].name: -; spec.volumes[v].emptyDir: -; "
        "spec.containers[a].name: -; spec.containers[a].image: -");
}

TEST_WITH(secret_values_are_shown_as_sizes, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    const char *before = "{\"metadata\":{\"annotations\":{"
                         "\"kubectl.kubernetes.io/last-applied-configuration\":\"hunter2\"}},"
                         "\"data\":{\"password\":\"aHVudGVyMg==\"},\"type\":\"Opaque\"}";
    const char *after = "{\"metadata\":{\"annotations\":{}},"
                        "\"data\":{\"password\":\"aHVudGVyMw==\",\"a\":\"YQ==\"},\"type\":\"x\"}";

    assert_shown(rig, KIND_SECRET, DIFF_BOOKKEEPING, before, after,
        "metadata.annotations[kubectl.kubernetes.io/last-applied-configuration]: -; "
        "data.password: 7 bytes → 7 bytes; data.a: + 1 byte; type: Opaque → x");
    assert_shown(rig, KIND_SECRET, DIFF_SECRETS, before, after,
        "data.password: aHVudGVyMg== → aHVudGVyMw==; data.a: + YQ==; type: Opaque → x");
}

TEST_WITH(a_whole_secret_hides_its_data_too, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;

    assert_shown(rig, KIND_SECRET, DIFF_BOOKKEEPING, NULL,
        "{\"metadata\":{\"annotations\":{"
        "\"kubectl.kubernetes.io/last-applied-configuration\":\"hunter2\"}},"
        "\"data\":{\"password\":\"aHVudGVyMg==\"}}",
        "metadata.annotations[kubectl.kubernetes.io/last-applied-configuration]: + 7 bytes; "
        "data.password: + 7 bytes");
}

TEST_WITH(all_but_public_annotations_of_a_secret_are_hidden, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    const char *before = "{\"metadata\":{\"annotations\":{\"a\":\"hunter\",\"helm.sh/b\":\"x\"}}}";
    const char *after = "{\"metadata\":{\"annotations\":{\"a\":\"x\",\"helm.sh/b\":\"z\"}}}";
    const char *shown =
        "metadata.annotations.a: hunter → x; metadata.annotations[helm.sh/b]: x → z";

    assert_shown(rig, KIND_SECRET, 0, before, after,
        "metadata.annotations.a: 6 bytes → 1 byte; metadata.annotations[helm.sh/b]: x → z");
    assert_shown(rig, KIND_SECRET, DIFF_SECRETS, before, after, shown);
    assert_shown(rig, KIND_CONFIG_MAP, 0, before, after, shown);
}

TEST_WITH(bookkeeping_fields_are_omitted_by_default, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    const char *before =
        "{\"metadata\":{\"resourceVersion\":\"1\",\"generation\":1,\"annotations\":{"
        "\"kubectl.kubernetes.io/last-applied-configuration\":\"a\"}}}";
    const char *after =
        "{\"metadata\":{\"resourceVersion\":\"2\",\"generation\":2,\"annotations\":{"
        "\"kubectl.kubernetes.io/last-applied-configuration\":\"b\"}}}";

    assert_shown(rig, KIND_CONFIG_MAP, 0, before, after, "");
    assert_shown(rig, KIND_CONFIG_MAP, DIFF_BOOKKEEPING, before, after,
        "metadata.resourceVersion: \"1\" → \"2\"; metadata.generation: 1 → 2; "
        "metadata.annotations[kubectl.kubernetes.io/last-applied-configuration]: a → b");
}

TEST_WITH(the_template_generation_is_bookkeeping, set_up, tear_down)
{
    assert_shown(*cmocka_state, KIND_DAEMON_SET, 0, "{\"metadata\":{\"name\":\"a\"}}",
        "{\"metadata\":{\"annotations\":{\"deprecated.daemonset.template.generation\":\"1\"}}}",
        "");
}

TEST_WITH(a_kind_without_a_schema_is_compared_by_its_members, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct doc before = diff_rig_parse(rig, "{\"spec\":{\"a\":{\"b\":1,\"[c\":2}}}");
    struct doc after = diff_rig_parse(rig, "{\"spec\":{\"a\":{\"b\":2,\"[c\":3}}}");
    struct diff diff = {0};

    diff_find(&rig->tree, NULL, &before, &after, 0, &diff);
    diff_rig_assert_text(rig, &diff, DIFF_LIST, "spec.a.b: 1 → 2; spec.a[\"[c\"]: 2 → 3");
}
