/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The admission table: one row for each kind that needs more than its schema table provides.
 *
 * A kind's function fills in values that depend on other objects (such as a pod's service account),
 * may reject the object, and adds related operations to the same command with writing_add() and
 * writing_put(). It runs after defaulting and before validation, for every writer.
 *
 * Owner    filled-in values belong to the arena of the writing.
 * Thread   any: functions of their input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_RULES_H
#define WRITER_ADMISSION_ADMISSION_RULES_H

#include "writer/writing.h"

struct admission {
    struct writing *writing; /* View, time, tree, chance. */
    const struct schema_kind *kind;
    const struct doc *old; /* What is replaced; NULL: the object is new. */
    struct doc *object;    /* Has its defaults; to be changed in place. */
};

/* ERR_OK for kinds without a row. ERR_INVALID: writing->issues say why; ERR_FORBIDDEN:
 * writing->failure does. Failures of memory. */
MUST_USE enum err admission_rules_apply(const struct admission *admission);

/* Whether a change that keeps to the rules of its kind is admitted. Errors as above. */
MUST_USE enum err admission_rules_judge(const struct admission *admission);

/* Whether a new object of `kind` can be admitted from the newest view alone. Others can from an
 * older one in which their namespace stands. */
bool admission_rules_need_newest(const struct schema_kind *kind);

#endif
