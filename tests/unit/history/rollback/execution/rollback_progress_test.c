/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/execution/rollback_progress.h"

#include "base/auto.h"
#include "schema/builtin.h"
#include "unit/unit.h"

static struct arena arena;
static struct rollback_progress progress;
static struct rollback_step steps[8];
static struct rollback_consequence lines[8];
static struct rollback plan;

/* Plan to recreate one object for each letter. */
static void plan_again(const char *names)
{
    plan = (struct rollback){
        .tree.arena = &arena, .steps = steps, .consequences = lines, .consequences_capacity = 8};
    for (; *names != '\0'; names++) {
        steps[plan.count++] = (struct rollback_step){.verb = ROLLBACK_UNDELETE,
            .kind = builtin_kind(KIND_SECRET),
            .key.name = bytes_of(names, 1)};
    }
    assert_int_equal(rollback_progress_filter(&progress, &plan), ERR_OK);
}

static void add_line(enum rollback_effect effect, const char *name, const char *volume)
{
    lines[plan.consequences_count++] = (struct rollback_consequence){
        .effect = effect, .key.name = bytes_of_string(name), .volume = bytes_of_string(volume)};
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
    assert_int_equal(rollback_progress_predict(&progress, &plan), ERR_OK);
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
    assert_int_equal(rollback_progress_predict(&progress, &plan), ERR_OK);
    rollback_progress_fix(&progress);
    assert_null(rollback_progress_find_premature(&progress, &plan));
    plan.count = 1;
    assert_ptr_equal(rollback_progress_find_premature(&progress, &plan), &steps[0]);
    steps[0].replaced = NULL;
    assert_null(rollback_progress_find_premature(&progress, &plan));
}

TEST(other_texts_are_refused)
{
    static const char *const texts[] = {"", "00", "0123456789abcdef0100000g"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        AUTO(rollback_progress_deinit) struct rollback_progress read = {0};

        assert_int_equal(rollback_progress_decode(bytes_of_string(texts[i]), &read), ERR_MALFORMED);
    }
}
