/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Search for a constant string in an encoded object or command.
 *
 * Thread   any: a pure function.
 * Promise  the result is that of memmem(), and so is the worst case, apart from a constant.
 */
#ifndef BASE_BYTE_SEARCH_H
#define BASE_BYTE_SEARCH_H

#include "base/bytes.h"

/* The first occurrence of `word` in `text`, or NULL. `rare` is a character of `word` (checked). If
 * it is rare in `text`, the search is several times faster than memmem(). */
const uint8_t *byte_search(struct bytes text, const char *word, char rare);

#endif
