/* SPDX-License-Identifier: Apache-2.0 */
#include "record/sieve.h"

#include "base/auto.h"
#include "record/command_body.h"

enum { KEYS_MAX = 256 /* That are looked up one by one. */ };

void sieve_deinit(struct sieve *sieve)
{
    catalog_shelf_deinit(&sieve->shelf);
    buffer_deinit(&sieve->caught);
}

/* -- Blocks ------------------------------------------------------------------------------------ */

/* Keep of `blocks` those that may have the term. */
static enum err narrow(
    struct sieve *sieve, enum catalog_word word, struct bytes text, uint32_t *blocks)
{
    uint32_t found = 0;
    enum err err = *blocks == 0 ? ERR_OK : catalog_shelf_find(&sieve->shelf, word, text, &found);

    *blocks &= found;
    return err;
}

static enum err narrow_to_keys(
    struct sieve *sieve, const struct recall_scope *scope, uint32_t *blocks)
{
    uint32_t any = 0;
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < scope->keys_count && any != *blocks; i++) {
        uint32_t found = *blocks;

        err = narrow(sieve, CATALOG_KEY, scope->keys[i], &found);
        any |= found;
    }
    *blocks = any;
    return err;
}

static enum err narrow_to_scope(
    struct sieve *sieve, const struct recall_scope *scope, uint32_t *blocks)
{
    struct object_key common;
    struct bytes resource;
    enum err err = ERR_OK;

    if (scope->key.size > 0) {
        return narrow(sieve, CATALOG_KEY, scope->key, blocks);
    }
    recall_scope_common(scope, &common, &resource);
    if (resource.size > 0) {
        err = narrow(sieve, CATALOG_RESOURCE, resource, blocks);
    }
    if (err == ERR_OK && sieve->who != NULL && sieve->who->is_asking && scope->leaves_noise) {
        err = narrow(sieve, CATALOG_DEED, common.namespace, blocks);
    } else if (err == ERR_OK && common.namespace.size > 0) {
        err = narrow(sieve, CATALOG_NAMESPACE, common.namespace, blocks);
    }
    return err == ERR_OK && scope->keys != NULL && scope->keys_count <= KEYS_MAX
               ? narrow_to_keys(sieve, scope, blocks)
               : err;
}

static enum err find_blocks(struct sieve *sieve)
{
    const struct recall_who *who = sieve->who;
    enum err err = ERR_OK;

    sieve->blocks = 0;
    for (const struct recall_scope *at = sieve->scope; err == ERR_OK && at != NULL; at = at->also) {
        uint32_t blocks = CATALOG_ALL;

        err = narrow_to_scope(sieve, at, &blocks);
        sieve->blocks |= blocks;
    }
    if (err == ERR_OK && who != NULL && who->actor.size > 0) {
        err = narrow(sieve, CATALOG_ACTOR, who->actor, &sieve->blocks);
    }
    if (err == ERR_OK && who != NULL && who->session.size > 0) {
        err = narrow(sieve, CATALOG_SESSION, who->session, &sieve->blocks);
    }
    return err;
}

/* Have `blocks` be those of the catalog of entry `index`. */
static enum err turn_to(struct sieve *sieve, uint64_t index)
{
    enum err err;

    if (sieve->shelf.last == catalog_last(index)) {
        return ERR_OK;
    }
    sieve->shelf.log = sieve->log;
    err = catalog_shelf_open(&sieve->shelf, index);
    return err == ERR_OK ? find_blocks(sieve) : err;
}

static bool may_have(const struct sieve *sieve, uint64_t index)
{
    return sieve->blocks >> catalog_block(index) & 1;
}

enum err sieve_last(struct sieve *sieve, uint64_t first, uint64_t last, uint64_t *out_last)
{
    enum err err = ERR_OK;

    while (last >= first && (err = turn_to(sieve, last)) == ERR_OK && !may_have(sieve, last)) {
        last = (last - 1) / CATALOG_BLOCK * CATALOG_BLOCK;
    }
    *out_last = last < first ? first - 1 : last;
    return err;
}

/* -- Entries ----------------------------------------------------------------------------------- */

struct sifting {
    struct sieve *sieve;
    struct bytes text; /* That every body has which has something; empty: none such is known. */
    sieve_catch_fn on_catch;
    void *data;
};

