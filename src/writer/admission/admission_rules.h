/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The admission table: one row for each kind that needs more than its schema table provides.
 *
 * A kind's function fills in values that depend on other objects (such as a pod's service account),
 * may reject the object, and adds related operations to the same command with writing_add() and
 * writing_put(). It runs for every writer.
 *
 * Owner    filled-in values belong to the arena of the writing.
 * Thread   any: functions of their input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_RULES_H
#define WRITER_ADMISSION_ADMISSION_RULES_H

#include "writer/metadata.h"
#include "writer/writing.h"

struct admission {
    struct writing *writing; /* View, time, tree and randomness. */
    const struct schema_kind *kind;
    const struct doc *old; /* The previous version; NULL: the object is new. */
    struct doc *object;    /* Has its defaults; to be changed in place. */
    struct bytes suffix;   /* A random suffix for generated names, set by admission_rules_fill(). */
};

/* Deny the write with 403 and the reason `why`. Returns ERR_FORBIDDEN. */
static inline enum err admission_forbid(const struct admission *admission, struct bytes why)
{
    struct writing *writing = admission->writing;

    writing->failure = failure_forbidden(writing->source.arena, admission->kind,
        metadata_told_name(admission->object, admission->old == NULL), why);
    return ERR_FORBIDDEN;
}

/* Apply the built-in mutations that precede policies and webhooks. A repeated call draws no random
 * bytes, which would change later objects of the command and invalidate their webhook results.
 * Fails like admission_rules_apply(). */
MUST_USE enum err admission_rules_fill(struct admission *admission);

/*
 * The last step before validation. Returns ERR_OK for kinds without a row. ERR_INVALID:
 * writing->issues say why; ERR_FORBIDDEN: writing->failure does. Allocation failures are also
 * returned.
 */
MUST_USE enum err admission_rules_apply(const struct admission *admission);

/* Whether an object that passed validation is admitted. Errors as above. */
MUST_USE enum err admission_rules_check(const struct admission *admission);

/*
 * Whether admitting a new object of `kind` requires the newest view. Other kinds can be admitted
 * from an older view that contains their namespace.
 */
bool admission_rules_need_newest(const struct schema_kind *kind);

#endif
