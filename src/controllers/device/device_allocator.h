/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Allocates the devices that the ResourceClaims of one pending pod request. It is a backtracking
 * search that takes the first solution, in the order of alternatives, pools and devices.
 *
 * Owner    the arena. The inventory outlives it.
 * Thread   one at a time.
 * Limit    DEVICE_ALLOCATOR_CLAIMS_MAX claims and DEVICE_ALLOCATOR_DEVICES_MAX new devices of a
 *          pod; DEVICE_ALLOCATOR_STEPS_MAX steps on one node, and ten times that for all pods of a
 *          namespace in one pass.
 */
#ifndef CONTROLLERS_DEVICE_DEVICE_ALLOCATOR_H
#define CONTROLLERS_DEVICE_DEVICE_ALLOCATOR_H

#include "controllers/device/device_inventory.h"
#include "controllers/reactor.h"

#define DEVICE_ALLOCATOR_CLAIMS_MAX 64
#define DEVICE_ALLOCATOR_DEVICES_MAX 256
#define DEVICE_ALLOCATOR_STEPS_MAX 100000

struct device_allocator;

/* Read the pod's claims and their classes. ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err device_allocator_create(struct device_inventory *inventory,
    const struct object *pod, struct arena *arena, struct device_allocator **out_allocator);

/* Why the pod cannot have its devices on the node; empty if it can. */
struct bytes device_allocator_try(
    struct device_allocator *allocator, const struct placement_node *node);

/* Whether the pod must wait because this pass has already updated one of its claims. That update
 * triggers the next pass. */
bool device_allocator_must_wait(const struct device_allocator *allocator);

/* Allocate and reserve the claims on a node that device_allocator_try() accepts. The decisions are
 * joined with the following one, which binds the pod. The allocator's arena must outlive them.
 * ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err device_allocator_settle(struct device_allocator *allocator,
    const struct placement_node *node, struct reaction *reaction);

#endif
