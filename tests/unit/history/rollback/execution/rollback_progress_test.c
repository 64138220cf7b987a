/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/execution/rollback_progress.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "schema/builtin.h"
#include "unit/unit.h"

static struct arena arena;
static struct rollback_progress progress;
static struct rollback_step steps[8];
static struct rollback_consequence lines[8];
static struct rollback plan;

static struct object_key key_of(const char *name)
{
    return (struct object_key){.resource = bytes_of_string("secrets"),
        .namespace = bytes_of_string("n"),
        .name = bytes_of(name, 1)};
}

/* Plan to recreate one object for each letter. */
static void plan_again(const char *names)
{
    plan = (struct rollback){
        .tree.arena = &arena, .steps = steps, .consequences = lines, .consequences_capacity = 8};
    for (; *names != '\0'; names++) {
        steps[plan.count++] = (struct rollback_step){
            .verb = ROLLBACK_UNDELETE, .kind = builtin_kind(KIND_SECRET), .key = key_of(names)};
    }
    assert_int_equal(rollback_progress_filter(&progress, &plan), ERR_OK);
}

static void add_line(enum rollback_effect effect, const char *name, const char *volume)
{
    lines[plan.consequences_count++] = (struct rollback_consequence){
        .effect = effect, .key = key_of(name), .volume = bytes_of_string(volume)};
}

/* The objects a and b are predicted, with a loss of the claim c and a `keep` line for x. */
static int setup(void **cmocka_state)
{
    struct bytes text;

    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    progress = (struct rollback_progress){0};
    plan_again("ab");
    add_line(ROLLBACK_DELETES_DATA, "c", "v");
    add_line(ROLLBACK_KEEPS, "x", "");
    assert_int_equal(rollback_progress_predict(&progress, &plan, 0, false), ERR_OK);
    rollback_progress_fix(&progress);
    text = rollback_progress_encode(&progress, &arena);
    rollback_progress_deinit(&progress);
    progress = (struct rollback_progress){0};
    assert_int_equal(rollback_progress_decode(text, &progress), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    rollback_progress_deinit(&progress);
    arena_deinit(&arena);
    return 0;
}

TEST_WITH(only_predicted_steps_are_taken, setup, teardown)
{
    plan_again("acx");
    assert_int_equal(plan.count, 1);
    assert_int_equal(plan.consequences_count, 2);
    assert_int_equal(lines[0].effect, ROLLBACK_KEEPS);
    assert_null(rollback_progress_find_unplanned(&progress, &plan));
    steps[0].verb = ROLLBACK_RESTART;
    assert_int_equal(rollback_progress_filter(&progress, &plan), ERR_OK);
    assert_ptr_equal(rollback_progress_find_unplanned(&progress, &plan), &steps[0]);
}

TEST_WITH(only_the_predicted_loss_is_covered, setup, teardown)
{
    static const struct {
        enum rollback_effect effect;
        const char *claim, *volume;
    } losses[] = {{ROLLBACK_DELETES_DATA, "c", "v"}, {ROLLBACK_DELETES_DATA, "c", "w"},
        {ROLLBACK_DELETES_DATA, "a", "v"}, {ROLLBACK_REUSES_VOLUME, "c", "v"}};

    for (size_t i = 0; i < sizeof losses / sizeof losses[0]; i++) {
        plan_again("a");
        add_line(losses[i].effect, losses[i].claim, losses[i].volume);
        assert_int_equal(rollback_progress_covers_losses(&progress, &plan), i == 0);
    }
}

TEST_WITH(the_last_entry_reports_what_is_not_as_planned, setup, teardown)
{
    plan_again("a");
    rollback_progress_commit(&progress, &plan, false);
    assert_int_equal(rollback_progress_remaining(&progress), 1);
    assert_non_null(rollback_progress_find_unplanned(&progress, &plan));
    for (int is_last = 0; is_last <= 1; is_last++) {
        plan_again("a");
        add_line(ROLLBACK_KEEPS, "b", "");
        add_line(ROLLBACK_KEEPS, "x", "");
        rollback_progress_commit(&progress, &plan, is_last);
        assert_int_equal(plan.count, 0);
        assert_int_equal(plan.consequences_count, is_last ? 2 : 0);
    }
    assert_int_equal(lines[0].effect, ROLLBACK_DIFFERS);
    assert_int_equal(lines[1].effect, ROLLBACK_DIFFERS);
}

TEST_WITH(a_recreation_waits_for_the_predicted_volumes, setup, teardown)
{
    const struct object *any = (const void *)&arena; /* Only its presence counts. */

    rollback_progress_deinit(&progress);
    progress = (struct rollback_progress){0};
    plan_again("oc");
    steps[0].replaced = steps[1].trash = any;
    assert_int_equal(rollback_progress_predict(&progress, &plan, 0, false), ERR_OK);
    rollback_progress_fix(&progress);
    assert_null(rollback_progress_find_premature(&progress, &plan));
    plan.count = 1;
    assert_ptr_equal(rollback_progress_find_premature(&progress, &plan), &steps[0]);
    steps[0].replaced = NULL;
    assert_null(rollback_progress_find_premature(&progress, &plan));
}

/* The Secrets a to d of the namespace n are in the parts 0, 1, 1 and 2. */
static void schedule(struct rollback_progress *out_schedule, struct rollback_focus *out_focus)
{
    static const uint32_t parts[] = {0, 1, 1, 2};

    rollback_progress_deinit(&progress);
    progress = (struct rollback_progress){0};
    plan_again("abcd");
    assert_int_equal(rollback_progress_schedule(out_schedule, &plan, parts, 3), ERR_OK);
    assert_true(rollback_progress_focus(out_schedule, out_focus));
}

TEST_WITH(a_focused_plan_needs_its_steps_and_no_unknown_one, setup, teardown)
{
    AUTO(rollback_progress_deinit) struct rollback_progress later = {0};
    struct rollback_focus focus;

    schedule(&later, &focus);
    plan_again("bd");
    assert_false(rollback_progress_narrow(&progress, &focus, &plan));
    plan_again("bcx");
    assert_false(rollback_progress_narrow(&progress, &focus, &plan));
    plan_again("bc");
    steps[1].verb = ROLLBACK_RESTART;
    assert_false(rollback_progress_narrow(&progress, &focus, &plan));
    plan_again("bcx");
    steps[2].is_optional = true;
    assert_true(rollback_progress_narrow(&progress, &focus, &plan));
    assert_int_equal(plan.count, 2);
    plan_again("bcd");
    add_line(ROLLBACK_KEEPS, "d", "");
    add_line(ROLLBACK_DELETES_DATA, "c", "v");
    assert_true(rollback_progress_narrow(&progress, &focus, &plan));
    assert_int_equal(plan.count, 2);
    assert_int_equal(plan.consequences_count, 1);
    assert_int_equal(plan.data_losses, 1);
    rollback_progress_end_focus(&later, &focus);
    assert_false(rollback_progress_focus(&later, &focus));
}

TEST_WITH(only_a_step_that_admission_has_altered_may_recur, setup, teardown)
{
    for (int is_mutated = 0; is_mutated <= 1; is_mutated++) {
        AUTO(rollback_progress_deinit) struct rollback_progress later = {0};
        struct rollback_focus focus;

        schedule(&later, &focus);
        plan.count = 1;
        steps[0].is_mutated = is_mutated;
        assert_int_equal(rollback_progress_predict(&progress, &plan, 0, false), ERR_OK);
        plan.count = 3;
        steps[0].verb = ROLLBACK_RESTORE;
        steps[0].old = steps[0].wanted = doc_object();
        assert_int_equal(rollback_progress_narrow(&progress, &focus, &plan), is_mutated);
    }
}

static bool omits(const struct rollback_focus *focus, struct object_key key, const char *json)
{
    static const uint8_t uid[OBJECT_UID_SIZE];
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1000};
    struct object_key_bytes encoded;
    struct object *object;
    struct doc doc;
    bool is_omitted;

    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &doc, NULL), ERR_OK);
    assert_int_equal(doc_msgpack_encode(&doc, DOC_WALK_CANONICAL, &body), ERR_OK);
    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    object = object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
        .uid = uid,
        .revision = 1,
        .body = buffer_bytes(&body)});
    is_omitted = rollback_progress_omits(focus, object);
    object_unref(object);
    return is_omitted;
}

