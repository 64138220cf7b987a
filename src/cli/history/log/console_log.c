/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/log/console_log.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/try.h"
#include "log/log_cursor.h"
#include "log/transfer/bundle_batch.h"

enum {
    ENTRIES_BODIES = 2,
    ENTRIES_BUNDLES = 8,
    BATCH = 4096,         /* Entries per request, */
    BATCH_SIZE = 8 << 20, /* and bytes after which further replies are dropped. */
    FIRST_BATCH = 256,
    ARGUMENTS_MAX = 64
};

/* Implements the part of log/archive.h that a replay needs, by RPCs to the server. */
struct archive {
    struct console *console;
    struct console *snapshots; /* The same, or that of another server. */
    struct error *error;
    uint64_t last_index;
};

static enum err collect(void *data, struct bytes payload, struct error *error)
{
    struct buffer *out = data;
    enum err err = out->size < BATCH_SIZE ? buffer_append(out, payload.base, payload.size) : ERR_OK;

    return err == ERR_OK ? err : error_set(error, err, "%s", err_text(err));
}

/* Send an RPC with the arguments `values`, and replace the contents of `out` with the response. */
static enum err call_server(struct archive *archive, enum verb verb, const uint64_t *values,
    uint32_t count, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = ARGUMENTS_MAX};
    struct console *console = verb == VERB_SHELF ? archive->snapshots : archive->console;
    struct pack_writer writer;
    enum err err;

    buffer_clear(out);
    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        pack_write_uint(&writer, values[i]);
    }
    err = pack_writer_result(&writer);
    *archive->error = (struct error){0};
    if (err == ERR_OK) {
        err = console_ask(console, verb, buffer_bytes(&arguments), collect, out, archive->error);
    }
    /* To the readers of a log, ERR_CANCELED means that they have read all that they need. */
    return err == ERR_CANCELED || console->is_interrupted
               ? error_set(archive->error, ERR_SHUTDOWN, "interrupted")
               : err;
}

/* -- Entries ----------------------------------------------------------------------------------- */

struct entry_counter {
    archive_entry_fn on_entry;
    void *data;
    uint64_t count;
};

static enum err forward_entry(void *data, const struct archive_entry *entry)
{
    struct entry_counter *entry_counter = data;

    entry_counter->count++;
    return entry_counter->on_entry(entry_counter->data, entry);
}

/* Forwards nothing if the entry at `index` is not compressed. */
static enum err read_bundles(struct archive *archive, uint64_t index, uint64_t count,
    struct buffer *batch, struct entry_counter *counter)
{
    TRY(call_server(archive, VERB_ENTRIES, (uint64_t[]){index, count, ENTRIES_BUNDLES}, 3, batch));
    return bundle_batch_decode(buffer_bytes(batch), index, count, forward_entry, counter);
}

static enum err read_plain(struct archive *archive, uint64_t index, uint64_t count,
    struct buffer *batch, struct entry_counter *counter)
{
    TRY(call_server(archive, VERB_ENTRIES, (uint64_t[]){index, count, ENTRIES_BODIES}, 3, batch));
    return log_cursor_decode_all(buffer_bytes(batch), forward_entry, counter);
}

static enum err read_entries(struct archive *archive, uint64_t index, uint64_t entries_max,
    archive_entry_fn on_entry, void *data)
{
    AUTO(buffer_deinit) struct buffer batch = {.size_max = BATCH_SIZE + REPLY_PAYLOAD_MAX};
    struct entry_counter entry_counter = {.on_entry = on_entry, .data = data, .count = BATCH};
    uint64_t wanted = FIRST_BATCH;

    while (entry_counter.count > 0 && entries_max > 0) {
        entry_counter.count = 0;
        TRY(read_bundles(archive, index, entries_max, &batch, &entry_counter));
        if (entry_counter.count == 0) {
            TRY(read_plain(archive, index, entries_max < wanted ? entries_max : wanted, &batch,
                &entry_counter));
        }
        wanted = batch.size >= BATCH_SIZE ? entry_counter.count : 2 * wanted;
        wanted = wanted < BATCH ? wanted : BATCH;
        index += entry_counter.count;
        entries_max -= entry_counter.count;
    }
    /* After a lost connection, the console may have moved to a server that lags behind. */
    if (entries_max > 0 && index <= archive->last_index) {
        return error_set(archive->error, ERR_UNAVAILABLE,
            "the server does not have entry %llu yet: try again", (unsigned long long)index);
    }
    return ERR_OK;
}

