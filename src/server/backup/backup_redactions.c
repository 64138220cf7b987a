/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_redactions.h"

#include "base/auto.h"
#include "base/try.h"
#include "history/replay/entries/marker.h"
#include "history/replay/entries/redacted.h"
#include "log/log_cursor.h"
#include "log/purge.h"

struct adding {
    struct backup_redactions *redactions;
    struct backup_place place;
    uint64_t first; /* Earlier entries of a segment are skipped. */
};

void backup_redactions_init(struct backup_redactions *redactions)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE]; /* Only administrators redact. */

    *redactions = (struct backup_redactions){.arena.size_max = BACKUP_REDACTIONS_MAX};
    map_init(&redactions->entries, seed, MAP_COUNT_MAX);
    map_init(&redactions->masks, seed, MAP_COUNT_MAX);
}

void backup_redactions_deinit(struct backup_redactions *redactions)
{
    map_deinit(&redactions->entries);
    map_deinit(&redactions->masks);
    arena_deinit(&redactions->arena);
}

/* -- Collecting -------------------------------------------------------------------------------- */

/* What an ancestor recorded after the branch precedes all of its child's entries. */
static bool is_before(struct backup_place one, struct backup_place other)
{
    const uint64_t first = one.index < one.limit ? one.index : one.limit;
    const uint64_t second = other.index < other.limit ? other.index : other.limit;

    return first != second ? first < second
                           : 2 * one.index + one.is_object < 2 * other.index + other.is_object;
}

static struct backup_redaction *copy_item(
    struct arena *arena, uint64_t index, struct bytes body, struct backup_place place)
{
    struct backup_redaction *item = arena_alloc(arena, sizeof *item + body.size);

    if (item != NULL) {
        *item = (struct backup_redaction){
            .index = index, .body = bytes_of(item + 1, body.size), .place = place};
        memcpy(item + 1, body.base, body.size);
    }
    return item;
}

enum err backup_redactions_add_remains(struct backup_redactions *redactions, uint64_t index,
    struct bytes remains, struct backup_place place)
{
    struct backup_redaction *item = backup_redactions_find(redactions, index);

    if (index > place.limit || remains.size == 0 ||
        (item != NULL && is_before(place, item->place))) {
        return ERR_OK;
    }
    if (item != NULL && bytes_are_equal(item->body, remains)) {
        item->place = place;
        return ERR_OK;
    }
    item = copy_item(&redactions->arena, index, remains, place);
    return item != NULL ? map_set(&redactions->entries, bytes_of(&item->index, sizeof index), item)
                        : ERR_TOO_BIG;
}

static enum err take_mask(void *data, const struct tombstone_mask *mask)
{
    *(struct tombstone_mask *)data = *mask;
    return ERR_OK;
}

enum err backup_redactions_add_mask(struct backup_redactions *redactions,
    const struct tombstone_mask *mask, struct backup_place place)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = ENTRY_BODY_MAX};
    struct backup_redaction *item;

    if (mask->key.size == 0) {
        return ERR_MALFORMED;
    }
    TRY(tombstone_encode(mask, 1, &body));
    if (map_get(&redactions->masks, buffer_bytes(&body)) != NULL) {
        return ERR_OK;
    }
    item = copy_item(&redactions->arena, 0, buffer_bytes(&body), place);
    if (item == NULL) {
        return ERR_TOO_BIG;
    }
    TRY(tombstone_decode(item->body, take_mask, &item->mask));
    return map_set(&redactions->masks, item->body, item);
}

static enum err on_mask_read(void *data, const struct tombstone_mask *mask)
{
    const struct adding *adding = data;

    return backup_redactions_add_mask(adding->redactions, mask, adding->place);
}

