/* SPDX-License-Identifier: Apache-2.0 */
#include "api/encryption/seal_keys.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"
#include "writer/writing.h"

#define SEALED "sealed"

enum { SEALED_SIZE = SEAL_SECRET_SIZE + SEAL_OVERHEAD, BODY_MAX = 1024 };

void seal_keys_init(struct seal_keys *keys, const struct seal_keys *base)
{
    *keys = (struct seal_keys){.base = base};
}

void seal_keys_deinit(struct seal_keys *keys)
{
    while (keys->count > 0) {
        seal_key_destroy(&keys->keys[--keys->count]);
    }
}

enum err seal_keys_add(struct seal_keys *keys, struct seal_key *key)
{
    if (keys->count == SEAL_KEYS_MAX) {
        seal_key_destroy(&key);
        return ERR_TOO_MANY;
    }
    keys->keys[keys->count++] = key;
    return ERR_OK;
}

/* -- Key objects ------------------------------------------------------------------------------- */

void seal_keys_name(const uint8_t id[SEAL_ID_SIZE], char out_name[SEAL_KEYS_NAME_MAX])
{
    text_write_hex(bytes_of(id, SEAL_ID_SIZE), out_name);
    out_name[2 * SEAL_ID_SIZE] = '\0';
}

struct object_key_range seal_keys_range(void)
{
    struct object_key_range range;
    enum err err = object_key_range_of(bytes_of_string(SEAL_KEYS_GROUP),
        bytes_of_string(SEAL_KEYS_RESOURCE), bytes_of(NULL, 0), &range);

    CHECK(err == ERR_OK);
    return range;
}

enum err seal_keys_encode(const struct seal_keys_record *record, struct buffer *out_body)
{
    struct pack_writer writer;

    CHECK(record->count <= SEAL_KEYS_ROOTS_MAX);
    pack_writer_init(&writer, out_body);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string(SEALED));
    pack_write_array(&writer, record->count);
    for (unsigned i = 0; i < record->count; i++) {
        pack_write_bin(&writer, record->sealed[i]);
    }
    return pack_writer_result(&writer);
}

static const uint8_t *choose_uid(struct writing *writing)
{
    uint8_t *uid = arena_alloc(writing->source.arena, OBJECT_UID_SIZE);

    if (uid != NULL) {
        writing->source.on_chance_wanted(writing->source.data, uid, OBJECT_UID_SIZE);
    }
    return uid;
}

enum err seal_keys_put(struct writing *writing, const struct object *before,
    struct seal_keys_record *record, const struct seal_key *key, const struct seal_key *root)
{
    AUTO(buffer_deinit) struct buffer sealed = {.size_max = SEALED_SIZE};
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    struct arena *arena = writing->source.arena;
    char name[SEAL_KEYS_NAME_MAX];
    struct operation operation = {.kind = OPERATION_PUT,
        .is_expecting = true,
        .expected_revision = before != NULL ? object_revision(before) : 0,
        .uid = before != NULL ? object_uid(before) : choose_uid(writing)};
    enum err err = seal_encrypt(root, bytes_of(record->id, SEAL_ID_SIZE),
        bytes_of(seal_key_secret(key), SEAL_SECRET_SIZE), &sealed);

    if (record->count == SEAL_KEYS_ROOTS_MAX) { /* Drop the copy for the oldest root key. */
        record->count--;
        memmove(record->sealed, record->sealed + 1, record->count * sizeof record->sealed[0]);
    }
    record->sealed[record->count++] = buffer_bytes(&sealed);
    TRY(err);
    TRY(seal_keys_encode(record, &body));
    seal_keys_name(record->id, name);
    operation.payload = bytes_of(arena_copy(arena, buffer_bytes(&body)), body.size);
    operation.key = (struct object_key){.group = bytes_of_string(SEAL_KEYS_GROUP),
        .resource = bytes_of_string(SEAL_KEYS_RESOURCE),
        .name = text_format(arena, "%s", name)};
    return operation.uid == NULL || operation.payload.base == NULL
               ? ERR_NO_MEMORY
               : writing_add(writing, &operation);
}

