/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The store: stable storage of one server, a journal in front of an archive.
 *
 * What must be acknowledged (entries, term, vote) goes to the journal: everything that is asked for
 * while one group commit is being flushed becomes the next, which is one write and one flush.
 * Entries that are committed move to the archive behind it, before the journal wraps.
 *
 * Owner    the server; requests are embedded by the caller and belong to the store until answered.
 * Thread   loop thread; the work is done on three workers: journal, archive, reader. Others are
 *          made when store_study() first needs them.
 * Limit    the journal's size bounds what is not archived yet: store_room().
 * Promise  a write answered with ERR_OK survives a power cut. Writes are answered in order. After
 *          the first failed write every later one fails as well (fail-stop), except ERR_NO_SPACE,
 *          which leaves the store as it was.
 */
#ifndef LOG_STORE_H
#define LOG_STORE_H

#include "base/env.h"
#include "log/repair/watermark.h"
#include "log/reserve/write_priority.h"

#define STORE_JOURNAL_SIZE_DEFAULT (128u << 20)
/* The archive's flushes stand in the way of the journal's: one after the other, without a delay,
 * they double the time of a single write. */
#define STORE_ARCHIVE_DELAY_MS 500
/* A slot is kept whole for what stays in it. */
#define STORE_STAY_BYTES (2u << 20)

struct running_time;
struct store;

struct store_options {
    const char *dir;                       /* Data directory; made where it is missing. */
    const struct archive_ops *archive_ops; /* archive_lmdb_ops in production. */
    uint64_t journal_size;                 /* Bytes; fixed when the journal is made. */
    uint64_t retention_ms;                 /* Entries older than this may be dropped. */
    uint64_t retention_bytes;              /* As may those beyond this size; 0: no bound. */
    const struct running_time *clock;      /* Measures their age; NULL: trust the wall clock. */
    bool is_replayable;        /* Somebody fills the archive's shelf: entries are dropped
                                  only where the rest can be played from there. */
    uint64_t archive_delay_ms; /* Wait this long for more before archiving; 0:
                                  STORE_ARCHIVE_DELAY_MS. A journal that fills does
                                  not wait. */
    uint64_t stay_bytes;       /* So many at once stay in the journal's slots, which the
                                  archive takes over, instead of being copied; 0:
                                  STORE_STAY_BYTES. 1 stands for all, however few and
                                  scattered. */
    bool rebuilds;             /* Set damaged files aside if peers can replace them. */
    bool allows_loss;          /* Open although acknowledged entries are missing, and forget it. */
};

/* What was found on opening. */
struct store_start {
    uint64_t term;      /* 0 in a fresh store. */
    uint64_t voted_for; /* 0 where there was no vote. */
    struct archive_mark mark;
    struct archive_image image;
    bool has_identity;
    struct archive_identity identity;
    uint64_t configuration_index; /* Last configuration at or before the mark; 0 for none. */
    struct buffer configuration;  /* Its bytes. */
    struct run **tail;            /* Entries behind the mark, in order; not yet known committed. */
    size_t tail_count;
};

/* Releases what the struct holds; accepts a zeroed one. */
void store_start_deinit(struct store_start *start);

/* Index of the last entry, committed or not. */
uint64_t store_start_last(const struct store_start *start);

/* Blocking, at start only. ERR_BUSY where another process has the directory open, ERR_CORRUPT,
 * ERR_NO_SPACE, ERR_IO: `error` names the file and says what to do. */
MUST_USE enum err store_open(struct env *env, const struct store_options *options,
    struct store **out_store, struct store_start *out_start, struct error *error);

/* Answers all requests, archives what may be, ends the workers. Blocking, at stop only. */
void store_close(struct store **store);

/* Blocking, at start only: say whose store this is. */
MUST_USE enum err store_set_identity(struct store *store, const struct archive_identity *identity);

/* -- The acknowledged path ------------------------------------------------------------------- */

struct store_write;
typedef void (*store_written_fn)(struct store_write *write, enum err result);

