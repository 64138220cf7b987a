/* SPDX-License-Identifier: Apache-2.0 */
#include "log/status_pack.h"

#include <sys/param.h>

#include "base/pack.h"

enum {
    FIELDS = 51,
    FIELDS_MIN = 49, /* What the previous release sends. */
    FIELDS_MAX = 256,
    REPAIR_FIELDS = 5,
    MEMORY_FIELDS = 4 + MEMORY_USES,
    AUDIT_FIELDS = 5,
    MEMBER_FIELDS = 5,
    BACKUP_FIELDS = 4
};

const char *status_pack_role(enum replica_role role)
{
    switch (role) {
    case REPLICA_LEADER:
        return "leader";
    case REPLICA_CANDIDATE:
        return "candidate";
    case REPLICA_FOLLOWER:
        break;
    }
    return "follower";
}

const char *status_pack_witness(enum status_witness_state state)
{
    static const char *const names[] = {"none", "waiting", "good", "away", "contradicts"};

    return names[state];
}

const char *status_pack_backup(enum status_backup_state state)
{
    static const char *const names[] = {"none", "standby", "starting", "ok", "failing"};

    return names[state];
}

static void write_backup(struct pack_writer *writer, const struct status_backup *backup)
{
    pack_write_array(writer, BACKUP_FIELDS);
    pack_write_uint(writer, backup->state);
    pack_write_uint(writer, backup->index);
    pack_write_uint(writer, backup->age_ms);
    pack_write_bin(writer, bytes_of_string(backup->error));
}

static void write_members(struct pack_writer *writer, const struct replica_status *status)
{
    pack_write_array(writer, status->members_count);
    for (uint32_t i = 0; i < status->members_count; i++) {
        const struct replica_member *member = &status->members[i];
        pack_write_array(writer, MEMBER_FIELDS);
        pack_write_uint(writer, member->id);
        pack_write_str(writer, bytes_of_string(member->address));
        pack_write_bool(writer, member->is_voter);
        pack_write_uint(writer, status->match_index[i]);
        pack_write_bool(writer, member->is_connected);
    }
}

static void write_audit(struct pack_writer *writer, const struct status_audit *audit)
{
    pack_write_array(writer, AUDIT_FIELDS);
    pack_write_bool(writer, audit->is_enabled);
    pack_write_uint(writer, audit->index);
    pack_write_uint(writer, audit->lag_ms);
    pack_write_uint(writer, audit->lost_entries);
    pack_write_str(writer, bytes_of_string(audit->failure));
}

static void write_repair(struct pack_writer *writer, const struct status_record *record)
{
    pack_write_array(writer, REPAIR_FIELDS);
    pack_write_bool(writer, record->replica.repair.is_recovering);
    pack_write_bool(writer, record->replica.repair.is_damaged);
    pack_write_bool(writer, record->replica.repair.lacks_history);
    pack_write_bool(writer, record->replica.is_fetching_history);
    pack_write_uint(writer, record->snapshot_first);
}

static void write_clocks(struct pack_writer *writer, const struct replica_status *status)
{
    pack_write_array(writer, status->members_count);
    for (uint32_t i = 0; i < status->members_count; i++) {
        pack_write_int(writer, status->members[i].clock_offset_ms);
    }
}

static void write_memory(struct pack_writer *writer, const struct memory_report *memory)
{
    pack_write_array(writer, MEMORY_FIELDS);
    pack_write_uint(writer, memory->budget);
    pack_write_uint(writer, memory->used);
    pack_write_bin(writer, bytes_of_string(memory->user));
    pack_write_bool(writer, memory->is_limited);
    for (unsigned use = 0; use < MEMORY_USES; use++) {
        pack_write_uint(writer, memory->held[use]);
    }
}

enum err status_pack_encode(const struct status_record *record, struct buffer *out)
{
    const struct replica_status *status = &record->replica;
    struct pack_writer writer;

