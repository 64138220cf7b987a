/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a command does to a map of objects, without doing it.
 *
 * Thread   any that may read the map: pure functions.
 * Limit    REDUCE_RESULT_MAX bytes of new objects by one command: deltas are small, but what they
 *          make may be large. Without memory for that much the process ends.
 * Promise  the same map, body and revision give the same outcome and changes everywhere.
 */
#ifndef STATE_REDUCE_H
#define STATE_REDUCE_H

#include "state/change.h"
#include "state/command.h"
#include "state/object_map.h"

#define REDUCE_RESULT_MAX (64u << 20)

/* Append to `changes`, which is empty, what the command that `reader` begins changes in `map`; its
 * operation k has revision `first_revision` + k. On failure `changes` is empty, and `out_failed` is
 * the place of the operation that failed, or the number of operations where none did by itself:
 *
 * ERR_MALFORMED, ERR_TOO_DEEP, ERR_TOO_BIG: the body is not one, whatever the map
 * holds; also a body that names an object twice.
 * ERR_NOT_FOUND, ERR_EXISTS: there is no such object, or is one although none was expected.
 * ERR_CONFLICT: it has another revision or uid, or does not have what a delta edits.
 * ERR_TOO_BIG: a delta's result is beyond OBJECT_BODY_MAX, or all are beyond REDUCE_RESULT_MAX.
 * ERR_TOO_MANY: the map has no room for so many more. */
MUST_USE enum err reduce_command(const struct object_map *map, uint64_t first_revision,
    struct command_reader *reader, struct change_list *changes, uint32_t *out_failed);

/* Append what one operation of a command changes, whatever the others do. ERR_NOT_FOUND,
 * ERR_EXISTS, ERR_CONFLICT and ERR_TOO_BIG as above; `changes` is as before then. */
MUST_USE enum err reduce_operation(const struct object_map *map, const struct operation *operation,
    uint64_t revision, struct change_list *changes);

#endif
