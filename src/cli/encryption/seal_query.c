/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/encryption/seal_query.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/doc_walk.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/console_query.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "server/seal_file.h"
#include "state/view_config.h"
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

    TRY(doc_msgpack_decode(record->body, &arena, &body, error));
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

/* -- Other resources --------------------------------------------------------------------------- */

struct survey {
    struct seal_query *query;
    struct tree tree;
    struct doc resources; /* "PLURAL.GROUP"; empty if the cluster has no ClusterConfig. */
    struct bytes setting;
};

static enum err read_config(void *data, const struct state_record *record, struct error *error)
{
    struct survey *survey = data;
    struct doc config = doc_null();
    enum err err = doc_msgpack_decode(record->body, survey->tree.arena, &config, error);

    survey->setting = text_format(survey->tree.arena, "%.*s",
        TEXT_OF(GET_TEXT(&config, ClusterConfig.spec.encryptResources)));
    tree_append(&survey->tree, &survey->resources, doc_text("configmaps"));
    return err;
}

static enum err add_definition(void *data, const struct state_record *record, struct error *error)
{
    struct survey *survey = data;
    struct object_key key;

    if (object_key_decode(record->key, &key) == ERR_OK) {
        tree_append(&survey->tree, &survey->resources, tree_copy_text(&survey->tree, key.name));
    }
    return survey->tree.err == ERR_OK ? ERR_OK : error_set(error, ERR_NO_MEMORY, "out of memory");
}

/* The key of the first encrypted value, or NULL. All values of an object are encrypted together. */
static const uint8_t *key_id_of(const struct doc *body)
{
    struct doc_walk walk;
    struct doc_step step;

    doc_walk_init(&walk, body, DOC_WALK_AS_IS);
    do {
        step = doc_walk_next(&walk);
    } while (step.kind < DOC_STEP_DONE && step.value->type != DOC_BINARY);
    return step.kind < DOC_STEP_DONE ? seal_id_of(doc_bytes(step.value)) : NULL;
}

static enum err count_other(void *data, const struct state_record *record, struct error *error)
{
    static const uint8_t no_id[SEAL_ID_SIZE];
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    const struct survey *survey = data;
    struct seal_query *query = survey->query;
    struct object_key key;
    const uint8_t *id;
    struct doc body;

    TRY(doc_msgpack_decode(record->body, &arena, &body, error));
    if (object_key_decode(record->key, &key) != ERR_OK) {
        return ERR_OK;
    }
    id = key_id_of(&body);
    (void)doc_object_remove(&body, bytes_of_string("status")); /* Parts of it stay readable. */
    if (id == NULL && (!cluster_setting_encrypts(survey->setting, key.group, key.resource) ||
                          secret_is_public(&key) ||
                          secret_is_sealed_any(builtin_kind(KIND_CONFIG_MAP), &body, no_id))) {
        return ERR_OK;
    }
    query->others++;
    for (unsigned i = 0; id != NULL && i < query->count; i++) {
        if (memcmp(query->keys[i].id, id, SEAL_ID_SIZE) == 0) {
            query->keys[i].others++;
            return ERR_OK;
        }
    }
    query->plain_others++;
    return ERR_OK;
}

enum err seal_query_secrets(struct console *console, struct seal_query *query, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct survey survey = {.query = query, .tree = {.arena = &arena}, .resources = doc_array()};

    TRY(walk_all(console, SEAL_KEYS_GROUP, CLUSTER_CONFIG_RESOURCE, read_config, &survey, error));
    if (survey.resources.count > 0) {
        TRY(walk_all(console, "apiextensions.k8s.io", "customresourcedefinitions", add_definition,
            &survey, error));
    }
    for (uint32_t i = 0; i < survey.resources.count; i++) {
        struct state_query list = {.kind = STATE_QUERY_LIST,
            .key.group = doc_bytes(&survey.resources.elements[i]),
            .limit = PAGE};

        (void)text_next(&list.key.group, '.', &list.key.resource);
        TRY(console_query_read(console, &list, count_other, &survey, error));
    }
    return walk_all(console, "", "secrets", count_secret, query, error);
}

/* -- Without a server -------------------------------------------------------------------------- */

static uint64_t count_encrypted_others(const struct view *view)
{
    struct object_map_cursor cursor;
    const struct object *object;
    struct object_key key;
    uint64_t count = 0;

    object_map_seek(&cursor, view_map(view), bytes_of_string(""));
    while ((object = object_map_next(&cursor)) != NULL) {
        count += seal_is_in(object_body(object)) &&
                 object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
                 !text_is(key.group, SEAL_KEYS_GROUP) &&
                 (key.group.size > 0 || !text_is(key.resource, "secrets"));
    }
    return count;
}

enum err seal_query_view(const struct view *view, struct seal_query *out_query, struct error *error)
{
    struct listing listing = {.query = out_query};
    struct object_key_range range = seal_keys_range();
    const struct object *object;
    struct view_list list;
    enum err err = view_list_init(&list, view, &range, bytes_of(NULL, 0), 0);

    *out_query = (struct seal_query){0};
    TRY(err);
    while ((object = view_list_next(&list)) != NULL) {
        const struct state_record record = {.key = object_key_encoded(object),
            .created_revision = object_created_revision(object),
            .body = object_body(object)};

        TRY(add_key(&listing, &record, error));
    }
    TRY(object_key_range_of(
        bytes_of_string(""), bytes_of_string("secrets"), bytes_of(NULL, 0), &range));
    err = view_list_init(&list, view, &range, bytes_of(NULL, 0), 0);
    out_query->others = count_encrypted_others(view);
    out_query->secrets = err == ERR_OK ? list.left : 0;
    return err;
}
