/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/kinds/rollback_former_values.h"

#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/replay/entries/redacted.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

void rollback_former_values_set_pod(
    struct rollback_former_values *search, const struct object *object, const struct doc *pod)
{
    static const field_id lists[] = {
        FIELD(Pod.status.containerStatuses), FIELD(Pod.status.initContainerStatuses)};
    bool have_started = GET_COUNT(pod, Pod.status.containerStatuses) > 0;
    int64_t first_s = 0, last_s = 0;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        FOR_EACH (status, field_get(pod, lists[i])) {
            const int64_t started_s =
                lookup_seconds(HAS(status, ContainerStatus.state.running)
                                   ? GET_TEXT(status, ContainerStatus.state.running.startedAt)
                                   : GET_TEXT(status, ContainerStatus.state.terminated.startedAt));

            have_started &= started_s > 0;
            first_s = started_s > 0 && (first_s == 0 || started_s < first_s) ? started_s : first_s;
            last_s = started_s > last_s ? started_s : last_s;
        }
    }
    search->pod = object;
    search->started_s = first_s;
    search->last_started_s = have_started ? last_s : 0;
}

bool rollback_former_values_started_by(
    const struct rollback_former_values *search, uint64_t revision, uint64_t time_ms)
{
    return search->last_started_s > 0 && (object_revision(search->pod) <= revision ||
                                             (uint64_t)search->last_started_s < time_ms / 1000);
}

bool rollback_former_values_began_later(
    const struct rollback_former_values *search, const struct object *now)
{
    const struct rollback_value *value =
        search->scope != NULL && search->source->history != NULL && search->last_started_s > 0
            ? rollback_history_edits(search->source->history, now)->values
            : NULL;

    while (value != NULL && value->next != NULL) {
        value = value->next;
    }
    return value != NULL && object_created_revision(search->pod) < value->until &&
           rollback_former_values_started_by(search, value->until, value->until_ms);
}

bool rollback_former_values_differ(const struct doc *a, const struct doc *b, struct bytes key)
{
    static const field_id maps[] = {FIELD(ConfigMap.data), FIELD(ConfigMap.binaryData)};
    bool differs = false;

    for (size_t i = 0; i < sizeof maps / sizeof maps[0]; i++) {
        const struct doc *left = field_get(a, maps[i]), *right = field_get(b, maps[i]);

        differs |= key.size == 0 ? !doc_is_equal(left, right)
                                 : !doc_is_equal(doc_get(left, key), doc_get(right, key));
    }
    return differs;
}

/* The target version of an object in the scope that has been written since; else NULL. */
static const struct object *find_target(
    const struct rollback_former_values *search, const struct object *now)
{
    const struct rollback_source *source = search->source;
    struct object_key key;

    if (now == NULL || search->scope == NULL || source->history == NULL ||
        object_revision(now) <= view_stat(source->then)->revision) {
        return NULL;
    }
    key = lookup_key(now);
    return rollback_scope_covers(search->scope, &key) &&
                   !rollback_filter_excludes(source, search->scope, &key)
               ? view_get(source->then, &key)
               : NULL;
}

bool rollback_former_values_exist(
    const struct rollback_former_values *search, struct bytes *out_namespace)
{
    static const enum builtin kinds[] = {KIND_CONFIG_MAP, KIND_SECRET};
    const struct object *object;
    struct view_list list;
    bool exists = false;

    for (size_t i = 0; search->scope != NULL && i < sizeof kinds / sizeof kinds[0]; i++) {
        lookup_list_all(&list, search->source->now, kinds[i]);
        while ((object = view_list_next(&list)) != NULL) {
            if (find_target(search, object) != NULL) {
                const struct bytes namespace = lookup_key(object).namespace;

                *out_namespace = !exists || bytes_are_equal(namespace, *out_namespace)
                                     ? namespace
                                     : bytes_of(NULL, 0);
                exists = true;
            }
        }
    }
    return exists;
}

/* False if the version is erased, or its encryption key is gone. */
static bool open_version(const struct rollback_former_values *search, enum builtin kind,
    const struct object *version, struct doc *out_doc)
{
    const struct rollback_source *source = search->source;
    enum err err;

    if (search->tree->err != ERR_OK || redacted_is(version)) {
        return false;
    }
    err = source->open(source->data, builtin_kind(kind), version, source->arena, out_doc);
    search->tree->err = err == ERR_UNAVAILABLE ? ERR_OK : err;
    return err == ERR_OK;
}

static bool differs_from(const struct rollback_former_values *search, enum builtin kind,
    const struct object *version, const struct doc *target, struct bytes key)
{
    const struct arena_mark mark = arena_mark(search->source->arena);
    struct doc doc;
    const bool differs = open_version(search, kind, version, &doc) &&
                         rollback_former_values_differ(&doc, target, key);

    arena_release(search->source->arena, mark);
    return differs;
}

/* The start of a container changes the pod's status. */
static bool may_have_loaded(
    const struct rollback_former_values *search, const struct rollback_value *value)
{
    const uint64_t until = search->source->history->until;

    return (until == 0 || value->since <= until) &&
           object_created_revision(search->pod) < value->until &&
           object_revision(search->pod) > value->since &&
           search->started_s <= (int64_t)(value->until_ms / 1000);
}

bool rollback_former_values_are_held(const struct rollback_former_values *search,
    const struct pod_reference *reference, struct bytes key)
{
    const enum builtin kind = reference->is_secret ? KIND_SECRET : KIND_CONFIG_MAP;
    const struct object_key name =
        lookup_key_in(kind, lookup_key(search->pod).namespace, reference->name);
    const struct rollback_source *source = search->source;
    const struct object *now = view_get(source->now, &name), *then = find_target(search, now);
    const struct arena_mark mark = arena_mark(source->arena);
    bool is_held = false;
    struct doc target;

    if (then != NULL && open_version(search, kind, then, &target) &&
        !differs_from(search, kind, now, &target, key)) {
        for (const struct rollback_value *value =
                 rollback_history_edits(source->history, now)->values;
             value != NULL && !is_held; value = value->next) {
            is_held = may_have_loaded(search, value) &&
                      differs_from(search, kind, value->version, &target, key);
        }
    }
    arena_release(source->arena, mark);
    return is_held;
}
