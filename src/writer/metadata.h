/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fields of ObjectMeta that the server sets (Kubernetes API conventions, "Metadata").
 *
 * Owner    documents belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef WRITER_METADATA_H
#define WRITER_METADATA_H

#include "schema/tree.h"

struct metadata {
    struct bytes name;
    struct bytes namespace;
    const uint8_t *uid;
    uint64_t revision;    /* 0: not yet known. */
    int64_t generation;   /* 0: none. */
    struct bytes created; /* RFC 3339. */
    struct bytes deleted; /* Empty: not being deleted. */
    int64_t grace_s;
};

/* Rebuild the object's metadata in Kubernetes' field order. Its generateName, labels, annotations,
 * ownerReferences, finalizers and managedFields are kept. */
void metadata_set(struct tree *tree, struct doc *object, const struct metadata *metadata);

/* Remove each owner reference that equals an earlier one. Returns a warning for the client, which
 * is empty if there was none. `is_mutated`: mutating admission has run. */
struct bytes metadata_merge_owners(struct tree *tree, struct doc *object, bool is_mutated);

/* Set the resourceVersion of an object that has been through metadata_set(). */
void metadata_set_revision(struct tree *tree, struct doc *object, uint64_t revision);

/* Return the name to use in an error message about an object. For a new one with a generated name
 * this is only the generateName, because the suffix changes with every attempt. */
struct bytes metadata_told_name(const struct doc *object, bool is_new);

#endif