static struct bytes common_text(const struct sieve *sieve)
{
    struct object_key common;
    struct bytes resource;

    if (sieve->who != NULL && sieve->who->session.size > 0) {
        return sieve->who->session;
    }
    recall_scope_common(sieve->scope, &common, &resource);
    return sieve->scope->also != NULL                 ? bytes_of(NULL, 0)
           : common.name.size > common.namespace.size ? common.name
           : common.namespace.size > 0                ? common.namespace
                                                      : common.resource;
}

static bool lacks_text(const struct sifting *sifting, const struct archive_entry *entry)
{
    struct bytes body = entry->entry.body, text = sifting->text;

    return text.size > 0 && body.size > 0 &&
           memmem(body.base, body.size, text.base, text.size) == NULL &&
           entry_header_kind(entry->entry.header) != COMMAND_PACKED;
}

/* A body that cannot be read has changed nothing. */
static enum err catch_operations(
    struct sieve *sieve, const struct command_body *body, struct sieve_catch *caught)
{
    struct sieve_operation one = {.revision = caught->entry->revision};
    struct command_reader reader;
    enum err err = ERR_OK;

    buffer_clear(&sieve->caught);
    sieve->caught.size_max = COMMAND_OPERATIONS_MAX * sizeof one;
    command_body_read(body, &reader);
    for (; err == ERR_OK && command_reader_next(&reader, &one.operation); one.revision++) {
        struct object_key_bytes key;

        if (object_key_encode(&one.operation.key, &key) == ERR_OK &&
            recall_scope_has(sieve->scope, object_key_bytes_of(&key))) {
            err = buffer_append(&sieve->caught, &one, sizeof one);
        }
    }
    if (sieve->caught.size > 0 && command_reader_end(&reader) == ERR_OK) {
        caught->origin = reader.origin;
        caught->operations = (const struct sieve_operation *)(void *)sieve->caught.base;
        caught->count = (uint32_t)(sieve->caught.size / sizeof one);
    }
    return err;
}

/* Whether the header is somebody else's: what stands in the body does not count yet. */
static bool is_others(const struct recall_who *who, const struct entry_header *header)
{
    const struct recall_who seen = {.actor = who->actor, .is_asking = who->is_asking};

    return !recall_who_has(&seen, header, bytes_of(NULL, 0));
}

static enum err sift(void *data, const struct archive_entry *entry)
{
    struct sifting *sifting = data;
    struct sieve *sieve = sifting->sieve;
    AUTO(command_body_deinit) struct command_body body = {0};
    struct entry_header header;
    struct sieve_catch caught = {.entry = entry, .header = &header};
    bool has_effect = false;
    enum err err;

    if (entry->operations == 0 || lacks_text(sifting, entry)) {
        return ERR_OK;
    }
    if (entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    if (!command_body_is(header.kind) || (sieve->who != NULL && is_others(sieve->who, &header))) {
        return ERR_OK;
    }
    err = redacted_open(&sieve->hindsight->purged, sieve->log, entry, header.kind, &body);
    if (err == ERR_OK) {
        err = catch_operations(sieve, &body, &caught);
    }
    if (err == ERR_OK && caught.count > 0 &&
        (sieve->who == NULL || recall_who_has(sieve->who, &header, caught.origin))) {
        err = hindsight_effect(sieve->hindsight, sieve->log, entry->index, &has_effect);
    }
    return err == ERR_OK && has_effect ? sifting->on_catch(sifting->data, &caught) : err;
}

enum err sieve_read(
    struct sieve *sieve, uint64_t first, uint64_t last, sieve_catch_fn on_catch, void *data)
{
    struct sifting sifting = {
        .sieve = sieve, .text = common_text(sieve), .on_catch = on_catch, .data = data};
    enum err err = ERR_OK;

    while (err == ERR_OK && first <= last) {
        uint64_t end = (first - 1) / CATALOG_BLOCK * CATALOG_BLOCK + CATALOG_BLOCK;

        err = turn_to(sieve, first);
        if (err == ERR_OK && may_have(sieve, first)) {
            err = recall_log_read_to(sieve->log, first, end < last ? end : last, sift, &sifting);
        }
        first = end + 1;
    }
    return err;
}