TEST_WITH(a_focus_omits_other_namespaces_and_the_configuration_of_other_entries, setup, teardown)
{
    const char *record =
        "{\"metadata\":{\"labels\":{\"owner\":\"helm\",\"name\":\"x\",\"version\":\"1\"}}}";
    AUTO(rollback_progress_deinit) struct rollback_progress later = {0};
    struct rollback_focus focus;

    schedule(&later, &focus);
    assert_false(omits(&focus, object_key_of("", "secrets", "n", "b"), "{}"));
    assert_true(omits(&focus, object_key_of("", "secrets", "n", "d"), "{}"));
    assert_true(omits(&focus, object_key_of("", "configmaps", "n", "b"), "{}"));
    assert_false(omits(&focus, object_key_of("apps", "deployments", "n", "x"), "{}"));
    assert_true(omits(&focus, object_key_of("apps", "deployments", "m", "x"), "{}"));
    assert_false(
        omits(&focus, object_key_of("", "secrets", "n", "sh.helm.release.v1.x.v1"), record));
    assert_false(omits(&focus, object_key_of("argoproj.io", "applications", "m", "x"), "{}"));
    assert_false(omits(NULL, object_key_of("", "secrets", "m", "d"), "{}"));
}

TEST(other_texts_are_refused)
{
    static const char *const texts[] = {"", "2", "200", "20123456789abcdef0100000001000g",
        "30123456789abcdef01000000010000", "0123456789abcdef01000003" /* From 0.11.0. */};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        AUTO(rollback_progress_deinit) struct rollback_progress read = {0};

        assert_int_equal(rollback_progress_decode(bytes_of_string(texts[i]), &read), ERR_MALFORMED);
    }
}
