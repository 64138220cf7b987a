/* SPDX-License-Identifier: Apache-2.0 */
#include "log/retention/archive_split.h"

#include "base/auto.h"
#include "base/try.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_env.h"
#include "log/archive_lmdb_purge.h"
#include "log/archive_lmdb_read.h"

/* LMDB may move a record when another is written. */
static enum err copy_record(MDB_txn *txn, MDB_dbi table, uint64_t index, struct buffer *out)
{
    struct archive_key key = archive_key_of(index);
    struct bytes record = {0};

    TRY(archive_lmdb_get(txn, table, archive_key_val(&key), &record));
    buffer_init(out, record.size);
    return buffer_append(out, record.base, record.size);
}

/* The first part keeps the group's keys, and so replaces its records. */
static enum err split_records(struct archive *archive, MDB_txn *txn, uint64_t first, uint64_t index)
{
    AUTO(buffer_deinit) struct buffer headers = {0};
    AUTO(buffer_deinit) struct buffer bodies = {0};
    struct archive_entry entry;
    struct archive_view view;
    struct bytes body_record;
    uint64_t revision;

    TRY(copy_record(txn, archive->headers, first, &headers));
    TRY(copy_record(txn, archive->bodies, first, &bodies));
    body_record = buffer_bytes(&bodies);
    TRY(archive_view_open(&view, first, buffer_bytes(&headers), &body_record));
    revision = archive_view_revision(&view);
    archive_group_reset(&archive->group, first);
    while (archive_view_next(&view, &entry)) {
        if (entry.index == index) {
            TRY(archive_lmdb_put_group(archive, txn, revision, entry.revision));
            revision = entry.revision;
            archive_group_reset(&archive->group, index);
        }
        archive_group_add(&archive->group, &entry.entry,
            &(struct archive_place){.chain = entry.chain,
                .revision = entry.revision,
                .operations = entry.operations,
                .is_purged = entry.is_purged});
    }
    return archive_lmdb_put_group(archive, txn, revision, archive_view_revision_end(&view));
}

static enum err split(struct archive *archive, MDB_txn *txn, void *data)
{
    AUTO(archive_reader_deinit) struct archive_reader reader = {0};
    const uint64_t index = *(const uint64_t *)data;
    struct archive_view view;

    TRY(archive_lmdb_group(archive, txn, index, &reader, &view));
    if (view.is_bundle && view.first_index != index) {
        archive->bundled_next = 0; /* The rest is compressed again. */
        TRY(archive_lmdb_take_in_payload(archive, txn, &view.reference, view.tome.payload));
        TRY(archive_lmdb_group(archive, txn, index, &reader, &view));
    }
    return view.first_index == index || view.is_in_tome
               ? ERR_OK
               : split_records(archive, txn, view.first_index, index);
}

struct dropping {
    uint64_t index;
    bool is_done;
};

static enum err drop_some(struct archive *archive, MDB_txn *txn, void *data)
{
    struct dropping *dropping = data;
    struct archive_key first = archive_key_of(0);

    return archive_lmdb_drop_some(
        archive, txn, archive->shelf, archive_key_val(&first), dropping->index, &dropping->is_done);
}

enum err archive_split_trim(
    struct archive *archive, uint64_t index, uint64_t snapshot, bool *out_done)
{
    struct dropping dropping = {.index = snapshot};
    const enum err err = archive_lmdb_write(archive, split, &index);

    TRY(err == ERR_CORRUPT ? ERR_OK : err); /* Damage must not stop retention. */
    TRY(archive_lmdb_trim(archive, index, out_done));
    /* A trim keeps a snapshot that immediately precedes the oldest entry. */
    while (*out_done && !dropping.is_done) {
        TRY(archive_lmdb_write(archive, drop_some, &dropping));
    }
    return ERR_OK;
}
