/* SPDX-License-Identifier: Apache-2.0 */
#include "server/copy/copy_query.h"

#include <inttypes.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/coverage/coverage.h"
#include "history/query/query_history.h"
#include "schema/history/history_field.h"

struct copy_run {
    const struct history_copy *copy;
    const struct query_question *question;
    const struct history_query *query;
    uint64_t now_ms;
    struct tree tree;
    struct when from, to; /* Without a start, `from` is zeroed. */
    size_t first, last;   /* The parts that overlap the period. */
    uint64_t page;        /* The revision at which the list continues in `last`; or 0. */
    bool starts_in_gap;   /* The period begins between the part `first` and the one before it. */
};

static bool is_list(const struct query_question *question)
{
    return question->verb == QUERY_HISTORY || question->verb == QUERY_WHO_CAN ||
           question->verb == QUERY_IMAGES || question->verb == QUERY_CHANGES ||
           question->verb == QUERY_READS;
}

static struct bytes revision_text(struct copy_run *run, uint64_t revision)
{
    return doc_bytes(
        (const struct doc[]){tree_format(&run->tree, "%llu", (unsigned long long)revision)});
}

/* -- One part ---------------------------------------------------------------------------------- */

/* State what follows the part at `position`. */
static void add_end(struct copy_run *run, size_t position, struct doc *omissions)
{
    const struct copy_record *record = run->copy->parts[position].record;
    const struct copy_record *next =
        position + 1 < run->copy->count ? run->copy->parts[position + 1].record : NULL;
    struct tree *tree = &run->tree;
    char text[HISTORY_COPY_TEXT_SIZE];
    struct doc omission;

    if (next != NULL && next->timeline == record->timeline &&
        next->begin.revision == record->end.revision) {
        return;
    }
    history_copy_describe_end(run->copy, position, text);
    omission = coverage_omission(tree,
        next != NULL && next->timeline != record->timeline ? "restore" : "retention",
        bytes_of_string(text));
    SET_FIELD(tree, &omission, Omission.from, coverage_time(tree, record->end.time_ms));
    if (next != NULL) {
        SET_FIELD(tree, &omission, Omission.to, coverage_time(tree, next->begin.time_ms));
    }
    tree_append(tree, omissions, omission);
}

static enum err ask_part(struct copy_run *run, size_t position,
    const struct query_question *question, const struct doc *omissions, struct doc *out_result,
    struct error *error)
{
    AUTO(past_cache_deinit) struct past_cache cache = {0};
    AUTO(view_release) struct view *types = NULL;
    struct past_log log = past_log_for_scan(&run->copy->parts[position].log, &cache);
    struct history_query query = *run->query;
    enum err err;

    TRY(run->tree.err);
    query.log = &log;
    query.omissions = omissions;
    query.flags |= question->request.secrets ? 0 : QUERY_SECRET_METADATA;
    if (query.types == NULL || position + 1 < run->copy->count) {
        TRY(query_read_types(&log, &types));
        query.types = types;
        query.has_state = false;
    }
    *error = (struct error){0};
    err = query_question_run(question, &query, run->now_ms, run->tree.arena, out_result, error);
    (void)log.ops->unmap(log.archive); /* It only saves memory. */
    return err;
}

/* The object, release or type may exist in another part. */
static bool may_be_elsewhere(enum err err)
{
    return err == ERR_NOT_FOUND || err == ERR_GONE || err == ERR_INVALID;
}

/* Only a part's own log can tell whether it has a release. */
static enum err ask_each(struct copy_run *run, struct doc *out_result, struct error *error)
{
    enum err newest = ERR_OK;

    for (size_t i = run->copy->count; i-- > 0;) {
        struct doc omissions = doc_array();
        struct error failure = {0};
        enum err err;

        if (run->question->request.to.size == 0 && run->question->request.release.size == 0) {
            add_end(run, i, &omissions);
        }
        err = ask_part(run, i, run->question, &omissions, out_result, &failure);
        if (!may_be_elsewhere(err)) {
            *error = failure;
            return err;
        }
        if (newest == ERR_OK) {
            *error = failure;
            newest = err;
        }
    }
    return newest;
}

/* -- Queries that one part answers ------------------------------------------------------------- */

