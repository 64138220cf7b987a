/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/line_authors.h"

#include "base/auto.h"
#include "base/try.h"
#include "schema/history/history_field.h"

void line_authors_init(struct line_authors *authors, struct tree *tree, const struct doc *value)
{
    const struct sequence lines = value_lines_of(tree, value).lines;
    const struct doc **added_by = arena_alloc_array(tree->arena, lines.count, sizeof(struct doc *));

    *authors = (struct line_authors){0};
    if (added_by == NULL) {
        tree->err = ERR_TOO_BIG;
        return;
    }
    memset(added_by, 0, lines.count * sizeof(struct doc *));
    *authors = (struct line_authors){
        .newest = lines, .added_by = added_by, .pending = lines.count, .oldest = lines};
}

void line_authors_deinit(struct line_authors *authors)
{
    arena_deinit(&authors->arena);
}

static struct line_outcome outcome_of(const struct line_authors *authors, uint32_t index)
{
    return authors->outcomes != NULL ? authors->outcomes[index]
                                     : (struct line_outcome){.index = index};
}

/* Attribute the edits to `who`, and fill in the outcomes of the version before them. */
static void attribute(struct line_authors *authors, const struct sequence_diff *diff,
    const struct doc *who, struct line_outcome *outcomes)
{
    uint32_t from = 0, to = 0;

    for (uint32_t i = 0; i <= diff->count; i++) {
        const struct sequence_edit edit =
            i < diff->count ? diff->edits[i] : (struct sequence_edit){.to = authors->oldest.count};

        while (to < edit.to) {
            outcomes[from++] = outcome_of(authors, to++);
        }
        while (from < edit.from + edit.removed) {
            outcomes[from++] = (struct line_outcome){.removed_by = who};
        }
        while (to < edit.to + edit.added) {
            const struct line_outcome outcome = outcome_of(authors, to++);

            if (outcome.removed_by == NULL) {
                authors->added_by[outcome.index] = who;
                authors->pending--;
            }
        }
    }
}

enum err line_authors_add_change(
    struct line_authors *authors, const struct doc *before, const struct doc *who)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = FIELD_HUNKS_ARENA_MAX};
    const struct arena previous = authors->arena;
    struct tree tree = {.arena = &arena};
    const struct sequence lines = value_lines_of(&tree, before).lines;
    struct line_outcome *outcomes = arena_alloc_array(&arena, lines.count, sizeof *outcomes);
    struct sequence_diff diff;

    TRY(tree.err);
    if (outcomes == NULL || sequence_diff_find(lines, authors->oldest, &arena, &diff) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    attribute(authors, &diff, who, outcomes);
    authors->oldest = lines;
    authors->outcomes = outcomes;
    authors->arena = arena;
    arena = previous;
    return ERR_OK;
}

/* -- Results ----------------------------------------------------------------------------------- */

/* Consecutive lines with the same author. */
struct run {
    bool is_removal;
    uint32_t first, end;
    const struct doc *who;
};

static const struct doc *author_of(const struct line_authors *authors, bool is_removal, uint32_t at)
{
    return is_removal ? outcome_of(authors, at).removed_by : authors->added_by[at];
}

/* Advance to the run that starts at `run->end`. False if that is `limit`. */
static bool next_run(const struct line_authors *authors, uint32_t limit, struct run *run)
{
    if (run->end == limit) {
        return false;
    }
    run->first = run->end;
    run->who = author_of(authors, run->is_removal, run->first);
    while (run->end < limit && author_of(authors, run->is_removal, run->end) == run->who) {
        run->end++;
    }
    return true;
}

static struct doc describe_run(struct tree *tree, const struct run *run)
{
    struct doc result = doc_object();

    CHECK(run->who != NULL);
    SET_FIELD(tree, &result, LineRange.line, doc_int(run->first + 1));
    SET_FIELD(tree, &result, LineRange.count, doc_int(run->end - run->first));
    SET_FIELD(tree, &result, LineRange.who, *run->who);
    return result;
}

