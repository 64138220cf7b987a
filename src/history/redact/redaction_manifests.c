/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the manifests that deployment tools have left in the annotations of Secrets. No other
 * unencrypted string of a Secret has their form, so a delta is searched without its paths.
 */
#include "history/redact/redaction_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/try.h"
#include "log/purge.h"

static bool is_secret(const struct object_key *key)
{
    return key->group.size == 0 && text_is(key->resource, "secrets");
}

bool redaction_is_secret(struct bytes encoded)
{
    struct object_key key;

    return object_key_decode(encoded, &key) == ERR_OK && is_secret(&key);
}

/* Before level 15, annotations may be unencrypted. Tools such as kapp store a manifest as JSON or
 * YAML, or compressed and in base64: "H4sI", "UEsDB" and "eyJ" begin gzip data, zip data and a JSON
 * object or JWT. */
static bool may_be_manifest(struct bytes text)
{
    return (text_begins(text, "{") && !text_is(text, "{}")) || text_begins(text, "H4sI") ||
           text_begins(text, "UEsDB") || text_begins(text, "eyJ") ||
           text_contains(text, "kind: Secret");
}

/* A malformed payload had no effect, and is searched as far as it can be read. */
static enum err add_manifests(struct redaction_pass *pass, struct bytes packed)
{
    struct string_walk walk;

    string_walk_init(&walk, packed);
    while (string_walk_next(&walk)) {
        if (!walk.is_key && !walk.is_binary && may_be_manifest(walk.text)) {
            TRY(value_set_add(&pass->redaction->values, walk.text));
        }
    }
    return ERR_OK;
}

static enum err on_version(struct redaction_pass *pass, const struct object *object)
{
    return object != NULL && redaction_is_secret(object_key_encoded(object))
               ? add_manifests(pass, object_body(object))
               : ERR_OK;
}

struct search {
    struct redaction_pass pass;
    struct redacted redacted;
};

static void search_deinit(struct search *search)
{
    redaction_pass_deinit(&search->pass);
    redacted_deinit(&search->redacted);
}

static enum err search_body(
    struct redaction_pass *pass, const struct command_body *body, bool *out_edits_text)
{
    struct command_reader reader;
    struct operation operation;

    command_body_read(body, &reader);
    while (command_reader_next(&reader, &operation)) {
        if (is_secret(&operation.key)) {
            *out_edits_text |= redaction_edits_text(&operation);
            TRY(add_manifests(pass, operation.payload));
        }
    }
    return ERR_OK;
}

/* A redaction may have the replacements of entries that the log lacks. */
static enum err search_replacements(struct redaction_pass *pass, struct bytes body)
{
    struct purge purge;

    if (body.size < ENTRY_SALT_SIZE ||
        purge_decode(bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE), true,
            &purge) != ERR_OK) {
        return ERR_OK;
    }
    for (uint32_t i = 0; i < purge.count; i++) {
        AUTO(command_body_deinit) struct command_body replacement = {0};

        command_body_open_stripped(&replacement, purge.taken[i]);
        TRY(search_body(pass, &replacement, &(bool){false}));
    }
    return ERR_OK;
}

static enum err on_entry_read(void *data, const struct archive_entry *entry)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct search *search = data;
    struct redaction_pass *pass = &search->pass;
    const uint32_t kind =
        entry->entry.type == ENTRY_COMMAND ? entry_header_kind(entry->entry.header) : 0;
    bool edits_text = false;

    if (entry->operations == 0) {
        return kind == COMMAND_REDACTION ? search_replacements(pass, entry->entry.body) : ERR_OK;
    }
    TRY(redacted_open(&search->redacted, pass->redaction->options.log, entry, kind, &body));
    TRY(search_body(pass, &body, &edits_text));
    /* The edit of a string has only a part of it. */
    if (!edits_text || entry->index <= replay_index(pass->replay)) {
        return ERR_OK;
    }
    pass->index = entry->index;
    TRY(redaction_pass_catch_up(pass));
    for (uint32_t i = 0; i < pass->changes.count; i++) {
        TRY(on_version(pass, pass->changes.items[i].after));
    }
    return ERR_OK;
}

enum err redaction_select_manifests(struct redaction *redaction)
{
    AUTO(search_deinit)
    struct search search = {.pass = {.redaction = redaction, .on_oldest = on_version}};

    TRY(redaction_pass_run(&search.pass));
    return past_log_read(redaction->options.log, search.pass.first, on_entry_read, &search);
}
