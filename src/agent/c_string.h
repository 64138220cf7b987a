/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's conversion from the bytes of an API object to C strings.
 *
 * A JSON string may contain NUL. Admission sees all of its bytes, but a C string would end at the
 * NUL, and the node would use a value that nobody has checked.
 *
 * Owner    a copy belongs to its arena.
 * Thread   any: pure functions.
 * Promise  no string is truncated.
 */
#ifndef AGENT_C_STRING_H
#define AGENT_C_STRING_H

#include "base/arena.h"
#include "base/doc.h"
#include "base/error.h"
#include "schema/location.h"

/* Copy `text`. ERR_INVALID if it contains NUL; ERR_TOO_BIG, ERR_NO_MEMORY. The error has the
 * `name` of the value, and never the value, which may be a secret. */
MUST_USE enum err c_string_copy(struct bytes text, const char *name, struct arena *arena,
    const char **out_string, struct error *error);

/* Like c_string_copy(), but returns NULL on failure. It is not for optional values, where NULL
 * means "unset". */
const char *c_string_of(struct arena *arena, struct bytes text);

/* Copy `text` into the `size` bytes at `out`. False if it contains NUL or does not fit. */
MUST_USE bool c_string_fill(struct bytes text, char *out, size_t size);

/* Fails with ERR_INVALID, naming the field, if any string or key in `doc` contains NUL. `doc` may
 * be NULL. `at` is its place in the object, or NULL. */
MUST_USE enum err c_string_check(
    const struct doc *doc, const struct location *at, struct error *error);

#endif
