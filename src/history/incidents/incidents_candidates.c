/* SPDX-License-Identifier: Apache-2.0 */
/* Walks back through the changes of a dependency, and ranks those that may explain an incident. */
#include "history/incidents/incidents_impl.h"

#include "base/text.h"
#include "state/mirror.h"
#include "state/object_peek.h"

enum {
    CHANGES_MAX = 20000, /* Of one dependency. */
    FOUND_MAX = 8        /* Older changes of one object are not considered. */
};

struct examination {
    struct incident_dependency *dependency;
    uint32_t changes, found;
    struct object *latest; /* A reference to the result of the newest candidate, or NULL. */
};

uint64_t incidents_unproven(const struct incident_analysis *analysis)
{
    return analysis->baseline.is_known ? analysis->baseline.created : analysis->holder_created;
}

/* Put the field that was blamed, or the value that contains it, first. */
static void set_field(struct tree *tree, struct doc *item, struct bytes path)
{
    struct doc *fields = tree_member(item, "fields");

    for (uint32_t i = 0; i < tree_count(fields); i++) {
        struct doc field = fields->elements[i];
        struct bytes prefix = tree_text(&field, "path");

        if (prefix.size <= path.size && bytes_are_equal(prefix, bytes_of(path.base, prefix.size))) {
            memmove(fields->elements + 1, fields->elements, i * sizeof field);
            fields->elements[0] = field;
            break;
        }
    }
    tree_set(tree, item, "field", tree_copy_text(tree, path));
}

static bool is_better(const struct incident_candidate *a, const struct incident_candidate *b)
{
    return a->weight != b->weight ? a->weight > b->weight : a->revision > b->revision;
}

static void describe(struct incident_analysis *analysis, struct incident_candidate *candidate,
    const struct past_change *change, struct bytes path)
{
    struct incident_search *search = analysis->search;
    struct object_owner owner;

    candidate->index = change->index;
    candidate->key = bytes_of(arena_copy(&analysis->arena, change->key), change->key.size);
    candidate->has_controller =
        object_peek_controller(change->after != NULL ? change->after : change->before, &owner);
    candidate->item = doc_null();
    path = text_format(
        &analysis->arena, "%.*s", (int)path.size, path.size > 0 ? (const char *)path.base : "");
    if (candidate->key.base == NULL) {
        incidents_fail(search, ERR_TOO_BIG);
    } else if (incidents_may_read(search, change->key, change->revision)) {
        incidents_fail(search, query_describe(search->query, &search->tree, &search->scratch,
                                   change, &candidate->item));
    }
    if (candidate->item.type == DOC_OBJECT && path.size > 0) {
        set_field(&search->tree, &candidate->item, path);
    }
}

static void add_candidate(struct incident_dependency *dependency, const struct past_change *change,
    enum incident_weight weight, struct bytes path)
{
    struct incident_analysis *analysis = dependency->analysis;
    struct incident_candidate candidate = dependency->candidate;
    uint32_t place = 0;

    candidate.weight = weight;
    candidate.revision = change->revision;
    for (uint32_t i = 0; i < analysis->count; i++) {
        if (analysis->candidates[i].revision == candidate.revision) {
            return;
        }
        place += is_better(&analysis->candidates[i], &candidate);
    }
    if (place == INCIDENTS_CANDIDATES_MAX) {
        return;
    }
    describe(analysis, &candidate, change, path);
    analysis->count += analysis->count < INCIDENTS_CANDIDATES_MAX;
    memmove(&analysis->candidates[place + 1], &analysis->candidates[place],
        (analysis->count - 1 - place) * sizeof candidate);
    analysis->candidates[place] = candidate;
}

/* The weight of the change's most telling field, whose path is in the scratch arena. */
static enum incident_weight weigh(
    struct incident_dependency *dependency, const struct past_change *change, struct bytes *path)
{
    struct incident_search *search = dependency->analysis->search;
    enum incident_weight best = WEIGHT_NONE;
    struct tree work;
    struct diff diff;