static enum err ask_last(struct copy_run *run, struct doc *out_result, struct error *error)
{
    const struct copy_part *part = &run->copy->parts[run->last];
    const bool is_cut = run->first < run->last || run->starts_in_gap;
    const bool is_after = history_copy_is_after(part, &run->to);
    struct query_question question = *run->question;
    struct doc omissions = doc_array();
    char text[HISTORY_COPY_TEXT_SIZE];

    if (is_after && run->to.revision != 0) {
        history_copy_describe_end(run->copy, run->last, text);
        return error_set(error, ERR_GONE, "%s", text);
    }
    if (is_cut && question.verb == QUERY_DIFF &&
        (run->from.revision != 0 || question.request.patch != HISTORY_PATCH_UNSET)) {
        history_copy_describe_end(run->copy, run->last - 1, text);
        return error_set(error, ERR_GONE, "compare two points on one side: %s", text);
    }
    if (is_cut) {
        add_end(run, run->last - 1, &omissions);
        tree_append(&run->tree, &omissions,
            coverage_omission(&run->tree, "retention",
                text_format(run->tree.arena,
                    "this answer covers only the history after revision %" PRIu64
                    ": for the earlier history, ask about a period that ends at revision %" PRIu64,
                    part->record->begin.revision, part[-1].record->end.revision)));
    }
    if (is_cut && question.verb != QUERY_BLAME && question.verb != QUERY_WHY) {
        question.request.from = revision_text(run, part->record->begin.revision);
    }
    if (is_after) {
        add_end(run, run->last, &omissions);
    }
    return ask_part(run, run->last, &question, &omissions, out_result, error);
}

/* -- Lists ------------------------------------------------------------------------------------- */

/* Whether a part before `first` goes on after the start of the period, as after a VM rollback. */
static bool overlaps_earlier(const struct copy_run *run)
{
    for (size_t i = 0; i < run->first; i++) {
        const struct past_point *end = &run->copy->parts[i].record->end;

        if (run->from.revision != 0 ? run->from.revision < end->revision
                                    : run->from.time_ms < end->time_ms) {
            return true;
        }
    }
    return false;
}

/* Limit the question to the part at `position`, and say what the period lacks beside that. */
static void narrow(
    struct copy_run *run, size_t position, struct history_request *request, struct doc *omissions)
{
    const struct copy_part *part = &run->copy->parts[position];
    const bool starts_in_gap = position == run->first && run->starts_in_gap;

    if (starts_in_gap || (position == run->first && overlaps_earlier(run))) {
        add_end(run, position - 1, omissions);
    }
    if (starts_in_gap || position > run->first) {
        request->from = revision_text(run, part->record->begin.revision);
    }
    if (position == run->first && !starts_in_gap &&
        run->from.revision > part->record->end.revision) {
        request->from = revision_text(run, part->record->end.revision);
    }
    if (position < run->last || history_copy_is_after(part, &run->to)) {
        add_end(run, position, omissions);
        request->to = bytes_of(NULL, 0);
    }
    if (run->page != 0) {
        request->continue_ = position == run->last && run->page <= part->record->end.revision
                                 ? revision_text(run, run->page)
                                 : bytes_of_string("start");
    }
}

static struct doc join_lists(
    struct tree *tree, const struct doc *newer, const struct doc *older, bool is_set)
{
    struct doc list = newer != NULL ? tree_shallow(tree, newer) : doc_array();

    FOR_EACH (item, older) {
        if (!is_set || !tree_has(&list, item)) {
            tree_append(tree, &list, *item);
        }
    }
    return list;
}

static void join_coverage(struct tree *tree, const struct doc *newer, struct doc *older)
{
    const struct doc missing = join_lists(tree, GET(newer, CoveredResult.coverage.missing),
        GET(older, CoveredResult.coverage.missing), true);
    struct doc coverage = tree_shallow(tree, GET(older, CoveredResult.coverage));

    SET_FIELD(tree, &coverage, Coverage.missing, missing);
    SET_FIELD(tree, &coverage, Coverage.complete, doc_bool(missing.count == 0));
    SET_FIELD(tree, older, CoveredResult.coverage, coverage);
    if (HAS(older, Report.omitted)) {
        SET_FIELD(tree, older, Report.omitted,
            join_lists(tree, GET(newer, Report.omitted), GET(older, Report.omitted), true));
    }
}