/* A malformed entry had no effect on the servers. */
enum err backup_redactions_add_entry(struct backup_redactions *redactions,
    const struct archive_entry *entry, struct backup_place place)
{
    struct bytes body = entry->entry.body;
    struct origin marker;
    struct purge purge;
    enum err err;

    if (entry->entry.type != ENTRY_COMMAND || entry->operations > 0 ||
        body.size < ENTRY_SALT_SIZE) {
        return ERR_OK;
    }
    place.index = entry->index;
    body = bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
    if (marker_of_entry(entry, &marker)) {
        err = tombstone_decode(
            body, on_mask_read, &(struct adding){.redactions = redactions, .place = place});
        return err == ERR_MALFORMED ? ERR_OK : err;
    }
    if (entry_header_kind(entry->entry.header) != COMMAND_REDACTION ||
        purge_decode(body, true, &purge) != ERR_OK ||
        purge.indices[purge.count - 1] >= entry->index) {
        return ERR_OK;
    }
    for (uint32_t i = 0; i < purge.count; i++) {
        TRY(backup_redactions_add_remains(redactions, purge.indices[i], purge.taken[i], place));
    }
    return ERR_OK;
}

enum err backup_redactions_decode(
    struct backup_redactions *redactions, struct bytes content, struct backup_place place)
{
    struct adding adding = {.redactions = redactions, .place = place};
    struct pack_reader reader;

    pack_reader_init(&reader, content);
    while (reader.at < reader.size) {
        const uint64_t index = pack_read_uint(&reader, INT64_MAX);
        const struct bytes body = pack_read_bin(&reader, ENTRY_BODY_MAX);

        if (pack_reader_result(&reader) != ERR_OK) {
            return ERR_MALFORMED;
        }
        TRY(index == 0 ? tombstone_decode(body, on_mask_read, &adding)
                       : backup_redactions_add_remains(redactions, index, body, place));
    }
    return ERR_OK;
}

/* -- Loading and saving ------------------------------------------------------------------------ */

static enum err on_entry_read(void *data, const struct archive_entry *entry)
{
    const struct adding *adding = data;

    return entry->index >= adding->first
               ? backup_redactions_add_entry(adding->redactions, entry, adding->place)
               : ERR_OK;
}

static enum err load_object(
    struct adding adding, const struct backup_files *files, const struct backup_name *name)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = BACKUP_OBJECT_MAX};
    enum err err = backup_files_read(files, name, &content);

    if (err == ERR_CORRUPT || err == ERR_NOT_FOUND || err == ERR_TOO_BIG) {
        adding.redactions->unread = *files->error;
        *files->error = (struct error){0};
        return ERR_OK;
    }
    TRY(err);
    adding.place.index = name->index;
    adding.place.is_object = name->kind == BACKUP_REDACTION;
    return adding.place.is_object
               ? backup_redactions_decode(adding.redactions, buffer_bytes(&content), adding.place)
               : log_cursor_decode_all(buffer_bytes(&content), on_entry_read, &adding);
}

/* In reverse order, a merged segment precedes those that it contains, and the `redaction` objects
 * of one index ascend by number. */
static enum err load_timeline(
    struct adding adding, const struct backup_files *files, uint64_t timeline)
{
    uint64_t covered = UINT64_MAX;

    for (size_t i = files->catalog->count; i > 0; i--) {
        const struct backup_name *name = &files->catalog->names[i - 1];
        const bool is_needed =
            name->kind == BACKUP_LOG && name->index >= adding.first && name->number < covered;

        if (name->timeline == timeline && (is_needed || name->kind == BACKUP_REDACTION)) {
            covered = is_needed ? name->number : covered;
            TRY(load_object(adding, files, name));
        }
    }
    return ERR_OK;
}

enum err backup_redactions_load(struct backup_redactions *redactions,
    const struct backup_files *files, uint64_t timeline, uint64_t after)
{
    uint64_t limit = UINT64_MAX;

    while (timeline != 0) {
        const struct backup_name *start =
            backup_catalog_last(files->catalog, timeline, BACKUP_TIMELINE);
        const struct adding adding = {.redactions = redactions,
            .place.limit = limit,
            .first = (after < limit ? after : limit) + 1};

        TRY(load_timeline(adding, files, timeline));
        timeline = start != NULL && start->link < timeline ? start->link : 0;
        limit = start != NULL && start->index < limit ? start->index : limit;
    }
    return ERR_OK;
}