struct doc line_authors_blame(
    const struct line_authors *authors, struct tree *tree, const struct doc *rest)
{
    struct doc runs = doc_array();
    struct run run = {0};

    while (next_run(authors, authors->newest.count, &run)) {
        const uint8_t *start = authors->newest.items[run.first].base;
        const struct bytes last = authors->newest.items[run.end - 1];
        struct doc result;

        run.who = run.who != NULL ? run.who : rest;
        result = describe_run(tree, &run);
        SET_FIELD(tree, &result, LineRange.text,
            doc_string(bytes_of(start, (size_t)(last.base - start) + last.size)));
        tree_append(tree, &runs, result);
    }
    return runs;
}

/*
 * Compare only between the lines that no change touched. A diff of the two versions alone could
 * align repeated or moved lines differently, and so report a line that has no author.
 */
static void find_edits(
    const struct line_authors *authors, struct tree *tree, struct sequence_diff *diff)
{
    struct sequence_edit gap = {0};

    for (uint32_t i = 0; tree->err == ERR_OK && i <= authors->oldest.count; i++) {
        const struct line_outcome outcome =
            i < authors->oldest.count ? outcome_of(authors, i)
                                      : (struct line_outcome){.index = authors->newest.count};

        if (outcome.removed_by == NULL) {
            gap.removed = i - gap.from;
            gap.added = outcome.index - gap.to;
            tree->err = sequence_diff_add(authors->oldest, authors->newest, gap, tree->arena, diff);
            gap = (struct sequence_edit){.from = i + 1, .to = outcome.index + 1};
        }
    }
}

struct attribution {
    const struct line_authors *authors;
    struct tree *tree;
    struct doc runs; /* Of the current hunk. */
    const struct doc *newest;
    bool has_several;
};

static void add_runs(
    struct attribution *attribution, bool is_removal, uint32_t first, uint32_t count)
{
    struct run run = {.is_removal = is_removal, .end = first};

    while (next_run(attribution->authors, first + count, &run)) {
        struct doc result = describe_run(attribution->tree, &run);

        SET_FIELD(
            attribution->tree, &result, LineRange.side, doc_text(is_removal ? "before" : "after"));
        tree_append(attribution->tree, &attribution->runs, result);
        attribution->has_several |= attribution->newest != NULL && attribution->newest != run.who;
        if (GET_INT(run.who, Author.revision) >= GET_INT(attribution->newest, Author.revision)) {
            attribution->newest = run.who;
        }
    }
}

void line_authors_describe(const struct line_authors *authors, struct tree *tree,
    const struct diff_field *field, struct doc *result)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = FIELD_HUNKS_ARENA_MAX};
    struct tree work = {.arena = &scratch, .err = tree->err};
    struct attribution attribution = {.authors = authors, .tree = tree};
    struct field_hunks hunks = field_hunks_split(&work, field);
    struct doc lists = doc_array();
    struct line_hunk hunk = {0};

    CHECK(work.err != ERR_OK || hunks.diff.from.count == authors->oldest.count);
    find_edits(authors, &work, &hunks.diff.changes);
    tree->err = work.err;
    while (tree->err == ERR_OK && line_diff_next_hunk(&hunks.diff, &hunk)) {
        attribution.runs = doc_array();
        for (uint32_t i = hunk.first; i < hunk.end; i++) {
            const struct sequence_edit *edit = &hunks.diff.changes.edits[i];

            add_runs(&attribution, true, edit->from, edit->removed);
            add_runs(&attribution, false, edit->to, edit->added);
        }
        tree_append(tree, &lists, attribution.runs);
    }
    if (attribution.newest != NULL) {
        SET_FIELD(tree, result, FieldChange.who, *attribution.newest);
    }
    if (!attribution.has_several) {
        return;
    }
    field_hunks_describe(tree, &hunks, result);
    for (uint32_t i = 0; tree->err == ERR_OK && i < lists.count; i++) {
        SET_FIELD(tree, &tree_member(result, KEY_OF(FieldChange.hunks))->elements[i], Hunk.authors,
            lists.elements[i]);
    }
}
