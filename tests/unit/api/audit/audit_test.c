/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/audit.h"

#include <stdio.h>

#include "base/doc_msgpack.h"
#include "base/text.h"
#include "schema/tree.h"
#include "support/alloc_fault.h"
#include "support/api_rig.h"
#include "unit/unit.h"

static struct api_rig rig;
static struct audit *audit;
static unsigned waiting;
static uint64_t seen_index;
static struct arena arena;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init_simulated(&rig);
    assert_int_equal(audit_create(rig.world.env, rig.core, &waiting, &audit), ERR_OK);
    arena_init(&arena, 1 << 20);
    seen_index = rig.index;
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(waiting, 0);
    audit_destroy(&audit);
    arena_deinit(&arena);
    api_rig_deinit(&rig);
    return 0;
}

static struct audit_observation read_of(const struct core_actor *actor, const char *name)
{
    return (struct audit_observation){.actor = actor,
        .reads_secrets = true,
        .verb = bytes_of_string("get"),
        .resource = bytes_of_string("secrets"),
        .namespace = bytes_of_string("pay"),
        .name = bytes_of_string(name)};
}

static void see_by(const struct core_actor *actor, const char *name)
{
    const struct audit_observation event = read_of(actor, name);

    audit_record(audit, &event);
}

static void see(const char *user, const char *name)
{
    see_by(&(struct core_actor){.user = bytes_of_string(user)}, name);
}

/* A different text for each number. It is valid until the next call. */
static struct bytes numbered(unsigned number)
{
    static char text[16];

    (void)snprintf(text, sizeof text, "n%u", number);
    return bytes_of_string(text);
}

static void deny(const struct core_actor *actor, struct bytes resource)
{
    const struct audit_observation event = {.actor = actor,
        .refused = 403,
        .verb = bytes_of_string("get"),
        .resource = resource,
        .namespace = resource,
        .name = resource};

    audit_record(audit, &event);
}

/* The last access record. It is valid until the next call. */
static const struct doc *last(void)
{
    static struct doc access;

    arena_reset(&arena);
    assert_true(rig.access.size > 1);
    assert_int_equal(doc_msgpack_decode(
                         bytes_of(rig.access.base + 1, rig.access.size - 1), &arena, &access, NULL),
        ERR_OK);
    return &access;
}

/* Let time pass with a tick a second. */
static void pass_ms(uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += 1000) {
        api_rig_run_for(&rig, 1000);
        audit_tick(audit);
    }
    api_rig_run_for(&rig, 1);
}

/* Check the object name and the count in the last access record. */
static void assert_last(const char *name, int64_t count)
{
    assert_true(text_is(tree_text(last(), "verb"), "get"));
    assert_true(text_is(tree_text(last(), "resource"), "secrets"));
    assert_true(text_is(tree_text(last(), "name"), name));
    assert_int_equal(tree_int(last(), "count"), count);
}

/* Returns the number of entries that the log got since the last call. */
static uint64_t written(void)
{
    const uint64_t before = seen_index;

    do {
        api_rig_run_for(&rig, 1);
    } while (waiting > 0);
    seen_index = rig.index;
    return rig.index - before;
}

TEST_WITH(the_first_read_is_written_at_once_and_more_of_them_are_counted, begin, end)
{
    uint64_t before = rig.index;

    see("ann", "db");
    api_rig_run_for(&rig, 1);
    assert_int_equal(rig.index, before + 1);
    assert_last("db", 1);
    for (int i = 0; i < 1000; i++) {
        see("ann", "db");
    }
    pass_ms(AUDIT_PAUSE_MS / 2);
    assert_int_equal(rig.index, before + 1);
    pass_ms(AUDIT_PAUSE_MS);
    assert_int_equal(rig.index, before + 2);
    assert_last("db", 1000);
    pass_ms(3 * AUDIT_PAUSE_MS);
    assert_int_equal(rig.index, before + 2);
    see("ann", "db");
    api_rig_run_for(&rig, 1);
    assert_int_equal(rig.index, before + 3);
}

TEST_WITH(reads_of_many_distinct_names_do_not_fill_the_log, begin, end)
{
    uint64_t before = rig.index;
    char name[16];

    for (unsigned i = 0; i < 10000; i++) {
        (void)snprintf(name, sizeof name, "s%u", i);
        see("ann", name);
    }
    api_rig_run_for(&rig, 1);
    assert_int_equal(rig.index, before + AUDIT_SHARE + 1);
    see("bob", "db"); /* Other users are still recorded. */
    api_rig_run_for(&rig, 1);
    assert_int_equal(rig.index, before + AUDIT_SHARE + 2);
    assert_last("db", 1);
    pass_ms(AUDIT_PAUSE_MS + 1000);
    assert_int_equal(rig.index, before + AUDIT_SHARE + 3);
    assert_last("", 10000 - AUDIT_SHARE - 1);
    assert_true(text_is(tree_text(last(), "namespace"), "pay"));
}