enum err backup_redactions_save(const struct backup_redactions *redactions,
    const struct backup_files *files, struct backup_name name, uint64_t first)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = BACKUP_OBJECT_MAX};
    const struct map *maps[] = {&redactions->entries, &redactions->masks};
    enum err err = ERR_OK;

    for (size_t i = 0; i < 2; i++) {
        const struct backup_redaction *item;
        uint32_t cursor = 0;

        while (err == ERR_OK && (item = backup_redactions_next(maps[i], &cursor)) != NULL) {
            struct pack_writer writer;

            if (item->index != 0 && item->index < first) {
                continue;
            }
            pack_writer_init(&writer, &content);
            pack_write_uint(&writer, item->index);
            pack_write_bin(&writer, item->body);
            err = pack_writer_result(&writer);
            if (err == ERR_OK && content.size >= BACKUP_PIECE_SIZE) {
                err = backup_files_write(files, &name, buffer_bytes(&content));
                name.number++;
                buffer_clear(&content);
            }
        }
    }
    TRY(err);
    return content.size > 0 ? backup_files_write(files, &name, buffer_bytes(&content)) : ERR_OK;
}

/* -- Applying ---------------------------------------------------------------------------------- */

const struct backup_redaction *backup_redactions_next(const struct map *map, uint32_t *cursor)
{
    struct bytes key;
    void *item;

    return map_next(map, cursor, &key, &item) ? item : NULL;
}

struct backup_redaction *backup_redactions_find(
    const struct backup_redactions *redactions, uint64_t index)
{
    return map_get(&redactions->entries, bytes_of(&index, sizeof index));
}

enum err backup_redactions_replace(const struct backup_redactions *redactions,
    const struct archive_entry *entry, archive_entry_fn on_entry, void *data)
{
    static const uint8_t salt[ENTRY_SALT_SIZE];
    AUTO(command_body_deinit) struct command_body replacement = {0};
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = ENTRY_HEADER_MAX};
    AUTO(buffer_deinit) struct buffer body = {.size_max = COMMAND_WHOLE_MAX + sizeof salt};
    const struct backup_redaction *item = backup_redactions_find(redactions, entry->index);
    struct archive_entry replaced = *entry;
    struct entry_header header;

    if (item == NULL || entry->entry.type != ENTRY_COMMAND ||
        !command_body_is_replacement(item->body)) {
        return on_entry(data, entry);
    }
    command_body_open_stripped(&replacement, item->body);
    if (replacement.bytes.size == 0 ||
        entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    header.kind = COMMAND_ORIGIN;
    if (entry_header_encode(&header, &encoded) != ERR_OK ||
        buffer_append(&body, salt, sizeof salt) != ERR_OK ||
        buffer_append(&body, replacement.bytes.base, replacement.bytes.size) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    replaced.entry.header = buffer_bytes(&encoded);
    replaced.entry.body = buffer_bytes(&body);
    replaced.is_purged = false;
    return on_entry(data, &replaced);
}

/* A mask without strings would erase a whole object from a state that may be restored. */
static bool covers(const struct tombstone_mask *mask, uint64_t revision)
{
    return mask->strings.size > 0 && mask->from <= revision && revision <= mask->to;
}

bool backup_redactions_cover(const struct backup_redactions *redactions, uint64_t revision)
{
    const struct backup_redaction *item;
    uint32_t cursor = 0;

    do {
        item = backup_redactions_next(&redactions->masks, &cursor);
    } while (item != NULL && !covers(&item->mask, revision));
    return item != NULL;
}

enum err backup_redactions_mask(
    const struct backup_redactions *redactions, struct view **view, bool *is_changed)
{
    AUTO(object_map_deinit) struct object_map map = {0};
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct view_stat stat = *view_stat(*view);
    const struct backup_redaction *item;
    uint32_t cursor = 0;

    object_map_ref(view_map(*view), &map);
    while ((item = backup_redactions_next(&redactions->masks, &cursor)) != NULL) {
        const struct object *object = object_map_get(&map, item->mask.key);
        struct object *masked;
        enum err err;

        buffer_clear(&body);
        err = object != NULL && covers(&item->mask, stat.revision)
                  ? tombstone_apply(item->mask.strings, object_body(object), &body)
                  : ERR_NOT_FOUND;
        if (err == ERR_NOT_FOUND) {
            continue;
        }
        TRY(err);
        masked = redacted_copy(object, buffer_bytes(&body));
        digest_remove(&stat.digest, object);
        digest_add(&stat.digest, masked);
        object_unref(object_map_put(&map, masked));
        *is_changed = true;
    }
    view_release(view);
    *view = view_create(&map, NULL, NULL, &stat);
    return ERR_OK;
}
