/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_read.h"

#include "log/archive_bundle.h"
#include "log/archive_lmdb.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_env.h"

#define READ_GROUPS 64 /* Groups read per transaction. */

/* Key of the group that should hold `index` (or revision), found by a cursor. */
static int seek(MDB_cursor *cursor, uint64_t number, MDB_val *out_key, MDB_val *out_value)
{
    struct archive_key key = archive_key_of(number);
    int code;

    *out_key = archive_key_val(&key);
    code = mdb_cursor_get(cursor, out_key, out_value, MDB_SET_RANGE);
    if (code == MDB_NOTFOUND) {
        return mdb_cursor_get(cursor, out_key, out_value, MDB_LAST);
    }
    if (code == 0 && (out_key->mv_size != 8 || bytes_get_key_u64(out_key->mv_data) != number)) {
        code = mdb_cursor_get(cursor, out_key, out_value, MDB_PREV);
    }
    return code;
}

static enum err find_group(
    MDB_txn *txn, MDB_dbi table, uint64_t number, uint64_t *out_key, struct bytes *out_value)
{
    MDB_cursor *cursor = NULL;
    MDB_val key = {0};
    MDB_val value = {0};
    int code = mdb_cursor_open(txn, table, &cursor);

    if (code != 0) {
        return archive_lmdb_err(code);
    }
    code = seek(cursor, number, &key, &value);
    mdb_cursor_close(cursor);
    if (code != 0) {
        return archive_lmdb_err(code);
    }
    if (key.mv_size != 8) {
        return ERR_CORRUPT;
    }
    *out_key = bytes_get_key_u64(key.mv_data);
    *out_value = bytes_of(value.mv_data, value.mv_size);
    return ERR_OK;
}

/* Open a group that stands in a tome. */
static enum err refer(struct archive *archive, uint64_t first, struct bytes record,
    struct archive_reader *reader, struct archive_view *out_view)
{
    struct archive_reference reference;
    struct bytes payload = {0};
    enum err err = archive_reference_decode(first, record, &reference);

    if (err == ERR_OK && reader != NULL) {
        err = archive_lmdb_tome_read(archive, &reference.place, reader, &payload);
    }
    if (err == ERR_OK) {
        archive_view_refer(out_view, &reference, reader != NULL ? &payload : NULL);
    }
    return err;
}

/* Open a group that is packed. */
static enum err unpack(uint64_t first, struct bytes record, struct archive_reader *reader,
    struct archive_view *out_view)
{
    struct archive_reference head;
    struct bytes payload = {0};
    enum err err =
        archive_bundle_decode(first, record, &head, reader != NULL ? &reader->payload : NULL);

    if (err == ERR_OK) {
        payload = reader != NULL ? buffer_bytes(&reader->payload) : payload;
        archive_view_unpack(out_view, &head, reader != NULL ? &payload : NULL);
    }
    return err;
}

/* Open the group that holds `index`. ERR_CORRUPT also where it is missing: the caller has checked
 * that the index is within the marks. */
enum err archive_lmdb_group(struct archive *archive, MDB_txn *txn, uint64_t index,
    struct archive_reader *reader, struct archive_view *out_view)
{
    uint64_t first = 0;
    struct bytes headers = {0};
    struct bytes bodies = {0};
    enum err err = find_group(txn, archive->headers, index, &first, &headers);

    if (err == ERR_OK && archive_reference_is_one(headers)) {
        err = refer(archive, first, headers, reader, out_view);
    } else if (err == ERR_OK && archive_bundle_is_one(headers)) {
        err = unpack(first, headers, reader, out_view);
    } else if (err == ERR_OK) {
        if (reader != NULL) {
            struct archive_key key = archive_key_of(first);

            err = archive_lmdb_get(txn, archive->bodies, archive_key_val(&key), &bodies);
        }
        if (err == ERR_OK) {
            err = archive_view_open(out_view, first, headers, reader != NULL ? &bodies : NULL);
        }
    }
    if (err == ERR_NOT_FOUND ||
        (err == ERR_OK && (index < first || index - first >= out_view->count))) {
        return ERR_CORRUPT;
    }
    return err;
}

enum err archive_lmdb_pass_bundle(
    struct archive *archive, MDB_txn *txn, uint64_t index, uint64_t *out_next)
{
    uint64_t first = 0;
    struct bytes record = {0};
    enum err err = find_group(txn, archive->headers, index, &first, &record);

    if (err != ERR_OK || !archive_bundle_is_one(record)) {
        return err != ERR_OK ? err : ERR_NOT_FOUND;
    }
    *out_next = first + archive_bundle_peek(record);
    return *out_next > index ? ERR_OK : ERR_CORRUPT;
}

struct read {
    struct archive_reader reader;
    uint64_t index;
    uint64_t left;
    archive_entry_fn on_entry;
    void *data;
    bool is_group; /* The whole one that has `index`, and no other. */
    bool is_done;
    bool is_refused; /* By `on_entry`: the result is its own. */
};

/* Hand out the rest of one group from `read->index` on. */
static enum err deliver(struct archive_view *view, struct read *read)
{
    struct archive_entry entry;
    enum err err = ERR_OK;

    while (err == ERR_OK && read->left > 0 && archive_view_next(view, &entry)) {
        if (entry.index >= read->index) {
            read->index = entry.index + 1;
            read->left--;
            err = read->on_entry(read->data, &entry);
            read->is_refused = err != ERR_OK;
        }
    }
    return err == ERR_OK && read->left > 0 && archive_view_is_cut(view) ? ERR_CORRUPT : err;
}

static enum err read_groups(struct archive *archive, MDB_txn *txn, void *data)
{
    struct read *read = data;
    struct archive_state state;
    struct archive_view view = {0};
    enum err err = archive_state_get(archive, txn, &state);

