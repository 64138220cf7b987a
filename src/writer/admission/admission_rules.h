/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission: what a kind needs beyond what its table says, one row for each such kind.
 *
 * The function of a kind fills in what depends on more than the object (the account of a pod), may
 * refuse it, and adds what belongs into the same command: writing_add() and writing_put(). It runs
 * behind the defaults and before validation, whoever writes.
 *
 * Owner    what is filled in belongs to the arena of the writing.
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
