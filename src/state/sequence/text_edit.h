/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The edit of a large string in a delta: a MessagePack array of new text and of ranges of the old
 * string (docs/internals/formats/body.md). Unlike other edits, its result depends on the old value,
 * which a redaction may erase (docs/internals/decisions/0425-list-and-text-edits.md).
 *
 * Thread   any: pure functions.
 * Limit    TEXT_EDIT_LINES_MAX lines between the first and the last change are compared. More are
 *          written in full.
 */
#ifndef STATE_SEQUENCE_TEXT_EDIT_H
#define STATE_SEQUENCE_TEXT_EDIT_H

#include "base/arena.h"
#include "base/pack.h"

#define REDACTED_VALUE "RedactedByReckon" /* Also valid as base64, which some fields must be. */
#define TEXT_EDIT_LINES_MAX 32768

/* Whether `text` spans several lines. A line ends with a line feed, or in JSON with `\n` or `},`.
 * An edit writes only whole lines. */
bool text_edit_has_lines(struct bytes text);

/* Remove the first line from `text`, which is not empty, and return it without its ending. */
struct bytes text_edit_take_line(struct bytes *text);

/* Whether `bytes` contains REDACTED_VALUE. No edit may be made for such a string. */
bool text_edit_is_redacted(struct bytes bytes);

/* Write the edit that turns `before` into `after`. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err text_edit_make(
    struct bytes before, struct bytes after, struct arena *arena, struct pack_writer *writer);

/* Write the string that `edit` makes of `before`, or REDACTED_VALUE if `before` is redacted.
 * ERR_MALFORMED; ERR_CONFLICT: a range is outside `before`, or splits a character; ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err text_edit_apply(
    struct bytes before, struct bytes edit, struct pack_writer *writer);

#endif