enum err seal_keys_make(struct writing *writing, const struct object *before,
    struct seal_keys_record *record, const struct seal_key *root)
{
    AUTO(seal_key_destroy) struct seal_key *key = NULL;
    struct seal_keys_record fresh = {0};
    uint8_t secret[SEAL_SECRET_SIZE];
    enum err err;

    if (record == NULL) {
        record = &fresh;
        writing->source.on_chance_wanted(writing->source.data, fresh.id, SEAL_ID_SIZE);
    }
    writing->source.on_chance_wanted(writing->source.data, secret, sizeof secret);
    err = seal_key_create(record->id, secret, &key);
    explicit_bzero(secret, sizeof secret);
    TRY(err);
    return seal_keys_put(writing, before, record, key, root);
}

static bool read_id(struct bytes name, uint8_t out_id[SEAL_ID_SIZE])
{
    char again[SEAL_KEYS_NAME_MAX];

    if (name.size != 2 * SEAL_ID_SIZE) {
        return false;
    }
    for (size_t i = 0; i < SEAL_ID_SIZE; i++) {
        unsigned value = 0;
        if (!text_read_hex(bytes_of(name.base + 2 * i, 2), &value)) {
            return false;
        }
        out_id[i] = (uint8_t)value;
    }
    seal_keys_name(out_id, again);
    return text_is(name, again);
}

enum err seal_keys_decode(struct bytes name, struct bytes body, struct seal_keys_record *out_record)
{
    struct seal_keys_record record = {0};
    struct pack_reader reader;

    pack_reader_init(&reader, body);
    if (!read_id(name, record.id) || pack_read_map(&reader, 1) != 1 ||
        !text_is(pack_read_str(&reader, sizeof SEALED), SEALED)) {
        return ERR_MALFORMED;
    }
    record.count = pack_read_array(&reader, SEAL_KEYS_ROOTS_MAX);
    for (unsigned i = 0; i < record.count; i++) {
        record.sealed[i] = pack_read_bin(&reader, SEALED_SIZE);
    }
    if (pack_reader_end(&reader) != ERR_OK) {
        return ERR_MALFORMED;
    }
    *out_record = record;
    return ERR_OK;
}

/* -- Keys -------------------------------------------------------------------------------------- */

static const struct seal_key *find_cached(
    const struct seal_keys *keys, const uint8_t id[SEAL_ID_SIZE])
{
    for (; keys != NULL; keys = keys->base) {
        for (unsigned i = 0; i < keys->count; i++) {
            if (memcmp(seal_key_id(keys->keys[i]), id, SEAL_ID_SIZE) == 0) {
                return keys->keys[i];
            }
        }
    }
    return NULL;
}

/* Decrypt one copy of the key, if its root key is known. */
static bool decrypt_copy(const struct seal_keys *keys, const struct seal_keys_record *record,
    struct bytes sealed, struct seal_key **out_key)
{
    AUTO(buffer_deinit) struct buffer secret = {.size_max = SEAL_SECRET_SIZE};
    const uint8_t *id = seal_id_of(sealed);
    const struct seal_key *root = id == NULL ? NULL : find_cached(keys, id);

    return root != NULL &&
           seal_decrypt(root, bytes_of(record->id, SEAL_ID_SIZE), sealed, &secret) == ERR_OK &&
           secret.size == SEAL_SECRET_SIZE &&
           seal_key_create(record->id, secret.base, out_key) == ERR_OK;
}

/* Evict the oldest key if the cache is full, since rotation keeps adding keys. */
static void make_room(struct seal_keys *keys)
{
    if (keys->count == SEAL_KEYS_MAX) {
        seal_key_destroy(&keys->keys[0]);
        keys->count--;
        memmove(keys->keys, keys->keys + 1, keys->count * sizeof keys->keys[0]);
    }
}

