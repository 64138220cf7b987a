/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which period each kind of answer relies on, and has history/coverage describe it.
 */
#include "history/query/query_question_impl.h"

#include "base/text.h"
#include "base/try.h"
#include "history/incidents/incidents.h"
#include "history/query/query_releases.h"
#include "schema/history/history_field.h"
#include "state/mirror.h"

static void add_limit(const struct question_run *run, const char *noun, uint32_t count)
{
    coverage_add(run->query->coverage, COVERAGE_LIMIT,
        text_format(run->arena, "the list ends at its limit, after %u %s", count, noun));
}

static uint64_t time_of(const struct doc *who)
{
    return mirror_time_ms(
        who, HAS(who, Author.before) ? KEY_OF(Author.beforeTime) : KEY_OF(Author.time));
}

static const struct doc *last_of(const struct doc *items)
{
    return tree_count(items) > 0 ? &items->elements[items->count - 1] : NULL;
}

/* A release counts with its objects in all namespaces, where the user may have no role. */
static void check_access_elsewhere(const struct question_run *run)
{
    struct coverage *coverage = run->query->coverage;
    struct coverage everywhere = {.question = coverage->question, .tree.arena = run->arena};

    if (coverage->question.namespace.size == 0 || coverage->question.kind != NULL ||
        !((run->query->releases != NULL && run->query->releases->has_summary) ||
            query_question_compares_releases(run))) {
        return;
    }
    everywhere.question.namespace = bytes_of(NULL, 0);
    (void)coverage_check_access(&everywhere, 0);
    if (everywhere.is_restricted) {
        coverage_add(coverage, COVERAGE_PERMISSIONS,
            text_format(run->arena, "%s, so a release may have changed more outside this namespace",
                run->question->request.secrets &&
                        run->question->request.group == HISTORY_GROUP_RELEASES
                    ? "--show-secrets or your permissions limit the query to this namespace"
                    : "you may not list all resources cluster-wide"));
    }
}

/* Without a start, the question is not about an earlier namespace of the same name. */
static void check_access(const struct question_run *run)
{
    (void)coverage_check_access(run->query->coverage,
        run->question->request.from.size > 0 ? run->period.from.revision : run->after);
    check_access_elsewhere(run);
}

static void check_future(const struct question_run *run)
{
    struct coverage *coverage = run->query->coverage;
    struct when start;

    if (when_parse(run->question->request.from, coverage->question.now_ms, &start) == ERR_OK &&
        start.revision == 0 && start.time_ms > coverage->question.now_ms) {
        coverage_add(coverage, COVERAGE_FUTURE, bytes_of_string("the start time is in the future"));
    }
}

/* A list that its limit has cut says nothing about the time before its last item. */
static enum err describe_history(struct question_run *run, struct doc *answer)
{
    const struct doc *items = GET(answer, HistoryResult.items);
    const struct doc *last = GET(last_of(items), HistoryItem.who);
    struct coverage_period *period = &run->period;

    if (GET_BOOL(answer, HistoryResult.more)) {
        add_limit(run, "items", tree_count(items));
        if (last == NULL) {
            return ERR_OK; /* The next page describes this one's period too. */
        }
        period->from.revision = (uint64_t)GET_INT(last, Author.revision);
        period->from.time_ms = time_of(last);
        period->starts_earlier = false;
    } else if (run->question->request.session.size > 0) {
        TRY(query_question_check_session(run, period, answer));
    }
    TRY(coverage_check_period(run->query->coverage, period));
    check_access(run);
    return ERR_OK;
}

/* What a restore discarded is no part of any state, so it matters only at the two ends. */
static enum err describe_diff(const struct question_run *run)
{
    const struct coverage_period *period = &run->period;
    struct coverage *coverage = run->query->coverage;

    if (run->question->request.from.size > 0 && !period->starts_earlier) {
        TRY(coverage_check_state(coverage, &period->from, period->starts_at_time));
    }
    /* A restore may also have discarded the rest of a release. */
    TRY(run->question->request.release.size > 0 ? coverage_check_period(coverage, period)
                                                : coverage_check_result(coverage, period));
    check_access(run);
    return ERR_OK;
}

static void extend_to(struct coverage_period *period, const struct doc *who)
{
    const uint64_t time_ms = time_of(who);

    period->from.time_ms = time_ms < period->from.time_ms ? time_ms : period->from.time_ms;
    period->starts_earlier |= HAS(who, Author.before);
}

/* The period reaches back to the oldest change that the answer names. */
static enum err describe_authors(const struct question_run *run, const struct doc *answer)
{
    struct coverage *coverage = run->query->coverage;
    struct coverage_period period = run->period;

