/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the work of a rollback whose Secrets fill several log entries. The linker sends the
 * counted calls here (tests/unit/CMakeLists.txt). */
#include "base/text.h"
#include "history/rollback/rollback.h"
#include "state/level.h"
#include "support/rollback_rig.h"
#include "support/unit/wrap.h"
#include "unit/unit.h"
#include "writer/secret.h"

#define TEXT(...) ((const char *)text_format(&rollback_rig.arena, __VA_ARGS__).base)

enum { VALUE_SIZE = 1200000, PER_ENTRY = 3 }; /* Base64 of 900 kB, of which 3 MiB hold three. */

static struct {
    unsigned plans, hashed_steps, decryptions;
} work;
static struct bytes progress; /* For the next request. */

WRAP(enum err, rollback_plan, struct rollback *rollback, const struct rollback_source *source,
    const struct rollback_scope *scope, const struct rollback_options *options)
{
    work.plans++;
    return __real_rollback_plan(rollback, source, scope, options);
}

WRAP(enum err, rollback_plan_id, struct rollback *rollback, uint64_t revision,
    struct bytes *out_name)
{
    work.hashed_steps += rollback->count;
    return __real_rollback_plan_id(rollback, revision, out_name);
}

WRAP(enum err, secret_open, const struct secret_keys *keys, const uint8_t uid[OBJECT_UID_SIZE],
    const struct doc *object, struct arena *arena, struct doc *out_object)
{
    work.decryptions++;
    return __real_secret_open(keys, uid, object, arena, out_object);
}

/* Encryption makes the value incompressible. */
static const char *value_of(unsigned number)
{
    static char value[VALUE_SIZE + 1];

    return memset(value, 'a' + (int)number, VALUE_SIZE);
}

static void change_secrets(unsigned count)
{
    (void)rollback_rig_setup(NULL);
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    api_rig_seal(&rollback_rig.api, 1);
    for (unsigned i = 0; i < count; i++) {
        const struct arena_mark mark = arena_mark(&rollback_rig.arena);

        rollback_rig_create(TEXT("secrets/s%u", i), TEXT("data: {k: %s}", value_of(i)));
        arena_release(&rollback_rig.arena, mark);
    }
    rollback_rig_mark();
    for (unsigned i = 0; i < count; i++) {
        rollback_rig_patch(
            TEXT("secrets/s%u", i), TEXT("{\"data\":{\"k\":\"%.8000s\"}}", value_of(i + 1)));
    }
}

static void ask(const char *members)
{
    memset(&work, 0, sizeof work);
    rollback_rig_ask(members, 200);
}

static void commit_next(void)
{
    ask(TEXT("\"ifTooLarge\":\"continue\",\"progress\":\"%.*s\"", TEXT_OF(progress)));
    progress = text_format(&rollback_rig.arena, "%.*s",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "next.progress")));
}

static void predict(unsigned entries)
{
    ask("\"sequence\":true");
    assert_int_equal(tree_int(&rollback_rig.answer.doc, "entries"), entries);
    progress = text_format(&rollback_rig.arena, "%.*s",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "next.progress")));
}

static void check_values(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        assert_true(strcmp(rollback_rig_field(TEXT("secrets/s%u", i), "data.k"), value_of(i)) == 0);
    }
}

static void check_work(unsigned entries)
{
    const unsigned count = PER_ENTRY * entries;

    change_secrets(count);
    predict(entries);
    /* Before the entries come a plan that finds the lookups, and that of the whole. */
    assert_int_equal(work.plans, 2 + entries);
    assert_int_equal(work.hashed_steps, count);
    /* Each Secret has a target version, a current one, and a predicted one. */
    assert_in_range(work.decryptions, 2 * count, 3 * count);
    for (unsigned i = 0; i < entries; i++) {
        const bool is_whole = i < 2 || i + 1 == entries;

        commit_next();
        assert_int_equal(work.plans, 2);
        assert_int_equal(work.decryptions, 2 * (is_whole ? count : PER_ENTRY));
    }
    assert_int_equal(progress.size, 0);
    check_values(count);
    (void)rollback_rig_teardown(NULL);
}

TEST(only_three_entries_read_the_objects_of_the_others)
{
    check_work(2);
    check_work(5);
}

/* In the order of the names, the third entry has s4 to s6. */
static void commit_two_of_four(void)
{
    change_secrets(4 * PER_ENTRY);
    predict(4);
    commit_next();
    commit_next();
}

TEST(an_entry_that_has_lost_a_step_is_planned_with_the_rest)
{
    commit_two_of_four();
    rollback_rig_patch("secrets/s5", TEXT("{\"data\":{\"k\":\"%s\"}}", value_of(5)));
    commit_next();
    assert_string_equal(
        rollback_rig_listed("changes"), "restore secret/s4, restore secret/s6, restore secret/s7");
    commit_next();
    assert_int_equal(progress.size, 0);
    check_values(4 * PER_ENTRY);
    (void)rollback_rig_teardown(NULL);
}

TEST(a_change_to_an_object_of_the_entry_stops_it)
{
    commit_two_of_four();
    rollback_rig_patch("secrets/s5", "{\"data\":{\"other\":\"YQ==\"}}");
    rollback_rig_ask(
        TEXT("\"ifTooLarge\":\"continue\",\"progress\":\"%.*s\"", TEXT_OF(progress)), 409);
    assert_true(rollback_rig_says("secret/s5 has changed since the plan was made"));
    (void)rollback_rig_teardown(NULL);
}

TEST(the_last_entry_reports_a_change_that_the_others_did_not_read)
{
    commit_two_of_four();
    rollback_rig_patch("secrets/s0", "{\"data\":{\"k\":\"YQ==\"}}");
    commit_next();
    assert_int_equal(work.decryptions, 2 * PER_ENTRY);
    commit_next();
    assert_string_equal(rollback_rig_listed("consequences"), "differs secret/s0");
    (void)rollback_rig_teardown(NULL);
}
