/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How long the data of a deleted local volume stays in the trash.
 *
 * Thread   any: pure functions.
 */
#ifndef WRITER_ADMISSION_TRASH_RETENTION_H
#define WRITER_ADMISSION_TRASH_RETENTION_H

#include "writer/admission/admission_rules.h"

/* An annotation of a StorageClass. One on a PersistentVolume takes precedence. */
#define TRASH_RETENTION "reckon.dev/trash-retention"
#define TRASH_RETENTION_DEFAULT "24h"

/* The retention of this PersistentVolume; 0: it is erased at once. ERR_NO_MEMORY, ERR_TOO_BIG,
 * ERR_CORRUPT. */
MUST_USE enum err trash_retention_of(
    const struct view *view, const struct doc *volume, struct arena *arena, int64_t *out_seconds);

/* Refuse a new value of the annotation that is not a duration. ERR_INVALID. */
MUST_USE enum err trash_retention_admit(const struct admission *admission);

#endif
