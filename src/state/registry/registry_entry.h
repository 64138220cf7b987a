/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data that the type registry caches on a CRD object or its tombstone.
 *
 * The names are read at first use, and are all that discovery, quotas and owner references need.
 * The schemas are compiled only when an object of the kind is read or written, so hundreds of
 * unused CRDs cost little.
 *
 * Owner    the object.
 * Thread   any.
 */
#ifndef STATE_REGISTRY_REGISTRY_ENTRY_H
#define STATE_REGISTRY_REGISTRY_ENTRY_H

#include "crd/crd.h"
#include "state/object.h"

struct registry_entry {
    /* One kind for each version, with names, scope, verbs and subresources, but without a schema:
     * `object` is that of PartialObjectMetadata. */
    const struct schema_kind *versions;
    const struct schema_kind *storage; /* The storage version; points into `versions`. */
    uint32_t count;
    bool is_established; /* Its names were accepted. If false, nothing else is set. */
};

/* Never returns NULL. The entry is not established if the object is not a valid CRD, or if it names
 * a built-in resource or the group of reckon's own objects. */
const struct registry_entry *registry_entry_of(struct object *definition);

/* The compiled CRD; NULL if it is not established or cannot be compiled. */
const struct crd *registry_entry_compile(struct object *definition);

/* Whether no CRD may define this resource. */
bool registry_entry_is_reserved(struct bytes group, struct bytes plural);

#endif
