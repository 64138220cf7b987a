/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The workloads, custom resources and claims that must become ready before a rollback has
 * succeeded.
 *
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_EXECUTION_ROLLBACK_WORKLOADS_H
#define HISTORY_ROLLBACK_EXECUTION_ROLLBACK_WORKLOADS_H

#include "history/rollback/rollback.h"

/* The kind of one of them, whose CRD the plan may recreate; NULL if it is unknown. */
const struct schema_kind *rollback_workloads_kind(
    const struct rollback_source *source, const struct object_key *key);

/* Put a version of each into `workloads`: those that `plan` writes or `scope` names, the owners of
 * the pods that it deletes, and the owners of unready pods that use a ConfigMap or Secret that it
 * writes. If it has no steps, also all unready ones that `scope` covers and the filter of `source`
 * does not exclude. A Job counts only if the plan starts it. ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err rollback_workloads_find(const struct rollback *plan,
    const struct rollback_source *source, const struct rollback_scope *scope,
    struct object_map *workloads);

#endif
