/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_history.h"

#include <stdio.h>

#include "base/text.h"
#include "history/mirror/late_authors.h"
#include "history/query/change_search.h"
#include "history/query/endpoint_edits.h"
#include "history/query/erased_versions.h"
#include "history/replay/authors/authorship.h"
#include "state/object_peek.h"

enum { SCRATCH_MAX = 256 << 20 };

struct listing {
    const struct history_query *history_query;
    const struct query_history *history;
    struct tree *tree;
    struct arena scratch;  /* Reset for each change. */
    struct arena searched; /* The same, for the description that is searched. */
    struct doc items;
    bool has_more;
    bool skips_erased;      /* A change was filtered out whose erased fields might have matched. */
    bool splits_entry;      /* The list ends inside a log entry. */
    uint64_t last_index;    /* The entry of the last item. */
    uint64_t next_revision; /* Where the next page starts; 0: there is none. */
};

/* Authors from audit records imported later are not in the log index, so the walk cannot filter by
 * them. */
static bool filters_late(const struct listing *listing)
{
    return listing->history_query->late_authors != NULL && listing->history->user.size > 0;
}

/* Whether the requested user made the change. A failure sets the result tree's error. */
static bool is_by_user(struct listing *listing, const struct past_change *change)
{
    const struct author_filter who = {.actor = listing->history->user};
    struct mirror_audit_author late;

    if (author_filter_matches(&who, change->header, bytes_of(NULL, 0))) {
        return true;
    }
    arena_reset(&listing->scratch);
    listing->tree->err =
        late_authors_find(listing->history_query->late_authors, change, &listing->scratch, &late);
    return bytes_are_equal(tree_text(&late.record, "user"), who.actor);
}

/* Endpoints and EndpointSlices are hidden by default, except where a user wrote them. The list of a
 * kubectl session has them also for a service account, because a rollback undoes that list. */
static bool is_listed(const struct listing *listing, const struct past_change *change)
{
    return authorship_of_entry(change->header) == AUTHORSHIP_USER ||
                   listing->history->session.size > 0
               ? endpoint_edits_is_visible(listing->history_query, change)
               : query_is_visible(listing->history_query, change);
}

static bool has_labels(const struct label_selector *selector, const struct object *object)
{
    return selector->count == 0 ||
           (object != NULL && label_selector_matches_packed(
                                  selector, object_peek_value(object, "metadata", "labels")));
}

/* Whether the change has the requested labels and text. A failure sets the result tree's error. */
static bool is_selected(struct listing *listing, const struct past_change *change)
{
    const struct query_history *history = listing->history;
    struct history_query query = *listing->history_query;
    struct tree tree = {.arena = &listing->searched};
    bool is_match =
        has_labels(&history->labels, change->before) || has_labels(&history->labels, change->after);
    struct doc item;
    enum err err;

    if (!is_match || history->text.size == 0) {
        return is_match;
    }
    arena_reset(tree.arena);
    query.flags |= QUERY_WHOLE | QUERY_HUNKS;
    err = query_describe(&query, &tree, &listing->scratch, change, &item);
    is_match = err == ERR_OK && item.type != DOC_NULL &&
               change_search_matches(&tree, &item, history->text);
    listing->tree->err = err != ERR_OK ? err : tree.err;
    return is_match;
}

static enum err on_change(void *data, const struct past_change *change)
{
    struct listing *listing = data;
    const size_t page_size = listing->history->page_size;
    bool is_full =
        page_size > 0 && listing->items.count > 0 && listing->tree->arena->size >= page_size;
    struct doc item;
    enum err err;

    if (!is_listed(listing, change) || (filters_late(listing) && !is_by_user(listing, change))) {
        return listing->tree->err;
    }
    if (!is_selected(listing, change)) {
        listing->skips_erased |= erased_versions_include(change->before, change->after);
        return listing->tree->err;
    }
    err = query_describe(listing->history_query, listing->tree, &listing->scratch, change, &item);
    if (err != ERR_OK || item.type == DOC_NULL) {
        return err;
    }
    listing->has_more = listing->items.count >= listing->history->count_max;
    if (is_full && !listing->has_more) {
        listing->has_more = true;
        listing->next_revision = change->revision;
    }
    if (listing->has_more) {
        listing->splits_entry = change->index == listing->last_index;
        return ERR_CANCELED;
    }
    listing->last_index = change->index;
    tree_append(listing->tree, &listing->items, item);
    return listing->tree->err;
}

enum err query_history_run(const struct history_query *history_query,
    const struct query_history *history, struct arena *arena, struct doc *out_result)
{
    struct tree tree = {.arena = arena};
    struct listing listing = {
        .history_query = history_query, .history = history, .tree = &tree, .items = doc_array()};
    bool is_all = history_query->flags & QUERY_ALL;
    struct past_walk walk = {.scope = history->scope,
        .after = history->after,
        .to = history->to,
        .is_newest_first = true,
        .who = {.actor = history->user, .session = history->session},
        .on_change = on_change,
        .data = &listing};
    struct endpoint_scopes endpoints;
    struct doc answer = doc_object();
    enum err err;

    /* For one object, list everyone's changes. For a wider scope, list only those of users, because
     * the rest follows from them. */
    walk.who.is_asking = !is_all && !history->has_controllers && history->scope.key.size == 0 &&
                         history->user.size == 0;
    walk.who.skips_routine = walk.who.is_asking;
    if (!is_all) {
        endpoint_edits_include(&walk.scope, &endpoints);
    }
    walk.status = is_all ? PAST_STATUS_REPORTED : PAST_STATUS_IGNORED;
    if (filters_late(&listing)) {
        walk.who.actor = bytes_of(NULL, 0);
    }
    arena_init(&listing.scratch, SCRATCH_MAX);
    arena_init(&listing.searched, SCRATCH_MAX);
    err = past_changes(history_query->log, &walk);
    arena_deinit(&listing.searched);
    arena_deinit(&listing.scratch);
    if (err != ERR_OK && !listing.has_more) {
        return err;
    }
    tree_set(&tree, &answer, "items", listing.items);
    if (listing.has_more) {
        tree_set(&tree, &answer, "more", doc_bool(true));
    }
    if (listing.skips_erased) {
        tree_set(&tree, &answer, "erased", doc_bool(true));
    }
    if (listing.splits_entry) {
        tree_set(&tree, &answer, "splitsEntry", doc_bool(true));
    }
    if (listing.next_revision != 0) {
        char text[sizeof "18446744073709551615"];

        snprintf(text, sizeof text, "%llu", (unsigned long long)listing.next_revision);
        tree_set(&tree, &answer, "continue", tree_copy_text(&tree, bytes_of_string(text)));
    }
    *out_result = answer;
    return tree.err;
}