/* Put the rows of `newer` before those of `older`, which says where the joined list ends. */
static void join(struct copy_run *run, const struct doc *newer, struct doc *older)
{
    struct tree *tree = &run->tree;

    SET_FIELD(tree, older, HistoryResult.items,
        join_lists(tree, GET(newer, HistoryResult.items), GET(older, HistoryResult.items),
            run->question->verb == QUERY_WHO_CAN));
    join_coverage(tree, newer, older);
    if (run->question->verb != QUERY_HISTORY) {
        SET_FIELD(tree, older, Report.to, *GET(newer, Report.to));
        return;
    }
    if (!HAS(newer, HistoryResult.unknown)) {
        (void)doc_object_remove(older, bytes_of_string(KEY_OF(HistoryResult.unknown)));
    }
    if (GET_BOOL(newer, HistoryResult.erased)) {
        SET_FIELD(tree, older, HistoryResult.erased, doc_bool(true));
    }
    if (HAS(newer, HistoryResult.range) && HAS(older, HistoryResult.range)) {
        struct doc range = tree_shallow(tree, GET(older, HistoryResult.range));

        SET_FIELD(tree, &range, HistoryRange.to, *GET(newer, HistoryResult.range.to));
        SET_FIELD(tree, older, HistoryResult.range, range);
    }
}

static void add_missing(struct tree *tree, struct doc *result, const struct doc *omissions)
{
    struct doc coverage = tree_shallow(tree, GET(result, CoveredResult.coverage));

    SET_FIELD(tree, &coverage, Coverage.missing,
        join_lists(tree, GET(result, CoveredResult.coverage.missing), omissions, true));
    SET_FIELD(tree, &coverage, Coverage.complete, doc_bool(false));
    SET_FIELD(tree, result, CoveredResult.coverage, coverage);
}

/* A token is a revision. If a later part has that revision too, "POSITION." precedes it. */
static void set_token(struct copy_run *run, size_t position, uint64_t revision, struct doc *result)
{
    const bool is_ambiguous =
        history_copy_find(run->copy, &(struct when){.revision = revision}) != position;

    SET_FIELD(&run->tree, result, HistoryResult.continue_,
        is_ambiguous ? tree_format(&run->tree, "%zu.%llu", position, (unsigned long long)revision)
                     : doc_string(revision_text(run, revision)));
}

/* The list is full, and the part at `position` has more. */
static void cut_at(struct copy_run *run, size_t position, struct doc *result)
{
    struct doc omissions = doc_array();

    tree_append(&run->tree, &omissions,
        coverage_omission(&run->tree, "limit",
            text_format(run->tree.arena, "the list ends at its limit, after %u items",
                GET_COUNT(result, HistoryResult.items))));
    add_missing(&run->tree, result, &omissions);
    SET_FIELD(&run->tree, result, HistoryResult.more, doc_bool(true));
    if (run->question->request.group == HISTORY_GROUP_RELEASES) {
        set_token(run, position, run->copy->parts[position].record->end.revision, result);
    }
}

/* Make the answer of the part at `position` the joined one. `newer` may be NULL. */
static void take_answer(
    struct copy_run *run, size_t position, const struct doc *newer, struct doc *answer)
{
    uint64_t revision = 0;

    if (newer != NULL) {
        join(run, newer, answer);
    }
    if (text_read_uint(GET_TEXT(answer, HistoryResult.continue_), &revision) &&
        revision > run->copy->parts[position].record->begin.revision) {
        set_token(run, position, revision, answer);
    }
}

static enum err ask_all(struct copy_run *run, struct doc *out_result, struct error *error)
{
    const uint64_t asked = run->question->request.limit;
    const uint64_t limit = asked > 0 && asked < QUERY_HISTORY_MAX ? asked : QUERY_HISTORY_MAX;
    const bool has_limit = run->question->verb == QUERY_HISTORY;
    struct doc result = doc_object(), skipped = doc_array();
    enum err outcome = ERR_NOT_FOUND;

