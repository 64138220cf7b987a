/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes objects of another cluster with their uids, creation times, generations and statuses.
 *
 * The other cluster has admitted them, so they are validated but not mutated: no policy, webhook,
 * LimitRange, quota or Pod Security level applies. Whoever may call this can therefore do anything.
 *
 * Owner    init/deinit; the caller's storage. Results belong to the arena of the writing.
 * Thread   any: pure functions.
 * Promise  nothing that exists is changed, no uid is used twice, and no object is written whose
 *          owner, namespace or volume is missing. An object that is refused adds no operation.
 */
#ifndef WRITER_IMPORT_IMPORT_WRITING_H
#define WRITER_IMPORT_IMPORT_WRITING_H

#include "base/map.h"
#include "writer/writing.h"

/* The outcomes for an object. */
#define IMPORT_CREATED "created"
#define IMPORT_EXISTS "exists"   /* The object, an equal one or its controller exists. */
#define IMPORT_SKIPPED "skipped" /* The object does not apply to this cluster. */
#define IMPORT_REFUSED "refused"

struct import_writing {
    struct writing *writing;
    /* In a dry run, an array of the UIDs that are assumed to exist. Otherwise NULL. */
    const struct doc *assumed;
    /* In a dry run, an array of the Namespace names that are assumed to exist; NULL for all. */
    const struct doc *namespaces;
    /* The outcomes so far, by UID, and also by name for Namespaces and volumes. */
    struct map outcomes;
    struct map taken; /* The imported UIDs that existing objects already use. */
};

/* Prepare an import. `objects` is the array of all objects that will be added. ERR_NO_MEMORY. */
MUST_USE enum err import_writing_init(struct import_writing *import, struct writing *writing,
    const struct doc *objects, const struct doc *assumed);
void import_writing_deinit(struct import_writing *import);

/* Add an object, after its owners. The result has `outcome`, and may have `message`, `warning`
 * and `pruned`, an array of the unknown fields that were dropped. ERR_NO_MEMORY. */
MUST_USE enum err import_writing_add(
    struct import_writing *import, const struct doc *object, struct doc *out_result);

/* For a dry run, create a copy of `view` that also contains the CRDs and ServiceCIDRs in the array
 * `context`. ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err import_writing_extend(const struct view *view, const struct doc *context,
    struct arena *arena, struct view **out_view);

/* Whether built-in controllers create and delete the dependents of this kind. Accepts NULL. */
bool import_writing_is_workload(const struct schema_kind *kind);

#endif
