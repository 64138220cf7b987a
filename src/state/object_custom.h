/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The stored form of a custom resource.
 *
 * The body is that of any object (object_doc.h), with the version in which it was written in
 * `metadata.storedVersion`. Like Kubernetes, a read prunes the object and applies defaults by the
 * present schema of that version, and then converts it.
 *
 * Owner    documents belong to the arena.
 * Thread   any: pure functions.
 */
#ifndef STATE_OBJECT_CUSTOM_H
#define STATE_OBJECT_CUSTOM_H

#include "schema/schema.h"
#include "state/object.h"

#define OBJECT_CUSTOM_VERSION "storedVersion"

struct bytes object_custom_version(const struct object *object);

/* The version of `kind` in which `object` is stored; the storage version if the CRD no longer has
 * that one. */
const struct schema_kind *object_custom_stored_kind(
    const struct object *object, const struct schema_kind *kind);

/* Whether only the CRD's conversion webhook can turn `object` into `kind`. Until then,
 * object_doc_of() returns it in its stored version. */
bool object_custom_needs_webhook(const struct object *object, const struct schema_kind *kind);

/* Prune `doc`, which is as `stored` has it and may be shared, apply defaults, and convert it to
 * `kind` as the strategy None does. The result has no kind and apiVersion. ERR_NO_MEMORY,
 * ERR_TOO_BIG, ERR_CORRUPT. */
MUST_USE enum err object_custom_read(const struct schema_kind *stored,
    const struct schema_kind *kind, struct arena *arena, struct doc *doc);

/* `doc`, an object of `kind`, as it is stored: in the storage version, unless that takes a webhook,
 * which is then up to the caller. Errors as above. */
MUST_USE enum err object_custom_write(const struct schema_kind *kind, const struct doc *doc,
    struct arena *arena, struct doc *out_stored);

#endif