    for (size_t i = run->last + 1; i-- > run->first && !GET_BOOL(&result, HistoryResult.more) &&
                                   !HAS(&result, HistoryResult.continue_);) {
        const uint64_t count = GET_COUNT(&result, HistoryResult.items);
        const bool is_full = has_limit && count >= limit;
        struct query_question question = *run->question;
        struct error failure = {0};
        struct doc older;
        enum err err;

        narrow(run, i, &question.request, &skipped);
        question.request.limit = is_full ? 1 : limit - count;
        err = ask_part(run, i, &question, &skipped, &older, &failure);
        if (err != ERR_OK && (i == run->last || !may_be_elsewhere(err))) {
            *error = failure;
            outcome = err;
        }
        TRY(may_be_elsewhere(err) ? ERR_OK : err);
        if (err != ERR_OK && outcome == ERR_OK && skipped.count > 0) {
            add_missing(&run->tree, &result, &skipped);
            if (HAS(&result, Report.omitted)) {
                SET_FIELD(&run->tree, &result, Report.omitted,
                    join_lists(&run->tree, GET(&result, Report.omitted), &skipped, true));
            }
        } else if (err == ERR_OK && is_full && GET_COUNT(&older, HistoryResult.items) > 0) {
            cut_at(run, i, &result);
        } else if (err == ERR_OK) {
            take_answer(run, i, outcome == ERR_OK ? &result : NULL, &older);
            result = older;
            outcome = ERR_OK;
            *error = (struct error){0};
        }
    }
    *out_result = result;
    TRY(outcome);
    return run->tree.err;
}

/* -- The period -------------------------------------------------------------------------------- */

static void find_page(struct copy_run *run)
{
    struct bytes rest = run->question->request.continue_, first = {0};
    uint64_t position = 0;

    if (text_read_uint(rest, &run->page)) {
        position = history_copy_find(run->copy, &(struct when){.revision = run->page});
    } else if (!text_next(&rest, '.', &first) || !text_read_uint(first, &position) ||
               !text_read_uint(rest, &run->page)) {
        run->page = 0;
    }
    if (run->page != 0 && position < run->last) {
        run->last = position > run->first ? position : run->first;
        run->to = (struct when){.time_ms = UINT64_MAX};
    }
}

/* The changes that a VM rollback has lost also follow the revision to which it went back. */
static void include_lost_changes(struct copy_run *run)
{
    for (size_t i = run->first; i-- > 0;) {
        const struct copy_record *first = run->copy->parts[run->first].record;

        if (first->restored == run->from.revision && first->begin.revision == first->restored &&
            history_copy_has_begun(&run->copy->parts[i], &run->from) &&
            !history_copy_is_after(&run->copy->parts[i], &run->from)) {
            run->first = i;
        }
    }
}

/* Returns false if the period is not made of revisions and times. */
static bool find_period(struct copy_run *run)
{
    const struct query_question *question = run->question;
    const struct history_request *request = &question->request;
    const struct bytes from = request->from.size == 0 && question->verb == QUERY_INCIDENTS
                                  ? bytes_of_string("-24h")
                                  : request->from;

    run->to = (struct when){.revision = request->revision, .time_ms = run->now_ms};
    if (request->release.size > 0 ||
        (from.size > 0 && when_parse(from, run->now_ms, &run->from) != ERR_OK) ||
        (request->to.size > 0 && when_parse(request->to, run->now_ms, &run->to) != ERR_OK)) {
        return false;
    }
    run->last = history_copy_find(run->copy, &run->to);
    run->first = history_copy_find(run->copy, &run->from);
    if (request->revision != 0 || (question->verb == QUERY_WHO_CAN && from.size == 0)) {
        run->first = run->last;
    } else if (run->first < run->last &&
               history_copy_is_after(&run->copy->parts[run->first], &run->from)) {
        run->first++;
        run->starts_in_gap = true;
    } else if (is_list(question) && run->from.revision != 0 && run->to.revision == 0) {
        include_lost_changes(run);
    }
    run->first = run->first < run->last ? run->first : run->last;
    find_page(run);
    return true;
}

enum err copy_query_run(const struct history_copy *copy, const struct query_question *question,
    const struct history_query *history_query, uint64_t now_ms, struct arena *arena,
    struct doc *out_result, struct error *error)
{
    struct copy_run run = {.copy = copy,
        .question = question,
        .query = history_query,
        .now_ms = now_ms,
        .tree.arena = arena};

    if (!find_period(&run)) {
        return ask_each(&run, out_result, error);
    }
    return is_list(question) && question->request.revision == 0 ? ask_all(&run, out_result, error)
                                                                : ask_last(&run, out_result, error);
}
