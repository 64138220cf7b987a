/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recovers from a pod's status that a container has run, when the node has no record of it, so
 * that it is not run twice.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_POD_LOST_CONTAINER_H
#define AGENT_POD_LOST_CONTAINER_H

#include "agent/pod_life.h"

/* Describe the last run of container `i` as a POD_INPUT_FOUND. Returns false if the status shows
 * none, or if the container would be restarted whatever its result was. */
bool lost_container_recover(
    const struct pod_spec *spec, uint32_t i, struct arena *arena, struct pod_input *out_input);

#endif
