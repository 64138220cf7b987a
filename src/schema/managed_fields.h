/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who owns which fields of an object (metadata.managedFields), and server-side apply.
 *
 * Each manager has the set of fields that it set last. An update gives the fields that it changes
 * to who made it. An apply says all that its manager wants: what others own and what it changes is
 * a conflict unless it is forced, and what it no longer says goes where nobody else owns it
 * (Kubernetes, "Server-Side Apply").
 *
 * Owner    what comes out belongs to the tree's arena.
 * Thread   any: pure functions.
 * Limit    MANAGED_FIELDS_UPDATERS_MAX managers that updated: older ones are put together.
 */
#ifndef SCHEMA_MANAGED_FIELDS_H
#define SCHEMA_MANAGED_FIELDS_H

#include "base/error.h"
#include "schema/apply/field_versions.h"
#include "schema/schema.h"
#include "schema/tree.h"

#define MANAGED_FIELDS_UPDATERS_MAX 10
#define MANAGED_FIELDS_ALL_MAX 1000 /* Entries that are looked at. */

/* Who writes. */
struct managed_fields_writer {
    struct bytes manager;
    struct bytes version;             /* Group version: "v1", "apps/v1". */
    struct bytes subresource;         /* Empty: none. */
    struct bytes now;                 /* RFC 3339; empty: the time is not kept. */
    struct field_converter converter; /* Its failures stick in the tree. */
    /* An update moves the time if the manager's set of fields changes, not if it sets a value. */
    bool dates_ownership;
};

/* The managers after `before` became `after`, both decoded: the array for metadata.managedFields,
 * empty where nothing is managed. For a new object `before` is what decoding makes of {}.
 * `is_new` says so: then, and where there are managers already, changes are tracked. Managers that
 * the client sent in `after` count, but not with a subresource. Failures of memory stick. */
struct doc managed_fields_update(struct tree *tree, const struct schema_struct *object,
    const struct doc *before, const struct doc *after, bool is_new,
    const struct managed_fields_writer *writer);

struct managed_fields_conflict {
    struct bytes manager; /* "\"kubectl\" using v1", as Kubernetes shows it. */
    struct bytes field;   /* ".data.k" */
};

struct managed_fields_apply {
    bool is_forced;
    struct doc merged;   /* The object as it becomes, decoded, without defaults. */
    struct doc managers; /* The array for metadata.managedFields. */
    struct managed_fields_conflict *conflicts;
    uint32_t conflicts_count;
};

/* Apply `config`, not decoded, to `live`, decoded. ERR_CONFLICT: `apply` has the conflicts.
 * ERR_DUPLICATE: a list in `config` has two elements with the same keys; ERR_MALFORMED: what comes
 * out cannot be decoded; the error says why. Failures of memory. */
MUST_USE enum err managed_fields_apply(struct tree *tree, const struct schema_struct *object,
    const struct doc *live, const struct doc *config, const struct managed_fields_writer *writer,
    struct managed_fields_apply *apply, struct error *error);

/* Whether both objects are the same but for the times of their managers. */
bool managed_fields_are_alike(struct tree *tree, const struct doc *a, const struct doc *b);

/* `object` with its managers in the order of `old`. False if that is their order already, or if
 * they are other managers. */
bool managed_fields_reorder(
    struct tree *tree, const struct doc *object, const struct doc *old, struct doc *out_object);

#endif
