/* SPDX-License-Identifier: Apache-2.0 */
/* Keys, workloads and reads of the log for the incidents query. */
#include "history/incidents/incidents_impl.h"

#include "base/auto.h"
#include "base/memory_budget.h"
#include "base/text.h"
#include "history/coverage/coverage.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"

enum { REPLACEMENT_MS = 3600000 };

void incidents_fail(struct incident_search *search, enum err err)
{
    if (search->tree.err == ERR_OK) {
        search->tree.err = err;
    }
}

bool incidents_is_overdue(struct incident_search *search)
{
    incidents_fail(search, memory_account_check());
    if (!query_is_overdue(search->query)) {
        return false;
    }
    coverage_add(search->query->coverage, COVERAGE_TIMEOUT,
        bytes_of_string("the query reached its time limit, so broken paths, causes and undo "
                        "commands may be missing: choose a namespace or a workload"));
    return true;
}

bool incidents_is_at_limit(struct incident_search *search, bool is_reached, const char *what)
{
    const struct doc text = doc_text(what);

    if (is_reached && !tree_has(&search->limits, &text)) {
        tree_append(&search->tree, &search->limits, text);
    }
    return is_reached;
}

bool incidents_may_read(const struct incident_search *search, struct bytes key, uint64_t revision)
{
    const struct history_query *query = search->query;

    return query->is_allowed == NULL ||
           query->is_allowed(query->data, &(struct past_change){.key = key, .revision = revision});
}

struct bytes incidents_copy_text(struct incident_search *search, struct bytes text)
{
    const uint8_t *copy = text.size == 0 ? NULL : arena_copy(search->tree.arena, text);

    if (text.size > 0 && copy == NULL) {
        incidents_fail(search, ERR_TOO_BIG);
    }
    return bytes_of(copy, copy == NULL ? 0 : text.size);
}

void *incidents_alloc(struct incident_search *search, size_t size)
{
    void *memory = arena_alloc(search->tree.arena, size);

    if (memory == NULL) {
        incidents_fail(search, ERR_TOO_BIG);
        return NULL;
    }
    return memset(memory, 0, size);
}

/* -- Objects ----------------------------------------------------------------------------------- */

struct doc incidents_describe(struct incident_search *search, const struct past_change *change)
{
    struct history_query query = *search->query;
    struct bytes namespace = search->request->namespace;
    struct doc item = doc_null();

    /* Hide Secret values of other namespaces, because the audit log records the read only for the
     * query's namespace. */
    if (namespace.size > 0 && !bytes_are_equal(namespace, incidents_parts(change->key).namespace)) {
        query.flags &= ~(unsigned)QUERY_SECRETS;
    }
    if (incidents_may_read(search, change->key, change->revision)) {
        coverage_check_change(query.coverage, change);
        incidents_fail(
            search, query_describe(&query, &search->tree, &search->scratch, change, &item));
    }
    return item;
}

struct diff incidents_diff(struct incident_search *search, const struct object *before,
    const struct object *after, struct arena *arena)
{
    struct history_query query = *search->query;
    struct diff diff = {0};
    struct tree work;

    query.flags &= ~(unsigned)QUERY_SECRETS;
    coverage_check_object(query.coverage, before);
    coverage_check_object(query.coverage, after);
    tree_init(&work, arena);
    incidents_fail(
        search, query_compare(&query, &work, before, after, DIFF_LEAVES | DIFF_POD_ORDER, &diff));
    incidents_fail(search, work.err);
    return search->tree.err == ERR_OK ? diff : (struct diff){0};
}

static bool is_within(struct bytes path, struct bytes parent)
{
    return parent.size <= path.size && bytes_are_equal(parent, bytes_of(path.base, parent.size)) &&
           (parent.size == path.size || strchr(".[", path.base[parent.size]) != NULL);
}

bool incidents_diff_has(const struct diff *diff, struct bytes path)
{
    for (uint32_t i = 0; i < diff->count; i++) {
        if (is_within(diff->fields[i].path, path) ||
            (!diff->fields[i].is_order && is_within(path, diff->fields[i].path))) {
            return true;
        }
    }
    return false;
}

