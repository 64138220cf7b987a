/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of the LMDB archive share: the environment, its tables, transactions, and the
 * small records in the table `meta`.
 *
 * Owner    archive_lmdb.c opens and closes it.
 * Thread   as archive.h says; the gate keeps everybody out while the map grows.
 * Limit    transactions end within the call that began them: none lives across loop turns.
 * Promise  LMDB's codes stay in here; a write that finds the map full grows it and starts over.
 */
#ifndef LOG_ARCHIVE_LMDB_ENV_H
#define LOG_ARCHIVE_LMDB_ENV_H

#include <lmdb.h>

#include "base/beacon.h"
#include "base/gate.h"
#include "log/archive_record.h"

struct archive_image_building {
    bool is_open;
    uint64_t serial;
    uint64_t chunks;      /* Stored so far. */
    struct buffer rest;   /* Bytes that do not fill a chunk yet. */
    struct buffer sealed; /* Scratch. */
};

struct archive {
    struct env *env;
    char *dir;  /* The data directory: tomes lie in it. */
    char *path; /* Of LMDB's file. */
    MDB_env *mdb;
    MDB_dbi meta;
    MDB_dbi headers;
    MDB_dbi bodies;
    MDB_dbi revisions;
    MDB_dbi images;
    MDB_dbi shelf;
    bool has_shelf; /* False where it is only read, and was written before there was one. */
    MDB_dbi tree;
    bool has_tree; /* As has_shelf. */
    MDB_dbi catalogs;
    bool has_catalogs;      /* As has_shelf. */
    uint64_t tree_next;     /* Archive worker: spans before it have a root, or cannot have one */
    uint64_t tree_floor;    /* while the floor is not before this entry. */
    uint64_t bundled_next;  /* Archive worker: what stands before it is packed */
    uint64_t bundled_floor; /* while the floor is not before this entry. */
    bool writes_columns;    /* Archive worker: see enable_columns(). */
    uint64_t remaps;        /* How often the map has grown. Guarded by `gate`. */
    struct beacon exports;  /* Streamed backups in progress. They begin inside `backups`. */
    struct gate *gate;
    bool is_map_full; /* Archive worker: the last write found it so. */
    struct archive_group group;
    struct archive_image_building building;
    struct buffer scratch;
    bool has_dropped;     /* Archive worker: files of tomes may be left that nothing refers to. */
    struct gate *backups; /* Who is inside may read tomes that are gone from the tables. */
    struct beacon damaged_tome, damaged_slot; /* See take_damaged_place(). */
    uint64_t uncached; /* Archive worker: bytes of the file that archive_lmdb_uncache() has seen. */

    /* Archive worker, with backups excluded. Wait for all readers, then close and open the
     * environment. After a failure `mdb` may be NULL, and the next write tries again. */
    enum err (*reopen)(struct archive *archive);
};

/* What is true of the archive as a whole. */
struct archive_state {
    struct archive_mark mark;
    uint64_t floor_index; /* Oldest entry kept; mark.index + 1 where there is none. */
    uint64_t floor_revision;
    struct journal_position journal;
    uint64_t image_serial; /* Of the current image's chunks; 0 for none. */
    uint64_t image_serial_next;
    uint64_t tomes_size; /* Bytes of all tomes' files. */
    bool has_columns;    /* A bundle may be stored by column. */
};

typedef enum err (*archive_txn_fn)(struct archive *archive, MDB_txn *txn, void *data);

/* Run `fn` in a write transaction and commit durably; in a read transaction. `fn` may run more
 * than once. */
MUST_USE enum err archive_lmdb_write(struct archive *archive, archive_txn_fn fn, void *data);
MUST_USE enum err archive_lmdb_read(struct archive *archive, archive_txn_fn fn, void *data);

/* Take what the last commits added to the file out of the page cache. */
void archive_lmdb_uncache(struct archive *archive);

/* Close the gate `backups`, unless a backup is in progress. The caller opens it again. */
MUST_USE bool archive_lmdb_exclude_backups(struct archive *archive);

/* Open the file `path`, or create it with empty tables. It has no lock file, and its commits
 * are not flushed (archive_lmdb.c). */
MUST_USE enum err archive_lmdb_create_copy(
    struct env *env, const char *path, struct archive **out_archive);

/* Like mdb_txn_begin(), for a caller inside the gate. */
MUST_USE int archive_lmdb_begin(struct archive *archive, unsigned flags, MDB_txn **out_txn);

/* Translate a code of LMDB. */
enum err archive_lmdb_err(int code);

/* Key of 8 bytes. */
struct archive_key {
    uint8_t bytes[8];
};
struct archive_key archive_key_of(uint64_t number);
MDB_val archive_key_val(struct archive_key *key);

/* Single records. reserve: the caller writes all `size` bytes before the next call for `txn`.
 * get: ERR_NOT_FOUND. */
MUST_USE enum err archive_lmdb_reserve(struct archive *archive, MDB_txn *txn, MDB_dbi table,
    MDB_val key, size_t size, uint8_t **out_value);
MUST_USE enum err archive_lmdb_put(
    struct archive *archive, MDB_txn *txn, MDB_dbi table, MDB_val key, struct bytes value);
MUST_USE enum err archive_lmdb_get(
    MDB_txn *txn, MDB_dbi table, MDB_val key, struct bytes *out_value);
/* ERR_OK also where there is no such record. */
MUST_USE enum err archive_lmdb_delete(
    struct archive *archive, MDB_txn *txn, MDB_dbi table, MDB_val key);

/* Delete a bounded number of records from the first one at or behind `from` on, as long as their
 * keys begin with a number before `end`. `out_done`: no such one is left. */
MUST_USE enum err archive_lmdb_drop_some(struct archive *archive, MDB_txn *txn, MDB_dbi table,
    MDB_val from, uint64_t end, bool *out_done);

enum archive_meta {
    ARCHIVE_META_STATE = 1,
    ARCHIVE_META_IDENTITY,
    ARCHIVE_META_CONFIGURATION,
    ARCHIVE_META_IMAGE,
    ARCHIVE_META_FLOOR,
    ARCHIVE_META_WIPE,
    ARCHIVE_META_TRIMMED,
};

/* The record of a tome is named by this and its number. */
#define ARCHIVE_META_TOMES (1ull << 63)

/* Checked records of `meta`. get: ERR_NOT_FOUND, ERR_CORRUPT. */
MUST_USE enum err archive_meta_put(
    struct archive *archive, MDB_txn *txn, uint64_t name, struct bytes content);
MUST_USE enum err archive_meta_get(
    struct archive *archive, MDB_txn *txn, uint64_t name, struct bytes *out_content);

MUST_USE enum err archive_state_put(
    struct archive *archive, MDB_txn *txn, const struct archive_state *state);
/* ERR_VERSION beside the above. */
MUST_USE enum err archive_state_get(
    struct archive *archive, MDB_txn *txn, struct archive_state *out_state);

/* As archive_ops.trim (archive_lmdb_trim.c). */
MUST_USE enum err archive_lmdb_trim(struct archive *archive, uint64_t index, bool *out_done);

/* The configuration and the entry that holds it. */
MUST_USE enum err archive_configuration_put(
    struct archive *archive, MDB_txn *txn, uint64_t index, struct bytes encoded);

#endif
