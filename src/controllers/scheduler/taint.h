/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Taints of nodes and what pods tolerate of them (Kubernetes, "Taints and Tolerations").
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_SCHEDULER_TAINT_H
#define CONTROLLERS_SCHEDULER_TAINT_H

#include "base/doc.h"

#define TAINT_OUT_OF_SERVICE "node.kubernetes.io/out-of-service"

enum taint_effect {
    TAINT_NO_SCHEDULE,
    TAINT_PREFER_NO_SCHEDULE,
    TAINT_NO_EXECUTE,
    TAINT_NO_EFFECT /* None that is known. */
};

struct taint {
    struct bytes key;
    struct bytes value;
    enum taint_effect effect;
};

/* The taint that `doc`, an element of spec.taints, says. */
struct taint taint_of(const struct doc *doc);

/* Whether one of `tolerations`, a list or NULL, tolerates it. */
bool taint_is_tolerated(const struct taint *taint, const struct doc *tolerations);

/* Whether the Node has the taint that confirms that it is shut down. */
bool taint_is_out_of_service(const struct doc *node);

#endif
