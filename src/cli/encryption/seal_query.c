/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/encryption/seal_query.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "cli/console_query.h"
#include "server/seal_file.h"
#include "writer/secret.h"

enum { PAGE = 200, SCRATCH_MAX = 64 << 20 };

static enum err walk_all(struct console *console, const char *group, const char *resource,
    console_record_fn on_record, void *data, struct error *error)
{
    const struct state_query query = {.kind = STATE_QUERY_LIST,
        .key = {.group = bytes_of_string(group), .resource = bytes_of_string(resource)},
        .limit = PAGE};

    return console_query_read(console, &query, on_record, data, error);
}

/* -- Keys -------------------------------------------------------------------------------------- */

struct listing {
    struct seal_keys *opened;
    struct seal_query *query;
};

static enum err add_key(void *data, const struct state_record *record, struct error *error)
{
    const struct listing *listing = data;
    struct seal_query *query = listing->query;
    struct seal_query_key item = {.revision = record->created_revision};
    struct seal_keys_record read;
    struct object_key key;
    unsigned index = query->count;

    if (query->count == SEAL_KEYS_MAX || object_key_decode(record->key, &key) != ERR_OK ||
        seal_keys_decode(key.name, record->body, &read) != ERR_OK) {
        return error_set(error, ERR_MALFORMED, "cannot read the cluster's encryption keys");
    }
    memcpy(item.id, read.id, SEAL_ID_SIZE);
    item.is_made = read.count > 0;
    if (listing->opened != NULL) {
        (void)seal_keys_open(listing->opened, &read);
    }
    for (; index > 0 && query->keys[index - 1].revision < item.revision; index--) {
        query->keys[index] = query->keys[index - 1];
    }
    query->keys[index] = item;
    query->count++;
    return ERR_OK;
}

enum err seal_query_keys(struct console *console, struct seal_keys *opened,
    struct seal_query *out_query, struct error *error)
{
    struct listing listing = {.opened = opened, .query = out_query};

    *out_query = (struct seal_query){0};
    return walk_all(console, SEAL_KEYS_GROUP, SEAL_KEYS_RESOURCE, add_key, &listing, error);
}

const struct seal_query_key *seal_query_newest(const struct seal_query *query)
{
    for (unsigned i = 0; i < query->count; i++) {
        if (query->keys[i].is_made) {
            return &query->keys[i];
        }
    }
    return NULL;
}

void seal_query_open(struct console *console, struct seal_keys *out_keys)
{
    AUTO(seal_keys_deinit) struct seal_keys roots = {0};
    struct seal_query query;
    struct error ignored = {0};

    seal_keys_init(out_keys, &roots);
    if (console->arguments->data != NULL &&
        seal_file_load(console->env, console->arguments->data, &roots, &ignored) == ERR_OK) {
        (void)!seal_query_keys(console, out_keys, &query, &ignored);
    }
    out_keys->base = NULL;
}

/* -- Secrets ----------------------------------------------------------------------------------- */

static enum err count_secret(void *data, const struct state_record *record, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct seal_query *query = data;
    struct doc body;
    enum err err = doc_msgpack_decode(record->body, &arena, &body, error);

    if (err != ERR_OK) {
        return err;
    }
    query->secrets++;
    for (unsigned i = 0; i < query->count; i++) {
        if (query->keys[i].is_made && secret_is_sealed(&body, query->keys[i].id)) {
            query->keys[i].secrets++;
            return ERR_OK;
        }
    }
    query->plain++;
    return ERR_OK;
}

enum err seal_query_secrets(struct console *console, struct seal_query *query, struct error *error)
{
    return walk_all(console, "", "secrets", count_secret, query, error);
}

/* -- Without a server -------------------------------------------------------------------------- */

enum err seal_query_view(const struct view *view, struct seal_query *out_query, struct error *error)
{
    struct listing listing = {.query = out_query};
    struct object_key_range range = seal_keys_range();
    const struct object *object;
    struct view_list list;
    enum err err = view_list_init(&list, view, &range, bytes_of(NULL, 0), 0);

    *out_query = (struct seal_query){0};
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        const struct state_record record = {.key = object_key_encoded(object),
            .created_revision = object_created_revision(object),
            .body = object_body(object)};

        err = add_key(&listing, &record, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = object_key_range_of(
        bytes_of_string(""), bytes_of_string("secrets"), bytes_of(NULL, 0), &range);
    if (err != ERR_OK) {
        return err;
    }
    err = view_list_init(&list, view, &range, bytes_of(NULL, 0), 0);
    out_query->secrets = err == ERR_OK ? list.left : 0;
    return err;
}
