/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Objects as people read them: the Table of meta.k8s.io/v1 that kubectl get prints.
 *
 * Owner    the documents belong to the arena and share texts with the objects.
 */
#ifndef SCHEMA_PRINT_TABLE_H
#define SCHEMA_PRINT_TABLE_H

#include "base/doc.h"
#include "schema/schema.h"

/* What rows[].object is (includeObject). */
enum print_table_object { PRINT_TABLE_METADATA, PRINT_TABLE_OBJECT, PRINT_TABLE_NONE };

/* columnDefinitions. Kinds without columns of their own get Name and Age. ERR_TOO_BIG,
 * ERR_NO_MEMORY by the arena, as for all here. */
MUST_USE enum err print_table_columns(
    const struct schema_kind *kind, struct arena *arena, struct doc *out_columns);

/* The row of one object at the time `now`, in seconds since 1970. The object has apiVersion and
 * kind where it is to be shown whole. */
MUST_USE enum err print_table_row(const struct schema_kind *kind, const struct doc *object,
    enum print_table_object shown, int64_t now, struct arena *arena, struct doc *out_row);

/* Kind, apiVersion and metadata of an object: a PartialObjectMetadata. */
MUST_USE enum err print_table_metadata(
    const struct doc *object, struct arena *arena, struct doc *out_metadata);

/* Whether the column at this place shows the time since metadata.creationTimestamp. */
bool print_table_is_age(const struct schema_kind *kind, size_t column);

#endif
