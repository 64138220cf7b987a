/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Guards: objects that a command does not write, but that must be at a given revision for it to
 * take effect. They follow the operations of a body (docs/internals/formats/body.md) and take no
 * revision.
 *
 * Owner    nobody: decoded keys point into the encoded bytes.
 * Thread   any: pure functions.
 * Limit    GUARD_COUNT_MAX guards of one command.
 */
#ifndef STATE_GUARD_H
#define STATE_GUARD_H

#include "base/buffer.h"
#include "state/object_key.h"

#define GUARD_COUNT_MAX 65536u

struct guard {
    struct object_key key;
    uint64_t revision; /* 0: the object must not exist. */
};

/* Return the key of the admission epoch, an object that is rewritten whenever an admission rule
 * changes. A guard on it is encoded without the key. */
struct object_key guard_admission_epoch(void);

/* Append the list to the operations in `out`; nothing if `count` is 0. ERR_INVALID for an invalid
 * key, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err guard_encode(const struct guard *guards, uint32_t count, struct buffer *out);

/* Whether the object with this encoded key is at `revision`. */
typedef bool (*guard_holds_fn)(const void *data, struct bytes key, uint64_t revision);

/* Check an encoded list of guards, which may be empty. Returns ERR_MALFORMED if it cannot be
 * decoded, and otherwise ERR_STALE if a guard does not hold. */
MUST_USE enum err guard_test(struct bytes guards, guard_holds_fn holds, const void *data);

#endif
