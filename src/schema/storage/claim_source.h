/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for the redundant fields of a PersistentVolumeClaim: dataSource and dataSourceRef, and
 * storageClassName and its legacy annotation.
 *
 * Owner    results belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_STORAGE_CLAIM_SOURCE_H
#define SCHEMA_STORAGE_CLAIM_SOURCE_H

#include "schema/tree.h"

#define CLAIM_SOURCE_CLASS_ANNOTATION "volume.beta.kubernetes.io/storage-class"

/* A copy of `spec` in which dataSource and dataSourceRef both exist if one does. A lone dataSource
 * that is neither a claim nor a snapshot is dropped, unless `old_spec`, which may be NULL, has a
 * source. */
struct doc claim_source_mirror(
    struct tree *tree, const struct doc *spec, const struct doc *old_spec);

/* The class of a claim or volume: the annotation, or else its storageClassName; NULL if none. */
const struct doc *claim_source_class(const struct doc *object);

#endif