/* Entries and/or term and vote. A run at index i replaces everything from i on. */
struct store_write {
    struct run *run; /* NULL where only term and vote change; the store takes a reference. */
    bool has_vote;   /* Whether term and voted_for are to be written. */
    uint64_t term;
    uint64_t voted_for;
    store_written_fn on_written;
    struct list link; /* Private. */
    struct run *held; /* Private. */
    enum err result;  /* Private. */
};

void store_write(struct store *store, struct store_write *write);

/* Write at once and wait for it: at start only, before the first store_write(). */
MUST_USE enum err store_write_now(
    struct store *store, struct run *run, uint64_t term, uint64_t voted_for);

/* Bytes of runs of this priority that may still be written before older entries have been archived.
 * The replica refuses proposals while this is less than what it needs. */
uint64_t store_room(const struct store *store, enum write_priority priority);

/* The same for the entries that a new leader must commit before it can serve reads. */
uint64_t store_spare(const struct store *store);

/* Whether the disk is full: the journal, the archive or its reserve cannot grow. The files may
 * still have room. */
bool store_is_full(const struct store *store);

/* WRITE_ORDINARY unless the disk is full. Else the lowest priority that has room in the reserve, or
 * WRITE_PRIORITIES for none. */
enum write_priority store_lowest_priority(const struct store *store);

/* Whether writes are waiting for the disk. The ID changes with each group commit. */
bool store_is_flushing(const struct store *store, uint64_t *out_flush_id);

/* Flush the watermark, as a group commit without entries. */
void store_probe(struct store *store);

/* Largest size of packed entries that one run may have; a larger one is answered ERR_TOO_BIG. */
uint64_t store_run_max(const struct store *store);

/* The entries up to `index` are committed and may be archived; their runs must have been written
 * through store_write() (or come from store_start). Never goes back. */
void store_commit(struct store *store, uint64_t index);

/* Note what is true behind a run whose entries were all applied; none may hold members. In the
 * order of the log, before the store_commit() that covers it. The archive then need not go through
 * the run's entries to find out; it does where nothing was noted, or too much to be kept. */
void store_note(struct store *store, const struct archive_mark *mark);

/* Keep retention from dropping the entries from `index` on, and the state from which they can be
 * replayed, unless the disk is full. Replaces the previous hold; 0: none. */
void store_hold(struct store *store, uint64_t index);

/* Index of the last archived entry; of the last one that store_commit() was told of. */
uint64_t store_archived(const struct store *store);
uint64_t store_committed(const struct store *store);

/* -- Reading --------------------------------------------------------------------------------- */

/* What the store keeps in every request that goes to a worker. */
struct store_request {
    struct env_job job;
    struct list link; /* In the store's list of those that are not answered yet. */
    struct store *store;
    enum err result;
};

struct store_read;
typedef void (*store_read_fn)(struct store_read *read, enum err result);

/* Entries from `index` on, at most `count_max` of them and about `size_max` bytes. Entries that are
 * not archived yet come from memory. */
struct store_read {
    uint64_t index;
    uint32_t count_max;
    size_t size_max;
    struct run *run;       /* Result: at least one entry; the caller unrefs it. */
    store_read_fn on_read; /* ERR_GONE: older than retention. ERR_NOT_FOUND: not there yet. */
    struct store_request request; /* Private. */
    bool is_ready;                /* Private. */
};

void store_read(struct store *store, struct store_read *read);

/* The entry at `index` where it is held in memory (everything not archived, and what was archived
 * lately): the run is returned with a reference, its position in it in `out_position`. NULL where
 * it must be read with store_read(). */
struct run *store_find(struct store *store, uint64_t index, uint32_t *out_position);

/* Run `run` with the archive on the reader worker: for exports, history and images. */
struct store_job {
    enum err (*run)(struct store_job *job, const struct archive_ops *ops, struct archive *archive);
    void (*on_done)(struct store_job *job, enum err result);
    struct store_request request; /* Private. */
    unsigned worker;              /* Private. */
};

/* On the reader worker (R functions only), or on the archive worker where `is_writer`. */
void store_submit(struct store *store, struct store_job *job, bool is_writer);

