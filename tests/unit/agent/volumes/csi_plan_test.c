/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_plan.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/tree.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define POD                                                                                        \
    "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},"                            \
    "\"spec\":{\"nodeName\":\"node1\",\"serviceAccountName\":\"acc\"}}"

static struct arena arena;
static struct error error;
static struct doc pod;
static struct csi_plan *plan;
static struct volumes_ask ask;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    pod = wire_vector_json(POD, &arena);
    error = (struct error){0};
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static struct doc *parse(const char *json)
{
    struct doc *doc = arena_alloc(&arena, sizeof *doc);

    *doc = wire_vector_json(json, &arena);
    return doc;
}

static void begin(const char *volume)
{
    assert_int_equal(csi_plan_make(parse(volume), &arena, &plan), ERR_OK);
    assert_true(csi_plan_ask(plan, &pod, &arena, &ask));
    assert_int_equal(ask.kind, VOLUMES_DRIVER);
}

/* Pass an object and check the next one requested. `name` is "" if the plan is complete. */
static void answer(const char *json, enum volumes_kind kind, const char *name)
{
    assert_int_equal(
        csi_plan_take(plan, json == NULL ? NULL : parse(json), &arena, &error), ERR_OK);
    assert_int_equal(csi_plan_ask(plan, &pod, &arena, &ask), name[0] != '\0');
    if (name[0] != '\0') {
        assert_int_equal(ask.kind, kind);
        assert_string_equal(ask.name, name);
    }
}

TEST_WITH(a_driver_gets_all_that_it_asks_for, set_up, tear_down)
{
    struct doc attributes, secrets, expected;

    begin("{\"spec\":{\"accessModes\":[\"ReadWriteOnce\"],\"csi\":{\"driver\":\"driver1\","
          "\"volumeHandle\":\"vol1\",\"fsType\":\"ext4\",\"volumeAttributes\":{\"a\":\"b\"},"
          "\"nodeStageSecretRef\":{\"name\":\"s\",\"namespace\":\"x\"},"
          "\"nodePublishSecretRef\":{\"name\":\"t\",\"namespace\":\"y\"}}}}");
    assert_string_equal(ask.name, "driver1");
    answer("{\"spec\":{\"podInfoOnMount\":true,\"tokenRequests\":[{\"audience\":\"vault\"}]}}",
        VOLUMES_DRIVER_SECRET, "s");
    assert_string_equal(ask.namespace, "x");
    answer("{\"data\":{\"key\":\"dmFsdWU=\"}}", VOLUMES_DRIVER_SECRET, "t");
    answer("{\"data\":{}}", VOLUMES_TOKEN, "acc");
    assert_string_equal(ask.audience, "vault");
    answer(
        "{\"status\":{\"token\":\"abc\",\"expirationTimestamp\":\"2026-01-01T00:00:00Z\"}}", 0, "");
    assert_true(text_is(tree_text(&plan->stage_secrets, "key"), "value"));
    assert_int_equal(csi_plan_finish(plan, &pod, &arena, &attributes, &secrets), ERR_OK);
    expected = wire_vector_json(
        "{\"a\":\"b\",\"csi.storage.k8s.io/pod.name\":\"p\",\"csi.storage.k8s.io/"
        "pod.namespace\":\"n\",\"csi.storage.k8s.io/pod.uid\":\"u\",\"csi.storage.k8s.io/"
        "serviceAccount.name\":\"acc\",\"csi.storage.k8s.io/ephemeral\":\"false\","
        "\"csi.storage.k8s.io/serviceAccount.tokens\":\"{\\\"vault\\\":{\\\"expirationTimestamp\\\""
        ":\\\"2026-01-01T00:00:00Z\\\",\\\"token\\\":\\\"abc\\\"}}\"}",
        &arena);
    assert_true(doc_is_equal(&attributes, &expected));
    assert_int_equal(secrets.count, 0);
    assert_true(csi_plan_applies_fs_group(plan));
}

TEST_WITH(a_mounted_volume_needs_only_its_secret_for_expansion, set_up, tear_down)
{
    begin("{\"spec\":{\"csi\":{\"driver\":\"d\",\"nodeStageSecretRef\":{\"name\":\"s\"},"
          "\"nodePublishSecretRef\":{\"name\":\"t\"},\"nodeExpandSecretRef\":{\"name\":\"e\"}}}}");
    plan->is_mounted = true;
    assert_false(csi_plan_skip(plan, &error));
    answer(NULL, VOLUMES_DRIVER_SECRET, "e");
    assert_true(csi_plan_skip(plan, &error));
    assert_false(csi_plan_ask(plan, &pod, &arena, &ask));
    assert_false(csi_plan_applies_fs_group(plan));
}

TEST_WITH(an_inline_volume_needs_a_driver_that_supports_it, set_up, tear_down)
{
    const struct doc *csi = parse("{\"driver\":\"d\",\"nodePublishSecretRef\":{\"name\":\"s\"}}");

    assert_int_equal(csi_plan_make_inline(&pod, "v", csi, &arena, &plan), ERR_OK);
    assert_true(text_begins(tree_text(tree_at(plan->volume, "spec.csi"), "volumeHandle"), "csi-"));
    assert_int_equal(csi_plan_take(plan, parse("{\"spec\":{}}"), &arena, &error), ERR_UNSUPPORTED);
    assert_string_equal(error.text, "volume mode \"Ephemeral\" not supported by driver d");
    answer("{\"spec\":{\"volumeLifecycleModes\":[\"Ephemeral\"]}}", VOLUMES_DRIVER_SECRET, "s");
    assert_string_equal(ask.namespace, "n");
    assert_int_equal(csi_plan_take(plan, NULL, &arena, &error), ERR_INVALID);
}
