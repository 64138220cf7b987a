/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "schema/builtin.h"
#include "unit/unit.h"

static struct rollback_step step_of(enum builtin kind, const char *namespace, const char *name)
{
    return (struct rollback_step){.kind = builtin_kind(kind),
        .key = {.namespace = bytes_of_string(namespace), .name = bytes_of_string(name)}};
}

static void assert_step(
    const struct rollback_step *step, enum builtin kind, const char *namespace, const char *name)
{
    assert_int_equal(step->kind->builtin, kind);
    assert_true(text_is(step->key.namespace, namespace));
    assert_true(text_is(step->key.name, name));
}

TEST(dependencies_come_first)
{
    struct rollback_step steps[] = {step_of(KIND_SECRET, "b", "x"),
        step_of(KIND_CONFIG_MAP, "b", "a"), step_of(KIND_CONFIG_MAP, "a", "z"),
        step_of(KIND_SERVICE_ACCOUNT, "b", "s"), step_of(KIND_CONFIG_MAP, "a", "y"),
        step_of(KIND_NAMESPACE, "", "b")};
    struct rollback rollback = {.steps = steps, .count = 6, .capacity = 6};

    rollback_order(&rollback);
    assert_int_equal(rollback.count, 6);
    assert_step(&steps[0], KIND_NAMESPACE, "", "b");
    assert_step(&steps[1], KIND_SERVICE_ACCOUNT, "b", "s");
    assert_step(&steps[2], KIND_CONFIG_MAP, "a", "y");
    assert_step(&steps[3], KIND_CONFIG_MAP, "a", "z");
    assert_step(&steps[4], KIND_CONFIG_MAP, "b", "a");
    assert_step(&steps[5], KIND_SECRET, "b", "x");
}

TEST(an_object_has_one_step_and_is_refused_once)
{
    struct rollback_step steps[] = {step_of(KIND_CONFIG_MAP, "a", "x"),
        step_of(KIND_CONFIG_MAP, "a", "y"), step_of(KIND_CONFIG_MAP, "a", "x"),
        step_of(KIND_SECRET, "a", "x"), step_of(KIND_CONFIG_MAP, "b", "x")};
    struct rollback rollback = {.steps = steps, .count = 5, .capacity = 5, .refused = 2};

    steps[0].verb = steps[2].verb = ROLLBACK_REFUSE;
    rollback_order(&rollback);
    assert_int_equal(rollback.count, 4);
    assert_int_equal(rollback.refused, 1);
    assert_int_equal(steps[0].verb, ROLLBACK_REFUSE);
    assert_step(&steps[1], KIND_CONFIG_MAP, "a", "y");
    assert_step(&steps[2], KIND_CONFIG_MAP, "b", "x");
    assert_step(&steps[3], KIND_SECRET, "a", "x");
}

TEST(an_empty_rollback_stays_empty)
{
    struct rollback rollback = {0};

    rollback_order(&rollback);
    assert_int_equal(rollback.count, 0);
}

TEST(a_full_plan_takes_no_further_step)
{
    const struct rollback_step step = step_of(KIND_CONFIG_MAP, "a", "x");
    struct rollback rollback = {.count = ROLLBACK_STEPS_MAX, .capacity = ROLLBACK_STEPS_MAX};

    assert_int_equal(rollback_add(&rollback, &step), ERR_TOO_MANY);
}
