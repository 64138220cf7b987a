/* SPDX-License-Identifier: Apache-2.0 */
#include "history/audit/audit_reader.h"

#include "base/auto.h"
#include "base/try.h"
#include "history/replay/entries/redacted.h"

struct pass {
    struct audit_reader *reader;
    const struct past_log *log;
    uint64_t after;
    struct audit_batch *batch;
    struct change_list changes;
    struct redacted redacted;
    bool is_full;
};

void audit_reader_deinit(struct audit_reader *reader)
{
    replay_destroy(&reader->replay);
}

static enum err write_events(
    struct pass *pass, const struct archive_entry *stored, const struct entry_header *header)
{
    const struct audit_reader *reader = pass->reader;
    AUTO(partial_view_deinit) struct partial_view view = replay_view(reader->replay);
    AUTO(command_body_deinit) struct command_body remains = {0};
    const struct audit_entry entry = {.stored = stored,
        .header = header,
        .changes = &pass->changes,
        .view = view.known,
        .remains = stored->is_purged ? &remains : NULL,
        .keys = &reader->keys,
        .is_undone = reader->undone != 0 && stored->index >= reader->undone,
        .may_be_uncommitted = reader->uncommitted != 0 && stored->index >= reader->uncommitted};

    if (stored->is_purged && command_body_is(header->kind)) {
        TRY(redacted_open(&pass->redacted, pass->log, stored, header->kind, &remains));
    }
    return audit_event_write(reader->policy, &entry, &pass->batch->lines);
}

static enum err on_entry_read(void *data, const struct archive_entry *entry)
{
    struct pass *pass = data;
    struct audit_batch *batch = pass->batch;
    struct replay_step step;
    enum err err = ERR_OK;

    TRY(replay_apply(pass->reader->replay, pass->log, entry, &pass->changes, &step));
    if (entry->index <= pass->after) {
        return ERR_OK;
    }
    batch->last = entry->index;
    if (entry->entry.type == ENTRY_COMMAND) {
        batch->time_ms = batch->time_ms != 0 ? batch->time_ms : step.header.time_ms;
        err = step.outcome == ERR_OK ? write_events(pass, entry, &step.header) : ERR_OK;
    }
    pass->is_full = err == ERR_OK && batch->lines.size >= AUDIT_READER_BATCH_SIZE;
    return pass->is_full ? ERR_CANCELED : err;
}

enum err audit_reader_read(struct audit_reader *reader, const struct past_log *log, uint64_t after,
    struct audit_batch *batch)
{
    struct pass pass = {.reader = reader, .log = log, .after = after, .batch = batch};
    uint64_t last = after + AUDIT_READER_BATCH_ENTRIES;
    enum err err = ERR_OK;

    batch->last = after;
    batch->time_ms = 0;
    buffer_clear(&batch->lines);
    if (reader->replay == NULL || replay_index(reader->replay) != after) {
        audit_reader_deinit(reader);
        err = replay_begin(log, after, &reader->replay);
    }
    if (err == ERR_OK) {
        err = past_log_read_to(log, replay_index(reader->replay) + 1,
            reader->last != 0 && reader->last < last ? reader->last : last, on_entry_read, &pass);
    }
    change_list_deinit(&pass.changes);
    redacted_deinit(&pass.redacted);
    if (err != ERR_OK && !pass.is_full) {
        audit_reader_deinit(reader);
        return err;
    }
    return ERR_OK;
}
