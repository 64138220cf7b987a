/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the downward API says of a pod in a file.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_VOLUMES_VOLUME_DOWNWARD_H
#define AGENT_VOLUMES_VOLUME_DOWNWARD_H

#include "agent/host/host_facts.h"
#include "base/doc.h"
#include "base/err.h"
#include "base/error.h"
#include "schema/quantity.h"

/* The content for one item of a downwardAPI volume (its fieldRef or resourceFieldRef). A limit that
 * is not set is what the node has, a request 0. ERR_UNSUPPORTED: no such field or resource.
 * ERR_INVALID, ERR_NO_MEMORY. */
MUST_USE enum err volume_downward_item(const struct doc *pod, const struct doc *item,
    const struct host_facts *host, struct arena *arena, struct bytes *out_content,
    struct error *error);

/* The amount that a resourceFieldRef names ("limits.cpu") of this container, in the same way. */
MUST_USE enum err volume_downward_resource(const struct doc *pod, const struct doc *container,
    struct bytes resource, const struct host_facts *host, struct quantity *out_value);

#endif
