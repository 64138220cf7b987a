/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a pod takes of the node that it is on: resources as it asks for them, and ports.
 *
 * Owner    texts point into the document, lists belong to the arena.
 * Thread   any: pure functions.
 * Limit    FOOTPRINT_RESOURCES_MAX kinds of resources; of a pod that asks for more the rest does
 *          not count.
 */
#ifndef STATE_FOOTPRINT_H
#define STATE_FOOTPRINT_H

#include "base/pick.h"

#define FOOTPRINT_RESOURCES_MAX 24

struct footprint_amount {
    struct bytes resource;
    int64_t amount; /* CPU counts in thousandths, all others in units. */
};

/* The most that the pod needs at any moment. */
struct footprint {
    struct footprint_amount amounts[FOOTPRINT_RESOURCES_MAX]; /* Each resource once. */
    uint32_t amounts_count;
    int64_t usual_cpu, usual_memory; /* The same, with what is usual for who asks for nothing. */
    bool is_cut;                     /* It asks for more kinds of resources. */
};

/* A port of the node. */
struct footprint_port {
    struct bytes address; /* Empty: all. */
    struct bytes protocol;
    int64_t port;
};

/* Of each container, and of a pod's resources, what is read here: for pick_read(). */
extern const struct pick footprint_container[];
extern const struct pick footprint_resources[];

/* The same of a pod's status, for pod_size_charged_spec(). */
extern const struct pick footprint_container_status[];
extern const struct pick footprint_condition[];

/* A resource's quantity as footprint_amount has it; 0 for what is none. */
int64_t footprint_amount_of(struct bytes resource, const struct doc *quantity);

/* Sums that stay at the largest number. */
int64_t footprint_sum(int64_t a, int64_t b);

/* `spec` is a pod's. */
void footprint_read(const struct doc *spec, struct footprint *out_footprint);

/* The ports of the node that the pod takes. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err footprint_read_ports(const struct doc *spec, struct arena *arena,
    struct footprint_port **out_ports, uint32_t *out_count);

#endif
