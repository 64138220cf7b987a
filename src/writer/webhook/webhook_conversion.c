/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook_conversion.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/once.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"
#include "schema/schema_validate.h"
#include "state/mirror.h"
#include "state/object_custom.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "writer/webhook/webhook_review.h"

enum {
    TIMEOUT_S = 30,
    HTTP_INTERNAL_ERROR = 500,
    /* Cached conversions are freed only with their object. Once an object has this many, a CRD
     * change no longer invalidates them, which bounds their memory. */
    CONVERSIONS_MAX = 16,
};

/* -- One call ---------------------------------------------------------------------------------- */

static enum err read_target(
    const struct webhook_conversion *conversion, struct webhook_target *out_target)
{
    struct arena *arena = &conversion->cache->arena;
    struct object_key key;
    struct doc settings;
    enum err err = object_key_decode(object_key_encoded(conversion->definition), &key);

    arena->size_max = WEBHOOK_CACHE_SIZE_MAX;
    if (err == ERR_OK) {
        err = doc_msgpack_decode(object_peek_value(conversion->definition, "spec", "conversion"),
            arena, &settings, NULL);
    }
    if (err != ERR_OK) {
        return err == ERR_MALFORMED ? ERR_CORRUPT : err;
    }
    *out_target = (struct webhook_target){.type = WEBHOOK_CONVERSION,
        .owner = conversion->definition,
        .name = key.name,
        .client_config = GET(&settings, CustomResourceConversion.webhook.clientConfig),
        .timeout_s = TIMEOUT_S,
        .is_v1beta1 = webhook_review_prefers_v1beta1(
            GET(&settings, CustomResourceConversion.webhook.conversionReviewVersions))};
    return ERR_OK;
}

/* Set a 500 failure whose message ends with `what`, and return ERR_FORBIDDEN. `given` is an object
 * that was sent to the webhook; the message names its apiVersion. */
static enum err fail(
    struct webhook_conversion *conversion, const struct doc *given, struct bytes what)
{
    conversion->failure = failure_make(conversion->arena, HTTP_INTERNAL_ERROR, "",
        "conversion webhook for %.*s, Kind=%s %.*s", TEXT_OF(GET_TEXT(given, Object.apiVersion)),
        conversion->to->kind, TEXT_OF(what));
    return ERR_FORBIDDEN;
}

/* Check the version, kind and identity of a converted object. Returns the error, or empty. */
static struct bytes compare_identity(const struct webhook_conversion *conversion,
    const struct doc *given, const struct doc *returned)
{
    static const char *const kept[][2] = {
        {"name", "name"}, {"namespace", "namespace"}, {"uid", "UID"}};
    struct arena *arena = conversion->arena;
    struct bytes version = object_doc_version(conversion->to, arena);

    if (!bytes_are_equal(GET_TEXT(returned, Object.apiVersion), version)) {
        return text_format(arena, "invalid groupVersion (expected %.*s, received %.*s)",
            TEXT_OF(version), TEXT_OF(GET_TEXT(returned, Object.apiVersion)));
    }
    if (!text_is(GET_TEXT(returned, Object.kind), conversion->to->kind)) {
        return text_format(arena, "invalid kind (expected %s, received %.*s)", conversion->to->kind,
            TEXT_OF(GET_TEXT(returned, Object.kind)));
    }
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        struct bytes before = tree_text(GET(given, Object.metadata), kept[i][0]);
        struct bytes after = tree_text(GET(returned, Object.metadata), kept[i][0]);

        if (!bytes_are_equal(before, after)) {
            return text_format(arena, "must have the same %s: %.*s != %.*s", kept[i][1],
                TEXT_OF(before), TEXT_OF(after));
        }
    }
    return (struct bytes){0};
}

/* A webhook may change the labels and annotations, and no other metadata. Returns whether it did.
 */
static bool restore_metadata(struct tree *tree, const struct doc *given, struct doc *returned)
{
    static const char *const changeable[] = {"labels", "annotations"};
    struct doc metadata = tree_shallow(tree, GET(given, Object.metadata));
    bool is_changed = false;

    for (size_t i = 0; i < sizeof changeable / sizeof changeable[0]; i++) {
        const struct doc *value = tree_at(GET(returned, Object.metadata), changeable[i]);

        is_changed = is_changed || !doc_is_equal(value, tree_at(&metadata, changeable[i]));
        if (value != NULL) {
            tree_set(tree, &metadata, changeable[i], *value);
        } else if (tree->err == ERR_OK) {
            (void)doc_object_remove(&metadata, bytes_of_string(changeable[i]));
        }
    }
    SET_FIELD(tree, returned, Object.metadata, metadata);
    return is_changed;
}

/* Return the first validation error in the labels or annotations of `object`, or empty. */
static struct bytes check_metadata(struct arena *arena, const struct doc *object)
{
    const struct location *at = PATH_TO(NULL, Object.metadata);
    struct issues issues;

