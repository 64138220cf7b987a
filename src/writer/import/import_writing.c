/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/import/import_writing.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "base/uuid.h"
#include "schema/builtin.h"
#include "schema/history/history_field.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "writer/admission/admission_pod.h"
#include "writer/admission/admission_rules.h"
#include "writer/import/import_fit.h"
#include "writer/metadata.h"
#include "writer/validation/ratchet.h"

enum { ISSUES_SHOWN = 3 };

/* Outcomes are compared by their addresses. */
static const char created[] = IMPORT_CREATED, exists[] = IMPORT_EXISTS, skipped[] = IMPORT_SKIPPED,
                  refused[] = IMPORT_REFUSED;

/* The state of importing one object. */
struct item {
    struct import_writing *import;
    struct writing *writing;
    const struct schema_kind *kind;
    struct object_key key;
    struct bytes uid;
    struct doc doc;
    struct issues unknown;
    const char *outcome; /* NULL until decided. */
    struct bytes message;
};

static const char *outcome_of(const struct item *item, struct bytes key)
{
    const char *const *outcome = map_get(&item->import->outcomes, key);

    return outcome != NULL ? *outcome : NULL;
}

static void decide(struct item *item, const char *outcome, const char *message)
{
    item->outcome = outcome;
    item->message = bytes_of_string(message != NULL ? message : "out of memory");
}

static const char *describe(struct item *item, const char *what, struct bytes name, const char *why)
{
    return (const char *)text_format(
        item->writing->source.arena, "its %s %.*s %s", what, TEXT_OF(name), why)
        .base;
}

bool import_writing_is_workload(const struct schema_kind *kind)
{
    return kind != NULL && kind->custom == NULL &&
           (strcmp(kind->group, "apps") == 0 || strcmp(kind->group, "batch") == 0 ||
               kind->builtin == KIND_REPLICATION_CONTROLLER || kind->builtin == KIND_POD);
}

/* -- Dependencies ------------------------------------------------------------------------------ */

static struct bytes name_key(struct item *item, const char *resource, struct bytes name)
{
    return text_format(item->writing->source.arena, "%s/%.*s", resource, TEXT_OF(name));
}

static const struct object *find_named(struct item *item, const char *resource, struct bytes name)
{
    const struct object_key key = {.resource = bytes_of_string(resource), .name = name};

    return object_key_validate(&key) == ERR_OK ? view_get(item->writing->source.view, &key) : NULL;
}

static bool is_coming(struct item *item, const char *resource, struct bytes name)
{
    return outcome_of(item, name_key(item, resource, name)) == created;
}

static bool has_uid(const struct object *object, struct bytes text)
{
    uint8_t uid[UUID_SIZE];

    return object != NULL && uuid_read(text, uid) &&
           memcmp(uid, object_uid(object), UUID_SIZE) == 0;
}

static bool is_equal(struct item *item, const struct object *object)
{
    const struct writing_source *source = &item->writing->source;
    const struct doc *docs[2] = {&item->doc};
    struct doc existing;

    if (object_doc_of(object, item->kind, 0, item->writing->source.arena, &existing) != ERR_OK) {
        return false;
    }
    if (secret_is_optional(item->kind) && source->secret_keys.find != NULL &&
        secret_open(&source->secret_keys, object_uid(object), &existing, source->arena,
            &existing) != ERR_OK) {
        return false;
    }
    docs[1] = &existing;
    for (unsigned side = 0; side < 2; side++) {
        for (uint32_t i = 0; i < docs[side]->count; i++) {
            struct bytes key = doc_key(&docs[side]->members[i]);

            if (!text_is(key, "metadata") && !text_is(key, "status") && !text_is(key, "kind") &&
                !text_is(key, "apiVersion") &&
                !doc_is_equal(doc_get(docs[0], key), doc_get(docs[1], key))) {
                return false;
            }
        }
    }
    return doc_is_equal(GET(docs[0], Object.metadata.labels), GET(docs[1], Object.metadata.labels));
}

