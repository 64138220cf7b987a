/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/secret_reader.h"

#include "base/auto.h"
#include "base/try.h"
#include "state/object_doc.h"
#include "writer/secret.h"

void secret_reader_init(
    struct secret_reader *reader, const struct past_log *log, const struct seal_keys *roots)
{
    *reader = (struct secret_reader){.log = log, .earlier = UINT64_MAX};
    seal_keys_init(&reader->keys, roots);
    seal_keys_init(&reader->former_keys, roots != NULL ? roots : &reader->keys);
}

void secret_reader_deinit(struct secret_reader *reader)
{
    view_unref(reader->view);
    seal_keys_deinit(&reader->former_keys);
    seal_keys_deinit(&reader->keys);
}

static enum err read_keys(
    const struct secret_reader *reader, struct when when, struct view **out_view)
{
    const struct object_key_range range = seal_keys_range();
    const struct past_scope scope = {.range = &range};
    struct partial_view keys;
    struct past_point point;

    TRY(past_view(reader->log, &when, &scope, &keys, &point));
    *out_view = keys.known;
    return ERR_OK;
}

static const struct seal_key *find_current_key(
    struct secret_reader *reader, const uint8_t id[SEAL_ID_SIZE])
{
    if (reader->view == NULL &&
        read_keys(reader, (struct when){.time_ms = UINT64_MAX}, &reader->view) != ERR_OK) {
        return NULL;
    }
    return seal_keys_find(&reader->keys, reader->view, id);
}

static void load_former_key(struct secret_reader *reader, const struct object *object)
{
    struct seal_keys_record record;
    struct object_key key;

    if (object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
        seal_keys_decode(key.name, object_body(object), &record) == ERR_OK) {
        (void)seal_keys_open(&reader->former_keys, &record);
    }
}

/* The keys at `reader->earlier`, or in the oldest state if that revision has expired. */
static enum err read_earlier_keys(const struct secret_reader *reader, struct view **out_view)
{
    const struct when when = {
        .revision = reader->earlier == UINT64_MAX ? 0 : reader->earlier, .time_ms = UINT64_MAX};
    const enum err err = read_keys(reader, when, out_view);
    struct past_point oldest;

    if (err != ERR_GONE) {
        return err;
    }
    TRY(past_oldest(reader->log, &oldest));
    return read_keys(reader, (struct when){.revision = oldest.revision}, out_view);
}

/* A key was still in the state when the next one was created, so this goes back from key to key. */
static const struct seal_key *find_key(void *data, const uint8_t id[SEAL_ID_SIZE])
{
    struct secret_reader *reader = data;
    const struct object_key_range range = seal_keys_range();
    const struct seal_key *key = find_current_key(reader, id);

    key = key != NULL ? key : seal_keys_find(&reader->former_keys, NULL, id);
    while (key == NULL && reader->earlier != 0) {
        AUTO(view_release) struct view *view = NULL;
        uint64_t oldest = reader->earlier;
        const struct object *object;
        struct view_list list;

        if (read_earlier_keys(reader, &view) != ERR_OK ||
            view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) != ERR_OK) {
            reader->earlier = 0;
            break;
        }
        while ((object = view_list_next(&list)) != NULL) {
            oldest =
                object_created_revision(object) < oldest ? object_created_revision(object) : oldest;
            load_former_key(reader, object);
        }
        reader->earlier = oldest < reader->earlier ? oldest : 0;
        key = seal_keys_find(&reader->former_keys, NULL, id);
    }
    return key;
}

struct secret_keys secret_reader_keys(struct secret_reader *reader)
{
    return (struct secret_keys){.find = find_key, .data = reader};
}

enum err secret_reader_open(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    TRY(object_doc_of(object, kind, 0, arena, out_doc));
    if (secret_is_in_object(kind, object)) {
        secret_reader_decrypt(data, object, arena, out_doc);
    }
    return ERR_OK;
}

void secret_reader_decrypt(
    void *data, const struct object *object, struct arena *arena, struct doc *doc)
{
    const struct secret_keys keys = secret_reader_keys(data);
    struct doc opened;

    if (secret_open(&keys, object_uid(object), doc, arena, &opened) == ERR_OK) {
        *doc = opened;
    }
}
