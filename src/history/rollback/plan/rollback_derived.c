/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_derived.h"

#include "base/text.h"
#include "history/diff/diff.h"
#include "history/releases/release_summary.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/rollback_impl.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/view_resource.h"

#define CRON_JOB "spec jobTemplate "
#define POD_LABELS "spec.template.metadata.labels"

static const struct metadata_map {
    const char *path;
    const char *diff_path; /* As the summary of a release recognizes it. */
    bool restarts_pods;
} maps[] = {
    {"metadata labels", "metadata.labels", false},
    {"metadata annotations", "metadata.annotations", false},
    {"spec template metadata labels", POD_LABELS, false},
    {"spec template metadata annotations", "metadata.annotations", true},
    {CRON_JOB "metadata labels", "metadata.labels", false},
    {CRON_JOB "metadata annotations", "metadata.annotations", false},
    {CRON_JOB "spec template metadata labels", POD_LABELS, false},
    {CRON_JOB "spec template metadata annotations", "metadata.annotations", false},
};

/* One of these maps in the three versions. */
struct merge {
    const struct metadata_map *map;
    struct doc before, after;
    const struct doc *now;
    bool labels_pods;
    bool is_changed;
};

static bool names_label(const struct doc *selector, struct bytes key)
{
    FOR_EACH (expression, GET_LIST(selector, LabelSelector.matchExpressions)) {
        if (bytes_are_equal(GET_TEXT(expression, LabelSelectorRequirement.key), key)) {
            return true;
        }
    }
    return doc_get(GET(selector, LabelSelector.matchLabels), key) != NULL;
}

static bool peers_name_label(const struct doc *peers, struct bytes key)
{
    FOR_EACH (peer, peers) {
        if (names_label(GET(peer, NetworkPolicyPeer.podSelector), key)) {
            return true;
        }
    }
    return false;
}

static bool selects_by(enum builtin kind, const struct doc *object, struct bytes key)
{
    bool is_named;

    if (kind == KIND_SERVICE) {
        return doc_get(GET(object, Service.spec.selector), key) != NULL;
    }
    if (kind == KIND_POD_DISRUPTION_BUDGET) {
        return names_label(GET(object, PodDisruptionBudget.spec.selector), key);
    }
    is_named = names_label(GET(object, NetworkPolicy.spec.podSelector), key);
    FOR_EACH (rule, GET_LIST(object, NetworkPolicy.spec.ingress)) {
        is_named |= peers_name_label(GET(rule, NetworkPolicyIngressRule.from), key);
    }
    FOR_EACH (rule, GET_LIST(object, NetworkPolicy.spec.egress)) {
        is_named |= peers_name_label(GET(rule, NetworkPolicyEgressRule.to), key);
    }
    return is_named;
}

static bool is_selected_in(const struct rollback_planner *planner, const struct view *view,
    struct bytes namespace, struct bytes key)
{
    static const enum builtin kinds[] = {
        KIND_SERVICE, KIND_POD_DISRUPTION_BUDGET, KIND_NETWORK_POLICY};

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct object *object;
        struct view_list list;

        if (view_list_kind(&list, view, builtin_kind(kinds[i]), namespace) != ERR_OK) {
            return true;
        }
        while ((object = view_list_next(&list)) != NULL) {
            const struct bytes spec = object_peek_value(object, "spec", NULL);
            struct doc document;

            if (spec.size == 0 || memmem(spec.base, spec.size, key.base, key.size) == NULL) {
                continue;
            }
            document = rollback_open(planner, builtin_kind(kinds[i]), object);
            if (selects_by(kinds[i], &document, key)) {
                return true;
            }
        }
    }
    return false;
}