TEST_WITH(a_record_that_the_log_rejects_is_written_later, begin, end)
{
    rig.propose_refusal = ERR_NO_LEADER;
    see("ann", "db");
    see("ann", "db");
    api_rig_run_for(&rig, 1);
    assert_int_equal(rig.access.size, 0);
    rig.propose_refusal = ERR_OK;
    pass_ms(60000);
    assert_last("db", 2);
}

TEST_WITH(a_name_with_invalid_text_is_truncated, begin, end)
{
    see("ann", "db\xff\xff");
    api_rig_run_for(&rig, 1);
    assert_last("db", 1);
}

TEST_WITH(a_read_that_an_allocation_failure_loses_is_counted_as_lost, begin, end)
{
    bool has_failed = true;
    unsigned losses = 0;

    see("ann", "db"); /* The tables exist from now on. */
    (void)written();
    for (unsigned n = 0; has_failed; n++) {
        buffer_clear(&rig.access);
        alloc_fault_after(n);
        see_by(&(struct core_actor){.user = numbered(n)}, "db");
        has_failed = alloc_fault_end();
        pass_ms(3000);
        assert_int_equal(written(), 1);
        if (tree_int(last(), "lost") == 0) {
            assert_last("db", 1);
        } else {
            assert_true(text_is(tree_text(last(), "resource"), "secrets"));
            losses++;
        }
    }
    assert_true(losses > 1);
}

TEST_WITH(a_record_that_the_log_can_never_take_is_reduced_or_counted_as_lost, begin, end)
{
    const struct bytes invalid = bytes_of_string("\xff");

    see_by(&(struct core_actor){.user = numbered(1), .groups = &invalid, .groups_count = 1}, "db");
    assert_int_equal(written(), 1);
    assert_last("db", 1);
    see_by(&(struct core_actor){.user = invalid}, "db");
    pass_ms(2000);
    assert_int_equal(written(), 1);
    assert_int_equal(tree_int(last(), "lost"), 1);
}

TEST_WITH(reads_are_not_merged_across_credentials_or_addresses, begin, end)
{
    const struct core_actor ann = {.user = bytes_of_string("ann")};
    struct core_actor other = ann;
    struct audit_observation impersonated = read_of(&ann, "db");

    for (unsigned i = 0; i < 10 * AUDIT_SHARE; i++) {
        see_by(&ann, (const char *)numbered(i).base);
    }
    assert_int_equal(written(), AUDIT_SHARE + 1);
    for (unsigned i = 0; i < 2 * AUDIT_ADDRESSES; i++) {
        other = ann;
        *(i % 2 == 0 ? &other.source : &other.credential) = numbered(i);
        see_by(&other, "db");
        assert_int_equal(written(), 1);
        assert_last("db", 1);
    }
    for (unsigned i = 0; i < 2; i++) {
        impersonated.credential = numbered(i);
        audit_record(audit, &impersonated);
        assert_int_equal(written(), 1);
        assert_true(bytes_are_equal(tree_text(last(), "credential"), numbered(i)));
    }
}

TEST_WITH(the_count_of_repeated_watches_has_their_longest_timeout, begin, end)
{
    static const uint32_t timeouts[] = {300, 86400, 400};
    const struct core_actor ann = {.user = bytes_of_string("ann")};
    struct audit_observation watch = read_of(&ann, "");

    for (size_t i = 0; i < sizeof timeouts / sizeof timeouts[0]; i++) {
        watch.timeout_s = timeouts[i];
        audit_record(audit, &watch);
    }
    pass_ms(AUDIT_PAUSE_MS + 2000);
    assert_int_equal(written(), 2);
    assert_int_equal(tree_int(last(), "timeout"), 86400);
}

TEST_WITH(a_flood_of_denials_reduces_only_the_denials_of_its_user, begin, end)
{
    enum { DENIALS = 20000 };
    const struct core_actor eve = {.user = bytes_of_string("eve")};

    for (unsigned i = 0; i < DENIALS; i++) {
        deny(&eve, numbered(i));
    }
    assert_int_equal(written(), 3 * AUDIT_SHARE + 1);
    deny(&(struct core_actor){.user = bytes_of_string("ann")}, numbered(1));
    assert_int_equal(written(), 1);
    assert_true(text_is(tree_text(last(), "name"), "n1"));
    see("eve", "db");
    assert_int_equal(written(), 1);
    assert_last("db", 1);
    pass_ms(AUDIT_PAUSE_MS + 1000);
    assert_int_equal(written(), 1);
    assert_true(text_is(tree_text(last(), "verb"), "unknown"));
    assert_int_equal(tree_int(last(), "count"), DENIALS - 3 * AUDIT_SHARE - 1);
}

