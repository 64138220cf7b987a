/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the redactions that a log lacks into the bodies of entries. */
#include <stdlib.h>

#include "base/auto.h"
#include "base/try.h"
#include "log/purge.h"
#include "server/backup/backup_redactions.h"

enum { BATCH_SIZE = ENTRY_BODY_MAX / 4 };

/* Encode one entry with as many of the items as fit, and advance `*next`. */
static enum err encode_batch(
    const struct buffer *all, size_t *next, backup_redactions_body_fn on_body, void *data)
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
    return on_body(data, has_masks ? COMMAND_ORIGIN : COMMAND_REDACTION, &body);
}

static int compare_items(const void *first, const void *second)
{
    const struct backup_redaction *one = first, *other = second;

    return (one->index > other->index) - (one->index < other->index);
}

static enum err encode_items(const struct map *map, const struct archive_mark *restored,
    backup_redactions_body_fn on_body, void *data)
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
        TRY(encode_batch(&items, &next, on_body, data));
    }
    return ERR_OK;
}

enum err backup_redactions_encode_missing(const struct backup_redactions *redactions,
    const struct archive_mark *end, backup_redactions_body_fn on_body, void *data)
{
    TRY(encode_items(&redactions->masks, end, on_body, data));
    return encode_items(&redactions->entries, end, on_body, data);
}
