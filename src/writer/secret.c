/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/secret.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_msgpack.h"
#include "base/doc_walk.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/level.h"
#include "state/mirror.h"
#include "state/registry/type_registry.h"
#include "state/view_config.h"

#define LAST_APPLIED "kubectl.kubernetes.io/last-applied-configuration"

enum {
    VALUE_MAX = 4 << 20,
    SCRATCH_MAX = 256 << 20,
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
    const struct doc *known;        /* The source of secret_fill(), or a mask. */
    bool has_placeholders;          /* All annotations have the context "annotations/". */
    bool skips_annotations;         /* All but kubectl's; see close_secret(). */
    void (*on_value)(struct visit *visit, struct bytes place, struct doc *value);
};

bool secret_has(const struct schema_kind *kind)
{
    return kind->builtin == KIND_SECRET;
}

bool secret_is_optional(const struct schema_kind *kind)
{
    return kind->builtin == KIND_CONFIG_MAP || kind->custom != NULL;
}

bool secret_is_required(const struct view *view, const struct schema_kind *kind)
{
    return secret_has(kind) ||
           (secret_is_optional(kind) &&
               cluster_setting_encrypts(view_setting(view, SETTING_ENCRYPT_RESOURCES),
                   bytes_of_string(kind->group), bytes_of_string(kind->plural)) &&
               !view_is_mirror(view));
}

bool secret_is_public(const struct object_key *key)
{
    return key->group.size == 0 && text_is(key->resource, "configmaps") &&
           (text_is(key->name, "kube-root-ca.crt") ||
               (text_is(key->namespace, "kube-public") && text_is(key->name, "cluster-info")) ||
               (text_is(key->namespace, "kube-system") &&
                   text_is(key->name, "extension-apiserver-authentication")));
}

bool secret_is_in_object(const struct schema_kind *kind, const struct object *object)
{
    return secret_has(kind) || (secret_is_optional(kind) && seal_is_in(object_body(object)));
}

bool secret_is_in_doc(const struct doc *doc)
{
    struct doc_walk walk;
    struct doc_step step;

    if (doc == NULL) {
        return false;
    }
    doc_walk_init(&walk, doc, DOC_WALK_AS_IS);
    while ((step = doc_walk_next(&walk)).kind < DOC_STEP_DONE) {
        if (step.value->type == DOC_BINARY) {
            return true;
        }
    }
    return false;
}

bool secret_annotation_is_public(struct bytes name)
{
    static const char *const prefixes[] = {"applyset.kubernetes.io/", "argocd.argoproj.io/",
        "helm.sh/", "kubernetes.io/service-account.", "kustomize.toolkit.fluxcd.io/",
        "meta.helm.sh/", "reckon.dev/"};

    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
        if (text_begins(name, prefixes[i])) {
            return true;
        }
    }
    return false;
}

static void visit_value(
    struct visit *visit, const char *member, struct bytes name, struct doc *value)
{
    uint8_t place[SEAL_AAD_MAX];
    size_t size = strlen(member);

    if (OBJECT_UID_SIZE + size + name.size > sizeof place) {
        name.size = sizeof place - OBJECT_UID_SIZE - size; /* Only in a custom resource. */
    }
    memcpy(place, visit->uid, OBJECT_UID_SIZE);
    memcpy(place + OBJECT_UID_SIZE, member, size);
    if (name.size > 0) {
        memcpy(place + OBJECT_UID_SIZE + size, name.base, name.size);
    }
    visit->on_value(visit, bytes_of(place, OBJECT_UID_SIZE + size + name.size), value);
}

static enum err visit_all(struct visit *visit, const struct doc *object, struct doc *out_object)
{
    struct tree *tree = &visit->tree;
    struct doc result = tree_shallow(tree, object);
    struct doc *data = tree_member(&result, "data");
    struct doc *metadata = tree_member(&result, "metadata");
    struct doc *annotations = NULL;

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
    }
    for (uint32_t i = 0; tree->err == ERR_OK && annotations != NULL &&
                         annotations->type == DOC_OBJECT && i < annotations->count;
         i++) {
        struct doc_member *member = &annotations->members[i];

        /* Version 0.11.0 chose by the value, so it may have encrypted a public annotation. */
        if (member->value.type != DOC_BINARY && secret_annotation_is_public(doc_key(member))) {
            continue;
        }
        if (text_is(doc_key(member), LAST_APPLIED) || visit->has_placeholders) {
            visit_value(visit, "annotations/", doc_key(member), &member->value);
        } else if (!visit->skips_annotations) {
            /* The same context as in visit_leaves(), which may meet the value without its path. */
            visit_value(visit, "data/", doc_key(member), &member->value);
        }
    }
    *out_object = result;
    return tree->err;
}

