/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The RE2 library, which checks the syntax of patterns and knows the Unicode tables. This header is
 * also compiled as C++, which rules out base/bytes.h.
 *
 * Owner    the caller.
 * Thread   any; several threads may search with one expression.
 * Limit    CEL_RE2_MEMORY_MAX bytes for an expression and its caches.
 */
#ifndef CEL_REGEX_CEL_RE2_H
#define CEL_REGEX_CEL_RE2_H

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

#define CEL_RE2_MEMORY_MAX (2 << 20)

struct cel_re2;

struct cel_match {
    size_t start, end; /* Byte offsets. */
};

/* Fails with ERR_MALFORMED or ERR_TOO_BIG. */
MUST_USE enum err cel_re2_create(
    const void *pattern, size_t size, struct cel_re2 **out_re2, struct error *error);

void cel_re2_destroy(struct cel_re2 **re2);

/* Return the number of instructions in the compiled expression. */
size_t cel_re2_size(const struct cel_re2 *re2);

/* Find the leftmost match that starts at byte `from` or later. `out_match` may be NULL. The search
 * cannot be interrupted, so it is only for short texts. */
bool cel_re2_find(const struct cel_re2 *re2, const void *text, size_t size, size_t from,
    struct cel_match *out_match);

#endif
