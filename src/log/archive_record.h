/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The bytes of the archive's records: groups of entries, cut into headers and bodies.
 *
 * Every record begins with a checksum over its key and the rest of it, so that damage is found and
 * named instead of being believed. Layout: docs/internals/formats/archive.md.
 *
 * Owner    groups point to the entries put into them, views into the bytes they were opened on.
 * Thread   any: pure functions.
 * Promise  a record that opens without an error has consistent sizes throughout.
 */
#ifndef LOG_ARCHIVE_RECORD_H
#define LOG_ARCHIVE_RECORD_H

#include "log/archive_tome.h"

#define ARCHIVE_RECORD_HEAD 16              /* Checksum, count, zero. */
#define ARCHIVE_GROUP_SIZE_MAX (256u << 10) /* A group ends when it has this many bytes. */

/* What the archive knows of an entry beside header and body. */
struct archive_place {
    struct chain chain; /* Behind the entry. */
    uint64_t revision;  /* First one it takes. */
    uint32_t operations;
    bool is_purged; /* Its body is gone. */
};

/* A group being built. */
struct archive_group {
    uint64_t first_index; /* The records' key. */
    uint32_t count;
    size_t headers_size; /* Bytes of all headers. */
    size_t bodies_size;
    struct entry entries[ARCHIVE_GROUP_MAX]; /* Their bytes are the caller's. */
    struct archive_place places[ARCHIVE_GROUP_MAX];
};

/* Begin anew at `first_index`. */
void archive_group_reset(struct archive_group *group, uint64_t first_index);

/* The entry's bytes stay where they are until the records are made. */
void archive_group_add(
    struct archive_group *group, const struct entry *entry, const struct archive_place *place);

bool archive_group_is_full(const struct archive_group *group);

/* The two records are made where they will stay: their sizes, and their bytes into so much room. */
size_t archive_group_headers_size(const struct archive_group *group);
size_t archive_group_bodies_size(const struct archive_group *group);
void archive_group_headers(const struct archive_group *group, uint8_t *out_record);
void archive_group_bodies(const struct archive_group *group, uint8_t *out_record);

/* A group being read. */
struct archive_view {
    uint64_t first_index;
    uint32_t count;
    const uint8_t *fixed;
    struct bytes headers;               /* Those not yet read. */
    const uint8_t *sizes;               /* NULL where bodies were not asked for. */
    struct bytes bodies;                /* Those not yet read. */
    uint32_t position;                  /* Of the next entry. */
    struct archive_reference reference; /* Where `is_in_tome`; the fields above are empty then. */
    struct archive_tome_view tome;
    bool is_in_tome;
    bool is_bundle; /* The same fields show its entries. */
};

/* Check both records of the group `first_index`; `bodies` may be NULL. ERR_CORRUPT. */
MUST_USE enum err archive_view_open(struct archive_view *view, uint64_t first_index,
    struct bytes headers, const struct bytes *bodies);

/* The same of entries in a tome; `payload` may be NULL: then there are none to read. */
void archive_view_refer(struct archive_view *view, const struct archive_reference *reference,
    const struct bytes *payload);

/* The same of entries in a bundle. */
void archive_view_unpack(
    struct archive_view *view, const struct archive_reference *head, const struct bytes *payload);

/* Of a group that fails its check: what can be told apart in it, the checksums aside. There may be
 * nothing. What is found is to be proved by other means. */
void archive_view_salvage(
    struct archive_view *view, uint64_t first_index, struct bytes headers, struct bytes bodies);

/* Read the next entry; false at the end. Without bodies the entry's body is empty. */
bool archive_view_next(struct archive_view *view, struct archive_entry *out_entry);

/* Whether entries are missing behind the one read last. */
bool archive_view_is_cut(const struct archive_view *view);

/* First revision of the group, and the one behind its last entry. */
uint64_t archive_view_revision(const struct archive_view *view);
uint64_t archive_view_revision_end(const struct archive_view *view);

/* A copy of the bodies' record without the body at `position`. ERR_CORRUPT, ERR_NO_MEMORY. */
MUST_USE enum err archive_bodies_purge(
    uint64_t first_index, struct bytes bodies, uint32_t position, struct buffer *out);

/* Any other record: checksum, then content. The key counts as `seed`. */
#define ARCHIVE_SEAL_HEAD 8
MUST_USE enum err archive_seal(uint64_t seed, struct bytes content, struct buffer *out);
/* ERR_CORRUPT. */
MUST_USE enum err archive_unseal(uint64_t seed, struct bytes record, struct bytes *out_content);

#endif