TEST_WITH(denials_from_many_addresses_do_not_fill_the_log, begin, end)
{
    for (unsigned i = 0; i < 10 * AUDIT_ADDRESSES; i++) {
        deny(&(struct core_actor){.user = bytes_of_string("eve"), .source = numbered(i)},
            bytes_of_string("pods"));
    }
    assert_int_equal(written(), AUDIT_ADDRESSES + 1);
}

TEST_WITH(a_flood_under_an_alias_does_not_reduce_the_denials_of_others, begin, end)
{
    struct core_actor aliases[] = {{.user = bytes_of_string("system:anonymous")},
        {.user = bytes_of_string("ann"), .method = bytes_of_string("impersonation")}};

    for (struct core_actor *alias = aliases; alias < aliases + 2; alias++) {
        for (unsigned i = 0; i < 4 * AUDIT_SHARE; i++) {
            deny(alias, numbered(i));
        }
        alias->credential = bytes_of_string("another");
        deny(alias, numbered(1));
        (void)written();
        assert_true(text_is(tree_text(last(), "name"), "n1"));
    }
}

/* With this user name, the memory holds fewer than LARGE_MEMOS memos. */
enum { LARGE_SIZE = 4000, LARGE_MEMOS = AUDIT_MEMORY_MAX / LARGE_SIZE };

static struct core_actor large_actor(unsigned number)
{
    static char user[LARGE_SIZE + 1];

    (void)snprintf(user, sizeof user, "%0*u", LARGE_SIZE, number);
    return (struct core_actor){.user = bytes_of_string(user)};
}

TEST_WITH(counts_are_written_early_when_their_memory_is_needed, begin, end)
{
    uint64_t entries;

    for (unsigned i = 0; i < 3; i++) {
        see("ann", "db");
    }
    entries = written();
    for (unsigned i = 0; i < LARGE_MEMOS; i++) {
        const struct core_actor actor = large_actor(i);

        assert_false(audit_is_full(audit));
        see_by(&actor, "other");
        entries += written();
    }
    assert_int_equal(entries, 1 + LARGE_MEMOS + 1);
}

TEST_WITH(while_the_log_takes_nothing_reads_are_kept_until_the_recorder_is_full, begin, end)
{
    unsigned reads = 0;

    rig.propose_refusal = ERR_NO_LEADER;
    for (; !audit_is_full(audit); reads++) {
        const struct core_actor actor = large_actor(reads);

        assert_true(reads < LARGE_MEMOS);
        see_by(&actor, "db");
        assert_true(waiting <= 256);
    }
    see("ann", "db"); /* It was allowed before the recorder became full. */
    assert_int_equal(written(), 0);
    rig.propose_refusal = ERR_OK;
    pass_ms(2000);
    assert_int_equal(written(), reads + 1);
    assert_false(audit_is_full(audit));
}

TEST_WITH(denials_that_do_not_fit_are_counted_as_lost_and_leave_room_for_reads, begin, end)
{
    uint64_t kept;

    rig.propose_refusal = ERR_NO_LEADER;
    for (unsigned i = 0; i < LARGE_MEMOS; i++) {
        const struct core_actor actor = large_actor(i);

        deny(&actor, bytes_of_string("pods"));
    }
    assert_false(audit_is_full(audit));
    assert_int_equal(written(), 0);
    rig.propose_refusal = ERR_OK;
    pass_ms(2000);
    kept = written() - 1;
    assert_true(kept < LARGE_MEMOS);
    assert_int_equal(tree_int(last(), "lost"), LARGE_MEMOS - kept);
}

TEST_WITH(a_flush_writes_the_counts_and_does_not_retry, begin, end)
{
    for (unsigned i = 0; i < 5; i++) {
        see("ann", "db");
    }
    assert_int_equal(written(), 1);
    core_drain(rig.core);
    audit_flush(audit);
    assert_int_equal(written(), 1);
    assert_last("db", 4);
    rig.propose_refusal = ERR_NO_LEADER;
    see("ann", "db");
    assert_int_equal(written(), 0);
    api_rig_run_for(&rig, 60000);
    audit_flush(audit);
    assert_int_equal(waiting, 0);
}
