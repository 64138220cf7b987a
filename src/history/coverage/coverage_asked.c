/* SPDX-License-Identifier: Apache-2.0 */
/* Compares what a question asks with what its query has read. */
#include "history/coverage/coverage_impl.h"

#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"

void coverage_ask(
    struct coverage *coverage, enum coverage_need need, const struct coverage_period *period)
{
    coverage->need = need;
    coverage->period = *period;
    coverage->asked = (struct past_interval){period->from.revision, period->to.revision};
}

struct past_reads *coverage_reads(struct coverage *coverage)
{
    return coverage != NULL ? &coverage->reads : NULL;
}

void coverage_stop(struct coverage *coverage)
{
    if (coverage == NULL) {
        return;
    }
    coverage->is_stopped = true;
    coverage->period.starts_earlier = false;
    if (coverage->reads.stop.revision != 0) {
        coverage->period.from = coverage->reads.stop;
    }
}

void coverage_add_limit(struct coverage *coverage, uint32_t count, const char *noun)
{
    if (coverage != NULL) {
        coverage_add(coverage, COVERAGE_LIMIT,
            text_format(
                coverage->tree.arena, "the list ends at its limit, after %u %s", count, noun));
    }
}

/* Even an answer about an earlier period can change, by a redaction or a late access record. Only
 * a period that reaches the end of the log gets a time from which the state is not known. */
void coverage_add_unconfirmed(struct coverage *coverage)
{
    const struct when last = {.revision = view_stat(coverage->question.types)->revision};
    const struct coverage_period *period = &coverage->period;
    const bool reaches_end =
        period->to.revision == 0 || (period->ends_at_time && period->to.revision >= last.revision);
    struct past_point end;

    if (past_find(coverage->question.log, &last, &end) != ERR_OK) {
        end.time_ms = 0;
    }
    coverage_add_interval(coverage, COVERAGE_UNCONFIRMED,
        doc_string(coverage_describe_end(coverage->tree.arena, last.revision, end.time_ms)),
        reaches_end ? end.time_ms : 0, 0);
}

struct bytes coverage_describe_end(struct arena *arena, uint64_t revision, uint64_t time_ms)
{
    char time[TIMESTAMP_SIZE + 1] = "";

    if (time_ms != 0) {
        timestamp_write(time_ms < TIMESTAMP_MS_MAX ? time_ms : TIMESTAMP_MS_MAX, time);
    }
    return text_format(arena,
        "this server has no quorum or is behind, so any changes after revision %llu%s%s%s are "
        "missing",
        (unsigned long long)revision, time_ms != 0 ? ", " : "", time, time_ms != 0 ? "," : "");
}

enum err coverage_check_asked(struct coverage *coverage)
{
    struct coverage_period period = coverage->period;

    if (coverage->is_checked) {
        return ERR_OK;
    }
    coverage->is_checked = true;
    if (coverage->need == COVERAGE_NEEDS_CHANGES) {
        return coverage_check_period(coverage, &period);
    }
    if (coverage->need == COVERAGE_NEEDS_STATES && !period.starts_earlier) {
        TRY(coverage_check_state(coverage, &period.from, period.starts_at_time));
    }
    /* Such a query says more exactly what retention took. */
    if (coverage->need == COVERAGE_NEEDS_LAST_CHANGES) {
        period.starts_earlier &= coverage_list(coverage, COVERAGE_RETENTION).count == 0;
    }
    return coverage_check_result(coverage, &period);
}

enum err coverage_finish(struct coverage *coverage)
{
    struct arena *arena = coverage->tree.arena;
    struct past_interval unread;

    TRY(coverage_check_asked(coverage));
    if (!coverage->is_stopped &&
        past_reads_find_unread(&coverage->reads, coverage->asked, &unread)) {
        coverage_add(coverage, COVERAGE_SCOPE,
            text_format(arena, "the query did not read the changes from revision %llu to %.*s",
                (unsigned long long)unread.after + 1,
                TEXT_OF(unread.to != 0 ? text_format(arena, "%llu", (unsigned long long)unread.to)
                                       : bytes_of_string("now"))));
    }
    return ERR_OK;
}
