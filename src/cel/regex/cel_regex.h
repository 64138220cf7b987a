/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Regular expressions in RE2 syntax, over UTF-8. A search simulates the nondeterministic automaton,
 * as Go does, and reports its work while it runs (docs/internals/decisions/0120-cel.md).
 *
 * Owner    the caller.
 * Thread   any; several threads may search with one expression.
 * Limit    CEL_RE2_MEMORY_MAX, and the limits below.
 * Promise  the steps of a search depend only on the pattern and the text.
 */
#ifndef CEL_REGEX_CEL_REGEX_H
#define CEL_REGEX_CEL_REGEX_H

#include "base/bytes.h"
#include "cel/regex/cel_re2.h"

#define CEL_REGEX_DEPTH_MAX 1000 /* As in Go. */
#define CEL_REGEX_INSTRUCTIONS_MAX 400000
#define CEL_REGEX_UNICODE_CLASSES_MAX 1000 /* Distinct classes that need the Unicode tables. */

struct cel_regex;

/* Fails with ERR_MALFORMED or ERR_TOO_BIG. */
MUST_USE enum err cel_regex_create(
    struct bytes pattern, struct cel_regex **out_regex, struct error *error);

/* Free the expression and set the pointer to NULL. It may already be NULL. */
void cel_regex_destroy(struct cel_regex **regex);

/* Return the number of instructions in the compiled expression. */
size_t cel_regex_size(const struct cel_regex *regex);

/* The state for searching one text repeatedly. The caller sets the public fields and zeroes the
 * rest. */
struct cel_regex_search {
    const struct cel_regex *regex;
    struct bytes text;
    /* Receives the work done, in the steps of base/meter.h. Return false to stop the search. */
    bool (*on_work)(void *data, uint64_t steps);
    void *data;
    bool is_stopped; /* Set if on_work() has returned false. */
    /* Private. */
    uint32_t *memory;
    uint32_t generation;
    uint64_t work; /* Visited instructions that have not yet been reported to on_work(). */
};

void cel_regex_search_deinit(struct cel_regex_search *search);

/* Find the leftmost match that starts at byte `from` or later. False if there is none, or if the
 * search is stopped. It ends sooner if `out_match` is NULL. */
bool cel_regex_find(struct cel_regex_search *search, size_t from, struct cel_match *out_match);

#endif
