/* SPDX-License-Identifier: Apache-2.0 */
/* Low-level parts of the write path: operations, guards and generated names. No admission runs
 * here. */
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/form.h"
#include "state/level.h"
#include "state/object_custom.h"
#include "state/object_doc.h"
#include "writer/webhook/webhook_conversion.h"
#include "writer/writing.h"

enum {
    SUFFIX_SIZE = 5,
    GENERATED_MAX = 58, /* Bytes kept of generateName. */
    NAME_ATTEMPTS_MAX = 8,
    CAPACITY_MIN = 4,
    USUAL_BODY_SIZE = 4096,
    RECENT_MAX = 16 /* How many recent guards are searched for a duplicate. */
};

struct bytes writing_name(struct writing *writing, struct bytes prefix)
{
    static const char alphabet[] = "bcdfghjklmnpqrstvwxz2456789";
    uint8_t bits[SUFFIX_SIZE];
    char suffix[SUFFIX_SIZE + 1];

    writing->source.on_chance_wanted(writing->source.data, bits, sizeof bits);
    for (int i = 0; i < SUFFIX_SIZE; i++) {
        suffix[i] = alphabet[bits[i] % (sizeof alphabet - 1)];
    }
    suffix[SUFFIX_SIZE] = '\0';
    prefix.size = prefix.size < GENERATED_MAX ? prefix.size : GENERATED_MAX;
    return text_format(writing->source.arena, "%.*s%s", TEXT_OF(prefix), suffix);
}

struct bytes writing_free_name(struct writing *writing, const struct schema_kind *kind,
    struct bytes namespace, struct bytes prefix)
{
    struct object_key key = {.group = bytes_of_string(kind->stored_group),
        .resource = bytes_of_string(kind->plural),
        .namespace = namespace};
    unsigned attempts = 0;

    do {
        key.name = writing_name(writing, prefix);
    } while (++attempts < NAME_ATTEMPTS_MAX && view_get(writing->source.view, &key) != NULL);
    return key.name;
}

enum err writing_add(struct writing *writing, const struct operation *operation)
{
    if (writing->count == writing->capacity) {
        uint32_t capacity = writing->capacity == 0 ? CAPACITY_MIN : 2 * writing->capacity;
        struct operation *grown = arena_alloc_array(writing->source.arena, capacity, sizeof *grown);
        if (grown == NULL || writing->count == COMMAND_OPERATIONS_MAX) {
            return grown == NULL ? ERR_NO_MEMORY : ERR_TOO_BIG;
        }
        if (writing->count > 0) {
            memcpy(grown, writing->operations, writing->count * sizeof *grown);
        }
        writing->operations = grown;
        writing->capacity = capacity;
    }
    if (object_key_validate(&operation->key) != ERR_OK) {
        return ERR_MALFORMED;
    }
    CHECK(writing->count < writing->capacity);
    writing->operations[writing->count++] = *operation;
    return ERR_OK;
}

static enum err to_stored(struct writing *writing, const struct schema_kind *kind,
    const struct doc *object, struct doc *out_stored)
{
    struct arena *arena = writing->source.arena;
    struct doc converted = *object;

    if (kind->custom == NULL) {
        return form_to_stored(kind, object, arena, out_stored);
    }
    if (!writing->source.converts_to_storage || kind == kind->custom->storage ||
        !webhook_conversion_is_used(writing, kind)) {
        return object_custom_write(kind, object, arena, out_stored);
    }
    TRY(webhook_conversion_apply(writing, kind, kind->custom->storage, &converted));
    return object_custom_write(kind->custom->storage, &converted, arena, out_stored);
}

/* Return the base for a delta: the logged version of `before`, without later heartbeats. Falls back
 * to `before` if the revisions differ, as they can in the view of an automatic rollback. */
static const struct object *delta_base(const struct writing *writing, const struct object *before)
{
    const struct object *logged = view_logged(writing->source.view, before);

    return logged != NULL && object_revision(logged) == object_revision(before) ? logged : before;
}

/* Controllers and rollbacks write many objects in one entry. */
static struct delta_format format_of(const struct writing *writing)
{
    return (struct delta_format){.level = view_level(writing->source.view),
        .edits_text = writing->count == 0 && !writing->source.caller.is_controller &&
                      writing->restored == NULL};
}

