/* SPDX-License-Identifier: Apache-2.0 */
/* Keys, workloads and reads of the log for the incidents query. */
#include "history/incidents/incidents_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

void incidents_fail(struct incident_search *search, enum err err)
{
    if (search->tree.err == ERR_OK) {
        search->tree.err = err;
    }
}

bool incidents_may_read(const struct incident_search *search, struct bytes key, uint64_t revision)
{
    const struct history_query *query = search->query;

    return query->is_allowed == NULL ||
           query->is_allowed(query->data, &(struct past_change){.key = key, .revision = revision});
}

/* -- Keys -------------------------------------------------------------------------------------- */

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

struct view *incidents_state(
    struct incident_search *search, const struct past_scope *scope, uint64_t revision)
{
    struct view *view = NULL;
    struct past_point point;

    if (search->tree.err == ERR_OK && revision > 0 && revision >= search->oldest.revision) {
        incidents_fail(search, past_view(search->query->log, &(struct when){.revision = revision},
                                   scope, &view, &point));
    }
    return view;
}

struct object *incidents_get(struct incident_search *search, struct bytes key, uint64_t revision)
{
    AUTO(view_release)
    struct view *view =
        key.size == 0 ? NULL : incidents_state(search, &(struct past_scope){.key = key}, revision);
    struct object *object = view == NULL ? NULL : object_map_get(view_map(view), key);

    return object == NULL ? NULL : object_ref(object);
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    *(uint64_t *)data = entry->revision;
    return ERR_CANCELED;
}

uint64_t incidents_before_entry(struct incident_search *search, uint64_t revision)
{
    const struct past_log *log = search->query->log;
    struct past_point point;
    enum err err;

    if (revision <= search->oldest.revision) {
        return search->oldest.revision;
    }
    err = past_find(log, &(struct when){.revision = revision}, &point);
    if (err == ERR_OK) {
        err = past_log_read(log, point.index, on_entry, &revision);
    }
    incidents_fail(search, err == ERR_CANCELED ? ERR_OK : err);
    return revision - 1;
}

void incidents_walk(struct incident_search *search, struct past_walk walk)
{
    enum err err;

    walk.after = walk.after > search->oldest.revision ? walk.after : search->oldest.revision;
    if (search->tree.err != ERR_OK || walk.to <= walk.after) {
        return;
    }
    err = past_changes(search->query->log, &walk);
    incidents_fail(search, err == ERR_CANCELED ? ERR_OK : err);
}
