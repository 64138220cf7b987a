/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The archive: committed entries and images, kept behind the journal.
 *
 * Only committed entries enter, so nothing in here is ever truncated at its end. One record per
 * group; headers and bodies stand in separate tables. The production archive is archive_lmdb.h;
 * the simulator brings one in memory on a faulty disk.
 *
 * Thread   open and close on the loop thread; functions marked W on the archive worker only, those
 *          marked R also on the reader worker, at the same time as a W function.
 * Promise  a W function that returns ERR_OK has its effect on stable storage; one that fails has
 *          changed nothing.
 */
#ifndef LOG_ARCHIVE_H
#define LOG_ARCHIVE_H

#include "base/buffer.h"
#include "base/env.h"
#include "log/chain.h"
#include "log/merkle.h"
#include "log/run.h"

#define ARCHIVE_GROUP_MAX 64 /* Entries in one group's record. */
#define ARCHIVE_IMAGE_CHUNK                                                                        \
    (64u << 10) /* Bytes of one stored chunk of an image, the last smaller. */
#define ARCHIVE_CONFIGURATION_MAX (64u << 10)
#define ARCHIVE_SHELF_PART (2u << 20)
#define ARCHIVE_CATALOG_MAX (16u << 20)

/* Where replay of the journal starts. */
struct journal_position {
    uint64_t sequence; /* Number of the next record since the journal was made. */
    uint64_t offset;   /* Bytes from the beginning of the file. */
    uint64_t checksum; /* Of the record before it: the next one is chained to it. */
};

/* What is true as of the last archived entry. */
struct archive_mark {
    uint64_t index;         /* Last archived entry; all up to here are committed. */
    uint64_t term;          /* Its term. */
    struct chain chain;     /* Chain value behind it. */
    uint64_t revision_next; /* First revision that no archived entry has taken. */
};

struct archive_configuration {
    uint64_t index;       /* Entry that holds it; 0 where there is none. */
    struct bytes encoded; /* As libraft encodes it; lives until the archive next changes. */
};

struct archive_image {
    uint64_t index; /* 0 where there is no image. */
    uint64_t term;
    uint64_t configuration_index;
    struct chain chain;
    uint64_t revision_next;
    uint64_t size; /* Bytes of all chunks. */
};

/* Who this store belongs to; written once. */
struct archive_identity {
    uint8_t cluster_id[16];
    uint64_t server_id;
};

/* Where the journal keeps a record. */
struct journal_place {
    uint64_t journal_id; /* 0: nowhere that is worth keeping. */
    uint64_t tome;       /* Names the slot file for ever: sequence number of its first record. */
    uint64_t sequence;   /* Of the record. */
    uint64_t offset;     /* In the slot file. */
    uint32_t slot;       /* Names the file while it is the journal's. */
    uint64_t slot_size;  /* Bytes of the file. */
};

/* Committed entries to be archived: `count` entries of `run` from `position` on. Where `place` is
 * set the archive may leave them there, and is asked before the slot is written over: take_slot().
 * Where `behind` is set, by whoever has applied the entries, it need not look at those it leaves:
 * none of them holds members. */
struct archive_piece {
    struct run *run;
    uint32_t position;
    uint32_t count;
    struct journal_place place;
    struct archive_mark before; /* What was true before the first entry, */
    struct archive_mark behind; /* and behind the last; index 0: neither is known. */
};

/* What an archived entry is given back as. */
struct archive_entry {
    uint64_t index;
    struct entry entry;   /* Points into the buffer that was read into. */
    struct chain chain;   /* Behind this entry. */
    uint64_t revision;    /* First one of the entry. */
    uint32_t operations;  /* How many it took. */
    bool is_purged;       /* The body is gone; header and chain still verify. */
    bool lacks_body_hash; /* The header has zeros in its place; see read_group(). */
};

/* Where the kept entries begin. Entries before it can be put back while its chain is known: they
 * must lead to it. */
struct archive_floor {
    uint64_t index;     /* Oldest entry kept; one behind the last where there is none. */
    uint64_t revision;  /* First one that it takes, or would. */
    struct chain chain; /* Behind the entry before it. */
    bool has_chain;     /* False once retention has dropped what was before. */
};

struct archive_stat {
    uint64_t index_first; /* Oldest entry still kept, */
    uint64_t index_next;  /* and the first that can stay when it is dropped. */
    uint64_t index_last;
    uint64_t size_bytes; /* On disk. */
    uint64_t used_bytes; /* Of these in use. */
};

/* The position of a scrub of the tables. Zeroes start one. */
struct archive_scrub {
    uint32_t table;
    uint8_t key[16]; /* The next record. */
    uint32_t key_size;
    uint64_t index_next; /* The entry after the last group that was seen. */
    bool is_done;
    char repaired[128]; /* What the last step found damaged and replaced or dropped, or "". */
};

