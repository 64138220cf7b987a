/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/execution/rollback_deadline.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "state/level.h"
#include "state/object_peek.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define POD                                                                                        \
    "\"items\":[{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"web\","           \
    "\"namespace\":\"shop\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}]"
#define READY(status)                                                                              \
    "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"" status "\"}]}}"

static int64_t applied_s;

static const struct object *the_deadline(void)
{
    AUTO(view_release) struct view *view = state_view(rollback_rig.api.state);
    struct view_list list;

    rollback_deadline_list(view, &list);
    return view_list_next(&list);
}

static void apply(const char *members)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "0.4.0", LEVEL_PRODUCTION);
    rollback_rig_post("apply", members, 200);
    applied_s = lookup_seconds(object_peek_text(the_deadline(), "spec", "healthyBy")) - 100;
}

static void fill_random(void *data, void *base, size_t size)
{
    (void)data;
    env_random(rollback_rig.api.world.env, base, size);
}

/* Decide at this time after the apply, and write the outcome. A rollback fails with `failure`. */
static enum rollback_deadline_action step(int64_t seconds, const char *failure)
{
    AUTO(view_release) struct view *view = state_view(rollback_rig.api.state);
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1 << 16};
    struct rollback_deadline deadline;
    enum rollback_deadline_action action;
    struct writing writing;

    writing_init(
        &writing, &(struct writing_source){
                      .view = view, .arena = &rollback_rig.arena, .on_chance_wanted = fill_random});
    action = rollback_deadline_decide(
        &writing.tree, view, the_deadline(), NULL, applied_s + seconds, &deadline);
    if (failure != NULL && action == ROLLBACK_DEADLINE_ROLL_BACK) {
        rollback_deadline_fail(&deadline, bytes_of_string(failure), true);
    } else if (action != ROLLBACK_DEADLINE_UPDATE) {
        return action;
    }
    assert_int_equal(rollback_deadline_write(&deadline, &writing), ERR_OK);
    assert_int_equal(writing_encode(&writing, &body), ERR_OK);
    api_rig_apply(&rollback_rig.api, buffer_bytes(&body));
    return action;
}

static bool has_phase(const char *phase)
{
    return text_is(object_peek_text(the_deadline(), "status", "phase"), phase);
}

TEST_WITH(health_must_last_ten_seconds, rollback_rig_setup, rollback_rig_teardown)
{
    apply(POD ",\"healthyWithinSeconds\":100");
    assert_int_equal(step(1, NULL), ROLLBACK_DEADLINE_WAIT);
    rollback_rig_patch("pods/web/status", READY("True"));
    assert_int_equal(step(2, NULL), ROLLBACK_DEADLINE_UPDATE);
    rollback_rig_patch("pods/web/status", READY("False"));
    assert_int_equal(step(3, NULL), ROLLBACK_DEADLINE_UPDATE);
    assert_int_equal(step(100, NULL), ROLLBACK_DEADLINE_ROLL_BACK);
    rollback_rig_patch("pods/web/status", READY("True"));
    assert_int_equal(step(20, NULL), ROLLBACK_DEADLINE_UPDATE);
    assert_int_equal(step(29, NULL), ROLLBACK_DEADLINE_WAIT);
    assert_true(has_phase("Pending"));
    assert_int_equal(step(30, NULL), ROLLBACK_DEADLINE_UPDATE);
    assert_true(has_phase("Succeeded"));
    assert_int_equal(step(29 + ROLLBACK_DEADLINE_KEPT_SECONDS, NULL), ROLLBACK_DEADLINE_WAIT);
    assert_int_equal(step(30 + ROLLBACK_DEADLINE_KEPT_SECONDS, NULL), ROLLBACK_DEADLINE_DELETE);
}

TEST_WITH(health_does_not_replace_a_confirmation, rollback_rig_setup, rollback_rig_teardown)
{
    apply(POD ",\"healthyWithinSeconds\":100,\"confirmWithinSeconds\":200");
    rollback_rig_patch("pods/web/status", READY("True"));
    assert_int_equal(step(100, NULL), ROLLBACK_DEADLINE_UPDATE);
    rollback_rig_patch("pods/web/status", READY("False"));
    assert_int_equal(step(199, NULL), ROLLBACK_DEADLINE_WAIT);
    assert_int_equal(step(200, NULL), ROLLBACK_DEADLINE_ROLL_BACK);
}