static bool is_namespace_assumed(const struct item *item)
{
    const struct doc name = doc_string(item->key.namespace);

    return item->import->assumed != NULL &&
           (item->import->namespaces == NULL || tree_has(item->import->namespaces, &name));
}

static void check_existing(struct item *item)
{
    const struct object *object = view_get(item->writing->source.view, &item->key);
    const struct object *namespace = find_named(item, "namespaces", item->key.namespace);

    if (object != NULL && (has_uid(object, item->uid) || is_equal(item, object))) {
        decide(item, exists, "");
    } else if (object != NULL) {
        decide(item, refused, "a different object of this name exists, and is left as it is");
    } else if (map_get(&item->import->taken, item->uid) != NULL ||
               outcome_of(item, item->uid) != NULL) {
        decide(item, refused, "another object has its uid");
    } else if (namespace != NULL && object_peek_has(namespace, "metadata", "deletionTimestamp")) {
        decide(item, refused, "its namespace is being deleted");
    } else if (item->kind->is_namespaced && namespace == NULL && !is_namespace_assumed(item) &&
               !is_coming(item, "namespaces", item->key.namespace)) {
        decide(item, refused, "its namespace does not exist");
    }
}

/* Check that the owner is available. Children of an existing workload are not imported, because its
 * controller has already created or replaced them. */
static void check_owner(struct item *item, const struct doc *reference)
{
    const struct view *view = item->writing->source.view;
    const struct schema_kind *kind = registry_kind_referenced(view,
        GET_TEXT(reference, OwnerReference.apiVersion), GET_TEXT(reference, OwnerReference.kind));
    const struct doc uid = doc_string(GET_TEXT(reference, OwnerReference.uid));
    const char *outcome = outcome_of(item, doc_bytes(&uid));
    struct object_key key = {.name = GET_TEXT(reference, OwnerReference.name)};
    const struct object *owner = NULL;

    if (outcome == created || tree_has(item->import->assumed, &uid)) {
        return;
    }
    if (kind != NULL) {
        key.group = bytes_of_string(kind->stored_group);
        key.resource = bytes_of_string(kind->plural);
        key.namespace = kind->is_namespaced ? item->key.namespace : bytes_of(NULL, 0);
        owner = object_key_validate(&key) == ERR_OK ? view_get(view, &key) : NULL;
    }
    if (outcome == skipped) {
        decide(item, skipped, "its owner is left out");
    } else if (import_writing_is_workload(kind) && import_writing_is_workload(item->kind) &&
               outcome != refused && (outcome == exists || owner != NULL)) {
        decide(item, exists, "");
    } else if (!has_uid(owner, doc_bytes(&uid))) {
        decide(item, refused, describe(item, "owner", key.name, "is not imported"));
    }
}

