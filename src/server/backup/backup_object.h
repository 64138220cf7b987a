/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The objects of a continuous backup: their names, their encryption and their contents
 * (docs/internals/formats/backup.md).
 *
 * Owner    decoded structs point into the bytes they were decoded from.
 * Thread   any: pure functions.
 * Limit    BACKUP_OBJECT_MAX bytes per object, before and after compression.
 */
#ifndef SERVER_BACKUP_BACKUP_OBJECT_H
#define SERVER_BACKUP_BACKUP_OBJECT_H

#include "log/archive.h"
#include "security/seal.h"
#include "server/data_dir.h"

#define BACKUP_OBJECT_MAX (24u << 20)
#define BACKUP_PIECE_SIZE (8u << 20) /* Uncompressed bytes in a segment or a snapshot part. */
#define BACKUP_NAME_SIZE 160
#define BACKUP_TIMELINE_SIZE 20

/* A timeline ID has a sequence number in its high 32 bits and a random value in its low 32. */
#define BACKUP_TIMELINE_FIRST (UINT64_C(1) << 32)

/* -- Names ------------------------------------------------------------------------------------- */

enum backup_kind {
    BACKUP_TIMELINE,
    BACKUP_LOG,
    BACKUP_SNAPSHOT,
    BACKUP_PART,
    BACKUP_REDACTION,
    BACKUP_KINDS
};

struct backup_name {
    enum backup_kind kind;
    uint64_t timeline;
    /* The index of the last log entry that this object covers. For BACKUP_TIMELINE, a branch of the
     * log after a restore, the last index that it shares with the parent timeline. */
    uint64_t index;
    /* Log: the first index. Snapshot: the number of parts. Part: its position. Timeline: the
     * backup's highest revision at the restore, or 0. Redaction: a sequence number. */
    uint64_t number;
    uint64_t revision; /* The revision at `index`; for a timeline, its first revision. */
    uint64_t time_ms;
    uint64_t link; /* backup_link() of the chain at `index`; for a timeline, its parent or 0. */
};

uint64_t backup_link(const struct chain *chain);

void backup_name_write(const struct backup_name *name, char out_text[BACKUP_NAME_SIZE]);

/* ERR_MALFORMED for anything that backup_name_write() does not produce. */
MUST_USE enum err backup_name_parse(struct bytes text, struct backup_name *out_name);

/* The name of a snapshot's part. */
struct backup_name backup_name_part(const struct backup_name *snapshot, uint64_t position);

/* -- Encryption -------------------------------------------------------------------------------- */

/* The backup key of the cluster whose `pki/ca.key` is `authority`. Fails like derived_secret(). */
MUST_USE enum err backup_key_derive(
    struct bytes authority, struct seal_key **out_key, struct error *error);

/* Append the key as a line of text for the operator to store. Fails with ERR_NO_MEMORY. */
MUST_USE enum err backup_key_encode(const struct seal_key *key, struct buffer *out_text);

/* Parse the output of backup_key_encode(), or derive the key from a PEM CA key. Fails with
 * ERR_MALFORMED. */
MUST_USE enum err backup_key_decode(
    struct bytes text, struct seal_key **out_key, struct error *error);

/* Append `content`, compressed and encrypted for this name. Fails with ERR_TOO_BIG or
 * ERR_NO_MEMORY. */
MUST_USE enum err backup_object_encode(const struct seal_key *key, const struct backup_name *name,
    struct bytes content, struct buffer *out_object);

/* Append the content. ERR_CORRUPT: the object was changed or renamed, or has another key. */
MUST_USE enum err backup_object_decode(const struct seal_key *key, const struct backup_name *name,
    struct bytes object, struct buffer *out_content);

/* -- Contents ---------------------------------------------------------------------------------- */

#define BACKUP_FILES 4

/* The files of the data directory that a snapshot carries. */
extern const enum data_file backup_files[BACKUP_FILES];

struct backup_snapshot {
    struct archive_image image;
    struct bytes configuration;
    struct bytes files[BACKUP_FILES]; /* Empty if the file does not exist. */
};

MUST_USE enum err backup_snapshot_encode(
    const struct backup_snapshot *snapshot, struct buffer *out);
MUST_USE enum err backup_snapshot_decode(
    struct bytes content, struct backup_snapshot *out_snapshot);

/* -- Timelines --------------------------------------------------------------------------------- */

/* The text form of a timeline ID, such as "2-9f3a01bc". */
void backup_timeline_write(uint64_t id, char out_text[BACKUP_TIMELINE_SIZE]);
MUST_USE enum err backup_timeline_parse(struct bytes text, uint64_t *out_id);

/* The ID of a timeline that follows `newest`. */
uint64_t backup_timeline_next(uint64_t newest, uint32_t random);

/* The body of the state's timeline object (api/history/timeline.h). It has no revision. */
MUST_USE enum err backup_timeline_encode(const struct backup_name *timeline, struct buffer *out);
MUST_USE enum err backup_timeline_decode(struct bytes body, struct backup_name *out_timeline);

/* The same for a restored cluster, whose checkpoints then name the timeline in their origin. One
 * that was restored before 0.10.0 keeps the origin by which its witness knows it. */
MUST_USE enum err backup_timeline_encode_restored(
    const struct backup_name *timeline, struct buffer *out);
bool backup_timeline_has_origin(struct bytes body);

/* -- The backup's lag -------------------------------------------------------------------------- */

/* A replicated record that the timeline's writes since `since_ms` (wall clock) are not backed
 * up. */
struct backup_lag {
    uint64_t timeline;
    uint64_t since_ms;
    uint64_t shipped; /* The backup has the log up to this entry; 0: unknown. */
};

MUST_USE enum err backup_lag_encode(const struct backup_lag *lag, struct buffer *out);
MUST_USE enum err backup_lag_decode(struct bytes body, struct backup_lag *out_lag);

#endif
