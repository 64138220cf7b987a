/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Texts of a document as C strings: what names, commands and variables are on their way to the
 * kernel.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Promise  no text has a NUL inside.
 */
#ifndef AGENT_IMAGES_PLAIN_TEXT_H
#define AGENT_IMAGES_PLAIN_TEXT_H

#include "base/arena.h"
#include "base/doc.h"
#include "base/error.h"

/* The text at `path` of `doc`; NULL where nothing or null stands there. ERR_MALFORMED, named by the
 * path, where it is no text or has a NUL; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err plain_text_get(const struct doc *doc, const char *path, struct arena *arena,
    const char **out_text, struct error *error);

/* The same for an array of at most `count_max` texts: a NULL-ended list. */
MUST_USE enum err plain_text_list(const struct doc *doc, const char *path, size_t count_max,
    struct arena *arena, const char *const **out_texts, struct error *error);

/* The same for the keys of an object. */
MUST_USE enum err plain_text_keys(const struct doc *doc, const char *path, size_t count_max,
    struct arena *arena, const char *const **out_texts, struct error *error);

#endif
