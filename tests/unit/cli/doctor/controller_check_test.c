/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/controller_check.h"

#include "unit/unit.h"

static void on_finding(void *data, const struct doctor_finding *finding)
{
    *(struct doctor_finding *)data = *finding;
}

static struct doctor_finding check(uint64_t leader_id, struct status_controllers controllers)
{
    const struct status_record record = {
        .replica = {.id = 1, .leader_id = leader_id}, .controllers = controllers};
    const struct console console = {.arguments = &(struct arguments){0}};
    struct doctor_finding finding = {0};

    controller_check_run(&console, &record, on_finding, &finding);
    return finding;
}

TEST(a_stalled_reconcile_is_a_warning_that_names_it)
{
    struct doctor_finding finding = check(1,
        (struct status_controllers){.is_known = true, .stalled = 2, .example = "job: a: conflict"});

    assert_int_equal(finding.state, DOCTOR_WARNING);
    assert_string_equal(finding.text,
        "2 reconciles have been failing for a minute or longer, such as job: a: conflict");
}

TEST(only_a_leader_that_knows_can_say_that_all_is_well)
{
    const struct status_controllers well = {.is_known = true};

    assert_string_equal(check(1, well).text, "no reconcile has been failing for a minute");
    assert_int_equal(check(0, well).state, DOCTOR_WARNING);
    assert_null(check(1, (struct status_controllers){0}).name);
}
