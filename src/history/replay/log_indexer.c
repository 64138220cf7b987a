/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/log_indexer.h"

#include "base/auto.h"
#include "history/incidents/symptom.h"
#include "history/replay/command_body.h"
#include "history/replay/marker.h"
#include "history/replay/past_scope.h"

/* -- One log index ----------------------------------------------------------------------------- */

struct listing {
    const struct past_log *log;
    struct entry_outcome *entry_outcome;
    struct log_index_draft draft;
    uint64_t index; /* Of the entry at hand. */
};

static void listing_deinit(struct listing *listing)
{
    log_index_draft_deinit(&listing->draft);
}

static void add(struct listing *listing, enum log_index_word word, struct bytes text)
{
    log_index_draft_add(&listing->draft, listing->index, log_index_term(word, text));
}

static void add_some(struct listing *listing, enum log_index_word word, struct bytes text)
{
    if (text.size > 0) {
        add(listing, word, text);
    }
}

static void list_object(struct listing *listing, const struct object_key *key, bool is_asked)
{
    struct bytes namespace = past_scope_namespace(key);
    struct object_key_bytes encoded;

    if (object_key_encode(key, &encoded) != ERR_OK) {
        return;
    }
    add(listing, LOG_INDEX_KEY, object_key_bytes_of(&encoded));
    add(listing, LOG_INDEX_RESOURCE,
        bytes_of(encoded.base, key->group.size + key->resource.size + 2));
    add_some(listing, LOG_INDEX_NAMESPACE, namespace);
    if (is_asked && !past_scope_is_noise(key)) {
        add(listing, LOG_INDEX_DEED, bytes_of(NULL, 0));
        add_some(listing, LOG_INDEX_DEED, namespace);
    }
}

static enum err list_changes(
    struct listing *listing, const struct archive_entry *entry, const struct entry_header *header)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    bool is_asked = past_who_asks(header);
    struct command_reader reader;
    struct operation operation;
    struct origin origin;
    enum err err =
        redacted_open(&listing->entry_outcome->purged, listing->log, entry, header->kind, &body);

    if (err != ERR_OK) {
        return err;
    }
    log_index_draft_take_effect(&listing->draft, entry->index);
    add_some(listing, LOG_INDEX_ACTOR, header->actor.user);
    add_some(listing, LOG_INDEX_ACTOR, header->causes.reactor);
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation)) {
        list_object(listing, &operation.key, is_asked);
        if (symptom_may_begin(&operation.key, operation.payload)) {
            add(listing, LOG_INDEX_SYMPTOM, bytes_of(NULL, 0));
            add(listing, LOG_INDEX_SYMPTOM, operation.key.namespace);
        }
    }
    if (command_reader_end(&reader) == ERR_OK && reader.origin.size > 0 &&
        origin_decode(reader.origin, &origin) == ERR_OK && origin.has_request) {
        add_some(listing, LOG_INDEX_SESSION, origin.request.session);
    }
    return ERR_OK;
}

static enum err list_entry(void *data, const struct archive_entry *entry)
{
    struct listing *listing = data;
    struct log_index_block *block = &listing->draft.body.blocks[log_index_block(entry->index)];
    struct entry_header header;
    struct origin marker;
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
        (marker_of_entry(entry, &marker) && marker.tombstone.key.size > 0)) {
        add(listing, LOG_INDEX_REDACTION, bytes_of(NULL, 0));
    }
    if (entry->operations > 0) {
        err = entry_outcome_effect(listing->entry_outcome, listing->log, entry->index, &has_effect);
    }
    return err == ERR_OK && has_effect ? list_changes(listing, entry, &header) : err;
}

static enum err make(struct log_indexer *log_indexer, const struct past_log *log, uint64_t last)
{
    AUTO(listing_deinit)
    struct listing listing = {
        .log = log, .entry_outcome = &log_indexer->entry_outcome, .draft.head.last = last};
    enum err err = past_log_read_to(log, last - LOG_INDEX_ENTRIES + 1, last, list_entry, &listing);