    issues_init(&issues, arena);
    schema_validate_part(schema_struct_find("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"),
        GET(object, Object.metadata), at, &issues);
    for (uint32_t i = 0; i < issues.count; i++) {
        struct bytes field = issues.items[i].field;

        if (text_begins(field, "metadata.labels") || text_begins(field, "metadata.annotations")) {
            return text_format(
                arena, "%.*s: %.*s", TEXT_OF(field), TEXT_OF(issues.items[i].message));
        }
    }
    return (struct bytes){0};
}

/* Check `returned`, and replace `object` with its pruned form. */
static enum err take_object(
    struct webhook_conversion *conversion, uint32_t index, struct doc returned, struct doc *object)
{
    struct arena *arena = conversion->arena;
    struct bytes why = compare_identity(conversion, object, &returned);
    struct error error = {0};
    struct doc pruned;
    struct tree tree = {.arena = arena};
    bool is_changed;
    enum err err;

    if (why.size > 0) {
        return fail(conversion, object,
            text_format(arena, "returned invalid object at index %u: %.*s", index, TEXT_OF(why)));
    }
    is_changed = restore_metadata(&tree, object, &returned);
    err = tree.err;
    if (err == ERR_OK) {
        err = schema_decode(conversion->to->object, &returned, arena, &pruned, NULL, &error);
    }
    if (err == ERR_MALFORMED) {
        why = bytes_of_string(error.text);
    } else if (err == ERR_OK && is_changed) {
        why = check_metadata(arena, &pruned);
    }
    if (why.size > 0) {
        return fail(conversion, object,
            text_format(arena, "returned invalid metadata in object at index %u: %.*s", index,
                TEXT_OF(why)));
    }
    TRY(err);
    (void)doc_object_remove(&pruned, bytes_of_string("kind"));
    (void)doc_object_remove(&pruned, bytes_of_string("apiVersion"));
    *object = pruned;
    return ERR_OK;
}

/* Replace the elements of `objects`, which have a kind and apiVersion, with their conversions. */
static enum err convert(struct webhook_conversion *conversion, struct doc *objects)
{
    struct arena *arena = conversion->arena;
    struct doc content = doc_object(), returned;
    struct webhook_target target;
    const struct webhook_request request = {
        .target = &target, .content = &content, .operation = ""};
    const struct webhook_call *call;
    struct tree tree = {.arena = arena};
    enum err err = read_target(conversion, &target);

    tree_set_some(&tree, &content, "desiredAPIVersion", object_doc_version(conversion->to, arena));
    tree_set(&tree, &content, "objects", *objects);
    TRY(err);
    TRY(tree.err);
    TRY(webhook_cache_find(conversion->cache, &request, &call));
    CHECK(objects->count > 0);
    if (call->outcome != WEBHOOK_ALLOWED) {
        return fail(conversion, &objects->elements[0],
            text_format(arena, "failed: %.*s", TEXT_OF(buffer_bytes(&call->result))));
    }
    TRY(doc_json_decode(buffer_bytes(&call->result), arena, &returned, NULL));
    if (returned.type != DOC_ARRAY || returned.count != objects->count) {
        return fail(conversion, &objects->elements[0],
            text_format(
                arena, "returned %u objects, expected %u", tree_count(&returned), objects->count));
    }
    for (uint32_t i = 0; i < objects->count; i++) {
        TRY(take_object(conversion, i, returned.elements[i], &objects->elements[i]));
    }
    return ERR_OK;
}

/* -- Stored objects ---------------------------------------------------------------------------- */

/* The conversions of one object form a list, to which any thread may append. */
struct converted {
    struct object_derived derived; /* Used only in the head of the list. */
    struct once next;
    struct object *object;
    uint64_t definition_revision;
};

static void destroy_converted(struct object_derived *derived)
{
    struct converted *converted = (struct converted *)derived;

    while (converted != NULL) {
        struct converted *next = once_get(&converted->next);

        object_unref(converted->object);
        free(converted);
        converted = next;
    }
}

static void append_converted(struct object *object, struct converted *converted)
{
    struct converted *last = (struct converted *)object_derived(object);

    /* Start the list with an empty node, because object_keep_derived() destroys its argument if
     * another thread has stored one first. */
    if (last == NULL && (last = calloc(1, sizeof *last)) != NULL) {
        last->derived.destroy = destroy_converted;
        last = (struct converted *)object_keep_derived(object, &last->derived);
    }
    if (last == NULL) {
        destroy_converted(&converted->derived);
        return;
    }
    while (!once_offer(&last->next, converted)) {
        last = once_get(&last->next);
    }
}

static enum err keep_converted(
    const struct webhook_conversion *conversion, struct object *object, const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct converted *converted;
    struct doc stored;

    TRY(object_custom_write(conversion->to, doc, conversion->arena, &stored));
    TRY(object_doc_pack(&stored, conversion->arena, &body));
    converted = calloc(1, sizeof *converted);
    if (converted == NULL) {
        return ERR_NO_MEMORY;
    }
    converted->definition_revision = object_revision(conversion->definition);
    converted->object = object_create(&(struct object_parts){.key = object_key_encoded(object),
        .uid = object_uid(object),
        .created_revision = object_created_revision(object),
        .revision = object_revision(object),
        .body = buffer_bytes(&body)});
    append_converted(object, converted);
    return ERR_OK;
}

