/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/audit.h"

#include <stdio.h>

#include "api/audit/audit_drain.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "history/replay/entries/access_record.h"
#include "schema/tree.h"
#include "support/alloc_fault.h"
#include "support/api_rig.h"
#include "support/api_rig_ops.h"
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
    arena_init(&arena, 64 << 20);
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

    audit_record(audit, AUDIT_SECRETS, AUDIT_MERGED, &event);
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

    audit_record(audit, AUDIT_NOTABLE, AUDIT_MERGED, &event);
}

/* The last access record. It is valid until the next call. */
static const struct doc *last_record(void)
{
    static struct doc access;

    arena_reset(&arena);
    assert_true(rig.access.size > 1);
    assert_int_equal(doc_msgpack_decode(
                         bytes_of(rig.access.base + 1, rig.access.size - 1), &arena, &access, NULL),
        ERR_OK);
    return &access;
}

/* The last request in it. */
static const struct doc *last(void)
{
    const struct doc *record = last_record();

    return access_record_request(record, access_record_size(record) - 1, 0).map;
}

static uint64_t total_of_last(void)
{
    const struct doc *record = last_record();
    uint64_t total = 0;

    for (uint32_t i = 0; i < access_record_size(record); i++) {
        total += access_record_request(record, i, 0).count;
    }
    return total;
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
    pass_ms(COVERAGE_REPEATS_MS / 2);
    assert_int_equal(rig.index, before + 1);
    pass_ms(COVERAGE_REPEATS_MS);
    assert_int_equal(rig.index, before + 2);
    assert_last("db", 1000);
    pass_ms(3 * COVERAGE_REPEATS_MS);
    assert_int_equal(rig.index, before + 2);
    see("ann", "db");
    api_rig_run_for(&rig, 1);
    assert_int_equal(rig.index, before + 3);
}

TEST_WITH(reads_of_many_secrets_keep_their_names_in_few_entries, begin, end)
{
    for (unsigned i = 0; i < 1000; i++) {
        see("ann", (const char *)numbered(i).base);
    }
    assert_int_equal(written(), AUDIT_SHARE);
    pass_ms(1000);
    assert_int_equal(written(), 1);
    assert_int_equal(access_record_size(last_record()), 1000 - AUDIT_SHARE);
    assert_last("n999", 1);
    for (unsigned i = 1000; i < 20000; i++) {
        see("ann", (const char *)numbered(i).base);
    }
    pass_ms(1000);
    assert_int_equal(written(), 1);
    assert_int_equal(total_of_last(), 19000);
    assert_true(text_is(tree_text(last(), "name"), ""));
    assert_true(text_is(tree_text(last(), "namespace"), "pay"));
}

TEST_WITH(counts_wait_for_their_period_and_an_idle_recorder_is_quiet, begin, end)
{
    const struct core_actor ann = {.user = bytes_of_string("ann")};
    const uint64_t first_ms = env_wall_ms(rig.world.env);
    struct audit_observation event = {.actor = &ann, .code = 200, .verb = bytes_of_string("get")};
    struct access_request request;

    audit_record(audit, AUDIT_ROUTINE, AUDIT_MERGED, &event);
    audit_record(audit, AUDIT_COUNTS, AUDIT_MERGED, &event);
    api_rig_run_for(&rig, 5000);
    audit_record(audit, AUDIT_COUNTS, AUDIT_MERGED, &event);
    event.code = 404;
    audit_record(audit, AUDIT_COUNTS, AUDIT_MERGED, &event);
    assert_int_equal(written(), 0);
    pass_ms(COVERAGE_REPEATS_MS);
    assert_int_equal(written(), 1);
    request = access_record_request(last_record(), 0, 0);
    assert_int_equal(request.count, 2);
    assert_int_equal(request.first_ms, first_ms);
    assert_int_equal(request.last_ms, first_ms + 5000);
    assert_false(request.reads_secrets);
    assert_int_equal(tree_int(last(), "code"), 404);
    assert_false(audit_is_empty(audit));
    pass_ms(COVERAGE_ROUTINE_MS);
    assert_int_equal(written(), 1);
    assert_true(audit_is_empty(audit));
}

