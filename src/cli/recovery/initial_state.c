/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/initial_state.h"

#include "base/auto.h"
#include "base/try.h"
#include "history/replay/snapshots/snapshot_writer.h"
#include "log/archive_lmdb.h"
#include "log/members.h"
#include "log/recent.h"
#include "state/image.h"

enum { CHUNK = 4 << 20, SERVER_ID = 1 };

struct initial_state {
    struct archive *archive;
    struct image_reader *reader; /* Validates the snapshot as it arrives. */
    struct view_stat stat;
};

/* A stored snapshot starts with the deduplication table of command IDs, which is empty here. */
static enum err begin_raft_snapshot(struct archive *archive)
{
    AUTO(buffer_deinit) struct buffer header = {.size_max = ARCHIVE_IMAGE_CHUNK};
    AUTO(recent_destroy) struct recent *recent = NULL;
    AUTO(recent_image_destroy) struct recent_image *image = NULL;
    uint8_t size[8];

    TRY(recent_create(&recent));
    TRY(recent_image_create(recent, &image));
    bytes_put_u64(size, recent_image_size(image));
    TRY(buffer_append(&header, size, sizeof size));
    TRY(recent_image_next(image, &header));
    TRY(archive_lmdb_ops.image_begin(archive));
    return archive_lmdb_ops.image_append(archive, buffer_bytes(&header));
}

enum err initial_state_feed(
    struct initial_state *installing, struct bytes chunk, struct error *error)
{
    TRY(image_reader_feed(installing->reader, chunk, error));
    return archive_lmdb_ops.image_append(installing->archive, chunk);
}

/* Store a historical snapshot too: history queries need it once the Raft snapshot is replaced. */
static enum err write_historical_snapshot(
    struct archive *archive, struct view *view, uint64_t time_ms)
{
    AUTO(snapshot_writer_draft_deinit) struct snapshot_writer_draft draft = {0};
    bool is_done = false;

    TRY(snapshot_writer_begin(&draft, view, time_ms));
    while (!is_done) {
        TRY(snapshot_writer_store(&draft, &archive_lmdb_ops, archive, &is_done));
    }
    return ERR_OK;
}

/* Finish validating the snapshot, and commit it as the start of the log. */
static enum err commit_raft_snapshot(struct initial_state *installing,
    const struct initial_state_options *options, struct error *error)
{
    AUTO(buffer_deinit) struct buffer configuration = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    AUTO(object_map_deinit) struct object_map map = {0};
    AUTO(view_release) struct view *view = NULL;
    const struct journal_position no_journal = {0};
    struct members members = {0};
    struct archive_image image = {.term = 1};
    enum err err;

    TRY(image_reader_finish(installing->reader, &map, &installing->stat, error));
    TRY(members_add(&members, SERVER_ID, options->address, true));
    err = members_encode(&members, &configuration);
    image.index = image.configuration_index = installing->stat.index;
    image.revision_next = installing->stat.revision + 1;
    TRY(err);
    TRY(archive_lmdb_ops.image_commit(
        installing->archive, &image, buffer_bytes(&configuration), true, &no_journal));
    view = view_create(&map, NULL, NULL, &installing->stat);
    return write_historical_snapshot(installing->archive, view, options->time_ms);
}

static enum err fill_archive(struct initial_state *installing,
    const struct initial_state_options *options, struct error *error)
{
    struct archive_identity identity = {.server_id = SERVER_ID};

    TRY(archive_lmdb_ops.open(options->env, options->dir, false, &installing->archive, error));
    memcpy(identity.cluster_id, options->cluster_id, sizeof identity.cluster_id);
    TRY(archive_lmdb_ops.set_identity(installing->archive, &identity));
    TRY(begin_raft_snapshot(installing->archive));
    TRY(options->on_feed(options->data, installing, error));
    return commit_raft_snapshot(installing, options, error);
}

enum err initial_state_install(
    const struct initial_state_options *options, struct view_stat *out_stat, struct error *error)
{
    struct initial_state installing = {.reader = image_reader_create()};
    enum err err = fill_archive(&installing, options, error);

    if (err == ERR_OK) {
        *out_stat = installing.stat;
    }
    image_reader_destroy(&installing.reader);
    if (installing.archive != NULL) {
        archive_lmdb_ops.close(&installing.archive);
    }
    return err == ERR_OK || error->code != ERR_OK
               ? err
               : error_set(error, err, "%s/archive: %s", options->dir, err_text(err));
}

enum err initial_state_feed_view(void *data, struct initial_state *installing, struct error *error)
{
    AUTO(buffer_deinit) struct buffer chunk = {.size_max = CHUNK};
    struct image_writer *writer = image_writer_create(data);
    enum err err = writer != NULL ? ERR_OK : ERR_NO_MEMORY;

    while (err == ERR_OK) {
        buffer_clear(&chunk);
        err = image_writer_next(writer, CHUNK, &chunk);
        if (chunk.size == 0) {
            break;
        }
        if (err == ERR_OK) {
            err = initial_state_feed(installing, buffer_bytes(&chunk), error);
        }
    }
    image_writer_destroy(&writer);
    return err;
}