    if (change->before == NULL || change->after == NULL) {
        return dependency->weigh(dependency, change, NULL);
    }
    tree_init(&work, &search->scratch);
    incidents_fail(search,
        query_compare(search->query, &work, change->before, change->after, DIFF_LEAVES, &diff));
    incidents_fail(search, work.err);
    for (uint32_t i = 0; search->tree.err == ERR_OK && i < diff.count; i++) {
        enum incident_weight weight = dependency->weigh(dependency, change, &diff.fields[i]);

        if (weight > best) {
            best = weight;
            *path = diff.fields[i].path;
        }
    }
    return best;
}

/* Whether the object's later candidates have only reverted this change. If so, drop them. */
static bool is_reverted(struct examination *examination, const struct past_change *change)
{
    struct incident_analysis *analysis = examination->dependency->analysis;
    struct past_change net = *change;
    struct bytes path;
    uint32_t count = 0;

    net.after = examination->latest;
    if (net.before == NULL || net.after == NULL ||
        weigh(examination->dependency, &net, &path) > WEIGHT_RELATED) {
        return false;
    }
    for (uint32_t i = 0; i < analysis->count; i++) {
        if (!bytes_are_equal(analysis->candidates[i].key, change->key)) {
            analysis->candidates[count++] = analysis->candidates[i];
        }
    }
    analysis->count = count;
    examination->found = 0;
    object_release(&examination->latest);
    return true;
}

/* To undo the recreation of an object is to restore the one that was deleted. */
static void note_deletion(struct incident_analysis *analysis, const struct past_change *change)
{
    for (uint32_t i = 0; i < analysis->count; i++) {
        struct incident_candidate *candidate = &analysis->candidates[i];

        if (bytes_are_equal(candidate->key, change->key) &&
            text_is(tree_text(&candidate->item, "change"), "created")) {
            candidate->deleted = change->revision;
        }
    }
}

static void take(struct examination *examination, const struct past_change *change,
    enum incident_weight weight, struct bytes path)
{
    struct incident_dependency *dependency = examination->dependency;

    if (weight > WEIGHT_RELATED && is_reverted(examination, change)) {
        return;
    }
    if (change->after == NULL && examination->latest != NULL) {
        note_deletion(dependency->analysis, change);
        return;
    }
    add_candidate(dependency, change, weight, path);
    if (weight > WEIGHT_RELATED && examination->found++ == 0 && dependency->name.size > 0 &&
        change->after != NULL) {
        examination->latest = object_ref(change->after);
    }
}

static enum err on_change(void *data, const struct past_change *change)
{
    struct examination *examination = data;
    struct incident_dependency *dependency = examination->dependency;
    struct incident_search *search = dependency->analysis->search;
    enum incident_weight weight = WEIGHT_NONE;
    struct bytes path = {0};

    arena_reset(&search->scratch);
    /* A mirror's first copy of an object is not a change. */
    if (change->revision > dependency->after &&
        !text_is(change->header->actor.method, MIRROR_BY_INITIAL) &&
        (dependency->concerns == NULL || dependency->concerns(dependency, change))) {
        weight = weigh(dependency, change, &path);
    }
    if (weight != WEIGHT_NONE) {
        take(examination, change, weight, path);
    }
    return dependency->is_done || ++examination->changes == CHANGES_MAX ||
                   (examination->found == FOUND_MAX && dependency->name.size > 0)
               ? ERR_CANCELED
               : search->tree.err;
}

void incidents_examine(struct incident_dependency *dependency)
{
    struct incident_analysis *analysis = dependency->analysis;
    const struct schema_kind *kind = builtin_kind(dependency->kind);
    struct examination examination = {.dependency = dependency};
    struct object_key_range range;
    struct past_walk walk = {.to = analysis->incident->onset.revision,
        .is_newest_first = true,
        .on_change = on_change,
        .data = &examination};

    if (dependency->name.size > 0) {
        walk.scope.key = incidents_key(
            dependency->kind, analysis->namespace, dependency->name, &analysis->arena);
    } else if (object_key_range_of(bytes_of_string(kind->stored_group),
                   bytes_of_string(kind->plural),
                   kind->is_namespaced ? analysis->namespace : bytes_of(NULL, 0),
                   &range) == ERR_OK) {
        walk.scope.range = &range;
    }
    if (dependency->after < walk.to && (walk.scope.key.size > 0 || walk.scope.range != NULL)) {
        walk.after = incidents_before_entry(analysis->search, dependency->after + 1);
        incidents_walk(analysis->search, walk);
    }
    object_release(&examination.latest);
}