    if (err == ERR_OK && read->index < state.floor_index) {
        return ERR_GONE;
    }
    /* One that is packed counts as those that it was made of. */
    for (uint32_t i = 0; err == ERR_OK && i < READ_GROUPS;
         i += 1 + view.count / ARCHIVE_GROUP_MAX) {
        if (read->left == 0 || read->index > state.mark.index) {
            read->is_done = true;
            return ERR_OK;
        }
        err = archive_lmdb_group(archive, txn, read->index, &read->reader, &view);
        if (err == ERR_OK && read->is_group) {
            view.tome.leaves_chain = true;
            read->is_group = false;
            read->index = view.first_index;
            read->left = view.count;
        }
        if (err == ERR_OK) {
            err = deliver(&view, read);
        }
    }
    return err;
}

/* A tome may be removed while it is read: then its entries are behind the floor by now. */
static bool is_gone(struct archive *archive, uint64_t index)
{
    struct archive_floor floor = {0};

    return archive_lmdb_get_floor(archive, &floor) == ERR_OK && index < floor.index;
}

static enum err read_all(struct archive *archive, struct read *read)
{
    uint64_t failed = 0;
    enum err err = ERR_OK;

    while (err == ERR_OK && !read->is_done) {
        err = archive_lmdb_read(archive, read_groups, read);
        if (err == ERR_CORRUPT && !read->is_refused && read->index != failed) {
            failed = read->index; /* A purge may have changed the tome: the tables know. */
            err = ERR_OK;
        }
    }
    archive_reader_deinit(&read->reader);
    return err == ERR_CORRUPT && !read->is_refused && is_gone(archive, read->index) ? ERR_GONE
                                                                                    : err;
}

enum err archive_lmdb_read_entries(struct archive *archive, uint64_t index, uint64_t entries_max,
    archive_entry_fn on_entry, void *data)
{
    struct read read = {.index = index, .left = entries_max, .on_entry = on_entry, .data = data};

    return read_all(archive, &read);
}

enum err archive_lmdb_read_group(
    struct archive *archive, uint64_t index, archive_entry_fn on_entry, void *data)
{
    struct read read = {
        .index = index, .left = 1, .on_entry = on_entry, .data = data, .is_group = true};

    return read_all(archive, &read);
}

static enum err salvage_group(struct archive *archive, MDB_txn *txn, void *data)
{
    struct read *read = data;
    struct archive_view view;
    struct bytes headers = {0};
    struct bytes bodies = {0};
    uint64_t first = 0;
    enum err err = find_group(txn, archive->headers, read->index, &first, &headers);

    if (err == ERR_OK && archive_reference_is_one(headers)) {
        err = refer(archive, first, headers, &read->reader, &view);
    } else if (err == ERR_OK && archive_bundle_is_one(headers)) {
        err = unpack(first, headers, &read->reader, &view); /* All of it or nothing. */
    } else if (err == ERR_OK) {
        struct archive_key key = archive_key_of(first);

        err = archive_lmdb_get(txn, archive->bodies, archive_key_val(&key), &bodies);
        if (err == ERR_OK) {
            archive_view_salvage(&view, first, headers, bodies);
        }
    }
    if (err != ERR_OK || first > read->index) {
        return ERR_CORRUPT;
    }
    err = deliver(&view, read);
    return err == ERR_OK ? ERR_CORRUPT : err;
}

enum err archive_lmdb_salvage(
    struct archive *archive, uint64_t index, archive_entry_fn on_entry, void *data)
{
    struct read read = {.reader.is_salvaging = true,
        .index = index,
        .left = UINT64_MAX,
        .on_entry = on_entry,
        .data = data};
    enum err err = archive_lmdb_read(archive, salvage_group, &read);

    archive_reader_deinit(&read.reader);
    return err;
}

struct find {
    struct archive_reader reader;
    uint64_t revision;
    uint64_t index;
};

static enum err find_revision(struct archive *archive, MDB_txn *txn, void *data)
{
    struct find *find = data;
    struct archive_state state;
    struct archive_view view;
    struct archive_entry entry;
    uint64_t first = 0;
    struct bytes record = {0};
    struct bytes content = {0};
    enum err err = archive_state_get(archive, txn, &state);

    if (err != ERR_OK) {
        return err;
    }
    if (find->revision == 0 || find->revision >= state.mark.revision_next) {
        return ERR_NOT_FOUND;
    }
    if (find->revision < state.floor_revision) {
        return ERR_GONE;
    }
    err = find_group(txn, archive->revisions, find->revision, &first, &record);
    if (err == ERR_OK) {
        err = archive_unseal(first, record, &content);
    }
    if (err != ERR_OK || content.size != 8) {
        return err == ERR_NOT_FOUND || err == ERR_OK ? ERR_CORRUPT : err;
    }
    err = archive_lmdb_group(archive, txn, bytes_get_u64(content.base), &find->reader, &view);
    view.tome.leaves_chain = true;
    while (err == ERR_OK && archive_view_next(&view, &entry)) {
        if (find->revision >= entry.revision &&
            find->revision - entry.revision < entry.operations) {
            find->index = entry.index;
            return ERR_OK;
        }
    }
    return err == ERR_OK ? ERR_CORRUPT : err;
}

enum err archive_lmdb_find_revision(struct archive *archive, uint64_t revision, uint64_t *out_index)
{
    struct find find = {.revision = revision};
    enum err err = archive_lmdb_read(archive, find_revision, &find);

    if (err == ERR_CORRUPT) {
        err = archive_lmdb_read(archive, find_revision, &find); /* As above. */
    }
    archive_reader_deinit(&find.reader);
    if (err == ERR_OK) {
        *out_index = find.index;
    }
    return err;
}
