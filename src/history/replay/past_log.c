/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/past_log.h"

#include "base/auto.h"
#include "log/entry.h"

struct reading {
    const struct past_log *log;
    uint64_t next;     /* Entry to be read. */
    uint64_t last;     /* Likewise. */
    uint64_t revision; /* First one that it takes; 0 until that is known. */
    archive_entry_fn on_entry;
    void *data;
    bool is_refused; /* By `on_entry`. */
};

/* ERR_CANCELED behind the last one, too. */
static enum err pass_on(void *data, const struct archive_entry *entry)
{
    struct reading *reading = data;
    enum err err = reading->on_entry(reading->data, entry);

    reading->is_refused = err != ERR_OK;
    reading->next = entry->index + 1;
    reading->revision = entry->revision + entry->operations;
    return err == ERR_OK && entry->index == reading->last ? ERR_CANCELED : err;
}

static enum err read_groups(struct reading *reading)
{
    AUTO(past_cache_deinit) struct past_cache own = {0};
    const struct past_log log = past_log_with(reading->log, &own);
    uint64_t index = 0;
    enum err err = ERR_OK;

    while (err == ERR_OK && index < reading->next) {
        index = reading->next;
        err = log.stop != NULL && beacon_see(log.stop) != 0
                  ? ERR_SHUTDOWN
                  : past_cache_read(log.cache, log.ops, log.archive, index, pass_on, reading);
    }
    return err;
}

static enum err read_archived(struct reading *reading)
{
    const struct past_log *log = reading->log;
    enum err err = log->ops->read_group != NULL
                       ? read_groups(reading)
                       : log->ops->read(log->archive, reading->next,
                             reading->last - reading->next + 1, pass_on, reading);

    return err == ERR_NOT_FOUND && !reading->is_refused ? ERR_OK : err;
}

/* An entry is the one of the last run that begins at or before it. */
static bool find_in_tail(const struct past_log *log, uint64_t index, struct entry *out_entry)
{
    for (size_t i = log->tail_count; i > 0; i--) {
        struct run *run = log->tail[i - 1];

        if (index >= run_first_index(run)) {
            if (index > run_last_index(run)) {
                return false;
            }
            run_entry(run, (uint32_t)(index - run_first_index(run)), out_entry);
            return true;
        }
    }
    return false;
}

static enum err get_mark(const struct past_log *log, struct archive_mark *out_mark)
{
    AUTO(buffer_deinit) struct buffer configuration = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    struct journal_position journal;
    uint64_t index;

    return log->ops->get_marks(log->archive, out_mark, &journal, &index, &configuration);
}

enum err past_log_last(const struct past_log *log, uint64_t *out_index)
{
    struct archive_mark mark = {.index = log->last_index};
    uint64_t tail = log->tail_count == 0 ? 0 : run_last_index(log->tail[log->tail_count - 1]);
    enum err err = log->last_index != 0 ? ERR_OK : get_mark(log, &mark);

    if (err == ERR_OK) {
        *out_index = log->last_index == 0 && tail > mark.index ? tail : mark.index;
    }
    return err;
}

/* Nothing is known of the revisions of what is not archived but that they go on from there. */
static enum err find_revision(struct reading *reading)
{
    struct archive_mark mark;
    struct entry entry;
    enum err err = get_mark(reading->log, &mark);

    if (err != ERR_OK) {
        return err;
    }
    reading->revision = mark.revision_next == 0 ? 1 : mark.revision_next;
    for (uint64_t at = mark.index + 1; at < reading->next; at++) {
        uint32_t operations = 0;

        if (!find_in_tail(reading->log, at, &entry)) {
            return ERR_NOT_FOUND;
        }
        if (entry.type == ENTRY_COMMAND) {
            err = entry_header_operations(entry.header, &operations);
        }
        if (err != ERR_OK) {
            return err;
        }
        reading->revision += operations;
    }
    /* More may have been archived since the archive was read. */
    return mark.index >= reading->next ? ERR_BUSY : ERR_OK;
}

static enum err read_tail(struct reading *reading)
{
    struct archive_entry archived = {0};
    enum err err = ERR_OK;

    while (err == ERR_OK && find_in_tail(reading->log, reading->next, &archived.entry)) {
        archived.index = reading->next;
        archived.revision = reading->revision;
        archived.operations = 0;
        if (archived.entry.type == ENTRY_COMMAND) {
            err = entry_header_operations(archived.entry.header, &archived.operations);
        }
        archived.is_purged = archived.entry.type == ENTRY_COMMAND && archived.entry.body.size == 0;
        if (err == ERR_OK) {
            err = pass_on(reading, &archived);
        }
    }
    return err;
}

enum err past_log_read(
    const struct past_log *log, uint64_t index, archive_entry_fn on_entry, void *data)
{
    return past_log_read_to(log, index, UINT64_MAX, on_entry, data);
}

enum err past_log_read_to(const struct past_log *log, uint64_t index, uint64_t last,
    archive_entry_fn on_entry, void *data)
{
    struct reading reading = {.log = log,
        .next = index == 0 ? 1 : index,
        .last = past_log_is_behind(log, last) ? log->last_index : last,
        .on_entry = on_entry,
        .data = data};
    enum err err;

    if (reading.next > reading.last) {
        return ERR_OK;
    }
    do {
        err = read_archived(&reading);
        if (err == ERR_OK && reading.revision == 0 && log->tail_count > 0) {
            err = find_revision(&reading);
        }
    } while (err == ERR_BUSY && !reading.is_refused);
    if (err == ERR_OK && log->tail_count > 0) {
        err = read_tail(&reading);
    }
    return err == ERR_CANCELED && !reading.is_refused ? ERR_OK : err;
}
