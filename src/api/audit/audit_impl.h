/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies of the borrowed texts that the recorder keeps.
 *
 * Owner    audit.c; only it and audit_copy.c include this.
 */
#ifndef API_AUDIT_AUDIT_IMPL_H
#define API_AUDIT_AUDIT_IMPL_H

#include "api/audit/audit.h"

/* An actor and its texts, which are in `memory`. */
struct kept_actor {
    struct core_actor actor;
    struct bytes key, credential;
    void *memory;
    size_t size;
};

/* Copy `*text` to `room`, and make it point there. Returns the room that is left. */
uint8_t *audit_keep_text(struct bytes *text, uint8_t *room);

/* Replace the borrowed texts of `kept` with copies. The caller frees `kept->memory`. Fails with
 * ERR_NO_MEMORY. */
MUST_USE enum err audit_keep_actor(struct kept_actor *kept);

/* Join `parts` in the unused room of `key`. The result is valid until the next call, and empty if
 * there is no memory. */
struct bytes audit_key_join(struct buffer *key, const struct bytes *parts, size_t count);

/* Return the part of such a key at `*at`, and advance to the next. */
struct bytes audit_key_next(const uint8_t **at);

#endif