    log_indexer->draft.size_max = ARCHIVE_CATALOG_MAX;
    if (err == ERR_OK) {
        log_index_draft_add(&listing.draft, last,
            log_index_term(LOG_INDEX_SYMPTOM_VERSION, bytes_of_string(SYMPTOM_VERSION)));
        err = listing.index == last ? log_index_draft_encode(&listing.draft, &log_indexer->draft)
                                    : ERR_CORRUPT;
    }
    log_indexer->last = err == ERR_OK ? last : 0;
    return err;
}

/* -- Which ------------------------------------------------------------------------------------- */

/*
 * Advance `*done` past the entries up to `after`, and past the following indexed entries, as long
 * as the next log index ends at or before entry `end`. `out_is_missing`: that index does not exist.
 */
static enum err find_missing(
    const struct past_log *log, uint64_t after, uint64_t end, uint64_t *done, bool *out_is_missing)
{
    AUTO(log_index_store_deinit) struct log_index_store shelf = {.log = log};
    enum err err = ERR_OK;

    *done = *done < after ? catalog_last(after) : *done;
    while (*done + LOG_INDEX_ENTRIES <= end &&
           (err = log_index_store_open(&shelf, *done + 1)) == ERR_OK && shelf.is_there) {
        *done += LOG_INDEX_ENTRIES;
    }
    *out_is_missing = *done + LOG_INDEX_ENTRIES <= end;
    return err;
}

/*
 * A server that started in the middle of an index's range has not seen the effects of the earlier
 * entries.
 */
static enum err learn(struct log_indexer *log_indexer, const struct past_log *log, uint64_t noted)
{
    AUTO(entry_outcome_deinit) struct entry_outcome entry_outcome = {0};
    enum err err =
        entry_outcome_play(&entry_outcome, log, catalog_last(noted) - LOG_INDEX_ENTRIES + 1, noted);

    return err == ERR_OK ? effects_copy(&entry_outcome.played, &log_indexer->learnt) : err;
}

static enum err choose(struct log_indexer *log_indexer, const struct past_log *log, uint64_t end)
{
    uint64_t noted = log->effects != NULL ? log->effects->after : end;
    uint64_t base = log_indexer->base;
    bool is_missing = false;
    enum err err = ERR_OK;

    if (log->effects != NULL && noted % LOG_INDEX_ENTRIES != 0 && end < catalog_last(noted) &&
        base <= catalog_last(noted) - LOG_INDEX_ENTRIES) {
        return learn(log_indexer, log, noted);
    }
    err = find_missing(log, noted > base ? noted : base, end, &log_indexer->newer, &is_missing);
    if (err != ERR_OK || is_missing) {
        return err == ERR_OK ? make(log_indexer, log, log_indexer->newer + LOG_INDEX_ENTRIES) : err;
    }
    err = find_missing(log, base, end, &log_indexer->older, &is_missing);
    if (err != ERR_OK || is_missing) {
        return err == ERR_OK ? make(log_indexer, log, log_indexer->older + LOG_INDEX_ENTRIES) : err;
    }
    entry_outcome_deinit(&log_indexer->entry_outcome);
    return ERR_OK;
}

enum err log_indexer_draft(struct log_indexer *log_indexer, const struct past_log *log)
{
    AUTO(past_cache_deinit) struct past_cache cache = {0};
    const struct past_log cached = past_log_with(log, &cache);
    uint64_t base = 0, end = 0;
    enum err err = replay_find_base(log, &base);

    log_indexer->last = 0;
    buffer_deinit(&log_indexer->draft);
    effects_deinit(&log_indexer->learnt);
    if (err == ERR_OK) {
        err = past_log_last(log, &end);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (base < log_indexer->base) {
        log_indexer->older = 0; /* Older entries have come. */
    }
    log_indexer->base = base;
    return choose(log_indexer, &cached, end);
}

enum err log_indexer_store(
    struct log_indexer *log_indexer, const struct archive_ops *ops, struct archive *archive)
{
    return ops->catalog_put(archive, log_indexer->last, buffer_bytes(&log_indexer->draft));
}

void log_indexer_deinit(struct log_indexer *log_indexer)
{
    buffer_deinit(&log_indexer->draft);
    effects_deinit(&log_indexer->learnt);
    entry_outcome_deinit(&log_indexer->entry_outcome);
    *log_indexer = (struct log_indexer){0};
}