/* The progress of an erasure. Zeroes start one. */
struct archive_erasure {
    uint32_t phase;
    uint64_t segment; /* The newest segment that existed at the start. */
    uint64_t next;    /* An entry or a page, depending on the phase. */
    bool is_done;
    bool keeps_snapshots; /* Set by the caller if no retained data was erased. */
};

typedef enum err (*archive_entry_fn)(void *data, const struct archive_entry *entry);

struct archive;
struct archive_export;

struct archive_ops {
    /* Opens or makes the archive under `dir`. ERR_CORRUPT says in `error` what to do. */
    enum err (*open)(struct env *env, const char *dir, bool is_read_only,
        struct archive **out_archive, struct error *error);
    void (*close)(struct archive **archive);

    /* W. ERR_EXISTS where it is set to something else. */
    enum err (*set_identity)(struct archive *archive, const struct archive_identity *identity);
    /* R. ERR_NOT_FOUND in a fresh archive. */
    enum err (*get_identity)(struct archive *archive, struct archive_identity *out_identity);

    /* R. Zeroes in a fresh archive. `out_configuration` is appended to the buffer. */
    enum err (*get_marks)(struct archive *archive, struct archive_mark *out_mark,
        struct journal_position *out_journal, uint64_t *out_configuration_index,
        struct buffer *out_configuration);

    /* W. Append the pieces (consecutive, the first right behind the mark), compute chain and
     * revisions, remember the last configuration and `journal`, all in one durable step.
     * ERR_CORRUPT: what a piece says was true before it is not what the archive has. */
    enum err (*append)(struct archive *archive, const struct archive_piece *pieces, size_t count,
        const struct journal_position *journal, struct archive_mark *out_mark);

    /* W. The journal has no more use for a slot file. Where entries were left in it, or a backup
     * under way may look for some, the archive takes the file over, in one durable step: the
     * journal must make another one. After a failure it is asked again. */
    enum err (*take_slot)(struct archive *archive, uint32_t slot, uint64_t tome, bool *out_taken);

    /* R. Call `on_entry` for entries from `index` on until it fails (that code is returned), or
     * `entries_max` are done, or the end. ERR_GONE where `index` is older than retention,
     * ERR_CORRUPT where a record fails its check. */
    enum err (*read)(struct archive *archive, uint64_t index, uint64_t entries_max,
        archive_entry_fn on_entry, void *data);

    /* R. The same for all entries that are stored together with the one at `index`, so that who
     * comes back to them need not have them unpacked again; without their chain values, and
     * possibly without body hashes. None where it is not archived. NULL: read() takes no longer. */
    enum err (*read_group)(
        struct archive *archive, uint64_t index, archive_entry_fn on_entry, void *data);

    /* R. */
    enum err (*get_floor)(struct archive *archive, struct archive_floor *out_floor);

    /* W. Put entries back in front of the oldest one, in one durable step: the last of `piece`
     * stands right before the floor, `before` is the chain value before its first.
     * ERR_CORRUPT: they do not lead to the floor's chain value, or a body is not the one that its
     * header names. ERR_INVALID: another place, or the floor's chain is not known. */
    enum err (*prepend)(struct archive *archive, const struct archive_piece *piece,
        const struct chain *before, struct archive_floor *out_floor);

    /* W. Store verified entries in place of damaged ones, in one durable step. `start` describes
     * the first of them. ERR_INVALID: they are not retained, or would split an intact group. */
    enum err (*replace)(struct archive *archive, const struct archive_piece *piece,
        const struct archive_floor *start);

    /* W. Verify about `size` bytes of the records other than entries and Raft snapshots. Damaged
     * ones are rebuilt, or dropped so that their owners rebuild them. ERR_CORRUPT: only a new
     * archive repairs the damage. NULL: there are no such records. */
    enum err (*scrub)(struct archive *archive, size_t size, struct archive_scrub *scrub);

    /* Any thread. The slot and segment of the last record that failed its check outside the
     * archive's own file, and forget it. Zeroes if there was none. NULL: it has no other files. */
    struct journal_place (*take_damaged_place)(struct archive *archive);

    /* R. Release the memory that earlier reads have mapped. NULL: there is none. */
    enum err (*unmap)(struct archive *archive);

    /* R. The entry that took `revision`. ERR_NOT_FOUND, ERR_GONE. */
    enum err (*find_revision)(struct archive *archive, uint64_t revision, uint64_t *out_index);

    /* W. Remove the body of one entry for good. ERR_NOT_FOUND, ERR_GONE; ERR_BUSY while the journal
     * may replay it or a backup may read it: try again. */
    enum err (*purge_body)(struct archive *archive, uint64_t index);

    /* W. One bounded step of overwriting what deleted records have left in the files. It also drops
     * the historical snapshots that can be rebuilt. Other writes may happen between the steps, and
     * a failed step may be repeated. ERR_BUSY while a Raft snapshot or a backup is being written.
     */
    enum err (*erase)(struct archive *archive, struct archive_erasure *erasure);
    /* W. Drop entries before `index` (bounded work per call; `out_done` false: call again). */
    enum err (*trim)(struct archive *archive, uint64_t index, bool *out_done);
    /* W. The same, but also inside a group, and with all historical snapshots before the one at
     * `snapshot`. A failure may follow a part of the work. NULL: not supported. */
    enum err (*trim_exactly)(
        struct archive *archive, uint64_t index, uint64_t snapshot, bool *out_done);

