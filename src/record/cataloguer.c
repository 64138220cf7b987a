/* SPDX-License-Identifier: Apache-2.0 */
#include "record/cataloguer.h"

#include "base/auto.h"
#include "record/command_body.h"
#include "record/recall_scope.h"
#include "record/remark.h"

/* -- One catalog ------------------------------------------------------------------------------- */

struct listing {
    const struct recall_log *log;
    struct hindsight *hindsight;
    struct catalog_draft draft;
    uint64_t index; /* Of the entry at hand. */
};

static void listing_deinit(struct listing *listing)
{
    catalog_draft_deinit(&listing->draft);
}

static void add(struct listing *listing, enum catalog_word word, struct bytes text)
{
    catalog_draft_add(&listing->draft, listing->index, catalog_term(word, text));
}

static void add_some(struct listing *listing, enum catalog_word word, struct bytes text)
{
    if (text.size > 0) {
        add(listing, word, text);
    }
}

static void list_object(struct listing *listing, const struct object_key *key, bool is_asked)
{
    struct bytes namespace = recall_scope_namespace(key);
    struct object_key_bytes encoded;

    if (object_key_encode(key, &encoded) != ERR_OK) {
        return;
    }
    add(listing, CATALOG_KEY, object_key_bytes_of(&encoded));
    add(listing, CATALOG_RESOURCE,
        bytes_of(encoded.base, key->group.size + key->resource.size + 2));
    add_some(listing, CATALOG_NAMESPACE, namespace);
    if (is_asked && !recall_scope_is_noise(key)) {
        add(listing, CATALOG_DEED, bytes_of(NULL, 0));
        add_some(listing, CATALOG_DEED, namespace);
    }
}

static enum err list_changes(
    struct listing *listing, const struct archive_entry *entry, const struct entry_header *header)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    bool is_asked = recall_who_asks(header);
    struct command_reader reader;
    struct operation operation;
    struct origin origin;
    enum err err =
        redacted_open(&listing->hindsight->purged, listing->log, entry, header->kind, &body);

    if (err != ERR_OK) {
        return err;
    }
    catalog_draft_take_effect(&listing->draft, entry->index);
    add_some(listing, CATALOG_ACTOR, header->actor.user);
    add_some(listing, CATALOG_ACTOR, header->causes.reactor);
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation)) {
        list_object(listing, &operation.key, is_asked);
    }
    if (command_reader_end(&reader) == ERR_OK && reader.origin.size > 0 &&
        origin_decode(reader.origin, &origin) == ERR_OK && origin.has_request) {
        add_some(listing, CATALOG_SESSION, origin.request.session);
    }
    return ERR_OK;
}

static enum err list_entry(void *data, const struct archive_entry *entry)
{
    struct listing *listing = data;
    struct catalog_block *block = &listing->draft.body.blocks[catalog_block(entry->index)];
    struct entry_header header;
    struct origin remark;
    bool has_effect = false;
    enum err err = ERR_OK;

    listing->index = entry->index;
    block->revision = entry->revision + entry->operations - 1;
    block->size += entry->entry.header.size + entry->entry.body.size;
    if (entry->entry.type != ENTRY_COMMAND) {
        return ERR_OK;
    }
    if (entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    block->time_ms = header.time_ms > block->time_ms ? header.time_ms : block->time_ms;
    if (header.kind == COMMAND_REDACTION ||
        (remark_of_entry(entry, &remark) && remark.blot.key.size > 0)) {
        add(listing, CATALOG_REDACTION, bytes_of(NULL, 0));
    }
    if (entry->operations > 0) {
        err = hindsight_effect(listing->hindsight, listing->log, entry->index, &has_effect);
    }
    return err == ERR_OK && has_effect ? list_changes(listing, entry, &header) : err;
}

static enum err make(struct cataloguer *cataloguer, const struct recall_log *log, uint64_t last)
{
    AUTO(listing_deinit)
    struct listing listing = {
        .log = log, .hindsight = &cataloguer->hindsight, .draft.head.last = last};
    enum err err = recall_log_read_to(log, last - CATALOG_ENTRIES + 1, last, list_entry, &listing);