/* -- Strings at any depth ---------------------------------------------------------------------- */

/* A walk over the values of a ConfigMap or custom resource that are, or should be, encrypted. */
struct leaves {
    struct doc_walk walk;
    const struct doc *selector;            /* That of the scale subresource, or NULL. */
    struct bytes names[DOC_DEPTH_MAX + 1]; /* The innermost field name at each depth. */
    int depth;
    bool is_too_deep;
};

static void leaves_init(
    struct leaves *leaves, const struct schema_kind *kind, const struct doc *object)
{
    const char *path =
        kind != NULL && kind->custom != NULL ? kind->custom->label_selector_path : NULL;

    doc_walk_init(&leaves->walk, object, DOC_WALK_AS_IS);
    leaves->selector = path != NULL ? tree_at(object, path) : NULL;
    leaves->names[0] = leaves->names[1] = bytes_of_string("");
    leaves->depth = 0;
    leaves->is_too_deep = false;
}

/* Controllers and health checks read these strings without a key. */
static bool stays_readable(const struct leaves *leaves, const struct doc *value)
{
    const struct bytes *names = leaves->names;

    if (!text_is(names[1], "status")) {
        return text_is(names[1], "metadata") || text_is(names[1], "kind") ||
               text_is(names[1], "apiVersion") || value == leaves->selector;
    }
    return value == leaves->selector ||
           (leaves->depth == 2 &&
               (text_is(names[2], "phase") || text_is(names[2], "observedGeneration"))) ||
           (leaves->depth == 4 && text_is(names[2], "conditions") &&
               (text_is(names[4], "type") || text_is(names[4], "status") ||
                   text_is(names[4], "reason")));
}

static const struct doc *leaves_next(struct leaves *leaves)
{
    struct doc_step step;

    while ((step = doc_walk_next(&leaves->walk)).kind < DOC_STEP_DONE) {
        if (step.kind == DOC_STEP_END) {
            leaves->depth--;
            continue;
        }
        if (leaves->depth > 0) {
            leaves->names[leaves->depth] =
                step.member != NULL ? doc_key(step.member) : leaves->names[leaves->depth - 1];
        }
        if (step.kind == DOC_STEP_BEGIN) {
            leaves->depth++;
        } else if (step.value->type == DOC_BINARY ||
                   (step.value->type == DOC_STRING && !stays_readable(leaves, step.value))) {
            return step.value;
        }
    }
    leaves->is_too_deep = step.kind == DOC_STEP_TOO_DEEP;
    return NULL;
}

/* A value's context has only its innermost field name, which is all that a delta shows of it. */
static enum err visit_leaves(
    struct visit *visit, const struct schema_kind *kind, struct doc *object)
{
    const struct doc shared = *object;
    struct leaves leaves;

