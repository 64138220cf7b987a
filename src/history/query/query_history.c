/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_history.h"

#include "base/auto.h"

enum { SCRATCH_MAX = 256 << 20 };

struct telling {
    const struct history_query *history_query;
    const struct query_history *history;
    struct tree *tree;
    struct arena scratch; /* For one change. */
    struct doc items;
    bool has_more;
};

static enum err on_change(void *data, const struct past_change *change)
{
    struct telling *telling = data;
    struct doc told;
    enum err err;

    if (!query_is_shown(telling->history_query, change)) {
        return ERR_OK;
    }
    err = query_describe(telling->history_query, telling->tree, &telling->scratch, change, &told);
    if (err != ERR_OK || told.type == DOC_NULL) {
        return err;
    }
    telling->has_more = telling->items.count >= telling->history->count_max;
    if (telling->has_more) {
        return ERR_CANCELED;
    }
    tree_append(telling->tree, &telling->items, told);
    return telling->tree->err;
}

enum err query_history_make(const struct history_query *history_query,
    const struct query_history *history, struct arena *arena, struct doc *out_answer)
{
    struct tree tree;
    struct telling telling = {
        .history_query = history_query, .history = history, .tree = &tree, .items = doc_array()};
    bool is_all = history_query->flags & QUERY_ALL;
    struct past_walk walk = {.scope = history->scope,
        .after = history->after,
        .to = history->to,
        .is_newest_first = true,
        .who = {.actor = history->user, .session = history->session},
        .on_change = on_change,
        .data = &telling};
    struct doc answer = doc_object();
    enum err err;

    /* Of an object everybody's part is told, of a namespace what was asked for: the rest follows.
     */
    walk.who.is_asking = !is_all && history->scope.key.size == 0 && history->user.size == 0;
    walk.scope.leaves_noise = !is_all;
    tree_init(&tree, arena);
    arena_init(&telling.scratch, SCRATCH_MAX);
    err = past_changes(history_query->log, &walk);
    arena_deinit(&telling.scratch);
    if (err != ERR_OK && !telling.has_more) {
        return err;
    }
    tree_set(&tree, &answer, "items", telling.items);
    if (telling.has_more) {
        tree_set(&tree, &answer, "more", doc_bool(true));
    }
    *out_answer = answer;
    return tree.err;
}
