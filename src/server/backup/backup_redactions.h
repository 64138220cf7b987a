/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The redactions and purges that apply to a timeline of a backup: those in its log and in the logs
 * of its ancestors, and those in its `redaction` objects (docs/internals/formats/backup.md).
 *
 * Owner    init/deinit; the caller's storage.
 * Thread   one at a time, any; load and save block.
 * Limit    BACKUP_REDACTIONS_MAX bytes.
 */
#ifndef SERVER_BACKUP_BACKUP_REDACTIONS_H
#define SERVER_BACKUP_BACKUP_REDACTIONS_H

#include "base/arena.h"
#include "base/map.h"
#include "history/redact/tombstone.h"
#include "server/backup/backup_files.h"
#include "state/view.h"

#define BACKUP_REDACTIONS_MAX (1u << 30)

/* Where a redaction is recorded. A later place overrides an earlier one. */
struct backup_place {
    uint64_t index; /* The entry, or the last one before a `redaction` object. */
    uint64_t limit; /* The last entry of that timeline in this history. */
    bool is_object;
    bool is_restored; /* The entry is part of the log that is being restored. */
};

struct backup_redaction {
    uint64_t index;    /* The erased entry; 0 for a mask. */
    struct bytes body; /* Its remains as in struct purge, or a tombstone with `mask` alone. */
    struct tombstone_mask mask;
    struct backup_place place;
    bool has_value; /* A search has just found a value in the entry. */
};

struct backup_redactions {
    struct map entries, masks; /* struct backup_redaction, by index and by body. */
    struct arena arena;
    struct error unread; /* The last object that was damaged or missing. */
};

void backup_redactions_init(struct backup_redactions *redactions);

/* Accepts a zeroed struct. */
void backup_redactions_deinit(struct backup_redactions *redactions);

/* These copy their input. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err backup_redactions_add_remains(struct backup_redactions *redactions,
    uint64_t index, struct bytes remains, struct backup_place place);
MUST_USE enum err backup_redactions_add_mask(struct backup_redactions *redactions,
    const struct tombstone_mask *mask, struct backup_place place);

/* Add what a log entry erases, if anything. */
MUST_USE enum err backup_redactions_add_entry(struct backup_redactions *redactions,
    const struct archive_entry *entry, struct backup_place place);

/* Add the content of a `redaction` object. ERR_MALFORMED. */
MUST_USE enum err backup_redactions_decode(
    struct backup_redactions *redactions, struct bytes content, struct backup_place place);

/* Add all that the backup records, except in the timeline's entries up to `after`. Damaged and
 * missing objects only set `unread`. */
MUST_USE enum err backup_redactions_load(struct backup_redactions *redactions,
    const struct backup_files *files, uint64_t timeline, uint64_t after);

/* Write `redaction` objects, numbered from `name` on. Entries before `first` are left out. */
MUST_USE enum err backup_redactions_save(const struct backup_redactions *redactions,
    const struct backup_files *files, struct backup_name name, uint64_t first);

/* The next item of `entries` or `masks`, or NULL. `cursor` starts at 0. */
const struct backup_redaction *backup_redactions_next(const struct map *map, uint32_t *cursor);

/* The redaction of an entry, or NULL. */
struct backup_redaction *backup_redactions_find(
    const struct backup_redactions *redactions, uint64_t index);

/* Call `on_entry` with the entry as if it had been written with its replacement, if it has one.
 * Its header then no longer matches the hash chain. */
MUST_USE enum err backup_redactions_replace(const struct backup_redactions *redactions,
    const struct archive_entry *entry, archive_entry_fn on_entry, void *data);

/* `body` begins with zeros in place of the salt. */
typedef enum err (*backup_redactions_body_fn)(
    void *data, enum command_kind kind, struct buffer *body);

/* Encode the entries that would record all that concerns a log up to `end`, and is not in it. */
MUST_USE enum err backup_redactions_encode_missing(const struct backup_redactions *redactions,
    const struct archive_mark *end, backup_redactions_body_fn on_body, void *data);

/* Whether a mask may apply to the state at this revision. */
bool backup_redactions_cover(const struct backup_redactions *redactions, uint64_t revision);

/* Replace `*view` by its masked state, and set `*is_changed` if that differs. */
MUST_USE enum err backup_redactions_mask(
    const struct backup_redactions *redactions, struct view **view, bool *is_changed);

#endif
