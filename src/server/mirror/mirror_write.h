/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Works out what two versions of an object reveal about the request that led from one to the other.
 *
 * The source dates a creation, a graceful deletion, and a write that sets a field, to the second.
 * Any other change is only known to lie between the previous one and its own arrival.
 *
 * Thread   any: pure functions.
 */
#ifndef SERVER_MIRROR_MIRROR_WRITE_H
#define SERVER_MIRROR_MIRROR_WRITE_H

#include "history/mirror/mirror_audit.h"

struct mirror_write_versions {
    const struct doc *before, *after; /* Either may be NULL. */
    uint64_t seen_ms;                 /* The change's arrival, by the source's clock. */
    uint64_t missed_ms; /* If it may have been missed, the time since which; else 0. */
    bool is_listed;
};

struct mirror_write {
    struct mirror_audit_write request;
    const struct doc *manager; /* An entry of the managedFields of `after`, or NULL. */
    bool is_dated;             /* The source dates it to the first second of `request`. */
    bool is_status_only;
    bool ends_deletion; /* It continues a deletion, and so may have no request of its own. */
};

struct mirror_write mirror_write_describe(
    const struct mirror_write_versions *versions, struct arena *arena);

/* Whether two objects differ in a member that the NULL-terminated list `ignored` does not name. */
bool mirror_write_differs(const struct doc *a, const struct doc *b, const char *const *ignored);

/* Everything but the metadata and the status counts as the spec. */
bool mirror_write_changes_spec(const struct mirror_write_versions *versions);
bool mirror_write_changes_metadata(
    const struct mirror_write_versions *versions, bool counts_finalizers);

/* When the deletion was requested; 0 if it was not. */
uint64_t mirror_write_deleted_ms(const struct doc *object);

#endif