struct doc incidents_doc(const struct object *object, struct arena *arena)
{
    enum builtin kind = object == NULL ? KIND_NONE : incidents_kind(object_key_encoded(object));
    struct doc doc;

    return kind != KIND_NONE && object_doc_of(object, builtin_kind(kind), 0, arena, &doc) == ERR_OK
               ? doc
               : doc_null();
}

/* -- Keys -------------------------------------------------------------------------------------- */

struct object_key incidents_parts(struct bytes key)
{
    struct object_key parts;

    return key.size > 0 && object_key_decode(key, &parts) == ERR_OK ? parts
                                                                    : (struct object_key){0};
}

struct bytes incidents_identity(struct incident_search *search, struct bytes key, uint64_t revision)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE] = {0};

    return text_format(search->tree.arena, "%llu %llx", (unsigned long long)revision,
        (unsigned long long)siphash(seed, key));
}

struct object_key_range incidents_range(enum builtin kind, struct bytes namespace)
{
    const struct schema_kind *schema = builtin_kind(kind);
    struct object_key_range range;

    return object_key_range_of(bytes_of_string(schema->stored_group),
               bytes_of_string(schema->plural),
               schema->is_namespaced ? namespace : bytes_of(NULL, 0), &range) == ERR_OK
               ? range
               : (struct object_key_range){0};
}

enum builtin incidents_kind(struct bytes key)
{
    struct object_key parts;
    const struct schema_kind *kind =
        object_key_decode(key, &parts) == ERR_OK ? object_doc_kind(&parts) : NULL;

    return kind == NULL ? KIND_NONE : (enum builtin)kind->builtin;
}

struct bytes incidents_key(
    enum builtin kind, struct bytes namespace, struct bytes name, struct arena *arena)
{
    const struct schema_kind *schema = builtin_kind(kind);
    const struct object_key key = {.group = bytes_of_string(schema->stored_group),
        .resource = bytes_of_string(schema->plural),
        .namespace = schema->is_namespaced ? namespace : bytes_of(NULL, 0),
        .name = name};
    struct object_key_bytes encoded;
    const uint8_t *copy = object_key_encode(&key, &encoded) == ERR_OK
                              ? arena_copy(arena, object_key_bytes_of(&encoded))
                              : NULL;

    return bytes_of(copy, copy == NULL ? 0 : encoded.size);
}

struct bytes incidents_owner_key(
    struct incident_search *search, struct bytes key, const struct object_owner *owner)
{
    struct bytes version = owner->version, group = {0};
    const struct schema_kind *kind = schema_kind_typed(owner->version, owner->kind);
    struct object_key parts;
    struct object_key_bytes encoded;

    /* A lookup by name also finds the kinds of deleted definitions. */
    if (kind == NULL && text_next(&version, '/', &group)) {
        kind = registry_kind_named(search->query->types,
            text_format(&search->scratch, "%.*s.%.*s", TEXT_OF(owner->kind), TEXT_OF(group)));
    }
    if (kind == NULL) {
        return bytes_of(NULL, 0);
    }
    parts = object_key_of(kind->stored_group, kind->plural, "", "");
    parts.namespace = kind->is_namespaced ? incidents_parts(key).namespace : parts.namespace;
    parts.name = owner->name;
    return object_key_encode(&parts, &encoded) == ERR_OK
               ? incidents_copy_text(search, object_key_bytes_of(&encoded))
               : bytes_of(NULL, 0);
}

struct object_key_range incidents_events(struct bytes namespace, struct bytes name, char separator)
{
    const struct object_key key = {
        .resource = bytes_of_string("events"), .namespace = namespace, .name = name};
    struct object_key_range range = {0};

    if (object_key_encode(&key, &range.begin) == ERR_OK &&
        range.begin.size < sizeof range.begin.base) {
        range.end = range.begin;
        range.begin.base[range.begin.size++] = (uint8_t)separator;
        range.end.base[range.end.size++] = (uint8_t)(separator + 1);
    }
    return range;
}

