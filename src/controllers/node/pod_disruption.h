/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The status that a pod gets before it is deleted because of its node. By this status a Job's
 * podFailurePolicy tells a lost node from a failed program.
 *
 * Owner    the decision belongs to the input's arena.
 * Thread   any: functions of their input.
 */
#ifndef CONTROLLERS_NODE_POD_DISRUPTION_H
#define CONTROLLERS_NODE_POD_DISRUPTION_H

#include "controllers/reactor.h"

struct pod_disruption {
    const char *reason, *message; /* Of the condition DisruptionTarget; NULL: it is not set. */
    bool is_failure;              /* The phase becomes Failed. */
};

/* Whether the pod's DisruptionTarget is true, and has the reason of `disruption`. */
bool pod_disruption_is_marked(const struct object *pod, const struct pod_disruption *disruption);

/* Decide the update of the pod's status. Fails like reaction_decide(). */
MUST_USE enum err pod_disruption_mark(const struct reactor_input *input, const struct object *pod,
    const struct pod_disruption *disruption, struct reaction *reaction);

/* Whether the pod, which may be NULL, mentions that condition and is neither deleted nor finished.
 */
bool pod_disruption_may_be_stale(const struct object *pod);

/* Set the condition of such a pod to False after two minutes, because its deletion has failed. */
MUST_USE enum err pod_disruption_reset_stale(
    const struct reactor_input *input, const struct object *pod, struct reaction *reaction);

#endif