    period.from = period.to;
    period.starts_earlier = false;
    FOR_EACH (item, GET_LIST(answer, BlameResult.items)) {
        extend_to(&period, GET(item, BlameItem.who));
        FOR_EACH (lines, GET_LIST(item, BlameItem.lines)) {
            extend_to(&period, GET(lines, LineRange.who));
        }
    }
    FOR_EACH (step, GET_LIST(answer, WhyResult.steps)) {
        extend_to(&period, GET(step, WhyStep.who));
    }
    if (GET_BOOL(answer, WhyResult.more)) {
        add_limit(run, "steps", GET_COUNT(answer, WhyResult.steps));
    }
    /* The query itself has said what retention took. */
    period.starts_earlier &= !coverage->start.is_truncated;
    return coverage_check_result(coverage, &period);
}

static enum err describe_incidents(const struct question_run *run, const struct doc *answer)
{
    struct coverage *coverage = run->query->coverage;

    TRY(coverage_check_period(coverage, &run->period));
    FOR_EACH (item, GET_LIST(answer, IncidentsResult.items)) {
        if (GET_BOOL(item, Incident.truncated)) {
            coverage_add_earlier(coverage, INCIDENTS_TRUNCATED);
        }
    }
    coverage_add_all(coverage, GET(answer, IncidentsResult.notChecked));
    if (GET_BOOL(answer, IncidentsResult.more)) {
        add_limit(run, "incidents", GET_COUNT(answer, IncidentsResult.items));
    }
    if (GET_BOOL(answer, IncidentsResult.incomplete)) {
        coverage_add(coverage, COVERAGE_LIMIT,
            bytes_of_string("the search for broken paths reached its limit"));
    }
    return ERR_OK;
}

static enum err describe_backtest(const struct question_run *run, const struct doc *answer)
{
    const struct doc *counts = GET(answer, BacktestResult.counts);
    const uint32_t listed = GET_COUNT(answer, BacktestResult.items);

    TRY(coverage_check_period(run->query->coverage, &run->period));
    check_access(run);
    if (GET_INT(counts, BacktestCounts.refused) + GET_INT(counts, BacktestCounts.warned) +
            GET_INT(counts, BacktestCounts.audited) + GET_INT(counts, BacktestCounts.pruned) >
        listed) {
        add_limit(run, "findings", listed);
    }
    return ERR_OK;
}

static bool is_report(enum query_verb verb)
{
    return verb >= QUERY_WHO_CAN && verb <= QUERY_READS;
}

static enum err describe_verb(struct question_run *run, struct doc *answer)
{
    const enum query_verb verb = run->question->verb;

    if (verb == QUERY_HISTORY) {
        return describe_history(run, answer);
    }
    if (verb == QUERY_DIFF) {
        return describe_diff(run);
    }
    if (verb == QUERY_BLAME || verb == QUERY_WHY) {
        return describe_authors(run, answer);
    }
    if (verb == QUERY_INCIDENTS) {
        return describe_incidents(run, answer);
    }
    /* A report checks its period first, because its errors depend on that. */
    return verb == QUERY_BACKTEST ? describe_backtest(run, answer) : ERR_OK;
}

static void set_summary_fields(const struct question_run *run, bool is_clamped, struct doc *answer)
{
    const enum query_verb verb = run->question->verb;
    struct coverage *coverage = run->query->coverage;
    struct tree *tree = &coverage->tree;

    if (verb <= QUERY_DIFF && is_clamped) {
        SET_FIELD(
            tree, answer, RangeResult.clamped, doc_text(coverage_start_reason(&coverage->start)));
    }
    if (is_report(verb)) {
        struct doc omitted = coverage_list(coverage, COVERAGE_ANY & ~COVERAGE_LIMIT);

        FOR_EACH (note, GET_LIST(answer, Report.omitted)) {
            tree_append(tree, &omitted, *note);
        }
        SET_FIELD(tree, answer, Report.truncated, doc_bool(is_clamped));
        SET_FIELD(tree, answer, Report.omitted, omitted);
    } else if (coverage->is_restricted) {
        SET_FIELD(tree, answer, RangeResult.restricted, doc_bool(true));
    }
}

enum err query_question_describe(struct question_run *run, struct doc *answer)
{
    const struct query_question *question = run->question;
    const bool is_clamped = run->period.starts_earlier && question->request.from.size > 0;

    if (question->verb == QUERY_AUDIT_MATCHES) {
        return ERR_OK;
    }
    if ((question->verb == QUERY_HISTORY && question->request.release.size == 0 &&
            question->request.releases_of.size == 0) ||
        question->verb == QUERY_INCIDENTS) {
        TRY(query_question_check_subject(run, answer));
    }
    TRY(describe_verb(run, answer));
    check_future(run);
    set_summary_fields(run, is_clamped, answer);
    return coverage_write(run->query->coverage, answer);
}

enum err query_question_fail_absent(
    const struct question_run *run, struct bytes what, struct error *out_error)
{
    const struct coverage *asked = run->query->coverage;
    struct coverage whole = {
        .question = asked->question, .start = asked->start, .tree.arena = run->arena};
    struct coverage_period period;

    coverage_add_earlier(&whole, "it may be ");
    coverage_add_all(&whole, run->query->omissions);
    TRY(coverage_find_period(&whole, NULL, NULL, &period));
    TRY(coverage_check_period(&whole, &period));
    return coverage_fail_absent(&whole, what, out_error);
}