static void check_dependencies(struct item *item)
{
    const struct doc *owners = GET(&item->doc, Object.metadata.ownerReferences);
    struct bytes volume = GET_TEXT(&item->doc, PersistentVolumeClaim.spec.volumeName);

    for (uint32_t i = 0; item->outcome == NULL && i < tree_count(owners); i++) {
        check_owner(item, &owners->elements[i]);
    }
    if (item->outcome == NULL && item->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM &&
        volume.size > 0 && !is_coming(item, "persistentvolumes", volume) &&
        (find_named(item, "persistentvolumes", volume) == NULL ||
            outcome_of(item, name_key(item, "persistentvolumes", volume)) == refused)) {
        decide(item, refused, describe(item, "volume", volume, "is not imported"));
    }
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void remove_member(struct doc *object, const char *key)
{
    if (object != NULL && object->type == DOC_OBJECT) {
        (void)doc_object_remove(object, bytes_of_string(key));
    }
}

/* Running containers cannot be moved, so an unfinished pod restarts as Pending. It keeps its node
 * only if this cluster has it. */
static void prepare_pod(struct item *item)
{
    struct doc *spec = tree_member(&item->doc, "spec");
    struct bytes phase = GET_TEXT(&item->doc, Pod.status.phase);
    struct bytes owner = tree_text(tree_at(&item->doc, "metadata.ownerReferences.0"), "kind");

    if (find_named(item, "nodes", GET_TEXT(spec, PodSpec.nodeName)) == NULL) {
        remove_member(spec, "nodeName");
        if (text_is(owner, "DaemonSet")) {
            decide(item, skipped, "the DaemonSet starts pods on this cluster's nodes");
        }
    }
    remove_member(spec, "ephemeralContainers");
    if (!text_is(phase, "Succeeded") && !text_is(phase, "Failed")) {
        remove_member(&item->doc, "status");
        admission_pod_begin_status(&item->writing->tree, &item->doc, item->writing->now);
    }
}

/* Drop statuses that describe the source cluster's servers, load balancers and devices. */
static enum err reset_status(struct item *item)
{
    enum builtin builtin = item->kind->builtin;
    struct doc given = item->doc;

    if (builtin != KIND_API_SERVICE && builtin != KIND_CUSTOM_RESOURCE_DEFINITION &&
        builtin != KIND_INGRESS && builtin != KIND_RESOURCE_CLAIM && builtin != KIND_SERVICE) {
        return ERR_OK;
    }
    remove_member(&given, "status");
    return schema_decode(
        item->kind->object, &given, item->writing->source.arena, &item->doc, NULL, NULL);
}

static enum err write_object(struct item *item)
{
    struct writing *writing = item->writing;
    const struct admission admission = {
        .writing = writing, .kind = item->kind, .object = &item->doc};
    const struct doc *from = GET(&item->doc, Object.metadata);
    enum builtin builtin = item->kind->builtin;
    uint8_t *uid = arena_alloc(writing->source.arena, UUID_SIZE);
    struct metadata metadata = {.name = item->key.name,
        .namespace = item->key.namespace,
        .uid = uid,
        .generation = GET_INT(from, ObjectMeta.generation),
        .created = GET_TEXT(from, ObjectMeta.creationTimestamp)};

    if (uid == NULL || !uuid_read(item->uid, uid)) {
        return ERR_NO_MEMORY;
    }
    metadata.created = metadata.created.size > 0 ? metadata.created : writing->now;
    metadata_set(&writing->tree, &item->doc, &metadata);
    TRY(writing->tree.err);
    TRY(reset_status(item));
    /* Admission of these kinds only initializes new objects, and would overwrite imported
     * values. */
    if (builtin != KIND_JOB && builtin != KIND_NAMESPACE && builtin != KIND_PERSISTENT_VOLUME &&
        builtin != KIND_POD) {
        TRY(admission_rules_apply(&admission));
    }
    TRY(ratchet_validate_new(writing, item->kind, &item->doc));
    return writing_put(writing, item->kind, NULL, uid, &item->doc);
}

static struct bytes explain(struct item *item, enum err err)
{
    const struct issues *issues = &item->writing->issues;
    struct arena *arena = item->writing->source.arena;
    struct bytes text = bytes_of_string("");

    if (err != ERR_INVALID) {
        return err == ERR_FORBIDDEN ? item->writing->failure.message
                                    : bytes_of_string(err_text(err));
    }
    for (uint32_t i = 0; i < issues->count && i < ISSUES_SHOWN; i++) {
        text = text_format(arena, "%.*s%s%.*s: %.*s", TEXT_OF(text), i > 0 ? "; " : "",
            TEXT_OF(issues->items[i].field), TEXT_OF(issues->items[i].message));
    }
    return text;
}

static void write_or_refuse(struct item *item)
{
    struct writing *writing = item->writing;
    uint32_t count = writing->count, guards_count = writing->guards_count;
    enum err err = write_object(item);

    decide(item, err == ERR_OK ? created : refused, "");
    if (err != ERR_OK) {
        item->message = explain(item, err);
        CHECK(writing->count >= count);
        CHECK(writing->guards_count >= guards_count);
        writing->count = count;
        writing->guards_count = guards_count;
        issues_init(&writing->issues, writing->source.arena);
    }
}

static void read_object(struct item *item, const struct doc *object)
{
    struct arena *arena = item->writing->source.arena;
    const struct doc *metadata = GET(object, Object.metadata);
    const struct schema_kind *kind = registry_kind_typed(item->writing->source.view,
        GET_TEXT(object, Object.apiVersion), GET_TEXT(object, Object.kind));
    struct error error = {0};
    uint8_t uid[UUID_SIZE];

    item->uid = GET_TEXT(metadata, ObjectMeta.uid);
    if (kind == NULL || kind->list == NULL ||
        !schema_list_has(kind->verbs, bytes_of_string("create")) ||
        strcmp(kind->group, "reckon.dev") == 0) {
        decide(item, refused, "this cluster does not serve its kind");
        return;
    }
    item->kind = kind;
    item->key =
        (struct object_key){bytes_of_string(kind->stored_group), bytes_of_string(kind->plural),
            kind->is_namespaced ? GET_TEXT(metadata, ObjectMeta.namespace) : bytes_of(NULL, 0),
            GET_TEXT(metadata, ObjectMeta.name)};
    if (object_key_validate(&item->key) != ERR_OK ||
        kind->is_namespaced != (item->key.namespace.size > 0)) {
        decide(item, refused,
            "its name or namespace is missing, or is too long (limit: 253 bytes for a name)");
    } else if (!uuid_read(item->uid, uid)) {
        decide(item, refused, "its uid is not a UUID");
    } else if (HAS(metadata, ObjectMeta.deletionTimestamp)) {
        decide(item, skipped, "it is being deleted");
    } else if (schema_decode(kind->object, object, arena, &item->doc, &item->unknown, &error) !=
                   ERR_OK ||
               schema_default(kind->object, &item->doc, arena) != ERR_OK) {
        decide(item, refused,
            (const char *)text_format(arena, "it cannot be decoded: %s", error.text).base);
    }
}

static enum err record_outcome(struct item *item)
{
    struct map *outcomes = &item->import->outcomes;
    enum builtin builtin = item->kind != NULL ? item->kind->builtin : KIND_NONE;
    const char **outcome = arena_alloc(item->writing->source.arena, sizeof *outcome);

    if (outcome == NULL) {
        return ERR_NO_MEMORY;
    }
    *outcome = item->outcome;
    if (item->uid.size > 0 && outcome_of(item, item->uid) == NULL) {
        TRY(map_set(outcomes, item->uid, outcome));
    }
    return builtin == KIND_NAMESPACE || builtin == KIND_PERSISTENT_VOLUME
               ? map_set(outcomes, name_key(item, item->kind->plural, item->key.name), outcome)
               : ERR_OK;
}

enum err import_writing_add(
    struct import_writing *import, const struct doc *object, struct doc *out_result)
{
    struct item item = {.import = import, .writing = import->writing};
    struct tree *tree = &import->writing->tree;
    struct doc result = doc_object(), pruned = doc_array();

    issues_init(&item.unknown, tree->arena);
    read_object(&item, object);
    if (item.outcome == NULL) {
        check_existing(&item);
    }
    if (item.outcome == NULL) {
        check_dependencies(&item);
    }
    if (item.outcome == NULL && item.kind->builtin == KIND_POD) {
        prepare_pod(&item);
    }
    if (item.outcome == NULL) {
        SET_TEXT(tree, &result, ImportItem.warning,
            import_fit(import->writing->source.view, item.kind, tree, &item.doc));
        write_or_refuse(&item);
    }
    CHECK(item.outcome != NULL);
    SET_FIELD(tree, &result, ImportItem.outcome, doc_text(item.outcome));
    SET_TEXT(tree, &result, ImportItem.message, item.message);
    for (uint32_t i = 0; i < item.unknown.count; i++) {
        tree_append(tree, &pruned, doc_string(item.unknown.items[i].field));
    }
    if (pruned.count > 0) {
        SET_FIELD(tree, &result, ImportItem.pruned, pruned);
    }
    *out_result = result;
    TRY(tree->err);
    return record_outcome(&item);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

/* Scan all objects for the imported UIDs, because there is no index by UID. */
static enum err find_taken(struct import_writing *import, const struct map *imported)
{
    const struct object_key_range all = {.end = {.size = 1, .base = {UINT8_MAX}}};
    const struct object *object;
    struct view_list list;

    TRY(view_list_init(&list, import->writing->source.view, &all, bytes_of(NULL, 0), 0));
    while ((object = view_list_next(&list)) != NULL) {
        struct bytes *text = map_get(imported, bytes_of(object_uid(object), UUID_SIZE));

        if (text != NULL) {
            TRY(map_set(&import->taken, *text, text));
        }
    }
    return ERR_OK;
}

enum err import_writing_init(struct import_writing *import, struct writing *writing,
    const struct doc *objects, const struct doc *assumed)
{
    AUTO(map_deinit) struct map imported = {0};
    struct {
        struct bytes text;
        uint8_t bytes[UUID_SIZE];
    } *uids = arena_alloc_array(writing->source.arena, objects->count, sizeof *uids);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err = uids != NULL ? ERR_OK : ERR_NO_MEMORY;

    *import = (struct import_writing){.writing = writing, .assumed = assumed};
    writing->source.on_chance_wanted(writing->source.data, seed, sizeof seed);
    map_init(&import->outcomes, seed, MAP_COUNT_MAX);
    map_init(&import->taken, seed, MAP_COUNT_MAX);
    map_init(&imported, seed, MAP_COUNT_MAX);
    TRY(err);
    for (uint32_t i = 0; i < objects->count; i++) {
        uids[i].text = GET_TEXT(&objects->elements[i], Object.metadata.uid);
        if (uuid_read(uids[i].text, uids[i].bytes)) {
            TRY(map_set(&imported, bytes_of(uids[i].bytes, UUID_SIZE), &uids[i].text));
        }
    }
    return find_taken(import, &imported);
}

void import_writing_deinit(struct import_writing *import)
{
    map_deinit(&import->outcomes);
    map_deinit(&import->taken);
}

static enum err put_context(struct object_map *map, const struct doc *object, struct arena *arena)
{
    static const uint8_t uid[OBJECT_UID_SIZE];
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    const struct schema_kind *kind =
        schema_kind_typed(GET_TEXT(object, Object.apiVersion), GET_TEXT(object, Object.kind));
    struct object_key key = {.name = GET_TEXT(object, Object.metadata.name)};
    struct object_key_bytes encoded;
    struct doc doc;

    if (kind == NULL ||
        (kind->builtin != KIND_CUSTOM_RESOURCE_DEFINITION && kind->builtin != KIND_SERVICE_CIDR)) {
        return ERR_MALFORMED;
    }
    key.group = bytes_of_string(kind->group);
    key.resource = bytes_of_string(kind->plural);
    if (object_key_encode(&key, &encoded) != ERR_OK) {
        return ERR_MALFORMED;
    }
    TRY(schema_decode(kind->object, object, arena, &doc, NULL, NULL));
    TRY(object_doc_pack(&doc, arena, &body));
    object_unref(object_map_put(
        map, object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
                 .uid = uid,
                 .created_revision = 1,
                 .revision = 1,
                 .body = buffer_bytes(&body)})));
    return ERR_OK;
}

enum err import_writing_extend(
    const struct view *view, const struct doc *context, struct arena *arena, struct view **out_view)
{
    AUTO(object_map_deinit) struct object_map map = {0};

    object_map_ref(view_map(view), &map);
    for (uint32_t i = 0; i < tree_count(context); i++) {
        TRY(put_context(&map, &context->elements[i], arena));
    }
    *out_view = view_create(&map, view_index(view), NULL, view_stat(view));
    return ERR_OK;
}
