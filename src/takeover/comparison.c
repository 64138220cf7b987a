/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/comparison.h"

#include <inttypes.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/map.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "state/view_resource.h"
#include "takeover/well_known.h"

enum { ARENA_MAX = 1 << 30 };

/* -- Objects ----------------------------------------------------------------------------------- */

/* Whether Go's encoders may omit the value. */
static bool is_zero(const struct doc *doc)
{
    switch (doc->type) {
    case DOC_NULL:
        return true;
    case DOC_BOOL:
        return !doc->boolean;
    case DOC_INT:
        return doc->integer == 0;
    case DOC_STRING:
        return doc->count == 0;
    default:
        return false;
    }
}

struct frame {
    const struct doc *expected, *found;
    uint32_t next;
};

static struct bytes path_of(const struct frame *stack, size_t depth, struct arena *arena)
{
    struct bytes path = bytes_of_string("");

    for (const struct frame *frame = stack; frame < stack + depth; frame++) {
        path = frame->expected->type == DOC_ARRAY
                   ? text_format(arena, "%.*s[%u]", TEXT_OF(path), frame->next - 1)
                   : text_format(arena, "%.*s.%.*s", TEXT_OF(path),
                         TEXT_OF(doc_key(&frame->expected->members[frame->next - 1])));
    }
    return path;
}

static struct frame next_child(struct frame *parent)
{
    uint32_t i = parent->next++;

    if (parent->expected->type == DOC_ARRAY) {
        return (struct frame){&parent->expected->elements[i], &parent->found->elements[i], 0};
    }
    return (struct frame){&parent->expected->members[i].value,
        doc_get(parent->found, doc_key(&parent->expected->members[i])), 0};
}

/* Compare two values, but not the children of containers. */
static bool is_kept(const struct doc *expected, const struct doc *found)
{
    if (expected->type == DOC_ARRAY) {
        return expected->count == (found != NULL && found->type == DOC_ARRAY ? found->count : 0);
    }
    if (found == NULL) {
        return expected->type == DOC_OBJECT || is_zero(expected);
    }
    return expected->type == DOC_OBJECT || doc_is_equal(expected, found);
}

/* The path of the first field that `found` lacks or has changed; empty if there is none. Further
 * fields are the defaults of another version. */
static struct bytes find_change(
    const struct doc *expected, const struct doc *found, struct arena *arena)
{
    struct frame stack[DOC_DEPTH_MAX + 1] = {{expected, found, 0}};
    size_t depth = 1;

    while (depth > 0) {
        struct frame *top = &stack[depth - 1], child;

        if (top->next == tree_count(top->expected)) {
            depth--;
            continue;
        }
        child = next_child(top);
        if (!is_kept(child.expected, child.found)) {
            return path_of(stack, depth, arena);
        }
        if (tree_count(child.expected) > 0 && depth <= DOC_DEPTH_MAX) {
            stack[depth++] = child;
        }
    }
    return bytes_of_string("");
}

static enum err compare_object(const struct comparison *comparison, const struct object *expected,
    const struct object *found, struct arena *arena)
{
    struct bytes path = bytes_of_string("");
    struct doc before, after;

    if (memcmp(object_uid(expected), object_uid(found), OBJECT_UID_SIZE) != 0) {
        path = bytes_of_string(".metadata.uid");
    } else if (!bytes_are_equal(object_body(expected), object_body(found))) {
        if (doc_msgpack_decode(object_body(expected), arena, &before, NULL) != ERR_OK ||
            doc_msgpack_decode(object_body(found), arena, &after, NULL) != ERR_OK) {
            return ERR_NO_MEMORY;
        }
        if (comparison->keys != NULL && well_known_is_updated(expected)) {
            (void)doc_object_remove(&before, bytes_of_string("metadata"));
            (void)doc_object_remove(&before, bytes_of_string("data"));
        }
        path = find_change(&before, &after, arena);
    }
    if (path.size > 0) {
        findings_add(comparison->findings, comparison->severity, "%s: %s changes or drops %.*s",
            findings_name(comparison->findings, expected), comparison->target_name, TEXT_OF(path));
    }
    return ERR_OK;
}