    visit->tree.err = doc_copy(&shared, visit->tree.arena, object);
    leaves_init(&leaves, kind, object);
    while (visit->tree.err == ERR_OK && leaves_next(&leaves) != NULL) {
        struct bytes name = leaves.names[leaves.depth];
        const struct doc_walk_frame *frame = &leaves.walk.frames[leaves.depth - 1];

        visit_value(visit, text_is(name, LAST_APPLIED) ? "annotations/" : "data/", name,
            frame->container->type == DOC_ARRAY
                ? &frame->container->elements[frame->next - 1]
                : &frame->container->members[frame->next - 1].value);
    }
    return leaves.is_too_deep ? ERR_TOO_DEEP : visit->tree.err;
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
        TRY(buffer_append(out, &(uint8_t){IS_TEXT}, 1));
        err = buffer_append(out, value.base, value.size);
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

/* Version 0.11.0 decrypts any annotation. But in a Secret without data it overlooks them when it
 * finds the keys in use, and would delete a key that only they need. */
static enum err close_secret(
    struct visit *visit, unsigned level, const struct doc *secret, struct doc *out_secret)
{
    visit->skips_annotations = level < LEVEL_0_12 && tree_count(GET(secret, Secret.data)) == 0;
    return visit_all(visit, secret, out_secret);
}

enum err secret_close(const struct seal_key *key, const uint8_t uid[OBJECT_UID_SIZE],
    const struct doc *object, struct arena *arena, struct doc *out_object)
{
    return secret_close_any(
        builtin_kind(KIND_SECRET), key, LEVEL_NEWEST, uid, object, arena, out_object);
}

enum err secret_close_any(const struct schema_kind *kind, const struct seal_key *key,
    unsigned level, const uint8_t uid[OBJECT_UID_SIZE], const struct doc *object,
    struct arena *arena, struct doc *out_object)
{
    struct visit visit = {
        .tree = {.arena = arena}, .uid = uid, .key = key, .on_value = encrypt_value};

    if (secret_has(kind)) {
        return close_secret(&visit, level, object, out_object);
    }
    TRY(visit_all(&visit, object, out_object));
    return visit_leaves(&visit, kind, out_object);
}

enum err secret_close_value(const struct seal_key *key, const uint8_t uid[OBJECT_UID_SIZE],
    struct bytes field, struct arena *arena, struct doc *value)
{
    struct visit visit = {
        .tree = {.arena = arena}, .uid = uid, .key = key, .on_value = encrypt_value};

    visit_value(&visit, "data/", field, value);
    return visit.tree.err;
}

enum err secret_rekey(const struct view *view, const struct object *object,
    struct secret_decrypter decrypter, const struct seal_key *key, struct buffer *out_body)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    const struct schema_kind *kind = NULL;
    struct object_key name;
    struct doc doc;

    if (object_key_decode(object_key_encoded(object), &name) == ERR_OK) {
        kind = registry_kind_of(view, &name);
    }
    if (kind == NULL) {
        return ERR_CORRUPT;
    }
    TRY(doc_msgpack_decode(object_body(object), &arena, &doc, NULL));
    if (secret_is_in_doc(&doc)) {
        if (decrypter.open == NULL) {
            return ERR_UNAVAILABLE;
        }
        TRY(decrypter.open(decrypter.data, view, object_uid(object), &arena, &doc));
    }
    TRY(secret_close_any(kind, key, view_level(view), object_uid(object), &doc, &arena, &doc));
    return doc_msgpack_encode(&doc, DOC_WALK_AS_IS, out_body);
}

/* -- Decryption -------------------------------------------------------------------------------- */

static enum err read_text(struct tree *tree, struct bytes text, struct doc *out_value)
{
    AUTO(buffer_deinit) struct buffer value = {0};
    struct bytes rest = bytes_of(text.base + 1, text.size - 1);

    buffer_init(&value, 2 * VALUE_MAX);
    if (text.base[0] == IS_TEXT) {
        TRY(buffer_append(&value, rest.base, rest.size));
    } else {
        if (text.base[0] != IS_BASE64) {
            return ERR_VERSION;
        }
        TRY(base64_encode(rest, &value));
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
    if (err == ERR_OK) {
        err = read_text(&visit->tree, buffer_bytes(&text), value);
    }
    visit->tree.err = err;
}

enum err secret_open_part(const struct secret_keys *keys, enum secret_part part,
    const uint8_t uid[OBJECT_UID_SIZE], const struct doc *object, struct arena *arena,
    struct doc *out_object)
{
    struct visit visit = {.part = part, .uid = uid, .keys = keys, .on_value = decrypt_value};

