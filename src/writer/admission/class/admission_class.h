/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Default classes, for new objects that name no StorageClass or IngressClass.
 *
 * Thread   any: functions of their input.
 */
#ifndef WRITER_ADMISSION_CLASS_ADMISSION_CLASS_H
#define WRITER_ADMISSION_CLASS_ADMISSION_CLASS_H

#include "writer/admission/admission_rules.h"

/* The newest object of `kind` whose `annotation` is "true"; empty if there is none. ERR_NO_MEMORY,
 * ERR_TOO_BIG, ERR_CORRUPT. */
MUST_USE enum err admission_class_find_default(const struct view *view,
    const struct schema_kind *kind, const char *annotation, struct arena *arena,
    struct bytes *out_name);

/* Give a new Ingress the default class, unless it names one. Errors as above. */
MUST_USE enum err admission_class_fill_ingress(const struct admission *admission);

#endif
