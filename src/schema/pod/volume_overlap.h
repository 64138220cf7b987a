/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warnings about files of one volume that would overwrite each other.
 *
 * Owner    the tree's arena.
 * Limit    the first VOLUME_OVERLAP_FILES_MAX files of a volume are compared.
 */
#ifndef SCHEMA_POD_VOLUME_OVERLAP_H
#define SCHEMA_POD_VOLUME_OVERLAP_H

#include "schema/tree.h"

#define VOLUME_OVERLAP_FILES_MAX 64

/* Append the warnings about a pod's `volume` to the array `warnings`. */
void volume_overlap_warn(struct tree *tree, const struct doc *volume, struct doc *warnings);

#endif
