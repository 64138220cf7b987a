/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The paths at which two versions of an object differ.
 *
 * Limit    ADMISSION_PATHS_MAX paths; further differences are not listed.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_PATHS_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_PATHS_H

#include "schema/tree.h"

#define ADMISSION_PATHS_MAX 64

/* An array of JSON pointers (RFC 6901) in the tree's arena. Elements that were inserted into a list
 * are named by their index in `after`. */
struct doc admission_paths_changed(
    struct tree *tree, const struct doc *before, const struct doc *after);

#endif