/* Whether a selector in a namespace of the plan names the pod label, now or in the target state. */
static bool is_selected(const struct rollback_planner *planner, struct bytes key)
{
    struct bytes searched = {0};

    for (const struct rollback_scope *scope = planner->scope; scope != NULL; scope = scope->also) {
        const struct bytes namespace =
            scope->kind == builtin_kind(KIND_NAMESPACE) ? scope->name : scope->namespace;

        if (scope->kind != NULL && (namespace.size == 0 || bytes_are_equal(namespace, searched))) {
            continue;
        }
        if (is_selected_in(planner, planner->source->now, namespace, key) ||
            is_selected_in(planner, planner->source->then, namespace, key)) {
            return true;
        }
        searched = namespace;
    }
    return false;
}

static bool is_derived(
    struct tree *tree, const struct metadata_map *map, struct bytes key, struct diff_field field)
{
    const struct arena_mark mark = arena_mark(tree->arena);
    enum release_summary_part part;

    field.path = text_format(tree->arena, "%s.%.*s", map->diff_path, TEXT_OF(key));
    part = release_summary_part_of(&field);
    arena_release(tree->arena, mark);
    return part == RELEASE_SUMMARY_VERSION_LABELS || part == RELEASE_SUMMARY_CHECKSUMS;
}

static void set_entry(struct tree *tree, struct doc *map, struct bytes key, const struct doc *value)
{
    if (value != NULL) {
        tree_set_bytes(tree, map, key, *value);
    } else if (tree->err == ERR_OK) {
        (void)doc_object_remove(map, key);
    }
}

static void resolve_entry(
    const struct rollback_planner *planner, struct merge *merge, struct bytes key)
{
    struct tree *tree = planner->tree;
    const struct doc *after = doc_get(&merge->after, key), *now = doc_get(merge->now, key);

    if (doc_is_equal(after, now) ||
        !is_derived(tree, merge->map, key, (struct diff_field){.before = after, .after = now}) ||
        (merge->labels_pods && is_selected(planner, key))) {
        return;
    }
    if (!merge->map->restarts_pods || now == NULL ||
        doc_is_equal(doc_get(&merge->before, key), after)) {
        set_entry(tree, &merge->before, key, now);
    }
    set_entry(tree, &merge->after, key, now);
    merge->is_changed = true;
}

static struct doc copy_map(struct tree *tree, const struct doc *map)
{
    return map != NULL && map->type == DOC_OBJECT ? tree_shallow(tree, map) : doc_object();
}

void rollback_derived_resolve(const struct rollback_planner *planner, struct doc *before,
    struct doc *after, const struct doc *now)
{
    const struct rollback_history *history = planner->source->history;
    struct tree *tree = planner->tree;

    if (history == NULL || !history->release.is_found) {
        return;
    }
    for (const struct metadata_map *map = maps; map < maps + sizeof maps / sizeof *maps; map++) {
        const struct doc *sides[] = {doc_path_get(after, map->path), doc_path_get(now, map->path)};
        struct merge merge = {.map = map, .now = sides[1]};

        if (doc_is_equal(sides[0], sides[1])) {
            continue;
        }
        merge.labels_pods =
            strcmp(map->diff_path, POD_LABELS) == 0 ||
            (strcmp(map->path, "metadata labels") == 0 && HAS(now, Pod.spec.containers));
        merge.before = copy_map(tree, doc_path_get(before, map->path));
        merge.after = copy_map(tree, sides[0]);
        for (int i = 0; i < 2; i++) {
            for (uint32_t j = 0;
                 sides[i] != NULL && sides[i]->type == DOC_OBJECT && j < sides[i]->count; j++) {
                resolve_entry(planner, &merge, doc_key(&sides[i]->members[j]));
            }
        }
        if (!merge.is_changed) {
            continue;
        }
        doc_path_set(tree, after, map->path, merge.after.count > 0 ? &merge.after : NULL);
        if (before != NULL) {
            doc_path_set(tree, before, map->path, merge.before.count > 0 ? &merge.before : NULL);
        }
    }
}

bool rollback_derived_covers(const struct diff *diff)
{
    for (uint32_t i = 0; i < diff->count; i++) {
        if (release_summary_part_of(&diff->fields[i]) < RELEASE_SUMMARY_VERSION_LABELS) {
            return false;
        }
    }
    return diff->count > 0;
}
