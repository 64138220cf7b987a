/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The body of an entry of kind 7: that of kind 5, packed. So far more objects than otherwise change
 * in one entry, all of them or none (docs/internals/formats/body.md).
 *
 * Thread   any: pure functions.
 * Limit    COMMAND_WHOLE_MAX bytes before they are packed.
 */
#ifndef STATE_COMMAND_PACK_H
#define STATE_COMMAND_PACK_H

#include "state/command.h"

/* Smaller ones stay as they are: every reader has to unpack them. */
#define COMMAND_PACK_MIN (1u << 20)

/* Append `body`, operations and their origin, packed. ERR_MALFORMED, ERR_NO_MEMORY. */
MUST_USE enum err command_pack_make(struct bytes body, struct buffer *out);

/* Append the body that was packed. ERR_MALFORMED: it is none, or has not as many operations as it
 * says outside; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err command_pack_open(struct bytes packed, struct buffer *out);

/* The size of the body that command_pack_open() would append, without unpacking it. */
uint64_t command_pack_size(struct bytes packed);

/* Pack and open what command_strip() left of such a body. */
MUST_USE enum err command_pack_make_stripped(struct bytes operations, struct buffer *out);
MUST_USE enum err command_pack_open_stripped(struct bytes packed, struct buffer *out);

/* Whether what is left of a body is packed. */
bool command_pack_is_stripped(struct bytes operations);

#endif