static enum err compare_objects(struct comparison *comparison, const struct object_map *listed)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct object_map *expected = view_map(comparison->expected);
    struct findings *findings = comparison->findings;
    struct object_map_cursor cursor;
    const struct object *object;
    enum err err = ERR_OK;

    object_map_seek(&cursor, expected, bytes_of_string(""));
    while (err == ERR_OK && (object = object_map_next(&cursor)) != NULL) {
        const struct object *found = object_map_get(listed, object_key_encoded(object));

        if (found == NULL && comparison->keys == NULL) {
            findings_add(findings, FINDING_BLOCKER, "%s does not list %s", comparison->target_name,
                findings_name(findings, object));
        } else if (found != NULL && object_revision(found) <= comparison->revision) {
            arena_reset(&arena);
            err = compare_object(comparison, object, found, &arena);
            comparison->objects++;
        }
    }
    object_map_seek(&cursor, listed, bytes_of_string(""));
    while ((object = object_map_next(&cursor)) != NULL) {
        if (object_revision(object) <= comparison->revision &&
            object_map_get(expected, object_key_encoded(object)) == NULL) {
            findings_add(findings, FINDING_BLOCKER, "only %s lists %s", comparison->target_name,
                findings_name(findings, object));
        }
    }
    return err;
}

/* -- The pods of each node --------------------------------------------------------------------- */

/* List as a kubelet does, which takes another path through the server than a complete list. */
static enum err compare_node(
    const struct comparison *comparison, struct bytes node, uint64_t count, struct arena *arena)
{
    struct bytes path = text_format(
        arena, "/api/v1/pods?resourceVersion=0&fieldSelector=spec.nodeName%%3D%.*s", TEXT_OF(node));
    enum err err = path.size > 0
                       ? json_client_call(comparison->target, (const char *)path.base, NULL)
                       : ERR_NO_MEMORY;
    const struct doc *items = tree_at(&comparison->target->response, "items");
    uint64_t right = 0;

    FOR_EACH (item, items) {
        const struct object *pod = view_get_named(comparison->expected, "", "pods",
            GET_TEXT(item, Pod.metadata.namespace), GET_TEXT(item, Pod.metadata.name));

        right += pod != NULL && bytes_are_equal(object_peek_text(pod, "spec", "nodeName"), node);
    }
    TRY(err);
    if (right != count || right != tree_count(items)) {
        findings_add(comparison->findings, FINDING_BLOCKER,
            "%s lists %" PRIu64 " of the %" PRIu64 " pods of the node %.*s, and %" PRIu64 " others",
            comparison->target_name, right, count, TEXT_OF(node), tree_count(items) - right);
    }
    return ERR_OK;
}

static enum err compare_nodes(struct comparison *comparison)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(map_deinit) struct map counts = {0};
    const struct view *view = comparison->expected;
    uint8_t seed[SIPHASH_KEY_SIZE];
    const struct object *object;
    struct view_list list;
    struct bytes name;
    void *value;
    enum err err = view_list_kind(&list, view, builtin_kind(KIND_NODE), VIEW_NO_NAMESPACE);

    env_random(comparison->target->env, seed, sizeof seed);
    map_init(&counts, seed, MAP_COUNT_MAX);
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        uint64_t *count = arena_alloc(&arena, sizeof *count);

        if (count == NULL) {
            return ERR_NO_MEMORY;
        }
        *count = 0;
        err = map_set(&counts, lookup_key(object).name, count);
    }
    CHECK(view_list_kind(&list, view, builtin_kind(KIND_POD), VIEW_ALL_NAMESPACES) == ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        uint64_t *count = map_get(&counts, object_peek_text(object, "spec", "nodeName"));

        if (count != NULL) {
            ++*count;
        }
    }
    TRY(err);
    for (uint32_t cursor = 0; err == ERR_OK && map_next(&counts, &cursor, &name, &value);) {
        err = compare_node(comparison, name, *(const uint64_t *)value, &arena);
        comparison->nodes++;
    }
    return err;
}

enum err comparison_lists(struct comparison *comparison)
{
    struct json_client *target = comparison->target;
    AUTO(cluster_copy_deinit)
    struct cluster_copy listed = {.env = target->env,
        .client = target->client,
        .findings = comparison->findings,
        .known = {comparison->expected, comparison->compared_revision, target}};

    TRY(cluster_copy_read(&listed, comparison->keys, target->error));
    TRY(compare_objects(comparison, &listed.objects));
    return compare_nodes(comparison);
}
