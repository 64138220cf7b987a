/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_derived.h"

#include "base/text.h"
#include "history/diff/diff.h"
#include "history/releases/release_summary.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/rollback_impl.h"

#define CRON_JOB "spec jobTemplate "

static const struct metadata_map {
    const char *path;
    const char *diff_path; /* As the summary of a release recognizes it. */
    bool restarts_pods;
} maps[] = {
    {"metadata labels", "metadata.labels", false},
    {"metadata annotations", "metadata.annotations", false},
    {"spec template metadata labels", "metadata.labels", false},
    {"spec template metadata annotations", "metadata.annotations", true},
    {CRON_JOB "metadata labels", "metadata.labels", false},
    {CRON_JOB "metadata annotations", "metadata.annotations", false},
    {CRON_JOB "spec template metadata labels", "metadata.labels", false},
    {CRON_JOB "spec template metadata annotations", "metadata.annotations", false},
};

/* One of these maps in the three versions. */
struct merge {
    const struct metadata_map *map;
    struct doc before, after;
    const struct doc *now;
    bool is_changed;
};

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

static void resolve_entry(struct tree *tree, struct merge *merge, struct bytes key)
{
    const struct doc *after = doc_get(&merge->after, key), *now = doc_get(merge->now, key);

    if (doc_is_equal(after, now) ||
        !is_derived(tree, merge->map, key, (struct diff_field){.before = after, .after = now})) {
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
        merge.before = copy_map(tree, doc_path_get(before, map->path));
        merge.after = copy_map(tree, sides[0]);
        for (int i = 0; i < 2; i++) {
            for (uint32_t j = 0;
                 sides[i] != NULL && sides[i]->type == DOC_OBJECT && j < sides[i]->count; j++) {
                resolve_entry(tree, &merge, doc_key(&sides[i]->members[j]));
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