const struct seal_key *seal_keys_open(struct seal_keys *keys, const struct seal_keys_record *record)
{
    const struct seal_key *cached = find_cached(keys, record->id);
    struct seal_key *opened = NULL;

    for (unsigned i = 0; cached == NULL && i < record->count; i++) {
        if (decrypt_copy(keys, record, record->sealed[i], &opened)) {
            make_room(keys);
            return seal_keys_add(keys, opened) == ERR_OK ? opened : NULL;
        }
    }
    return cached;
}

const struct seal_key *seal_keys_find(
    struct seal_keys *keys, const struct view *view, const uint8_t id[SEAL_ID_SIZE])
{
    const struct seal_key *cached = find_cached(keys, id);
    struct seal_keys_record record;
    char name[SEAL_KEYS_NAME_MAX];
    struct object_key key;
    const struct object *object;

    if (cached != NULL || view == NULL) {
        return cached;
    }
    seal_keys_name(id, name);
    key = object_key_of(SEAL_KEYS_GROUP, SEAL_KEYS_RESOURCE, "", name);
    object = view_get(view, &key);
    if (object == NULL || seal_keys_decode(key.name, object_body(object), &record) != ERR_OK) {
        return NULL;
    }
    return seal_keys_open(keys, &record);
}

enum err seal_keys_current(
    struct seal_keys *keys, const struct view *view, const struct seal_key **out_key)
{
    struct object_key_range range = seal_keys_range();
    struct seal_keys_record newest = {0};
    uint64_t revision = 0;
    struct view_list list;
    struct object *object;

    TRY(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0));
    while ((object = view_list_next(&list)) != NULL) {
        struct seal_keys_record record;
        struct object_key key;
        if (object_created_revision(object) > revision &&
            object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
            seal_keys_decode(key.name, object_body(object), &record) == ERR_OK &&
            record.count > 0) {
            newest = record;
            revision = object_created_revision(object);
        }
    }
    *out_key = revision == 0 ? NULL : seal_keys_find(keys, view, newest.id);
    return revision != 0 && *out_key == NULL ? ERR_UNAVAILABLE : ERR_OK;
}

/* A key that is requested but not generated yet is skipped. */
static enum err write_key(struct seal_keys *keys, const struct view *view,
    const struct object *object, struct buffer *out)
{
    struct seal_keys_record record = {0};
    const struct seal_key *key;
    struct object_key location;

    TRY(object_key_decode(object_key_encoded(object), &location));
    TRY(seal_keys_decode(location.name, object_body(object), &record));
    if (record.count == 0) {
        return ERR_OK;
    }
    key = seal_keys_find(keys, view, record.id);
    if (key == NULL) {
        return ERR_UNAVAILABLE;
    }
    TRY(buffer_append(out, seal_key_id(key), SEAL_ID_SIZE));
    return buffer_append(out, seal_key_secret(key), SEAL_SECRET_SIZE);
}

enum err seal_keys_write(struct seal_keys *keys, const struct view *view, struct buffer *out)
{
    const struct object_key_range range = seal_keys_range();
    const struct object *object;
    struct view_list list;

    TRY(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0));
    while ((object = view_list_next(&list)) != NULL) {
        TRY(write_key(keys, view, object, out));
    }
    return ERR_OK;
}

/* -- The decrypter ----------------------------------------------------------------------------- */

struct key_source {
    struct seal_keys *keys;
    const struct view *view;
};

static const struct seal_key *find_in_source(void *data, const uint8_t id[SEAL_ID_SIZE])
{
    const struct key_source *source = data;

    return seal_keys_find(source->keys, source->view, id);
}

static enum err decrypt_object(const void *roots, const struct view *view,
    const uint8_t uid[OBJECT_UID_SIZE], struct arena *arena, struct doc *object)
{
    AUTO(seal_keys_deinit) struct seal_keys cache = {.base = roots};
    struct key_source source = {.keys = &cache, .view = view};

    return secret_open(
        &(struct secret_keys){.find = find_in_source, .data = &source}, uid, object, arena, object);
}

struct secret_decrypter seal_keys_decrypter(const struct seal_keys *roots)
{
    return (struct secret_decrypter){.open = decrypt_object, .data = roots};
}
