/* SPDX-License-Identifier: Apache-2.0 */
/*
 * From a document to an object of a kind: types checked, unknown fields dropped and named, values
 * in their canonical form.
 *
 * What comes out reads as Kubernetes writes it: nulls are gone, zero values are gone where the
 * field is no pointer and has omitempty, fields without omitempty are there, times are in UTC,
 * quantities are canonical. So decoding prunes, and decoding twice changes nothing.
 *
 * A custom resource is only pruned: unknown fields go, and so do nulls that are neither nullable
 * nor have a default. Zero values and values of a wrong type stay. Whole numbers become integers.
 * The metadata of the resource and of embedded resources is decoded as ObjectMeta.
 *
 * Owner    what is decoded belongs to the arena; texts are shared with the document.
 * Limit    the arena's.
 */
#ifndef SCHEMA_SCHEMA_DECODE_H
#define SCHEMA_SCHEMA_DECODE_H

#include "base/error.h"
#include "schema/issues.h"
#include "schema/schema.h"

/* Decode `doc` as an `object`. The result is not shared and may be changed. Unknown fields are
 * reported to `unknown`, in the order of the document, where it is not NULL: what they mean is
 * the caller's to say (fieldValidation Strict, Warn, Ignore).
 * ERR_MALFORMED for a value of a wrong type or form: the error is what Kubernetes says behind
 * `<Kind> in version "v1" cannot be handled as a <Kind>: `. ERR_TOO_BIG, ERR_NO_MEMORY.
 * `error` may be NULL. */
MUST_USE enum err schema_decode(const struct schema_struct *object, const struct doc *doc,
    struct arena *arena, struct doc *out_object, struct issues *unknown, struct error *error);

/* The same for a value of `field`, which belongs to a custom kind. */
MUST_USE enum err schema_decode_value(const struct schema_field *field, const struct doc *doc,
    struct arena *arena, struct doc *out_value, struct issues *unknown, struct error *error);

#endif
