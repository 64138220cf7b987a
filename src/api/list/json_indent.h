/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Indents compact JSON without decoding it, so that a list can stream from its objects' cached
 * texts. The result is that of DOC_JSON_PRETTY.
 *
 * Thread   any: a pure function.
 */
#ifndef API_LIST_JSON_INDENT_H
#define API_LIST_JSON_INDENT_H

#include "base/buffer.h"

/* Append `text`, a piece of the server's own compact JSON that begins inside `depth` containers.
 * It must not begin or end inside a string or an empty container. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err json_indent_append(struct bytes text, unsigned depth, struct buffer *out);

#endif
