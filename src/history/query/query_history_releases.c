/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists each release as one item, in the place of its newest change. The walk goes on past the end
 * of a page until those items are complete, and the next page skips them.
 */
#include "history/query/query_history_impl.h"

#include "base/auto.h"
#include "base/try.h"
#include "history/coverage/coverage.h"
#include "history/query/query_renames.h"
#include "history/releases/release_summary.h"
#include "schema/history/history_field.h"

struct release_row {
    const struct release *release;
    struct release_summary summary;
    struct doc deferred; /* Changes that may be parts of renames, and are not in the summary yet. */
    uint32_t position;   /* In the items. */
    bool is_skipped;     /* An earlier page has it. */
    struct release_row *next;
};

/* The first item of a history that is limited to `release`; null if there is none. */
static enum err find_item(const struct history_query *query, struct query_history history,
    const struct release *release, struct arena *arena, struct doc *out_item)
{
    struct doc answer = doc_null();
    enum err err;

    history.groups_releases = true;
    history.only_group = release;
    history.count_max = 1;
    history.range_to = history.to;
    err = query_history_run(query, &history, arena, &answer);
    *out_item = GET_FIRST(&answer, HistoryResult.items) != NULL
                    ? *GET_FIRST(&answer, HistoryResult.items)
                    : doc_null();
    return err;
}

static enum err is_on_earlier_page(
    const struct history_listing *listing, const struct release *release, bool *out_is_listed)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = listing->scratch.size_max};
    struct query_history earlier = *listing->history;
    struct doc item = doc_null();
    enum err err = ERR_OK;

    earlier.after = earlier.to;
    earlier.to = release->last != 0 && (earlier.range_to == 0 || release->last < earlier.range_to)
                     ? release->last
                     : earlier.range_to;
    if (earlier.after != 0 && (earlier.to == 0 || earlier.to > earlier.after)) {
        err = find_item(listing->history_query, earlier, release, &arena, &item);
    }
    *out_is_listed = item.type != DOC_NULL;
    return err;
}

/* `*out_row` stays NULL if the list is full. */
static enum err add_row(struct history_listing *listing, const struct past_change *change,
    const struct release *release, struct release_row **out_row)
{
    struct release_row row = {.release = release,
        .deferred = doc_array(),
        .position = listing->items.count,
        .next = listing->rows};
    struct tree *tree = listing->tree;
    struct doc item = doc_object();

    TRY(is_on_earlier_page(listing, release, &row.is_skipped));
    if (!row.is_skipped && !query_history_has_room(listing, change)) {
        return ERR_OK;
    }
    *out_row = arena_alloc(tree->arena, sizeof row);
    if (*out_row == NULL) {
        return arena_refusal(tree->arena, sizeof row);
    }
    **out_row = row;
    listing->rows = *out_row;
    if (!row.is_skipped) {
        SET_FIELD(tree, &item, HistoryItem.who, query_author(listing->history_query, tree, change));
        tree_append(tree, &listing->items, item);
    }
    return tree->err;
}

enum err query_history_add_to_release(struct history_listing *listing,
    const struct past_change *change, struct release_membership membership)
{
    const struct release *release = membership.release;
    struct history_query query = *listing->history_query;
    struct tree work = {.arena = &listing->searched};
    struct release_row *row = listing->rows;
    struct doc item = doc_null();
    enum err err;

    while (row != NULL && row->release->first != release->first) {
        row = row->next;
    }
    if (row != NULL ? row->is_skipped : listing->has_more) {
        return ERR_OK;
    }
    arena_reset(work.arena);
    query.flags &= ~(unsigned)(QUERY_WHOLE | QUERY_HUNKS);
    if (membership.role != RELEASE_RECORD) {
        TRY(query_describe(&query, &work, &listing->scratch, change, &item));
    }
    /* Its first and last records show a release that has changed nothing in the scope. */
    if (row == NULL && (item.type != DOC_NULL || change->revision == release->first ||
                           change->revision == release->last)) {
        TRY(add_row(listing, change, release, &row));
    }
    if (row == NULL || item.type == DOC_NULL) {
        return ERR_OK;
    }
    coverage_check_change(query.coverage, change);
    if (membership.role != RELEASE_HOOK && query_renames_may_involve(&work, &item)) {
        err = doc_copy(&item, listing->tree->arena, &item);
        tree_append(listing->tree, &row->deferred, item);
        TRY(err);
        return listing->tree->err;
    }
    release_summary_add(
        &row->summary, listing->tree, &work, &item, membership.role == RELEASE_HOOK);
    TRY(work.err);
    return listing->tree->err;
}

static void add_deferred(struct history_listing *listing, struct release_row *row)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = listing->scratch.size_max};
    struct tree work = {.arena = &scratch}, *tree = listing->tree;

    query_renames_mark(listing->history_query, tree, 0, &row->deferred);
    FOR_EACH (item, &row->deferred) {
        release_summary_add(&row->summary, tree, &work, item, false);
    }
    if (tree->err == ERR_OK) {
        tree->err = work.err;
    }
}

bool query_history_close_releases(struct history_listing *listing, uint64_t revision)
{
    struct tree *tree = listing->tree;
    bool is_incomplete = false;

    for (struct release_row **link = &listing->rows, *row; (row = *link) != NULL;) {
        struct doc description;

        if (row->release->first <= revision) {
            is_incomplete |= !row->is_skipped;
            link = &row->next;
            continue;
        }
        *link = row->next;
        if (!row->is_skipped && tree->err == ERR_OK) {
            add_deferred(listing, row);
            description = query_releases_describe(listing->history_query, tree, row->release);
            SET_FIELD(
                tree, &description, Release.summary, release_summary_finish(&row->summary, tree));
            SET_FIELD(
                tree, &listing->items.elements[row->position], HistoryItem.release, description);
        }
    }
    return is_incomplete;
}

enum err query_history_describe_release(const struct history_query *query,
    const struct query_history *history, struct arena *arena, struct doc *out_release)
{
    const struct release *release = query->releases->only;
    struct tree tree = {.arena = arena};
    struct doc item;

    TRY(find_item(query, *history, release, arena, &item));
    if (HAS(&item, HistoryItem.release)) {
        *out_release = *GET(&item, HistoryItem.release);
        return ERR_OK;
    }
    *out_release = query_releases_describe(query, &tree, release);
    SET_FIELD(&tree, out_release, Release.summary,
        release_summary_finish(&(struct release_summary){0}, &tree));
    return tree.err;
}
