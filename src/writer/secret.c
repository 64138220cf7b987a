/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/secret.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

#define LAST_APPLIED "kubectl.kubernetes.io/last-applied-configuration"

enum {
    VALUE_MAX = 4 << 20,
    /* The first byte of the plaintext gives the encoding of the rest. */
    IS_TEXT = 0,
    IS_BASE64 = 1 /* The value was base64, and is stored decoded to save space. */
};

/* A walk over all secret values. on_value() replaces each in place. */
struct visit {
    struct tree tree;
    enum secret_part part;
    const uint8_t *uid;
    const struct seal_key *key;     /* Used for encryption. */
    const struct secret_keys *keys; /* Used for decryption. */
    const struct doc *known;        /* The source of secret_fill(). */
    void (*on_value)(struct visit *visit, struct bytes place, struct doc *value);
};

bool secret_has(const struct schema_kind *kind)
{
    return kind->builtin == KIND_SECRET;
}

static void visit_value(
    struct visit *visit, const char *member, struct bytes name, struct doc *value)
{
    uint8_t place[SEAL_AAD_MAX];
    size_t size = strlen(member);

    if (OBJECT_UID_SIZE + size + name.size > sizeof place) {
        return; /* Validation rejects such long keys. */
    }
    memcpy(place, visit->uid, OBJECT_UID_SIZE);
    memcpy(place + OBJECT_UID_SIZE, member, size);
    memcpy(place + OBJECT_UID_SIZE + size, name.base, name.size);
    visit->on_value(visit, bytes_of(place, OBJECT_UID_SIZE + size + name.size), value);
}

static enum err visit_all(struct visit *visit, const struct doc *object, struct doc *out_object)
{
    struct tree *tree = &visit->tree;
    struct doc result = tree_shallow(tree, object);
    struct doc *data = tree_member(&result, "data");
    struct doc *metadata = tree_member(&result, "metadata");
    struct doc *annotations = NULL;
    struct doc *last_applied;

    if (visit->part == SECRET_ALL && data != NULL && data->type == DOC_OBJECT) {
        *data = tree_shallow(tree, data);
        for (uint32_t i = 0; tree->err == ERR_OK && i < data->count; i++) {
            visit_value(visit, "data/", doc_key(&data->members[i]), &data->members[i].value);
        }
    }
    if (tree->err == ERR_OK && metadata != NULL && HAS(metadata, ObjectMeta.annotations)) {
        *metadata = tree_shallow(tree, metadata);
        annotations = tree_member(metadata, "annotations");
    }
    if (annotations != NULL) {
        *annotations = tree_shallow(tree, annotations);
        last_applied = tree_member(annotations, LAST_APPLIED);
        if (last_applied != NULL) {
            visit_value(visit, "annotations/", bytes_of_string(LAST_APPLIED), last_applied);
        }
    }
    *out_object = result;
    return tree->err;
}

/* -- Encryption -------------------------------------------------------------------------------- */

static enum err write_text(struct bytes value, struct buffer *out)
{
    enum err err = buffer_append(out, &(uint8_t){IS_BASE64}, 1);

    if (err == ERR_OK) {
        err = base64_decode(value, out);
    }
    if (err == ERR_MALFORMED) {
        buffer_clear(out);
        err = buffer_append(out, &(uint8_t){IS_TEXT}, 1);
        err = err == ERR_OK ? buffer_append(out, value.base, value.size) : err;
    }
    return err;
}

static void encrypt_value(struct visit *visit, struct bytes place, struct doc *value)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = VALUE_MAX};
    AUTO(buffer_deinit) struct buffer sealed = {.size_max = VALUE_MAX};
    uint8_t *copy;

    if (value->type != DOC_STRING) {
        return;
    }
    visit->tree.err = write_text(doc_bytes(value), &text);
    if (visit->tree.err != ERR_OK) {
        return;
    }
    visit->tree.err = seal_encrypt(visit->key, place, buffer_bytes(&text), &sealed);
    if (visit->tree.err != ERR_OK) {
        return;
    }
    copy = arena_copy(visit->tree.arena, buffer_bytes(&sealed));
    if (copy == NULL) {
        visit->tree.err = ERR_NO_MEMORY;
        return;
    }
    *value = doc_binary(bytes_of(copy, sealed.size));
}

enum err secret_close(const struct seal_key *key, const uint8_t uid[OBJECT_UID_SIZE],
    const struct doc *object, struct arena *arena, struct doc *out_object)
{
    struct visit visit = {.uid = uid, .key = key, .on_value = encrypt_value};

    tree_init(&visit.tree, arena);
    return visit_all(&visit, object, out_object);
}

/* -- Decryption -------------------------------------------------------------------------------- */

static enum err read_text(struct tree *tree, struct bytes text, struct doc *out_value)
{
    AUTO(buffer_deinit) struct buffer value = {0};
    struct bytes rest = bytes_of(text.base + 1, text.size - 1);
    enum err err;

    buffer_init(&value, 2 * VALUE_MAX);
    if (text.base[0] == IS_TEXT) {
        err = buffer_append(&value, rest.base, rest.size);
    } else {
        err = text.base[0] == IS_BASE64 ? base64_encode(rest, &value) : ERR_VERSION;
    }
    if (err != ERR_OK) {
        return err;
    }
    *out_value = tree_copy_text(tree, buffer_bytes(&value));
    return tree->err;
}

