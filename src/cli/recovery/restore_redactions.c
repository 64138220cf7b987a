/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/restore_redactions.h"

#include <stdio.h>
#include <stdlib.h>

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
#include "log/purge.h"
#include "server/backup/backup_archive.h"
#include "server/backup/backup_image.h"

enum { BATCH_SIZE = ENTRY_BODY_MAX / 4, LINE_SIZE_MAX = 1 << 20 };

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

/* `body` begins with room for the salt. */
static enum err append_command(
    struct env *env, struct archive *archive, enum command_kind kind, struct buffer *body)
{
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

/* Append one entry with as many of the items as fit, and advance `*next`. */
static enum err append_batch(
    struct env *env, struct archive *archive, const struct buffer *all, size_t *next)
{
    static const uint8_t salt[ENTRY_SALT_SIZE];
    AUTO(buffer_deinit) struct buffer body = {.size_max = ENTRY_BODY_MAX};
    const struct backup_redaction *items = (const void *)all->base;
    const bool has_masks = items[*next].index == 0;
    struct tombstone_mask masks[PURGE_MAX];
    struct purge purge = {.has_taken = true};
    enum err err = buffer_append(&body, salt, sizeof salt);

    for (size_t size = 0; *next < all->size / sizeof *items && purge.count < PURGE_MAX; ++*next) {
        const struct backup_redaction *item = &items[*next];

        size += item->body.size;
        if (purge.count > 0 && size > BATCH_SIZE) {
            break;
        }
        masks[purge.count] = item->mask;
        purge.indices[purge.count] = item->index;
        purge.taken[purge.count++] = item->body;
    }
    TRY(err);
    TRY(has_masks ? tombstone_encode(masks, purge.count, &body) : purge_encode(&purge, &body));
    return append_command(env, archive, has_masks ? COMMAND_ORIGIN : COMMAND_REDACTION, &body);
}

static int compare_items(const void *first, const void *second)
{
    const struct backup_redaction *one = first, *other = second;

    return (one->index > other->index) - (one->index < other->index);
}

static enum err append_missing(const struct map *map, struct env *env, struct archive *archive,
    const struct archive_mark *restored)
{
    AUTO(buffer_deinit) struct buffer items = {.size_max = BACKUP_REDACTIONS_MAX};
    const struct backup_redaction *item;
    uint32_t cursor = 0;
    enum err err = ERR_OK;

    while (err == ERR_OK && (item = backup_redactions_next(map, &cursor)) != NULL) {
        if (!item->place.is_restored && item->index <= restored->index &&
            item->mask.from < restored->revision_next) {
            struct backup_redaction copy = *item;

            copy.mask.to =
                copy.mask.to < restored->revision_next ? copy.mask.to : restored->revision_next - 1;
            err = buffer_append(&items, &copy, sizeof copy);
        }
    }
    if (items.size > 0) {
        qsort(items.base, items.size / sizeof *item, sizeof *item, compare_items);
    }
    TRY(err);
    for (size_t next = 0; next < items.size / sizeof *item;) {
        TRY(append_batch(env, archive, &items, &next));
    }
    return ERR_OK;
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

    TRY(append_missing(&redactions->masks, env, archive, restored));
    TRY(append_missing(&redactions->entries, env, archive, restored));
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
