/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kinds that code speaks of by name. A kind that users define is none of them.
 *
 * What holds for a kind stands in its table (docs/internals/formats/tables.md); only what is the
 * matter of a single kind asks for its name: kind->builtin == KIND_POD.
 *
 * Owner    nobody: constants for the life of the process.
 * Thread   any.
 * Promise  the numbers are this build's own: they stand in no file and in no message.
 */
#ifndef SCHEMA_BUILTIN_H
#define SCHEMA_BUILTIN_H

#include "schema/schema.h"

enum builtin {
    KIND_NONE,
#define KIND(name) KIND_##name,
#include "schema/builtin.def"
#undef KIND
    KIND_END
};

/* The kind in the version and form in which its objects are stored. */
const struct schema_kind *builtin_kind(enum builtin builtin);

#endif