static void decrypt_value(struct visit *visit, struct bytes place, struct doc *value)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = VALUE_MAX};
    const uint8_t *id = value->type == DOC_BINARY ? seal_id_of(doc_bytes(value)) : NULL;
    const struct seal_key *key;
    enum err err = ERR_UNAVAILABLE;

    if (id == NULL) {
        return;
    }
    key = visit->keys->find(visit->keys->data, id);
    if (key != NULL) {
        err = seal_decrypt(key, place, doc_bytes(value), &text);
        err = err == ERR_UNAUTHORIZED ? ERR_CORRUPT : err;
    }
    visit->tree.err = err == ERR_OK ? read_text(&visit->tree, buffer_bytes(&text), value) : err;
}

enum err secret_open_part(const struct secret_keys *keys, enum secret_part part,
    const uint8_t uid[OBJECT_UID_SIZE], const struct doc *object, struct arena *arena,
    struct doc *out_object)
{
    struct visit visit = {.part = part, .uid = uid, .keys = keys, .on_value = decrypt_value};

    tree_init(&visit.tree, arena);
    return visit_all(&visit, object, out_object);
}

enum err secret_open(const struct secret_keys *keys, const uint8_t uid[OBJECT_UID_SIZE],
    const struct doc *object, struct arena *arena, struct doc *out_object)
{
    return secret_open_part(keys, SECRET_ALL, uid, object, arena, out_object);
}

/* -- Placeholders for forks -------------------------------------------------------------------- */

/* The last-applied annotation must remain JSON, so it becomes an empty object. */
static void blank_value(struct visit *visit, struct bytes place, struct doc *value)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = VALUE_MAX};
    bool is_annotation = text_begins(
        bytes_of(place.base + OBJECT_UID_SIZE, place.size - OBJECT_UID_SIZE), "annotations/");
    enum err err = ERR_OK;

    if (is_annotation) {
        *value = doc_text("{}");
        return;
    }
    if (value->type == DOC_NULL) {
        return;
    }
    err = base64_encode(bytes_of_string(SECRET_BLANK), &text);
    if (err == ERR_OK) {
        *value = tree_copy_text(&visit->tree, buffer_bytes(&text));
    }
    visit->tree.err = visit->tree.err == ERR_OK ? err : visit->tree.err;
}

enum err secret_blank(const struct doc *object, struct arena *arena, struct doc *out_object)
{
    static const uint8_t no_uid[OBJECT_UID_SIZE];
    struct visit visit = {.uid = no_uid, .on_value = blank_value};

    tree_init(&visit.tree, arena);
    return visit_all(&visit, object, out_object);
}

static void fill_value(struct visit *visit, struct bytes place, struct doc *value)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = VALUE_MAX};
    struct bytes name = bytes_of(place.base + OBJECT_UID_SIZE, place.size - OBJECT_UID_SIZE);
    const struct doc *known;
    enum err err;

    if (value->type != DOC_STRING) {
        return;
    }
    /* "{}" is the placeholder for the last-applied annotation. */
    if (text_begins(name, "annotations/")) {
        known =
            doc_get(GET(visit->known, Object.metadata.annotations), bytes_of_string(LAST_APPLIED));
        *value = text_is(doc_bytes(value), "{}") && known != NULL ? *known : *value;
        return;
    }
    err = base64_encode(bytes_of_string(SECRET_BLANK), &text);
    if (err == ERR_OK && bytes_are_equal(doc_bytes(value), buffer_bytes(&text))) {
        known = doc_get(GET(visit->known, Secret.data),
            bytes_of(name.base + strlen("data/"), name.size - strlen("data/")));
        err = known != NULL ? ERR_OK : ERR_NOT_FOUND;
        *value = known != NULL ? *known : *value;
    }
    visit->tree.err = err;
}

enum err secret_fill(
    const struct doc *object, const struct doc *known, struct arena *arena, struct doc *out_object)
{
    static const uint8_t no_uid[OBJECT_UID_SIZE];
    struct visit visit = {.uid = no_uid, .known = known, .on_value = fill_value};

    tree_init(&visit.tree, arena);
    return visit_all(&visit, object, out_object);
}

/* -- Inspection -------------------------------------------------------------------------------- */

static bool is_encrypted(const struct doc *value, const uint8_t id[SEAL_ID_SIZE])
{
    const uint8_t *there = value->type == DOC_BINARY ? seal_id_of(doc_bytes(value)) : NULL;

    return value->type == DOC_NULL || (there != NULL && memcmp(there, id, SEAL_ID_SIZE) == 0);
}

bool secret_is_sealed(const struct doc *object, const uint8_t id[SEAL_ID_SIZE])
{
    const struct doc *data = GET(object, Secret.data);
    const struct doc *last_applied =
        doc_get(GET(object, Object.metadata.annotations), bytes_of_string(LAST_APPLIED));

    for (uint32_t i = 0; i < tree_count(data); i++) {
        if (!is_encrypted(&data->members[i].value, id)) {
            return false;
        }
    }
    return last_applied == NULL || is_encrypted(last_applied, id);
}
