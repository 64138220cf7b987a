/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats the response to a dry run as a comment for a pull request: findings first, then the diff.
 *
 * Thread   any.
 * Limit    APPLY_MARKDOWN_SIZE_MAX bytes. What does not fit is counted.
 * Promise  users' text appears only in code spans and code blocks that it cannot end.
 */
#ifndef CLI_APPLY_APPLY_MARKDOWN_H
#define CLI_APPLY_APPLY_MARKDOWN_H

#include "base/buffer.h"
#include "base/doc.h"

#define APPLY_MARKDOWN_SIZE_MAX 65000 /* GitHub accepts 65,536 characters. */

/* Write into the empty buffer `out`. `release` may be empty. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err apply_markdown_write(
    const struct doc *answer, struct bytes release, struct buffer *out);

#endif
