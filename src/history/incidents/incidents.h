/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The incidents query: each period in which a workload was unhealthy, and the change that caused
 * it. docs/reference/history-api.md describes the result, and decisions 0171, 0191 and 0260 the
 * method.
 *
 *   log ──▶ symptoms ──▶ incidents ──▶ path ──▶ cause, or a list ──▶ outages ──▶ undo
 *
 * The folders follow the stages:
 *   symptoms/  finds the intervals in which objects were unhealthy, and merges them into incidents.
 *   evidence/  finds a pod that failed, the last one that worked, and what they use and call.
 *   causes/    has one file for each of the three rules that name a cause, and one for the list.
 *   result/    groups incidents into outages, and names the command that undoes a cause.
 *   reads/     caches the log for all stages, since one analysis makes hundreds of reads.
 *
 * Why the rules hold:
 * - The last pod that worked is the baseline, rather than a fixed period. A bad ConfigMap can be
 *   days old when a restart first loads it.
 * - A change is named only if it is in effect and has evidence (enum incident_evidence). Time
 *   alone always finds a culprit, so other changes are only listed.
 * - A controller's write is traced back to the change that led to it. Reverting only the write
 *   would make the controller repeat it.
 * - The diagnosis can be wrong, so the rollback alone judges whether an undo is safe.
 * - The result depends only on the log and the query, so it also works offline. The client reads
 *   container logs, with its user's permissions, and only shows them.
 *
 * Owner    the result belongs to the arena.
 * Thread   as for point-in-time reads (history/replay/past.h).
 * Limit    INCIDENTS_MAX incidents are analysed; INCIDENTS_INTERVALS_MAX intervals in the period.
 * Promise  the result names no object and no change that the query's user may not read.
 */
#ifndef HISTORY_INCIDENTS_INCIDENTS_H
#define HISTORY_INCIDENTS_INCIDENTS_H

#include "base/error.h"
#include "history/query/query.h"

/* The subject of the statement about expired history (history/coverage/coverage_start.h). */
#define INCIDENTS_TRUNCATED "the start or the cause of an incident may be "

#define INCIDENTS_MAX 1000
#define INCIDENTS_INTERVALS_MAX 250000

struct incidents_request {
    struct past_scope scope; /* The workloads to report. */
    struct bytes namespace;  /* The namespace of `scope`; empty: all. */
    struct past_point from;
    struct past_point to; /* Its time is the end of the period, not that of the last entry. */
    uint32_t count_max;   /* Older incidents are listed only if they have not ended. */
    uint64_t failing_ms;  /* Since when the user says that `scope.key` has been failing; or 0. */
    bool lists_workloads;
    bool lists_health;        /* List workloads, and why each has not finished its rollout. */
    bool is_brief;            /* Describe only a few ongoing outages in full, */
    struct bytes expanded;    /* and the one with this ID. */
    const struct view *state; /* The whole state at `to`; NULL: read it from the log. */
};

/* Run the query. ERR_TOO_MANY and ERR_INVALID come with a message; other errors are those of
 * past_changes() and query_compare(). */
MUST_USE enum err incidents_find(const struct history_query *history_query,
    const struct incidents_request *request, struct arena *arena, struct doc *out_result,
    struct error *error);

#endif