    pack_writer_init(&writer, out);
    pack_write_array(&writer, FIELDS);
    pack_write_uint(&writer, status->id);
    pack_write_uint(&writer, status->role);
    pack_write_uint(&writer, status->term);
    pack_write_uint(&writer, status->leader_id);
    pack_write_str(&writer, bytes_of_string(status->leader_address));
    pack_write_uint(&writer, status->last_index);
    pack_write_uint(&writer, status->stored_index);
    pack_write_uint(&writer, status->commit_index);
    pack_write_uint(&writer, status->applied_index);
    pack_write_uint(&writer, status->applied_revision);
    pack_write_uint(&writer, status->image_index);
    pack_write_bin(&writer, bytes_of(status->chain.hash, sizeof status->chain.hash));
    write_members(&writer, status);
    pack_write_bool(&writer, status->is_installing);
    pack_write_uint(&writer, status->proposals);
    pack_write_uint(&writer, status->elections);
    pack_write_uint(&writer, record->archived_index);
    pack_write_uint(&writer, record->index_first);
    pack_write_uint(&writer, record->archive_size);
    pack_write_uint(&writer, record->archive_used);
    pack_write_uint(&writer, record->journal_size);
    pack_write_uint(&writer, record->journal_used);
    pack_write_bool(&writer, record->is_full);
    pack_write_uint(&writer, record->witness.state);
    pack_write_uint(&writer, record->witness.index);
    pack_write_uint(&writer, status->state.size);
    pack_write_uint(&writer, status->state.quota);
    write_backup(&writer, &record->backup);
    write_audit(&writer, &record->audit);
    write_repair(&writer, record);
    pack_write_uint(&writer, status->health);
    pack_write_uint(&writer, status->election_ms);
    pack_write_array(&writer, status->members_count);
    for (uint32_t i = 0; i < status->members_count; i++) {
        pack_write_uint(&writer, status->members[i].health);
    }
    pack_write_bool(&writer, record->controllers.is_known);
    pack_write_uint(&writer, record->controllers.stalled);
    pack_write_bin(&writer, bytes_of_string(record->controllers.example));
    pack_write_uint(&writer, record->history.oldest_revision);
    pack_write_uint(&writer, record->history.oldest_ms);
    pack_write_uint(&writer, record->history.retention_ms);
    pack_write_uint(&writer, record->history.retention_bytes);
    pack_write_bool(&writer, record->history.is_cut_by_size);
    pack_write_bool(&writer, record->has_reserve);
    pack_write_uint(&writer, record->backup.gaps.count);
    pack_write_uint(&writer, record->backup.gaps.first_revision);
    pack_write_uint(&writer, record->backup.gaps.last_revision);
    pack_write_uint(&writer, record->backup.gaps.from_ms);
    pack_write_uint(&writer, record->backup.gaps.to_ms);
    pack_write_bool(&writer, record->history.has_unreadable_states);
    write_clocks(&writer, status);
    pack_write_uint(&writer, record->admission);
    write_memory(&writer, &record->memory);
    return pack_writer_result(&writer);
}

static uint64_t read_number(struct pack_reader *reader)
{
    return pack_read_uint(reader, UINT64_MAX);
}

static void read_address(struct pack_reader *reader, char out[ENV_ADDRESS_MAX])
{
    struct bytes text = pack_read_str(reader, ENV_ADDRESS_MAX - 1);

    if (text.size > 0) {
        memcpy(out, text.base, text.size);
    }
    out[text.size] = '\0';
}

static void read_members(struct pack_reader *reader, struct replica_status *status)
{
    status->members_count = pack_read_array(reader, PEERS_MAX);
    for (uint32_t i = 0; i < status->members_count; i++) {
        struct replica_member *member = &status->members[i];
        pack_read_array_of(reader, MEMBER_FIELDS);
        member->id = read_number(reader);
        read_address(reader, member->address);
        member->is_voter = pack_read_bool(reader);
        status->match_index[i] = read_number(reader);
        member->is_connected = pack_read_bool(reader);
    }
}

static void read_backup(struct pack_reader *reader, struct status_backup *backup)
{
    struct bytes error;

    pack_read_array_of(reader, BACKUP_FIELDS);
    backup->state = (enum status_backup_state)pack_read_uint(reader, STATUS_BACKUP_FAILING);
    backup->index = read_number(reader);
    backup->age_ms = read_number(reader);
    error = pack_read_bin(reader, sizeof backup->error - 1);
    if (error.size > 0) {
        memcpy(backup->error, error.base, error.size);
    }
}

static void read_audit(struct pack_reader *reader, struct status_audit *audit)
{
    uint32_t count = pack_read_array(reader, FIELDS_MAX);
    struct bytes failure;

    if (count < AUDIT_FIELDS) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    audit->is_enabled = pack_read_bool(reader);
    audit->index = read_number(reader);
    audit->lag_ms = read_number(reader);
    audit->lost_entries = read_number(reader);
    failure = pack_read_str(reader, sizeof audit->failure - 1);
    if (failure.size > 0) {
        memcpy(audit->failure, failure.base, failure.size);
    }
    for (uint32_t i = AUDIT_FIELDS; i < count; i++) {
        pack_read_skip(reader);
    }
}

static void read_repair(struct pack_reader *reader, struct status_record *record)
{
    uint32_t count = pack_read_array(reader, FIELDS_MAX);

    if (count < REPAIR_FIELDS) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    record->replica.repair.is_recovering = pack_read_bool(reader);
    record->replica.repair.is_damaged = pack_read_bool(reader);
    record->replica.repair.lacks_history = pack_read_bool(reader);
    record->replica.is_fetching_history = pack_read_bool(reader);
    record->snapshot_first = read_number(reader);
    for (uint32_t i = REPAIR_FIELDS; i < count; i++) {
        pack_read_skip(reader);
    }
}

static void read_health(struct pack_reader *reader, struct replica_status *status)
{
    status->health = (enum member_health)pack_read_uint(reader, MEMBER_STALLING);
    status->election_ms = (uint32_t)pack_read_uint(reader, UINT32_MAX);
    pack_read_array_of(reader, status->members_count);
    for (uint32_t i = 0; i < status->members_count; i++) {
        status->members[i].health = (enum member_health)pack_read_uint(reader, MEMBER_STALLING);
    }
}