TEST_WITH(temporary_failures_end_after_thirty_attempts, rollback_rig_setup, rollback_rig_teardown)
{
    apply(POD ",\"healthyWithinSeconds\":100");
    for (int64_t i = 0; i < ROLLBACK_DEADLINE_ATTEMPTS_MAX; i++) {
        assert_true(has_phase("Pending"));
        assert_int_equal(step(100 + 10 * i, "down"), ROLLBACK_DEADLINE_ROLL_BACK);
        assert_int_equal(step(109 + 10 * i, "down"), ROLLBACK_DEADLINE_WAIT);
    }
    assert_true(has_phase("Stopped"));
}

/* A pending deadline, as release 0.4.0 stored it, is still enforced after an upgrade. */
TEST_WITH(the_golden_deadline_is_enforced, rollback_rig_setup, rollback_rig_teardown)
{
    AUTO(view_release) struct view *view = NULL;
    AUTO(object_release) struct object *object = NULL;
    struct rollback_deadline deadline;
    uint8_t golden[1000];
    struct tree tree;
    FILE *file;
    int64_t due_s;

    apply(POD ",\"healthyWithinSeconds\":100,\"confirmWithinSeconds\":200");
    file = fopen(TESTS_DIR "/golden/rollback-deadline-1.bin", "rb");
    assert_non_null(file);
    object = object_create(&(struct object_parts){object_key_encoded(the_deadline()),
        object_uid(the_deadline()), object_created_revision(the_deadline()),
        object_revision(the_deadline()), bytes_of(golden, fread(golden, 1, sizeof golden, file))});
    assert_int_equal(fclose(file), 0);
    view = state_view(rollback_rig.api.state);
    tree_init(&tree, &rollback_rig.arena);
    due_s = lookup_seconds(object_peek_text(object, "spec", "healthyBy"));
    assert_true(rollback_deadline_is_pending(object));
    assert_true(rollback_deadline_is_by(object, bytes_of_string("test")));
    assert_int_equal(rollback_deadline_decide(&tree, view, object, NULL, due_s - 1, &deadline),
        ROLLBACK_DEADLINE_WAIT);
    assert_int_equal(rollback_deadline_decide(&tree, view, object, NULL, due_s, &deadline),
        ROLLBACK_DEADLINE_ROLL_BACK);
    assert_true(
        text_is(rollback_deadline_read_key(tree_at(&deadline.doc, "spec.objects.0")).name, "web"));
    assert_int_equal(tree.err, ERR_OK);
}

static void apply_config_map(const char *namespace, int number, unsigned code)
{
    char members[256];

    snprintf(members, sizeof members,
        "\"confirmWithinSeconds\":3600,\"items\":[{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\","
        "\"metadata\":{\"name\":\"m%d\",\"namespace\":\"%s\"}}]",
        number, namespace);
    rollback_rig_post("apply", members, code);
}

static void confirm_last(void)
{
    char members[64];

    snprintf(members, sizeof members, "\"name\":\"%.*s\"",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "deadline.metadata.name")));
    rollback_rig_post("confirm", members, 200);
}

TEST_WITH(a_namespace_has_a_limit_whoever_applies, rollback_rig_setup, rollback_rig_teardown)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "0.4.0", LEVEL_PRODUCTION);
    rollback_rig_add_tenant("{apiGroups: [''], resources: [configmaps], verbs: ['*']}");
    rollback_rig.user = "tenant";
    apply_config_map("shop", 0, 200);
    rollback_rig.user = NULL;
    for (int i = 1; i < 100; i++) {
        apply_config_map("shop", i, 200);
    }
    confirm_last();
    apply_config_map("shop", 100, 200);
    apply_config_map("shop", 101, 403);
    assert_true(rollback_rig_says("namespace shop has 100 pending and 1 ended"));
    apply_config_map("default", 0, 200);
}

TEST_WITH(ended_deadlines_count_too, rollback_rig_setup, rollback_rig_teardown)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "0.4.0", LEVEL_PRODUCTION);
    for (int i = 0; i < 1000; i++) {
        apply_config_map("shop", i, 200);
        confirm_last();
    }
    apply_config_map("shop", 1000, 403);
    assert_true(rollback_rig_says("has 0 pending and 1000 ended"));
}