    cataloguer->draft.size_max = ARCHIVE_CATALOG_MAX;
    if (err == ERR_OK) {
        err = listing.index == last ? catalog_draft_encode(&listing.draft, &cataloguer->draft)
                                    : ERR_CORRUPT;
    }
    cataloguer->last = err == ERR_OK ? last : 0;
    return err;
}

/* -- Which ------------------------------------------------------------------------------------- */

/* Move `*done` over the entries up to `after`, and those behind that have a catalog, as long as the
 * next one ends up to entry `end`. `out_is_missing`: that one is not there. */
static enum err find_missing(const struct recall_log *log, uint64_t after, uint64_t end,
    uint64_t *done, bool *out_is_missing)
{
    AUTO(catalog_shelf_deinit) struct catalog_shelf shelf = {.log = log};
    enum err err = ERR_OK;

    *done = *done < after ? catalog_last(after) : *done;
    while (*done + CATALOG_ENTRIES <= end &&
           (err = catalog_shelf_open(&shelf, *done + 1)) == ERR_OK && shelf.is_there) {
        *done += CATALOG_ENTRIES;
    }
    *out_is_missing = *done + CATALOG_ENTRIES <= end;
    return err;
}

/* A server that has begun between two catalogs has not seen what the entries before did. */
static enum err learn(struct cataloguer *cataloguer, const struct recall_log *log, uint64_t noted)
{
    AUTO(hindsight_deinit) struct hindsight hindsight = {0};
    enum err err =
        hindsight_play(&hindsight, log, catalog_last(noted) - CATALOG_ENTRIES + 1, noted);

    return err == ERR_OK ? effects_copy(&hindsight.played, &cataloguer->learnt) : err;
}

static enum err choose(struct cataloguer *cataloguer, const struct recall_log *log, uint64_t end)
{
    uint64_t noted = log->effects != NULL ? log->effects->after : end;
    uint64_t base = cataloguer->base;
    bool is_missing = false;
    enum err err = ERR_OK;

    if (log->effects != NULL && noted % CATALOG_ENTRIES != 0 && end < catalog_last(noted) &&
        base <= catalog_last(noted) - CATALOG_ENTRIES) {
        return learn(cataloguer, log, noted);
    }
    err = find_missing(log, noted > base ? noted : base, end, &cataloguer->newer, &is_missing);
    if (err != ERR_OK || is_missing) {
        return err == ERR_OK ? make(cataloguer, log, cataloguer->newer + CATALOG_ENTRIES) : err;
    }
    err = find_missing(log, base, end, &cataloguer->older, &is_missing);
    if (err != ERR_OK || is_missing) {
        return err == ERR_OK ? make(cataloguer, log, cataloguer->older + CATALOG_ENTRIES) : err;
    }
    hindsight_deinit(&cataloguer->hindsight);
    return ERR_OK;
}

enum err cataloguer_draft(struct cataloguer *cataloguer, const struct recall_log *log)
{
    AUTO(recall_cache_deinit) struct recall_cache cache = {0};
    const struct recall_log cached = recall_log_with(log, &cache);
    uint64_t base = 0, end = 0;
    enum err err = replay_find_base(log, &base);

    cataloguer->last = 0;
    buffer_deinit(&cataloguer->draft);
    effects_deinit(&cataloguer->learnt);
    if (err == ERR_OK) {
        err = recall_log_last(log, &end);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (base < cataloguer->base) {
        cataloguer->older = 0; /* Older entries have come. */
    }
    cataloguer->base = base;
    return choose(cataloguer, &cached, end);
}

enum err cataloguer_shelve(
    struct cataloguer *cataloguer, const struct archive_ops *ops, struct archive *archive)
{
    return ops->catalog_put(archive, cataloguer->last, buffer_bytes(&cataloguer->draft));
}

void cataloguer_deinit(struct cataloguer *cataloguer)
{
    buffer_deinit(&cataloguer->draft);
    effects_deinit(&cataloguer->learnt);
    hindsight_deinit(&cataloguer->hindsight);
    *cataloguer = (struct cataloguer){0};
}
