/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates a Job's spec.podFailurePolicy for a failed pod.
 *
 * Owner    the message belongs to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_JOB_JOB_FAILURE_H
#define CONTROLLERS_JOB_JOB_FAILURE_H

#include "schema/tree.h"

enum job_action {
    JOB_ACTION_COUNT,      /* It counts towards the limits. */
    JOB_ACTION_IGNORE,     /* It does not. */
    JOB_ACTION_FAIL_INDEX, /* Its index has failed for good. */
    JOB_ACTION_FAIL_JOB    /* So has the Job. */
};

/* The action of the first rule of `policy`, which may be NULL, that fits the failed `pod`; with
 * JOB_ACTION_FAIL_JOB `out_message` says why. */
enum job_action job_failure_judge(
    struct tree *tree, const struct doc *policy, const struct doc *pod, struct bytes *out_message);

#endif