bool incidents_has_pods(enum builtin kind)
{
    return kind == KIND_POD || kind == KIND_DEPLOYMENT || kind == KIND_STATEFUL_SET ||
           kind == KIND_DAEMON_SET || kind == KIND_JOB || kind == KIND_CRON_JOB;
}

/* A Deployment names its ReplicaSets NAME-HASH, and labels their pods with the hash. */
static bool strip_hash(const struct object *pod, struct bytes *name)
{
    struct bytes hash;

    if (!object_peek_label(pod, bytes_of_string("pod-template-hash"), &hash) ||
        name->size <= hash.size + 1 ||
        !bytes_are_equal(bytes_of(name->base + name->size - hash.size, hash.size), hash)) {
        return false;
    }
    name->size -= hash.size + 1;
    return true;
}

static enum builtin find_owner(const struct object *pod, struct bytes *name)
{
    static const struct {
        const char *version, *name;
        enum builtin kind;
    } owners[] = {{"apps/v1", "ReplicaSet", KIND_REPLICA_SET},
        {"apps/v1", "StatefulSet", KIND_STATEFUL_SET}, {"apps/v1", "DaemonSet", KIND_DAEMON_SET},
        {"batch/v1", "Job", KIND_JOB},
        {"v1", "ReplicationController", KIND_REPLICATION_CONTROLLER}};
    struct object_owner owner;

    if (!object_peek_controller(pod, &owner)) {
        return KIND_POD;
    }
    for (size_t i = 0; i < sizeof owners / sizeof owners[0]; i++) {
        if (text_is(owner.kind, owners[i].name) && text_is(owner.version, owners[i].version)) {
            *name = owner.name;
            return owners[i].kind == KIND_REPLICA_SET && strip_hash(pod, name) ? KIND_DEPLOYMENT
                                                                               : owners[i].kind;
        }
    }
    return KIND_POD;
}

struct bytes incidents_workload(const struct object *object, struct arena *arena)
{
    enum builtin kind = incidents_kind(object_key_encoded(object));
    struct object_key key;

    if (kind == KIND_NONE || object_key_decode(object_key_encoded(object), &key) != ERR_OK) {
        return bytes_of(NULL, 0);
    }
    if (kind == KIND_POD) {
        kind = find_owner(object, &key.name);
    }
    return incidents_key(
        kind == KIND_ENDPOINTS ? KIND_SERVICE : kind, key.namespace, key.name, arena);
}

struct bytes incidents_template(const struct object *pod, struct arena *arena)
{
    struct object_owner owner = {.name = bytes_of_string("")};
    struct bytes hash = bytes_of_string("");

    (void)object_peek_controller(pod, &owner);
    (void)object_peek_label(pod, bytes_of_string("controller-revision-hash"), &hash);
    return text_format(arena, "%.*s/%.*s", TEXT_OF(owner.name), TEXT_OF(hash));
}

/* -- The log ----------------------------------------------------------------------------------- */

struct object *incidents_get(struct incident_search *search, struct bytes key, uint64_t revision)
{
    AUTO(view_release)
    struct view *view =
        key.size == 0 ? NULL : incidents_state(search, &(struct past_scope){.key = key}, revision);
    struct object *object = view == NULL ? NULL : object_map_get(view_map(view), key);

    return object == NULL ? NULL : object_ref(object);
}

const struct view *incidents_view(struct incident_search *search, enum builtin kind,
    struct bytes namespace, uint64_t revision, struct view **out_read)
{
    const struct object_key_range range = incidents_range(kind, namespace);

    if (search->request->state != NULL && revision == search->request->to.revision) {
        return search->request->state;
    }
    *out_read = incidents_state(search, &(struct past_scope){.range = &range},
        revision > search->oldest.revision ? revision : search->oldest.revision);
    return *out_read;
}

