/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Divides a rollback plan that is too large for one log entry, or whose order matters, into parts
 * (docs/internals/decisions/0212-rollback-in-parts.md).
 *
 * Only the first part is committed; the rest is planned again. Steps that a new plan would no
 * longer find, such as the dependents of a recreated owner, therefore stay in one part. Controllers
 * run between the parts, so objects come before their users, and deletions last. An
 * autoscaler is deleted with the step that restores its workload's count.
 *
 * Owner    temporary data is allocated in the plan's arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_PLAN_ROLLBACK_PARTS_H
#define HISTORY_ROLLBACK_PLAN_ROLLBACK_PARTS_H

#include "history/rollback/rollback.h"

struct rollback_parts_options {
    const size_t *sizes;      /* Bytes that each step writes, after compression. */
    size_t size_max;          /* Of a part; exceeded only by steps that cannot be separated. */
    bool restarts, recreates; /* As in rollback_options. */
    bool is_cluster;          /* The scope is the whole cluster, without `after`. */
    /* A list of the namespaces whose webhook servers do not answer. Their workloads do not wait for
     * their configuration, whose admission may need those servers. */
    struct doc webhook_namespaces;
};

/* What some steps of the plan must wait for after others; NULL if all can share one entry. */
const char *rollback_parts_wait(const struct rollback *plan);

/* Set `out_parts[i]` to the part of step i, counted from 0. ERR_NO_MEMORY. */
MUST_USE enum err rollback_parts_assign(const struct rollback *plan,
    const struct rollback_parts_options *options, uint32_t *out_parts, uint32_t *out_count);

/*
 * Whether a state quota of `limit` bytes admits the encoded `operations`, once earlier parts have
 * added `pending` bytes to `view`. ERR_QUOTA.
 */
MUST_USE enum err rollback_parts_check_quota(
    const struct view *view, uint64_t limit, uint64_t pending, struct bytes operations);

#endif
