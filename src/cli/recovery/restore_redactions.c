/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/restore_redactions.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/shown_text.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/output/object_name.h"
#include "history/redact/snapshot_redactor.h"
#include "history/replay/entries/marker.h"
#include "history/replay/entries/redacted.h"
#include "log/archive_lmdb.h"
#include "log/client.h"
#include "log/erasure/archive_erasure.h"
#include "server/backup/backup_archive.h"
#include "server/backup/backup_image.h"

enum { LINE_SIZE_MAX = 1 << 20 };

static const struct archive_ops *const ops = &archive_lmdb_ops;

/* -- The state --------------------------------------------------------------------------------- */

static void warn_of_placeholders(const struct view *view)
{
    const char *heading = "Warning: these objects had a redacted value at the restored point. "
                          "Replace " REDACTED_VALUE " in them:\n";
    struct object_map_cursor cursor;
    const struct object *object;

    object_map_seek(&cursor, view_map(view), bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        AUTO(arena_deinit) struct arena arena = {.size_max = LINE_SIZE_MAX};
        struct object_key key;

        if (redacted_is(object) && object_key_decode(object_key_encoded(object), &key) == ERR_OK) {
            struct bytes name =
                object_name_is_used(stderr)
                    ? object_name_of_key(&arena, key)
                    : object_name_format(&arena, key.resource, key.namespace, key.name);

            name = shown_text_make(&arena, name, false);
            fprintf(stderr, "%s  %.*s\n", heading, TEXT_OF(name));
            heading = "";
        }
    }
}

enum err restore_redactions_store_state(
    const struct backup_redactions *redactions, struct archive *archive)
{
    AUTO(buffer_deinit) struct buffer members = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    AUTO(view_release) struct view *view = NULL;
    const struct past_log log = {.ops = ops, .archive = archive};
    struct archive_image image = {0};
    struct journal_position journal;
    struct archive_mark mark;
    bool is_masked = false;

    TRY(ops->get_marks(archive, &mark, &journal, &image.configuration_index, &members));
    TRY(backup_archive_replay(&log, redactions, mark.index, &view, &is_masked));
    TRY(ops->image_begin(archive));
    TRY(backup_image_encode(view, restore_redactions_append_part, archive, &image.size));
    warn_of_placeholders(view);
    image.index = mark.index;
    image.term = mark.term;
    image.chain = mark.chain;
    image.revision_next = mark.revision_next;
    return ops->image_commit(archive, &image, buffer_bytes(&members), false, &journal);
}

/* -- The history ------------------------------------------------------------------------------- */

struct appending {
    struct env *env;
    struct archive *archive;
};

static enum err append_command(void *data, enum command_kind kind, struct buffer *body)
{
    struct env *env = ((struct appending *)data)->env;
    struct archive *archive = ((struct appending *)data)->archive;
    AUTO(buffer_deinit) struct buffer members = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = ENTRY_HEADER_MAX};
    AUTO(run_unref) struct run *run = run_create(0);
    struct entry_header header = {.kind = kind,
        .time_ms = env_wall_ms(env),
        .actor = {.user = bytes_of_string(MARKER_SERVER),
            .method = bytes_of_string("server"),
            .command = bytes_of_string("reckon restore")}};
    struct journal_position journal;
    struct archive_mark mark;
    enum err err = ops->get_marks(archive, &mark, &journal, &(uint64_t){0}, &members);

    env_random(env, body->base, ENTRY_SALT_SIZE);
    client_make_id(env, &header.id);
    entry_body_hash(buffer_bytes(body), header.body_hash);
    TRY(err);
    if (run == NULL || entry_header_encode(&header, &encoded) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    run_set_first_index(run, mark.index + 1);
    TRY(run_append(run, &(struct entry){.term = mark.term,
                            .type = ENTRY_COMMAND,
                            .header = buffer_bytes(&encoded),
                            .body = buffer_bytes(body)}));
    return ops->append(
        archive, &(struct archive_piece){.run = run, .count = 1}, 1, &journal, &mark);
}

/* A restored archive has at most one historical snapshot. */
static enum err mask_oldest_state(struct archive *archive)
{
    AUTO(snapshot_writer_draft_deinit) struct snapshot_writer_draft draft = {0};

    TRY(snapshot_redactor_draft(
        &draft, &(struct past_log){.ops = ops, .archive = archive}, &(uint64_t){0}));
    for (bool is_done = draft.head.index == 0; !is_done;) {
        TRY(snapshot_writer_store(&draft, ops, archive, &is_done));
    }
    return ERR_OK;
}

enum err restore_redactions_apply(const struct backup_redactions *redactions, struct env *env,
    struct archive *archive, const struct archive_mark *restored)
{
    const struct backup_redaction *item;
    uint32_t cursor = 0;
    enum err err;

    TRY(backup_redactions_encode_missing(
        redactions, restored, append_command, &(struct appending){env, archive}));
    while ((item = backup_redactions_next(&redactions->entries, &cursor)) != NULL) {
        err = item->index <= restored->index ? ops->purge_body(archive, item->index) : ERR_OK;
        if (err != ERR_GONE && err != ERR_INVALID) {
            TRY(err);
        }
    }
    TRY(mask_oldest_state(archive));
    return archive_erasure_run(archive);
}

enum err restore_redactions_append_part(void *archive, struct bytes part)
{
    for (size_t at = 0; at < part.size; at += ARCHIVE_IMAGE_CHUNK) {
        size_t left = part.size - at;

        TRY(ops->image_append(archive,
            bytes_of(part.base + at, left < ARCHIVE_IMAGE_CHUNK ? left : ARCHIVE_IMAGE_CHUNK)));
    }
    return ERR_OK;
}