static enum err get_floor(struct archive *archive, struct archive_floor *out_floor)
{
    struct status_record record;

    TRY(console_status(archive->console, &record, archive->error));
    *out_floor = (struct archive_floor){.index = record.index_first};
    return ERR_OK;
}

/* -- Historical snapshots ---------------------------------------------------------------------- */

/* Append one part of the historical snapshot at `index` to `out_content`. For part 0, the server
 * picks the first snapshot at or after `index`. */
static enum err fetch_snapshot_part(struct archive *archive, uint64_t index, uint32_t part,
    uint64_t *out_index, struct buffer *out_content)
{
    AUTO(buffer_deinit) struct buffer answer = {.size_max = REPLY_PAYLOAD_MAX};
    struct pack_reader reader;
    struct bytes content;

    TRY(call_server(archive, VERB_SHELF, (uint64_t[]){index, part}, 2, &answer));
    pack_reader_init(&reader, buffer_bytes(&answer));
    pack_read_array_of(&reader, 2);
    *out_index = pack_read_uint(&reader, UINT64_MAX);
    content = pack_read_bin(&reader, ARCHIVE_SHELF_PART);
    TRY(pack_reader_end(&reader));
    return buffer_append(out_content, content.base, content.size);
}

static enum err shelf_next(struct archive *archive, uint64_t index, uint64_t *out_index)
{
    AUTO(buffer_deinit) struct buffer head = {.size_max = ARCHIVE_SHELF_PART};

    return fetch_snapshot_part(archive, index, 0, out_index, &head);
}

/* Find the last snapshot at or before `index`. This needs a binary search, because the RPC only
 * finds the next snapshot. */
static enum err shelf_find(struct archive *archive, uint64_t index, uint64_t *out_index)
{
    enum err result = ERR_NOT_FOUND;
    uint64_t low = 0, high = index;

    while (low <= high) {
        uint64_t middle = low + (high - low) / 2, found = 0;
        enum err err = shelf_next(archive, middle, &found);

        if (err != ERR_OK && err != ERR_NOT_FOUND) {
            return err;
        }
        if (err == ERR_OK && found >= middle && found <= high) {
            *out_index = found;
            result = ERR_OK;
            low = found + 1;
        } else if (middle == 0) {
            break;
        } else {
            high = middle - 1;
        }
    }
    *archive->error = (struct error){0};
    return result;
}

static enum err shelf_get(
    struct archive *archive, uint64_t index, uint32_t part, struct buffer *out_content)
{
    uint64_t found;

    return fetch_snapshot_part(archive, index, part, &found, out_content);
}

/* Report no Raft snapshot. A replay needs none, because servers keep a historical snapshot at the
 * start of the retained log. */
static enum err image_get(
    struct archive *archive, struct archive_image *out_image, struct buffer *out_configuration)
{
    (void)archive;
    (void)out_configuration;
    *out_image = (struct archive_image){0};
    return ERR_OK;
}

static const struct archive_ops ops = {.read = read_entries,
    .get_floor = get_floor,
    .shelf_next = shelf_next,
    .shelf_find = shelf_find,
    .shelf_get = shelf_get,
    .image_get = image_get};

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err console_log_open(struct console *console, struct console_log *out_log, struct error *error)
{
    struct status_record record;
    enum err err = console_status(console, &record, error);

    *out_log = (struct console_log){0};
    TRY(err);
    out_log->first = record.index_first;
    out_log->log = (struct past_log){.ops = &ops,
        .archive = calloc(1, sizeof *out_log->log.archive),
        .last_index = record.replica.applied_index};
    if (out_log->log.archive == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    *out_log->log.archive = (struct archive){.console = console,
        .snapshots = console,
        .error = error,
        .last_index = out_log->log.last_index};
    return ERR_OK;
}

void console_log_skip_hashes(struct console_log *log)
{
    log->log.skips_body_hashes = true;
}

void console_log_use_snapshots(struct console_log *log, struct console *other)
{
    log->log.archive->snapshots = other;
}

void console_log_close(struct console_log *log)
{
    free(log->log.archive);
    *log = (struct console_log){0};
}