static void read_controllers(struct pack_reader *reader, struct status_controllers *controllers)
{
    struct bytes example;

    controllers->is_known = pack_read_bool(reader);
    controllers->stalled = (uint32_t)pack_read_uint(reader, UINT32_MAX);
    example = pack_read_bin(reader, sizeof controllers->example - 1);
    if (example.size > 0) {
        memcpy(controllers->example, example.base, example.size);
    }
}

static void read_memory(struct pack_reader *reader, struct memory_report *memory)
{
    const uint32_t count = pack_read_array(reader, FIELDS_MAX);
    struct bytes user;

    memory->budget = read_number(reader);
    memory->used = read_number(reader);
    user = pack_read_bin(reader, sizeof memory->user - 1);
    if (user.size > 0) {
        memcpy(memory->user, user.base, user.size);
    }
    memory->is_limited = pack_read_bool(reader);
    for (unsigned use = 0; use < MEMORY_USES; use++) {
        memory->held[use] = read_number(reader);
    }
    for (uint32_t i = MEMORY_FIELDS; i < count; i++) {
        pack_read_skip(reader);
    }
}

static void read_history(struct pack_reader *reader, struct status_history *history)
{
    history->oldest_revision = read_number(reader);
    history->oldest_ms = read_number(reader);
    history->retention_ms = read_number(reader);
    history->retention_bytes = read_number(reader);
    history->is_cut_by_size = pack_read_bool(reader);
}

static void read_gaps(struct pack_reader *reader, struct status_backup_gaps *gaps)
{
    gaps->count = read_number(reader);
    gaps->first_revision = read_number(reader);
    gaps->last_revision = read_number(reader);
    gaps->from_ms = read_number(reader);
    gaps->to_ms = read_number(reader);
}

static void read_clocks(struct pack_reader *reader, struct replica_status *status)
{
    pack_read_array_of(reader, status->members_count);
    for (uint32_t i = 0; i < status->members_count; i++) {
        const int64_t offset_ms = pack_read_int(reader);

        /* The difference of two offsets must not overflow. */
        status->members[i].clock_offset_ms = MAX(MIN(offset_ms, INT64_MAX / 4), INT64_MIN / 4);
    }
}

enum err status_pack_decode(struct bytes packed, struct status_record *out_record)
{
    struct pack_reader reader;
    struct status_record record = {0};
    struct replica_status *status = &record.replica;
    uint32_t count;

    pack_reader_init(&reader, packed);
    count = pack_read_array(&reader, FIELDS_MAX);
    if (count < FIELDS_MIN) {
        return pack_reader_result(&reader) == ERR_OK ? ERR_VERSION : ERR_MALFORMED;
    }
    status->id = read_number(&reader);
    status->role = (enum replica_role)pack_read_uint(&reader, REPLICA_LEADER);
    status->term = read_number(&reader);
    status->leader_id = read_number(&reader);
    read_address(&reader, status->leader_address);
    status->last_index = read_number(&reader);
    status->stored_index = read_number(&reader);
    status->commit_index = read_number(&reader);
    status->applied_index = read_number(&reader);
    status->applied_revision = read_number(&reader);
    status->image_index = read_number(&reader);
    pack_read_bin_into(&reader, status->chain.hash, sizeof status->chain.hash);
    read_members(&reader, status);
    status->is_installing = pack_read_bool(&reader);
    status->proposals = read_number(&reader);
    status->elections = read_number(&reader);
    record.archived_index = read_number(&reader);
    record.index_first = read_number(&reader);
    record.archive_size = read_number(&reader);
    record.archive_used = read_number(&reader);
    record.journal_size = read_number(&reader);
    record.journal_used = read_number(&reader);
    record.is_full = pack_read_bool(&reader);
    record.witness.state =
        (enum status_witness_state)pack_read_uint(&reader, STATUS_WITNESS_CONTRADICTS);
    record.witness.index = read_number(&reader);
    status->state.size = read_number(&reader);
    status->state.quota = read_number(&reader);
    read_backup(&reader, &record.backup);
    read_audit(&reader, &record.audit);
    read_repair(&reader, &record);
    read_health(&reader, status);
    read_controllers(&reader, &record.controllers);
    read_history(&reader, &record.history);
    record.has_reserve = pack_read_bool(&reader);
    read_gaps(&reader, &record.backup.gaps);
    record.history.has_unreadable_states = pack_read_bool(&reader);
    read_clocks(&reader, status);
    if (count >= FIELDS) {
        record.admission = (enum replica_admission)pack_read_uint(&reader, REPLICA_ADMITS_NOTHING);
        read_memory(&reader, &record.memory);
    }
    for (uint32_t i = FIELDS; i < count; i++) {
        pack_read_skip(&reader);
    }
    if (pack_reader_end(&reader) != ERR_OK) {
        return ERR_MALFORMED;
    }
    *out_record = record;
    return ERR_OK;
}
