/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts a YAML file into the input that libyaml expects: UTF-8 without a byte-order mark.
 *
 * A mark at the start of a document is removed, and UTF-16 with a mark is converted. The escape \'
 * in double quotes is invalid YAML, but go-yaml accepts it, so its backslash is removed when the
 * parser fails there.
 *
 * Owner    the caller's storage. Text that needs no conversion is not copied.
 * Thread   any, one at a time.
 * Limit    repairs reparse at most YAML_SOURCE_REREAD times the text plus 64 KiB.
 *          YAML_SOURCE_TAG_LINES_MAX %TAG lines, because libyaml needs quadratic time for them.
 */
#ifndef BASE_YAML_SOURCE_H
#define BASE_YAML_SOURCE_H

#include "base/buffer.h"
#include "base/error.h"

#define YAML_SOURCE_REREAD 8
#define YAML_SOURCE_TAG_LINES_MAX 64

struct yaml_source {
    struct bytes text;
    struct buffer own; /* Holds `text` once it has been modified. */
    size_t reread;     /* Bytes reparsed after repairs. */
};

/* `text` must outlive the source. Fails with ERR_MALFORMED if it is neither UTF-8 nor UTF-16,
 * ERR_TOO_BIG if it grows beyond `size_max` or has too many %TAG lines, or ERR_NO_MEMORY. `error`
 * may be NULL. */
MUST_USE enum err yaml_source_init(
    struct yaml_source *source, struct bytes text, size_t size_max, struct error *error);

/* Accepts a zeroed struct. */
void yaml_source_deinit(struct yaml_source *source);

/* Try to repair the text at the character where the parser failed. If this returns true, parse it
 * again. */
bool yaml_source_mend(struct yaml_source *source, size_t character);

#endif
