/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ties a custom resource to its CustomResourceDefinition (CRD) in a command: no object is
 * written against an outdated CRD, and none outlives its CRD.
 *
 * Owner    operations belong to the arena of the writing.
 * Thread   any: functions of their input.
 */
#ifndef WRITER_CUSTOM_CUSTOM_WRITING_H
#define WRITER_CUSTOM_CUSTOM_WRITING_H

#include "writer/admission/admission_rules.h"

/* Make the command depend on the revision of the CRD of `kind`. Errors as writing_guard(). */
MUST_USE enum err custom_writing_guard(struct writing *writing, const struct schema_kind *kind);

/* Like custom_writing_guard(), for an object that is written. ERR_FORBIDDEN if its CRD is missing,
 * or if it is new and its CRD is being deleted. */
MUST_USE enum err custom_writing_admit(const struct admission *admission);

/* The command deletes `definition`, whose document is `doc`: delete the objects that it still has,
 * and write its tombstone (state/registry/type_registry.h). Errors as writing_add(). */
MUST_USE enum err custom_writing_drop_definition(
    struct writing *writing, const struct object *definition, const struct doc *doc);

#endif