TEST_WITH(chosen_reads_are_single_up_to_their_share, begin, end)
{
    const struct core_actor ann = {.user = bytes_of_string("ann")};
    const struct audit_observation event = read_of(&ann, "db");

    for (unsigned i = 0; i < AUDIT_CHOSEN_SHARE + 10; i++) {
        audit_record(audit, AUDIT_SECRETS, AUDIT_SINGLE, &event);
        assert_int_equal(written(), i < AUDIT_CHOSEN_SHARE);
    }
    audit_flush(audit);
    assert_int_equal(written(), 1);
    assert_last("db", 10);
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
    assert_int_equal(written(), 1);
    pass_ms(COVERAGE_REPEATS_MS);
    assert_int_equal(written(), 1);
    assert_last("db", 1);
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
    assert_int_equal(written(), AUDIT_SHARE);
    for (unsigned i = 0; i < 4 * AUDIT_ADDRESSES; i++) {
        other = ann;
        *(i % 2 == 0 ? &other.source : &other.credential) = numbered(i);
        see_by(&other, "db");
        assert_int_equal(written(), 1);
        assert_last("db", 1);
    }
    for (unsigned i = 0; i < 2; i++) {
        impersonated.credential = numbered(i);
        audit_record(audit, AUDIT_SECRETS, AUDIT_MERGED, &impersonated);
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
        audit_record(audit, AUDIT_SECRETS, AUDIT_MERGED, &watch);
    }
    pass_ms(COVERAGE_REPEATS_MS + 2000);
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
    assert_int_equal(written(), AUDIT_SHARE);
    deny(&(struct core_actor){.user = bytes_of_string("ann")}, numbered(1));
    assert_int_equal(written(), 1);
    assert_true(text_is(tree_text(last(), "name"), "n1"));
    see("eve", "db");
    assert_int_equal(written(), 1);
    assert_last("db", 1);
    pass_ms(COVERAGE_REPEATS_MS + 1000);
    assert_int_equal(written(), 1);
    assert_true(text_is(tree_text(last(), "verb"), "unknown"));
    assert_int_equal(total_of_last(), DENIALS - AUDIT_SHARE);
    assert_true(rig.access.size < 4 * AUDIT_DETAIL_SIZE);
}

TEST_WITH(failed_logins_from_many_addresses_do_not_fill_the_log, begin, end)
{
    enum { LOGINS = 30 * AUDIT_ADDRESSES };
    struct core_actor actor = {.user = bytes_of_string("system:anonymous")};
    struct audit_observation login = {.actor = &actor, .refused = 401};

    for (unsigned i = 0; i < LOGINS; i++) {
        login.path = actor.source = numbered(i);
        audit_record(audit, AUDIT_LOGINS, AUDIT_MERGED, &login);
    }
    assert_int_equal(written(), AUDIT_ADDRESSES + 1);
    actor.credential = bytes_of_string("revoked");
    audit_record(audit, AUDIT_LOGINS, AUDIT_MERGED, &login);
    assert_int_equal(written(), 1);
    assert_true(bytes_are_equal(tree_text(last(), "path"), login.path));
    audit_flush(audit);
    assert_int_equal(written(), 1);
    assert_int_equal(total_of_last(), LOGINS - AUDIT_ADDRESSES - 1);
    assert_true(rig.access.size < 2 * AUDIT_DETAIL_SIZE);
}

TEST_WITH(a_flood_under_an_alias_does_not_reduce_the_denials_of_others, begin, end)
{
    struct core_actor aliases[] = {{.user = bytes_of_string("system:anonymous")},
        {.user = bytes_of_string("ann"), .method = bytes_of_string("impersonation")}};

    for (struct core_actor *alias = aliases; alias < aliases + 2; alias++) {
        for (unsigned i = 0; i < 20000; i++) {
            deny(alias, numbered(i));
        }
        alias->credential = bytes_of_string("another");
        deny(alias, numbered(1));
        (void)written();
        assert_true(text_is(tree_text(last(), "name"), "n1"));
    }
}

