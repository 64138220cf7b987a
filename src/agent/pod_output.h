/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Removes what containers have written: all of a pod that is gone, and of attempts that nobody can
 * ask for any more. pod_files.h has the names.
 *
 * Owner    nothing is kept between calls.
 * Thread   loop thread; small folders are looked at.
 */
#ifndef AGENT_POD_OUTPUT_H
#define AGENT_POD_OUTPUT_H

#include "agent/pod_files.h"
#include "base/env.h"

/* Remove all of the pod's. What cannot be removed is traced. */
void pod_output_remove(struct env *env, const char *data_dir, const struct pod_spec *spec);

/* Remove the logs of the pods for which `is_known` returns false. */
void pod_output_remove_orphans(struct env *env, const char *data_dir,
    bool (*is_known)(void *data, const char *pod_uid), void *data);

/* Keep the output of `attempt`, the container's present one, and of the one before. */
void pod_output_trim(struct env *env, const char *data_dir, const struct pod_spec *spec,
    uint32_t container, uint32_t attempt);

#endif
