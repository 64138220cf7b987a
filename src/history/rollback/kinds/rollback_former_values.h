/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Values that a ConfigMap or Secret has had since the target state, and that somebody has already
 * set back. No step changes them, but a pod that started in between still holds them.
 *
 * Owner    nothing is kept.
 * Thread   as rollback_plan().
 */
#ifndef HISTORY_ROLLBACK_KINDS_ROLLBACK_FORMER_VALUES_H
#define HISTORY_ROLLBACK_KINDS_ROLLBACK_FORMER_VALUES_H

#include "history/rollback/rollback.h"
#include "schema/pod/pod_references.h"

struct rollback_former_values {
    const struct rollback_source *source;
    const struct rollback_scope *scope; /* NULL: no pod holds such a value. */
    struct tree *tree;                  /* Takes the error of a failure. */
    const struct object *pod;
    int64_t started_s;      /* The earliest start of one of its containers. */
    int64_t last_started_s; /* The latest; 0 unless all have started. */
};

/* Choose the pod that the next calls are about. */
void rollback_former_values_set_pod(
    struct rollback_former_values *search, const struct object *object, const struct doc *pod);

/* Whether all its containers had started by this revision, which has the time `time_ms`. */
bool rollback_former_values_started_by(
    const struct rollback_former_values *search, uint64_t revision, uint64_t time_ms);

/* Whether they had started before the data of `now` was first changed after the target. */
bool rollback_former_values_began_later(
    const struct rollback_former_values *search, const struct object *now);

/* Whether two versions differ in the value of `key`, or in any value if that is empty. */
bool rollback_former_values_differ(const struct doc *a, const struct doc *b, struct bytes key);

/* Whether an object in the scope may have had such values. If so, `out_namespace` is the namespace
 * of all these objects, or empty. */
bool rollback_former_values_exist(
    const struct rollback_former_values *search, struct bytes *out_namespace);

/* Whether the pod may hold such a value of `key`, or of any key if that is empty. */
bool rollback_former_values_are_held(const struct rollback_former_values *search,
    const struct pod_reference *reference, struct bytes key);

#endif
