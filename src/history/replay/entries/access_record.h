/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads access records: the entries that audit requests which changed nothing
 * (docs/internals/formats/entry.md).
 *
 * Owner    results point into the entry or the arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_REPLAY_ENTRIES_ACCESS_RECORD_H
#define HISTORY_REPLAY_ENTRIES_ACCESS_RECORD_H

#include "base/doc.h"
#include "log/archive.h"

/* The map of an entry of the kind COMMAND_ACCESS; null if it was erased or cannot be read. */
struct doc access_record_read(const struct archive_entry *entry, struct arena *arena);

/* Whether the request was answered with Secrets, or may have been, as for a null record. Without a
 * "name" or "namespace", they can have had any. */
bool access_record_reads_secrets(const struct doc *record);

/* A token of a ServiceAccount. */
struct access_record_token {
    struct bytes id;      /* Empty: the request was not answered with a token. */
    struct bytes expires; /* A timestamp. */
};

struct access_record_token access_record_token(const struct doc *record);

/* The text of LOG_INDEX_SECRET_READ for a record with this namespace and name. */
struct bytes access_record_term(struct arena *arena, struct bytes namespace, struct bytes name);

#endif