/* With this user name, the memory holds fewer than LARGE_MEMOS clients. */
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

        assert_true(reads < 3 * LARGE_MEMOS);
        see_by(&actor, "db");
        assert_true(waiting <= 128);
    }
    see("ann", "db"); /* It was allowed before the recorder became full. */
    assert_int_equal(written(), 0);
    rig.propose_refusal = ERR_OK;
    pass_ms(3000);
    assert_int_equal(written(), reads + 1);
    assert_false(audit_is_full(audit));
}

TEST_WITH(denials_that_do_not_fit_are_counted_as_lost_and_leave_room_for_reads, begin, end)
{
    enum { DENIALS = 3 * LARGE_MEMOS };
    uint64_t entries;
    int64_t lost;

    rig.propose_refusal = ERR_NO_LEADER;
    for (unsigned i = 0; i < DENIALS; i++) {
        const struct core_actor actor = large_actor(i);

        deny(&actor, bytes_of_string("pods"));
    }
    assert_false(audit_is_full(audit));
    assert_int_equal(written(), 0);
    rig.propose_refusal = ERR_OK;
    pass_ms(2000);
    entries = written();
    pass_ms(2000);
    entries += written();
    lost = tree_int(last(), "lost");
    assert_true(lost > 0);
    audit_flush(audit);
    assert_int_equal(entries + written() - 1 + (uint64_t)lost, DENIALS);
}

static bool is_disk_full(void *data)
{
    (void)data;
    return true;
}

TEST_WITH(counts_that_a_full_disk_delays_are_reported_once_an_hour, begin, end)
{
    const struct core_actor ann = {.user = bytes_of_string("ann")};
    const uint64_t first_ms = env_wall_ms(rig.world.env);
    struct access_request request;

    api_rig_ops.is_disk_full = is_disk_full;
    see("ann", "db"); /* The core asks after a write. */
    assert_int_equal(written(), 1);
    api_rig_ops.is_disk_full = NULL;
    deny(&ann, bytes_of_string("pods"));
    pass_ms(COVERAGE_ROUTINE_MS);
    assert_int_equal(written(), 0);
    for (unsigned i = 0; i < 2; i++) {
        pass_ms(i == 0 ? COVERAGE_REPEATS_MS : COVERAGE_ROUTINE_MS);
        assert_int_equal(written(), 1);
        request = access_record_request(last_record(), 0, 0);
        assert_true(request.is_lost && request.count == 0);
        assert_in_range(request.first_ms, first_ms, first_ms + 1000);
        assert_true(request.last_ms + COVERAGE_REPEATS_MS > env_wall_ms(rig.world.env));
    }
}

TEST_WITH(a_read_that_waits_for_a_quorum_for_over_an_hour_is_reported, begin, end)
{
    rig.propose_refusal = ERR_NO_LEADER;
    see("ann", "db");
    pass_ms(COVERAGE_ROUTINE_MS + COVERAGE_REPEATS_MS);
    rig.propose_refusal = ERR_OK;
    pass_ms(2000);
    assert_int_equal(written(), 2);
}

TEST_WITH(impersonations_of_different_groups_are_not_merged, begin, end)
{
    const struct bytes groups[] = {bytes_of_string("dev"), bytes_of_string("system:masters")};

    for (unsigned i = 0; i < 4; i++) {
        see_by(&(struct core_actor){.user = bytes_of_string("ann"),
                   .method = bytes_of_string("impersonation"),
                   .groups = &groups[i % 2],
                   .groups_count = 1},
            "db");
        assert_int_equal(written(), i < 2);
    }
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

TEST_WITH(an_erasure_is_not_complete_until_the_waiting_counts_are_logged, begin, end)
{
    const struct audit_drain *drain = core_audit_drain(rig.core);

    see("ann", "db");
    see("ann", "db");
    see("ann", "db");
    assert_int_equal(written(), 1);
    rig.propose_refusal = ERR_NO_LEADER;
    core_erased(rig.core);
    pass_ms(3000);
    assert_false(audit_drain_is_done(drain));
    rig.propose_refusal = ERR_OK;
    pass_ms(3000);
    assert_last("db", 2);
    assert_true(audit_drain_is_done(drain));
}