    tree_init(&visit.tree, arena);
    TRY(visit_all(&visit, object, out_object));
    return part == SECRET_ALL && secret_is_in_doc(out_object)
               ? visit_leaves(&visit, NULL, out_object)
               : ERR_OK;
}

enum err secret_open(const struct secret_keys *keys, const uint8_t uid[OBJECT_UID_SIZE],
    const struct doc *object, struct arena *arena, struct doc *out_object)
{
    return secret_open_part(keys, SECRET_ALL, uid, object, arena, out_object);
}

/* -- Placeholders for forks -------------------------------------------------------------------- */

/* An annotation may have to remain JSON, so it becomes an empty object. */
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
    if (visit->tree.err == ERR_OK) {
        visit->tree.err = err;
    }
}

enum err secret_blank(const struct doc *object, struct arena *arena, struct doc *out_object)
{
    static const uint8_t no_uid[OBJECT_UID_SIZE];
    struct visit visit = {.uid = no_uid, .has_placeholders = true, .on_value = blank_value};

    tree_init(&visit.tree, arena);
    return visit_all(&visit, object, out_object);
}

static void mask_value(struct visit *visit, struct bytes place, struct doc *value)
{
    (void)place;
    *value = value->type == DOC_BINARY ? *visit->known : *value;
}

enum err secret_mask_all(struct doc *object, struct doc mask, struct arena *arena)
{
    static const uint8_t no_uid[OBJECT_UID_SIZE];
    struct visit visit = {
        .tree = {.arena = arena}, .uid = no_uid, .known = &mask, .on_value = mask_value};

    return visit_leaves(&visit, NULL, object);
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
    /* "{}" is the placeholder for an annotation. */
    if (text_begins(name, "annotations/")) {
        known = doc_get(GET(visit->known, Object.metadata.annotations),
            bytes_of(name.base + strlen("annotations/"), name.size - strlen("annotations/")));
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
    struct visit visit = {
        .uid = no_uid, .known = known, .has_placeholders = true, .on_value = fill_value};

    tree_init(&visit.tree, arena);
    return visit_all(&visit, object, out_object);
}

/* -- Inspection -------------------------------------------------------------------------------- */

static bool is_encrypted(const struct doc *value, const uint8_t id[SEAL_ID_SIZE])
{
    const uint8_t *there = value->type == DOC_BINARY ? seal_id_of(doc_bytes(value)) : NULL;

    return value->type == DOC_NULL || (there != NULL && memcmp(there, id, SEAL_ID_SIZE) == 0);
}

static const struct doc *annotations_of(const struct doc *object)
{
    const struct doc *annotations = GET(object, Object.metadata.annotations);

    return annotations != NULL && annotations->type == DOC_OBJECT ? annotations : NULL;
}

static bool are_annotations_sealed(const struct doc *object, const uint8_t id[SEAL_ID_SIZE])
{
    const struct doc *annotations = annotations_of(object);

    for (uint32_t i = 0; i < tree_count(annotations); i++) {
        const struct doc_member *member = &annotations->members[i];

        if ((text_is(doc_key(member), LAST_APPLIED) || member->value.type == DOC_BINARY) &&
            !is_encrypted(&member->value, id)) {
            return false;
        }
    }
    return true;
}

bool secret_has_plain_annotation(const struct doc *object)
{
    const struct doc *annotations = annotations_of(object);

    for (uint32_t i = 0; i < tree_count(annotations); i++) {
        const struct doc_member *member = &annotations->members[i];

        if (member->value.type == DOC_STRING && !secret_annotation_is_public(doc_key(member))) {
            return true;
        }
    }
    return false;
}

bool secret_is_sealed(const struct doc *object, const uint8_t id[SEAL_ID_SIZE])
{
    const struct doc *data = GET(object, Secret.data);

    for (uint32_t i = 0; i < tree_count(data); i++) {
        if (!is_encrypted(&data->members[i].value, id)) {
            return false;
        }
    }
    return are_annotations_sealed(object, id);
}

bool secret_is_sealed_any(
    const struct schema_kind *kind, const struct doc *object, const uint8_t id[SEAL_ID_SIZE])
{
    const struct doc *value;
    struct leaves leaves;

    if (secret_has(kind)) {
        return secret_is_sealed(object, id);
    }
    leaves_init(&leaves, kind, object);
    value = leaves_next(&leaves);
    while (value != NULL && is_encrypted(value, id)) {
        value = leaves_next(&leaves);
    }
    return value == NULL && are_annotations_sealed(object, id);
}
