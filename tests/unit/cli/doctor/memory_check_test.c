/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/memory_check.h"

#include "unit/unit.h"

enum { MIB = 1 << 20 };

static const struct status_record asked = {.replica.members_count = 3};
static struct member_survey survey;
static struct doctor_finding last;
static unsigned count;

static void on_finding(void *data, const struct doctor_finding *finding)
{
    (void)data;
    last = *finding;
    count++;
}

static void check(struct memory_report first, struct memory_report second)
{
    survey = (struct member_survey){.asked = &asked,
        .records = {{.replica.id = 1, .memory = first}, {.replica.id = 2, .memory = second},
            {.memory = {.budget = 1, .is_limited = true}}},
        .has_answered = {true, true, false}};
    count = 0;
    memory_check_run(&survey, on_finding, NULL);
}

TEST(a_limited_user_is_named)
{
    check((struct memory_report){.budget = 128UL * MIB},
        (struct memory_report){.budget = 128UL * MIB,
            .user = "ann",
            .held = {[MEMORY_CONNECTIONS] = 60UL * MIB, [MEMORY_HISTORY] = 5UL * MIB},
            .is_limited = true});
    assert_int_equal(count, 1);
    assert_int_equal(last.state, DOCTOR_WARNING);
    assert_string_equal(last.text, "server 2 refuses new watches of ann, who holds 65 MiB of its "
                                   "memory budget of 128 MiB, mostly for connections and watches");
}

TEST(otherwise_the_server_with_least_free_memory_is_shown)
{
    check((struct memory_report){.budget = 512UL * MIB, .used = 90UL * MIB},
        (struct memory_report){.budget = 128UL * MIB, .used = 9UL * MIB});
    assert_int_equal(count, 1);
    assert_string_equal(last.text, "server 2 uses 9 MiB of its memory budget of 128 MiB");
}

TEST(servers_that_do_not_tell_are_not_called_fine)
{
    check((struct memory_report){0}, (struct memory_report){0});
    assert_int_equal(count, 0);
}
