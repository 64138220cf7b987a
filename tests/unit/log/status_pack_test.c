/* SPDX-License-Identifier: Apache-2.0 */
#include "log/status_pack.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"

static void fill(struct status_record *record)
{
    struct replica_status *status = &record->replica;

    memset(record, 0, sizeof *record);
    *status = (struct replica_status){.id = 2,
        .role = REPLICA_LEADER,
        .term = 7,
        .leader_id = 2,
        .leader_address = "b:1",
        .last_index = 10,
        .stored_index = 9,
        .commit_index = 8,
        .applied_index = 7,
        .applied_revision = 6,
        .image_index = 5,
        .members_count = PEERS_MAX,
        .is_installing = true,
        .proposals = 4,
        .elections = 3};
    memset(status->chain.hash, 0xab, sizeof status->chain.hash);
    for (unsigned i = 0; i < PEERS_MAX; i++) {
        status->members[i].clock_offset_ms = 7000 - 1000 * (int64_t)i;
        status->members[i] = (struct replica_member){
            .id = i + 1, .is_voter = i % 2 == 0, .is_connected = i % 3 == 0};
        snprintf(status->members[i].address, ENV_ADDRESS_MAX, "host-%u:1", i);
        status->match_index[i] = i * 10;
    }
    record->archived_index = 11;
    record->index_first = 12;
    record->snapshot_first = 20;
    status->repair.is_damaged = true;
    record->archive_size = 13;
    record->archive_used = 14;
    record->journal_size = 15;
    record->journal_used = 16;
    record->is_full = true;
    record->has_reserve = true;
    record->admission = REPLICA_ADMITS_CLEANUP;
    record->history.oldest_revision = 20;
    record->history.oldest_ms = 21;
    record->history.retention_ms = 22;
    record->history.retention_bytes = 23;
    record->history.is_cut_by_size = true;
    record->history.has_unreadable_states = true;
    record->backup.gaps = (struct status_backup_gaps){24, 25, 26, 27, 28};
    record->memory.budget = 29;
    record->memory.used = 30;
    record->memory.held[MEMORY_HISTORY] = 31;
    record->memory.is_limited = true;
    strcpy(record->memory.user, "ann");
    record->audit.is_enabled = true;
    record->audit.index = 17;
    record->audit.lag_ms = 18;
    record->audit.lost_entries = 19;
    snprintf(record->audit.failure, sizeof record->audit.failure, "file: full");
}

static void a_status_is_what_was_encoded(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 65536};
    struct status_record record;
    struct status_record decoded;

    (void)cmocka_state;
    fill(&record);
    assert_int_equal(status_pack_encode(&record, &out), ERR_OK);
    assert_int_equal(status_pack_decode(buffer_bytes(&out), &decoded), ERR_OK);
    assert_memory_equal(&record, &decoded, sizeof record);
}

static void a_cut_status_is_malformed(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 65536};
    struct status_record record;

    (void)cmocka_state;
    fill(&record);
    assert_int_equal(status_pack_encode(&record, &out), ERR_OK);
    for (size_t size = 0; size < out.size; size += 1 + size / 16) {
        assert_int_equal(status_pack_decode(bytes_of(out.base, size), &record), ERR_MALFORMED);
    }
}

static void what_a_later_version_adds_is_ignored(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 65536};
    struct status_record record;

    (void)cmocka_state;
    fill(&record);
    assert_int_equal(status_pack_encode(&record, &out), ERR_OK);
    assert_int_equal(out.base[0], 0xdc); /* An array with a length of two bytes. */
    out.base[2]++;
    assert_int_equal(buffer_append(&out, "\xa1x", 2), ERR_OK);
    assert_int_equal(status_pack_decode(buffer_bytes(&out), &record), ERR_OK);
}

/* 0.10.0 sends 47 values. */
static void a_status_with_fewer_values_is_from_an_old_server(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 65536};
    struct status_record record;

    (void)cmocka_state;
    fill(&record);
    assert_int_equal(status_pack_encode(&record, &out), ERR_OK);
    out.base[2] = 47;
    assert_int_equal(status_pack_decode(buffer_bytes(&out), &record), ERR_VERSION);
}

static void roles_have_names(void **cmocka_state)
{
    (void)cmocka_state;
    assert_string_equal(status_pack_role(REPLICA_LEADER), "leader");
    assert_string_equal(status_pack_role(REPLICA_FOLLOWER), "follower");
    assert_string_equal(status_pack_role(REPLICA_CANDIDATE), "candidate");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_status_is_what_was_encoded),
        cmocka_unit_test(a_cut_status_is_malformed),
        cmocka_unit_test(what_a_later_version_adds_is_ignored),
        cmocka_unit_test(a_status_with_fewer_values_is_from_an_old_server),
        cmocka_unit_test(roles_have_names),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
