/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Regular expressions in RE2 syntax, over UTF-8. This header is also compiled as C++, which
 * rules out base/bytes.h.
 *
 * Owner    the caller.
 * Thread   any; several threads may search with one expression.
 * Limit    CEL_REGEX_MEMORY_MAX bytes for an expression and its caches.
 * Promise  a search takes time proportional to the text times cel_regex_size().
 */
#ifndef CEL_CEL_REGEX_H
#define CEL_CEL_REGEX_H

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

#define CEL_REGEX_MEMORY_MAX (2 << 20)

struct cel_regex;

struct cel_match {
    size_t start, end; /* Byte offsets. */
};

/* ERR_MALFORMED, ERR_TOO_BIG. */
MUST_USE enum err cel_regex_create(
    const void *pattern, size_t size, struct cel_regex **out_regex, struct error *error);

void cel_regex_destroy(struct cel_regex **regex);

/* Instructions of the compiled expression. */
size_t cel_regex_size(const struct cel_regex *regex);

/* Find the leftmost match that starts at byte `from` or later. The search is faster if `out_match`
 * is NULL. */
bool cel_regex_find(const struct cel_regex *regex, const void *text, size_t size, size_t from,
    struct cel_match *out_match);

#endif
