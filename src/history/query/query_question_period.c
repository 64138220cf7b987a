/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the period that a question asks about, and the part of it that the log has. */
#include "history/query/query_question_impl.h"

#include "base/text.h"
#include "base/try.h"
#include "history/query/query_releases.h"

static enum err parse(const struct question_run *run, struct bytes text, struct when *out_when)
{
    if (release_is_reference(text)) {
        return query_question_find_release_end(run, text, out_when);
    }
    if (when_parse(text, run->query->coverage->question.now_ms, out_when) != ERR_OK) {
        return error_set(run->error, ERR_INVALID,
            "\"%.*s\": expected a revision, a timestamp such as 2026-01-02T03:04:05Z, a "
            "relative time such as -15m, or a release such as helm/shop@3",
            TEXT_OF(text));
    }
    return ERR_OK;
}

static enum err find(const struct question_run *run, const struct when *from, const struct when *to,
    struct coverage_period *out_period)
{
    const enum err err = coverage_find_period(run->query->coverage, from, to, out_period);
    uint64_t latest = from != NULL ? from->revision : 0;

    if (err != ERR_NOT_FOUND) {
        return err;
    }
    if (to != NULL && to->revision > latest) {
        latest = to->revision;
    }
    return error_set(
        run->error, err, "revision %llu does not exist yet", (unsigned long long)latest);
}

enum err query_question_find_point(
    const struct question_run *run, struct bytes text, struct past_point *out_point)
{
    struct coverage_period period;
    struct when when;

    TRY(parse(run, text, &when));
    TRY(find(run, NULL, &when, &period));
    *out_point = period.to;
    return ERR_OK;
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    *(uint64_t *)data = entry->revision - 1;
    return ERR_OK;
}

/* The period of the entry that contains the parameter `revision`. */
static enum err find_entry(struct question_run *run)
{
    const struct history_request *request = &run->question->request;
    const struct coverage_start *start = &run->query->coverage->start;
    struct coverage_period *period = &run->period;

    if (request->from.size > 0 || request->to.size > 0) {
        return error_set(run->error, ERR_INVALID, "revision excludes from and to");
    }
    if (start->is_truncated && request->revision <= start->revision) {
        return coverage_start_fail(start, "the state before that revision is ", run->error);
    }
    TRY(find(run, NULL, &(struct when){.revision = request->revision}, period));
    TRY(past_log_read_to(
        run->query->log, period->to.index, period->to.index, on_entry, &run->after));
    run->to = period->to.revision;
    period->from = (struct past_point){
        .index = period->to.index - 1, .revision = run->after, .time_ms = period->to.time_ms};
    period->starts_earlier = false;
    return ERR_OK;
}

/* Whether the answer must not start later than requested: a client that pages by revision relies on
 * the error, and a patch or plan for a part of the period would be wrong. */
static bool needs_exact_start(const struct question_run *run, const struct when *from)
{
    if (run->question->verb != QUERY_HISTORY && run->question->verb != QUERY_DIFF) {
        return false;
    }
    if (run->question->request.patch != HISTORY_PATCH_UNSET) {
        return from != NULL || run->query->coverage->start.is_truncated;
    }
    return from != NULL && from->revision != 0;
}

/* A revision that a restore discarded means the restore itself, and such a time the state before
 * it. So a period within the lost history can seem reversed. */
static enum err check_reversed(const struct question_run *run)
{
    const struct coverage_period *period = &run->period;
    struct coverage_restore at_start = {0}, at_end = {0};

    if (!period->starts_at_time && period->ends_at_time) {
        TRY(coverage_find_restore(run->query->log, &period->from, false, &at_start));
        TRY(coverage_find_restore(run->query->log, &period->to, true, &at_end));
    }
    return at_start.time_ms != 0 && at_start.time_ms == at_end.time_ms
               ? ERR_OK
               : error_set(run->error, ERR_INVALID, "the end of the range is before its start");
}

enum err query_question_find_period(struct question_run *run)
{
    const struct history_request *request = &run->question->request;
    const enum query_verb verb = run->question->verb;
    const struct bytes start = request->from.size == 0 && verb == QUERY_INCIDENTS
                                   ? bytes_of_string("-24h")
                                   : request->from;
    /* Finding the present costs a scan of the newest entries, so only these queries do. */
    const bool has_end = request->to.size > 0 || (verb >= QUERY_INCIDENTS && verb <= QUERY_READS);
    struct when from = {0}, to = {.time_ms = UINT64_MAX};
    struct coverage_period *period = &run->period;

    if (request->revision != 0) {
        return find_entry(run);
    }
    if (release_is_reference(start) && release_is_reference(request->to)) {
        TRY(query_question_find_release_range(run, &from, &to));
    } else {
        TRY(start.size > 0 ? parse(run, start, &from) : ERR_OK);
        TRY(request->to.size > 0 ? parse(run, request->to, &to) : ERR_OK);
    }
    TRY(find(run, start.size > 0 ? &from : NULL, has_end ? &to : NULL, period));
    if (period->starts_earlier && needs_exact_start(run, start.size > 0 ? &from : NULL)) {
        return ERR_GONE;
    }
    if (has_end && period->to.revision < period->from.revision && request->from.size > 0) {
        TRY(check_reversed(run));
    }
    if ((verb == QUERY_WHO_CAN && start.size == 0) ||
        (has_end && period->to.index < period->from.index)) {
        period->from = period->to;
        period->starts_earlier = false;
    }
    run->after = period->starts_earlier && (verb != QUERY_DIFF || start.size == 0)
                     ? 0
                     : period->from.revision;
    run->to = period->to.revision;
    return ERR_OK;
}

enum err query_question_find_release(
    struct question_run *run, const struct release_reference *reference)
{
    struct query_releases *releases = run->query->releases;
    struct coverage *coverage = run->query->coverage;
    const struct release *release;

    TRY(query_question_resolve_release(run, &releases->finder, reference, &releases->only));
    release = releases->only;
    if (release->is_truncated && run->question->request.patch != HISTORY_PATCH_UNSET) {
        return coverage_start_fail(&coverage->start, QUERY_RELEASES_START, run->error);
    }
    if (release->is_truncated) {
        coverage_add_earlier(coverage, QUERY_RELEASES_START);
    } else if (release->is_repeat && reference->revision == 0) {
        coverage_add_earlier(coverage, "this sync repeats one that is ");
    }
    run->after = release->is_truncated ? 0 : release->first - 1;
    run->to = release->last;
    run->period = (struct coverage_period){0};
    TRY(find(run, run->after != 0 ? &(struct when){.revision = run->after} : NULL,
        run->to != 0 ? &(struct when){.revision = run->to} : NULL, &run->period));
    run->period.from.time_ms = release->is_truncated ? run->period.from.time_ms : release->first_ms;
    run->period.starts_earlier = false;
    return ERR_OK;
}
