/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pod status that a simulated (hollow) node reports without running any container.
 *
 * Owner    new values belong to the tree's arena; the strings in `hollow` are not copied.
 * Thread   any: a pure function.
 */
#ifndef SCHEMA_POD_HOLLOW_POD_H
#define SCHEMA_POD_HOLLOW_POD_H

#include "schema/tree.h"

struct hollow_pod {
    struct bytes now;     /* RFC 3339. */
    struct bytes address; /* The pod's IP address; may be empty. */
    bool has_ended;       /* If true, all containers exited with 0. Otherwise they are ready. */
};

/* An address in the reserved range 240.0.0.0/4, from the first four bytes of the pod's UID. */
struct bytes hollow_pod_address(struct tree *tree, const uint8_t *uid);

/* Update the status of `pod` in place. Unrelated status fields are kept. */
void hollow_pod_set_status(struct tree *tree, struct doc *pod, const struct hollow_pod *hollow);

#endif