    /* W. Pack the next thousand entries or so that are not yet and lie before or at `last`, which
     * nobody writes any more: they take a fraction of the disk. `out_done`: there are none. */
    enum err (*bundle)(struct archive *archive, uint64_t last, bool *out_done);
    /* W. Store new bundles by column until the archive is closed. Needs cluster level 10. */
    void (*enable_columns)(struct archive *archive);

    /* Images. W: begin makes a new, invisible one (an unfinished one is dropped); chunks follow in
     * order; commit makes it the current one and drops the one before. Installing an image from a
     * peer moves the archive's mark: `is_installed` then drops entries that do not reach up to
     * it and records `journal` as the start of replay. */
    enum err (*image_begin)(struct archive *archive);
    enum err (*image_append)(struct archive *archive, struct bytes chunk);
    enum err (*image_commit)(struct archive *archive, const struct archive_image *image,
        struct bytes configuration, bool is_installed, const struct journal_position *journal);
    void (*image_abort)(struct archive *archive);

    /* R. The current image; index 0 where there is none. Configuration is appended. */
    enum err (*image_get)(
        struct archive *archive, struct archive_image *out_image, struct buffer *out_configuration);
    /* R. Append up to ARCHIVE_IMAGE_CHUNK bytes at `offset` of the image at `index`. ERR_GONE
     * where a newer one has taken its place. */
    enum err (*image_read)(
        struct archive *archive, uint64_t index, uint64_t offset, struct buffer *out_chunk);

    /* The shelf: what the log does not understand, in numbered parts that stand behind an entry. It
     * is said to be whole once part 0 is there, which comes last, and lets the entries behind be
     * played. It goes with the entries before it, or where a body before it is purged.
     * put: W, `count` parts from `part` on, at most ARCHIVE_SHELF_PART bytes each; ERR_GONE where
     * the part before them, or for part 0 the first, is not there any more. get: R, appends;
     * ERR_NOT_FOUND. find: R, the last entry up to `index` that has something whole, next: the
     * first one from `index` on; ERR_NOT_FOUND. */
    enum err (*shelf_put)(struct archive *archive, uint64_t index, uint32_t part,
        const struct bytes *contents, uint32_t count);
    enum err (*shelf_get)(
        struct archive *archive, uint64_t index, uint32_t part, struct buffer *out_content);
    enum err (*shelf_find)(struct archive *archive, uint64_t index, uint64_t *out_index);
    enum err (*shelf_next)(struct archive *archive, uint64_t index, uint64_t *out_index);

    /* Catalogs: what others have found out about the entries up to `index`, which the log does not
     * understand either. One goes with that entry, and outlasts purges.
     * put: W, from 1 to ARCHIVE_CATALOG_MAX bytes. get: R, appends `size` bytes from `offset` on;
     * ERR_NOT_FOUND, and ERR_CORRUPT also where it has not so many. NULL: there are none. */
    enum err (*catalog_put)(struct archive *archive, uint64_t index, struct bytes content);
    enum err (*catalog_get)(
        struct archive *archive, uint64_t index, size_t offset, size_t size, struct buffer *out);

    /* The tree over the log, of which something is kept for ever; a span is MERKLE_SPAN entries,
     * the first of span n is entry n * MERKLE_SPAN + 1. grow: W, keep the roots of whole spans that
     * have none; bounded work, `out_done` false: call again. roots: R, those of `count` spans;
     * ERR_NOT_FOUND where one is not kept. leaves: R, the hashes of a span's first entries, those
     * that retention has dropped; there may be none.
     * mark: W, a checkpoint ends in this span: they are to stay when all of its entries are gone.
     */
    enum err (*tree_grow)(struct archive *archive, bool *out_done);
    enum err (*tree_mark)(struct archive *archive, uint64_t span);
    enum err (*tree_roots)(
        struct archive *archive, uint64_t span, uint32_t count, struct merkle_hash *out_hashes);
    enum err (*tree_leaves)(struct archive *archive, uint64_t span,
        struct merkle_hash out_hashes[MERKLE_SPAN], uint32_t *out_count);

    /* R. */
    enum err (*stat)(struct archive *archive, struct archive_stat *out_stat);
    /* R. Write a consistent copy to `path` while serving. */
    enum err (*backup)(struct archive *archive, const char *path, struct error *error);
    /* R. The same copy as a stream (transfer/archive_export.h). NULL: not supported. */
    enum err (*export_begin)(struct archive *archive, struct archive_export **out_export);
    enum err (*export_read)(
        struct archive_export *export, uint8_t *out, size_t size, size_t *out_size);
    void (*export_end)(struct archive_export **export);
};

#endif
