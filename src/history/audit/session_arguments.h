/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encrypts the arguments of a command in the access record of a session, because they may be
 * passwords. The entry's salt takes the place of an object's uid
 * (docs/internals/formats/sealed.md).
 *
 * Owner    documents belong to the given arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_AUDIT_SESSION_ARGUMENTS_H
#define HISTORY_AUDIT_SESSION_ARGUMENTS_H

#include "log/archive.h"
#include "writer/secret.h"

#define SESSION_ARGUMENTS_MASK "(encrypted)"

/* Make `options` a copy in which the words of "command" after the first are encrypted, and the
 * query of "path" is encrypted as "query". ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err session_arguments_close(const struct seal_key *key,
    const uint8_t salt[ENTRY_SALT_SIZE], struct arena *arena, struct doc *options);

/* access_record_read(), with the arguments decrypted. If `keys` is NULL or zeroed, or lacks their
 * key, each is SESSION_ARGUMENTS_MASK. */
struct doc session_arguments_read(
    const struct archive_entry *entry, const struct secret_keys *keys, struct arena *arena);

#endif
