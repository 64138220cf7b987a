/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's record of the pods that it has seen finish. A restore can bring such a pod back as
 * pending or running (docs/internals/formats/finished-pods.md).
 *
 * Thread   loop thread; each call reads or writes one small file, and does not flush it.
 * Limit    256 files of POD_RESULTS_FILE_MAX bytes. A full file loses its older half.
 */
#ifndef AGENT_RESTORE_POD_RESULTS_H
#define AGENT_RESTORE_POD_RESULTS_H

#include "agent/pod_life.h"
#include "base/env.h"

#define POD_RESULTS_FILE_MAX (64u << 10)

struct pod_results {
    struct env *env;
    const char *data_dir;
    uint64_t incarnation; /* The cluster's current one. */
};

/* Record the result of a pod that has finished. Fails with I/O errors or ERR_TOO_BIG. */
MUST_USE enum err pod_results_add(
    const struct pod_results *pods, const struct pod_spec *spec, const struct pod_life *life);

/* The same from the status of a pod that finished under an earlier agent, unless it has a record or
 * none of its containers ran. */
MUST_USE enum err pod_results_add_reported(
    const struct pod_results *pods, const struct pod_spec *spec);

/* If the pod finished in an earlier incarnation, put its result into the new `life` and return
 * true. Within one incarnation, only an undelete reuses a UID, and that pod is meant to run. */
bool pod_results_find(
    const struct pod_results *pods, const struct pod_spec *spec, struct pod_life *life);

#endif