/* The same for what may take seconds, with R functions alone: on that one of STORE_STUDIES_MAX
 * workers which has least to do. Nothing else waits for them. */
#define STORE_STUDIES_MAX 12
void store_study(struct store *store, struct store_job *job);

/* -- Images ---------------------------------------------------------------------------------- */

struct store_image;
typedef void (*store_image_fn)(struct store_image *image, enum err result);

/* Write an image. `next` runs on the archive worker and appends the next bytes to `out`, none at
 * the end. For an image of our own state; one from a peer is fed in pieces, see store_install_*().
 */
struct store_image {
    struct archive_image meta;  /* size is filled in by the store. */
    struct bytes configuration; /* Must stay until on_stored. */
    enum err (*next)(struct store_image *image, struct buffer *out);
    store_image_fn on_stored;
    struct store_request request; /* Private. */
    bool is_complete;             /* Private. */
    bool is_stored;               /* Private. */
};

void store_image_write(struct store *store, struct store_image *image);

/* Install an image that a leader sends: begin, chunks (each answered before the next is given),
 * then commit, after which the archive's mark is the image's and the journal is empty. Only
 * while no write is under way. abort drops what was received. */
struct store_install;
typedef void (*store_install_fn)(struct store_install *install, enum err result);

struct store_install {
    struct archive_image meta;
    struct bytes configuration;
    struct bytes chunk; /* Bytes of this step; must stay until it is answered. */
    store_install_fn on_done;
    struct store_request request;    /* Private. */
    bool has_record;                 /* Private. */
    enum err journal_result;         /* Private. */
    struct journal_position journal; /* Private. */
};

void store_install_begin(struct store *store, struct store_install *install);
void store_install_chunk(struct store *store, struct store_install *install);
void store_install_commit(struct store *store, struct store_install *install);
void store_install_abort(struct store *store, struct store_install *install);

/* -- Damage ---------------------------------------------------------------------------------- */

#define STORE_FILE_NAME_SIZE 48

/* The file in which a read of archived entries has just found damage. */
void store_name_damaged_file(struct store *store, char out_name[STORE_FILE_NAME_SIZE]);

/* What the store has lost, and what the replica has noted about its peers. */
const struct repair_state *store_repair_state(const struct store *store);

/* Replace that state. It is written in the background. */
void store_set_repair_state(struct store *store, const struct repair_state *state);

/* The term and index of the last flushed entry. */
struct log_position store_position(const struct store *store);

/* Report that the archive is too damaged for `what`, and describe it in `out_error` with the file
 * and the remedy. If peers can replace the archive, the next store_open() sets it aside. */
void store_report_damage(struct store *store, const char *what, struct error *out_error);

/* Whether the next store_open() will set the archive aside. */
bool store_is_rebuild_due(const struct store *store);

/* Why the store has failed. */
const struct error *store_damage(const struct store *store);

/* An entry that a read has found damaged since the last call, or 0. */
uint64_t store_take_damaged_index(struct store *store);

/* The data directory. */
const char *store_dir(const struct store *store);

/* -- Figures --------------------------------------------------------------------------------- */

#define STORE_HISTOGRAM_BUCKETS                                                                    \
    24 /* Bucket k counts flushes of less than 16 << k microseconds.                               \
        */

struct store_stat {
    uint64_t writes;        /* Group commits. */
    uint64_t write_entries; /* Entries in them. */
    uint64_t write_bytes;
    uint64_t sync_ns; /* Sum of the flushes' times. */
    uint64_t sync_buckets[STORE_HISTOGRAM_BUCKETS];
    uint64_t archived_index;
    uint64_t journal_size;
    uint64_t journal_used;
    uint64_t memory_bytes; /* Of runs held. */
    bool is_failed;        /* Fail-stop after an I/O error of the journal. */
    bool is_damaged;       /* It has failed because of damage: see store_damage(). */
    bool is_full;          /* As store_is_full(). */
};

void store_stat(const struct store *store, struct store_stat *out_stat);

#endif
