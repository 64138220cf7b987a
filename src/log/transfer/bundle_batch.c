/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/bundle_batch.h"

#include "base/auto.h"
#include "base/pack.h"
#include "base/try.h"
#include "log/archive_bundle.h"
#include "log/archive_lmdb.h"
#include "log/archive_lmdb_env.h"
#include "log/archive_lmdb_read.h"

enum { RECORD_OVERHEAD = 16, PAYLOAD_MAX = 2 * RUN_SIZE_MAX };

struct batch {
    uint64_t index, count;
    struct buffer *out;
};

static enum err read_bundles(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct batch *batch = data;
    uint64_t index = batch->index;
    struct archive_state state;
    struct pack_writer writer;
    enum err err = archive_state_get(archive, txn, &state);

    buffer_clear(batch->out);
    pack_writer_init(&writer, batch->out);
    TRY(err);
    while (index >= state.floor_index && index <= state.mark.index &&
           index - batch->index < batch->count) {
        struct bytes record = {0};
        struct archive_view view;
        struct archive_key key;

        TRY(archive_lmdb_group(archive, txn, index, NULL, &view));
        key = archive_key_of(view.first_index);
        TRY(archive_lmdb_get(txn, archive->headers, archive_key_val(&key), &record));
        if (!archive_bundle_is_one(record) ||
            batch->out->size + record.size + RECORD_OVERHEAD > BUNDLE_BATCH_SIZE_MAX) {
            return ERR_OK;
        }
        pack_write_uint(&writer, view.first_index);
        pack_write_bin(&writer, record);
        index = view.first_index + view.count;
        TRY(pack_writer_result(&writer));
    }
    return ERR_OK;
}

enum err bundle_batch_read(const struct archive_ops *ops, struct archive *archive, uint64_t index,
    uint64_t count, struct buffer *out)
{
    struct batch batch = {.index = index, .count = count, .out = out};

    buffer_clear(out);
    return ops == &archive_lmdb_ops ? archive_lmdb_read(archive, read_bundles, &batch) : ERR_OK;
}

enum err bundle_batch_decode(
    struct bytes batch, uint64_t index, uint64_t count, archive_entry_fn on_entry, void *data)
{
    AUTO(buffer_deinit) struct buffer payload = {.size_max = PAYLOAD_MAX};
    struct pack_reader reader;

    pack_reader_init(&reader, batch);
    while (count > 0 && reader.at < batch.size) {
        const uint64_t first = pack_read_uint(&reader, index);
        const struct bytes record = pack_read_bin(&reader, BUNDLE_BATCH_SIZE_MAX);
        struct archive_reference head;
        struct archive_tome_view view;
        struct archive_entry entry;

        if (pack_reader_result(&reader) != ERR_OK || !archive_bundle_is_one(record)) {
            return ERR_MALFORMED;
        }
        TRY(archive_bundle_decode(first, record, &head, &payload));
        archive_tome_view_open(&view, &head, buffer_bytes(&payload));
        view.leaves_chain = true;
        while (count > 0 && archive_tome_view_next(&view, &entry)) {
            if (entry.index == index) {
                index++;
                count--;
                TRY(on_entry(data, &entry));
            }
        }
    }
    return ERR_OK;
}