enum err webhook_conversion_run(
    struct webhook_conversion *conversion, struct object *const *objects, uint32_t count)
{
    struct doc docs = doc_array();

    for (uint32_t i = 0; i < count; i++) {
        struct doc doc;

        TRY(object_doc_of(objects[i], object_custom_stored_kind(objects[i], conversion->to),
            OBJECT_DOC_TYPED, conversion->arena, &doc));
        if (secret_is_in_object(conversion->to, objects[i])) {
            TRY(secret_open(
                &conversion->keys, object_uid(objects[i]), &doc, conversion->arena, &doc));
        }
        TRY(doc_array_append(&docs, conversion->arena, doc));
    }
    if (count > 0) {
        TRY(convert(conversion, &docs));
    }
    for (uint32_t i = 0; i < count; i++) {
        if (webhook_conversion_find(objects[i], conversion->definition, conversion->to) == NULL) {
            TRY(keep_converted(conversion, objects[i], &docs.elements[i]));
        }
    }
    return ERR_OK;
}

struct object *webhook_conversion_find(
    struct object *object, const struct object *definition, const struct schema_kind *to)
{
    const struct converted *converted;
    struct object *newest = NULL;
    unsigned count = 0;

    if (!object_custom_needs_webhook(object, to)) {
        return object;
    }
    converted = (const struct converted *)object_derived(object);
    while (converted != NULL && (converted = once_get(&converted->next)) != NULL) {
        count++;
        if (!text_is(object_custom_version(converted->object), to->version)) {
            continue;
        }
        if (converted->definition_revision == object_revision(definition)) {
            return converted->object;
        }
        newest = converted->object;
    }
    return count >= CONVERSIONS_MAX ? newest : NULL;
}

/* -- Documents of a writing -------------------------------------------------------------------- */

static struct object *definition_of(const struct writing *writing, const struct schema_kind *kind)
{
    return registry_definition(
        writing->source.view, bytes_of_string(kind->group), bytes_of_string(kind->plural));
}

bool webhook_conversion_is_used(const struct writing *writing, const struct schema_kind *kind)
{
    return kind->custom != NULL && kind->custom->has_conversion_webhook &&
           writing->source.webhook_cache != NULL && !view_is_copy(writing->source.view) &&
           definition_of(writing, kind) != NULL;
}

enum err webhook_conversion_apply(struct writing *writing, const struct schema_kind *from,
    const struct schema_kind *to, struct doc *object)
{
    struct tree *tree = &writing->tree;
    struct webhook_conversion conversion = {.cache = writing->source.webhook_cache,
        .definition = definition_of(writing, to),
        .to = to,
        .arena = tree->arena};
    struct doc typed = tree_shallow(tree, object), objects = doc_array();
    enum err err;

    tree_set_some(tree, &typed, "apiVersion", object_doc_version(from, tree->arena));
    SET_FIELD(tree, &typed, Object.kind, doc_text(from->kind));
    tree_append(tree, &objects, typed);
    err = tree->err;
    if (err == ERR_OK) {
        err = convert(&conversion, &objects);
    }
    if (err == ERR_OK) {
        *object = objects.elements[0];
    } else if (err == ERR_FORBIDDEN) {
        writing->failure = conversion.failure;
    }
    return err;
}

struct field_conversion {
    struct writing *writing;
    struct bytes kind;
    bool is_lenient;
};

static enum err convert_fields(void *data, struct field_version *object, struct bytes version)
{
    const struct field_conversion *conversion = data;
    const struct view *view = conversion->writing->source.view;
    const struct schema_kind *from = registry_kind_typed(view, object->name, conversion->kind);
    const struct schema_kind *to = registry_kind_typed(view, version, conversion->kind);
    enum err err;

    if (from == NULL || to == NULL || to->custom == NULL || strcmp(from->group, to->group) != 0) {
        return ERR_NOT_FOUND;
    }
    err = webhook_conversion_apply(conversion->writing, from, to, &object->doc);
    if (err == ERR_OK) {
        object->name = version;
        object->object = to->object;
    }
    return err == ERR_FORBIDDEN && conversion->is_lenient ? ERR_NOT_FOUND : err;
}

struct field_converter webhook_conversion_converter(
    struct writing *writing, const struct schema_kind *kind, bool is_lenient)
{
    struct field_conversion *conversion =
        webhook_conversion_is_used(writing, kind)
            ? arena_alloc(writing->source.arena, sizeof *conversion)
            : NULL;

    if (conversion == NULL) {
        return (struct field_converter){0};
    }
    *conversion = (struct field_conversion){writing, bytes_of_string(kind->kind), is_lenient};
    return (struct field_converter){.convert = convert_fields, .data = conversion};
}