/* Encode the operation's payload: the whole object, or possibly a delta if it replaces `before`. */
static enum err set_payload(struct writing *writing, const struct schema_kind *kind,
    const struct object *before, const struct doc *object, struct operation *operation)
{
    struct arena *arena = writing->source.arena;
    struct arena_mark mark = arena_mark(arena);
    AUTO(buffer_deinit) struct buffer payload = {.size_max = OBJECT_BODY_MAX};
    bool is_delta = false;
    struct doc stored;
    uint8_t *copy;
    enum err err;

    TRY(to_stored(writing, kind, object, &stored));
    if (writing->source.seal != NULL && secret_is_required(writing->source.view, kind) &&
        !secret_is_public(&operation->key)) {
        TRY(secret_close_any(kind->custom != NULL ? kind->custom->storage : kind,
            writing->source.seal, view_level(writing->source.view), operation->uid, &stored, arena,
            &stored));
    }
    if (before == NULL && buffer_reserve(&payload, USUAL_BODY_SIZE) == NULL) {
        return ERR_NO_MEMORY;
    }
    err = before == NULL ? object_doc_pack(&stored, arena, &payload)
                         : object_doc_pack_change(delta_base(writing, before), &stored,
                               format_of(writing), arena, &payload, &is_delta);
    if (err == ERR_TOO_BIG) {
        writing->failure = failure_make(arena, (unsigned)err_http_code(err), err_reason(err),
            "the object is larger than the limit of %u MiB for a stored object, including its "
            "managedFields",
            OBJECT_BODY_MAX >> 20);
    }
    TRY(err);
    arena_release(arena, mark); /* Free the intermediate documents. */
    copy = arena_copy(arena, buffer_bytes(&payload));
    operation->kind = is_delta ? OPERATION_DELTA : OPERATION_PUT;
    operation->payload = bytes_of(copy, payload.size);
    return copy == NULL ? ERR_NO_MEMORY : ERR_OK;
}

enum err writing_put(struct writing *writing, const struct schema_kind *kind,
    const struct object *before, const uint8_t *uid, const struct doc *object)
{
    const struct doc *metadata = doc_get(object, bytes_of_string("metadata"));
    struct operation operation = {.key = {.group = bytes_of_string(kind->stored_group),
                                      .resource = bytes_of_string(kind->plural),
                                      .name = GET_TEXT(metadata, ObjectMeta.name)},
        .uid = before != NULL ? object_uid(before) : uid,
        .is_expecting = true,
        .expected_revision = before != NULL ? object_revision(before) : 0};

    if (kind->is_namespaced) {
        operation.key.namespace = GET_TEXT(metadata, ObjectMeta.namespace);
    }
    TRY(set_payload(writing, kind, before, object, &operation));
    return writing_add(writing, &operation);
}

enum err writing_put_again(struct writing *writing, uint32_t place, const struct schema_kind *kind,
    const struct object *before, const struct doc *object)
{
    CHECK(place < writing->count);
    return set_payload(writing, kind, before, object, &writing->operations[place]);
}

static bool is_same_key(const struct object_key *a, const struct object_key *b)
{
    return bytes_are_equal(a->name, b->name) && bytes_are_equal(a->namespace, b->namespace) &&
           bytes_are_equal(a->resource, b->resource) && bytes_are_equal(a->group, b->group);
}

enum err writing_guard(struct writing *writing, const struct object_key *key, uint64_t revision)
{
    uint32_t count = writing->guards_count;

    if (view_level(writing->source.view) < LEVEL_EXTENSIONS) {
        return ERR_OK;
    }
    for (uint32_t i = count > RECENT_MAX ? count - RECENT_MAX : 0; i < count; i++) {
        if (writing->guards[i].revision == revision && is_same_key(&writing->guards[i].key, key)) {
            return ERR_OK;
        }
    }
    CHECK(count <= GUARD_COUNT_MAX);
    if (count == GUARD_COUNT_MAX) {
        return ERR_TOO_BIG;
    }
    /* The array doubles whenever the count is a power of two. */
    if ((count & (count - 1)) == 0) {
        struct guard *grown = arena_alloc_array(
            writing->source.arena, count == 0 ? 1 : 2 * (size_t)count, sizeof *grown);

        if (grown == NULL) {
            return ERR_NO_MEMORY;
        }
        for (uint32_t i = 0; i < count; i++) {
            grown[i] = writing->guards[i];
        }
        writing->guards = grown;
    }
    writing->guards[writing->guards_count++] = (struct guard){.key = *key, .revision = revision};
    return ERR_OK;
}
