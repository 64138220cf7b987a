/* SPDX-License-Identifier: Apache-2.0 */
/* The latest changes before an incident. */
#include "history/incidents/result/incidents_result.h"

#include "base/text.h"
#include "schema/history/history_field.h"
#include "state/mirror.h"
#include "state/object_peek.h"

enum { RECENT_MS = 900000, RECENT_MAX = 5, CHANGES_MAX = 2048 };

/* Whether the change counts as part of a release. A tool's bookkeeping does not. */
static bool is_deployed(const struct incident_search *search, const struct past_change *change)
{
    struct object_owner owner;

    return query_is_visible(search->query, change) &&
           !text_is(change->header->actor.method, MIRROR_BY_INITIAL) &&
           !release_is_bookkeeping(change->before, change->after) &&
           !object_peek_controller(change->after != NULL ? change->after : change->before, &owner);
}

struct listing {
    struct incident_search *search;
    const struct doc *listed;  /* The changes along the path that are listed first. */
    const struct doc *earlier; /* Its other changes, which are merged into `items`. */
    struct doc items, marks;   /* `marks` has the edits of only labels and annotations. */
    uint32_t changes, merged;
};

static bool is_listed(const struct doc *list, uint64_t revision)
{
    FOR_EACH (item, list) {
        if ((uint64_t)GET_INT(item, IncidentChange.who.revision) == revision) {
            return true;
        }
    }
    return false;
}

static void merge_since(struct listing *listing, int64_t revision)
{
    while (listing->merged < tree_count(listing->earlier) &&
           GET_INT(&listing->earlier->elements[listing->merged], IncidentChange.who.revision) >=
               revision) {
        tree_append(
            &listing->search->tree, &listing->items, listing->earlier->elements[listing->merged++]);
    }
}

/* The labels of a Namespace or a pod decide which policies and Services apply. */
static bool is_mark(struct incident_search *search, const struct past_change *change)
{
    const enum builtin kind = incidents_kind(change->key);
    struct diff diff;

    if (change->before == NULL || change->after == NULL || kind == KIND_NAMESPACE ||
        kind == KIND_POD) {
        return false;
    }
    diff = incidents_diff(search, change->before, change->after, &search->scratch);
    for (uint32_t i = 0; i < diff.count; i++) {
        if (incidents_is_setting(&diff.fields[i])) {
            return false;
        }
    }
    return true;
}

static enum err on_recent_change(void *data, const struct past_change *change)
{
    struct listing *listing = data;
    struct incident_search *search = listing->search;
    struct doc item = is_deployed(search, change) &&
                              !is_listed(listing->listed, change->revision) &&
                              !is_listed(listing->earlier, change->revision)
                          ? incidents_describe(search, change)
                          : doc_null();

    if (item.type == DOC_OBJECT && is_mark(search, change)) {
        tree_append(&search->tree, &listing->marks, item);
    } else if (item.type == DOC_OBJECT) {
        merge_since(listing, (int64_t)change->revision);
        tree_append(&search->tree, &listing->items, item);
    }
    return listing->items.count - listing->merged == RECENT_MAX || ++listing->changes == CHANGES_MAX
               ? ERR_CANCELED
               : search->tree.err;
}

struct doc incidents_recent_changes(struct incident_search *search, const struct incident *incident)
{
    /* A reported failure starts at the last change before it, and not with a symptom's write. */
    const uint64_t last = incident->start.revision - (incident->report.symptom != SYMPTOM_REPORTED);
    struct listing listing = {.search = search,
        .listed = GET(&incident->diagnosis->finding, Incident.candidates),
        .earlier = GET(&incident->diagnosis->finding, Incident.recentChanges),
        .items = doc_array(),
        .marks = doc_array()};

    incidents_walk(
        search, (struct past_walk){.scope = {.namespace = incidents_parts(incident->key).namespace,
                                       .excludes_noise = true},
                    .after = incidents_revision_at(search, incident->start.time_ms - RECENT_MS),
                    .to = last,
                    .is_newest_first = true,
                    .who.is_asking = true,
                    .on_change = on_recent_change,
                    .data = &listing});
    merge_since(&listing, 0);
    FOR_EACH (item, &listing.marks) {
        if (listing.items.count - listing.merged < RECENT_MAX) {
            tree_append(&search->tree, &listing.items, *item);
        }
    }
    return listing.items;
}