void incidents_load(struct incident_search *search, enum builtin kind, struct bytes namespace,
    uint64_t revision, struct object_map *map)
{
    AUTO(view_release) struct view *read = NULL;
    const struct view *state = incidents_view(search, kind, namespace, revision, &read);
    struct incident_cursor cursor;
    struct object *object;

    if (state == NULL) {
        return;
    }
    incidents_seek(&cursor, view_map(state), kind, namespace);
    while ((object = incidents_next(&cursor)) != NULL) {
        incidents_put(map, object_key_encoded(object), object);
    }
}

void incidents_put(struct object_map *map, struct bytes key, struct object *object)
{
    object_unref(
        object == NULL ? object_map_delete(map, key) : object_map_put(map, object_ref(object)));
}

void incidents_seek(struct incident_cursor *cursor, const struct object_map *map, enum builtin kind,
    struct bytes namespace)
{
    cursor->range = incidents_range(kind, namespace);
    object_map_seek(&cursor->cursor, map, object_key_bytes_of(&cursor->range.begin));
}

struct object *incidents_next(struct incident_cursor *cursor)
{
    struct object *object = object_map_next(&cursor->cursor);

    return object != NULL && bytes_compare(object_key_encoded(object),
                                 object_key_bytes_of(&cursor->range.end)) < 0
               ? object
               : NULL;
}

uint64_t incidents_count(const struct object_map *map, enum builtin kind, struct bytes namespace)
{
    const struct object_key_range range = incidents_range(kind, namespace);

    return object_map_rank(map, object_key_bytes_of(&range.end)) -
           object_map_rank(map, object_key_bytes_of(&range.begin));
}

struct service_path_namespace incidents_network_of(
    const struct object_map *objects, struct bytes name, struct tree *tree)
{
    struct service_path_namespace namespace = {.name = name, .policies = doc_array()};
    struct incident_cursor cursor;
    const struct object *policy;

    namespace.labels = symptom_peek(
        object_map_get(objects, incidents_key(KIND_NAMESPACE, name, name, tree->arena)), "metadata",
        "labels", tree->arena);
    incidents_seek(&cursor, objects, KIND_NETWORK_POLICY, name);
    while ((policy = incidents_next(&cursor)) != NULL) {
        tree_append(tree, &namespace.policies, incidents_doc(policy, tree->arena));
    }
    return namespace;
}

struct replacement {
    struct object *object;
    uint64_t deleted;
};

static enum err on_earlier_change(void *data, const struct past_change *change)
{
    struct replacement *replacement = data;

    if (change->before == NULL ||
        object_peek_has(change->before, "metadata", "deletionTimestamp")) {
        return ERR_OK;
    }
    *replacement = (struct replacement){object_ref(change->before), change->revision};
    return ERR_CANCELED;
}

struct object *incidents_replaced(
    struct incident_search *search, struct bytes key, uint64_t created, uint64_t *out_deleted)
{
    struct replacement replacement = {.deleted = created};
    struct past_point point;

    if (incidents_point(search, (struct when){.revision = created}, &point) == ERR_OK) {
        incidents_walk(
            search, (struct past_walk){.scope.key = key,
                        .after = incidents_revision_at(search, point.time_ms - REPLACEMENT_MS),
                        .to = created - 1,
                        .is_newest_first = true,
                        .on_change = on_earlier_change,
                        .data = &replacement});
    }
    *out_deleted = replacement.deleted;
    return replacement.object;
}

uint64_t incidents_revision_at(struct incident_search *search, uint64_t time_ms)
{
    uint64_t last = search->request->to.revision;
    struct past_point point;

    /* A time above INT64_MAX means that the caller's subtraction underflowed. */
    if (time_ms > INT64_MAX || time_ms < search->oldest.time_ms ||
        incidents_point(search, (struct when){.time_ms = time_ms}, &point) != ERR_OK) {
        return search->oldest.revision;
    }
    return point.revision < last ? point.revision : last;
}

struct incident_time incidents_last(
    const struct incident_search *search, const struct incident *incident)
{
    const struct past_point *to = &search->request->to;

    return incident->end.revision != 0 ? incident->end
                                       : (struct incident_time){to->revision, to->time_ms};
}
