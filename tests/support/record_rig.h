/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A kept log of object operations, with the state that every server had behind each entry: what the
 * tests of what reads the past stand on.
 *
 * Owner    the test; init/deinit. The folder goes with it.
 * Promise  a call that is not given an outcome to expect aborts the test where it fails.
 */
#ifndef SUPPORT_RECORD_RIG_H
#define SUPPORT_RECORD_RIG_H

#include "log/entry.h"
#include "record/recall_log.h"
#include "state/origin.h"
#include "state/state.h"
#include "support/archive_rig.h"
#include "support/operations.h"

#define RECORD_RIG_TAIL_MAX 64

struct record_rig {
    struct archive_rig archive;
    struct state *state;
    struct recall_log log;
    struct run *tail[RECORD_RIG_TAIL_MAX];
    uint64_t index_next;
    uint64_t revision_next;
    uint32_t ids;
    struct change_list changes; /* Of the last entry. */
    struct effects effects;     /* As a server notes them; the log does not have them. */
    struct run *batch;          /* NULL: every entry is archived by itself. */
    /* Of the next entries; may be set. */
    uint64_t time_ms;
    const char *user;
    const struct origin *origin; /* NULL: entries of kind 1. */
    bool is_packed;              /* Entries of kind 7; they need an origin. */
    struct causes causes;
    bool is_repeated; /* The command has the id of the one before. */
    bool is_tail;     /* It is not archived. */
};

void record_rig_init(struct record_rig *rig);
void record_rig_deinit(struct record_rig *rig);

/* Write an entry with these operations; returns what became of it. */
enum err record_rig_write(
    struct record_rig *rig, const struct operation *operations, uint32_t count);

/* The same with a body as it is, salt first: of kind 1, 5 or 7. */
enum err record_rig_write_body(struct record_rig *rig, enum command_kind kind, struct bytes body);

/* The same with one operation. `text` is the body or the delta as packed.h writes it; returns the
 * revision that it took. */
uint64_t record_rig_put(struct record_rig *rig, const char *name, const char *text);
uint64_t record_rig_edit(struct record_rig *rig, const char *name, const char *text);
uint64_t record_rig_delete(struct record_rig *rig, const char *name);

/* Archive the entries up to record_rig_end_batch() together: each by itself takes long. */
void record_rig_begin_batch(struct record_rig *rig);
void record_rig_end_batch(struct record_rig *rig);

/* Write entries up to the one at `index`, which change the object "filler". */
void record_rig_fill(struct record_rig *rig, uint64_t index);

/* Have the archive, and it alone, take the log that realm_run --log wrote. */
void record_rig_load(struct record_rig *rig, const char *path);

/* Write a chapter of the present state, due or not. */
void record_rig_chapter(struct record_rig *rig);

/* Make all catalogs that are missing; returns how many these were. */
unsigned record_rig_catalog(struct record_rig *rig);

/* Purge the body of the entry at `index`, as the command for it does: kind 6. */
void record_rig_redact(struct record_rig *rig, uint64_t index);

/* Store an image of the present state. */
void record_rig_image(struct record_rig *rig);

/* Drop entries before the one at `index`, as retention does. */
void record_rig_trim(struct record_rig *rig, uint64_t index);

/* The present state, with a reference for the caller. */
struct view *record_rig_view(const struct record_rig *rig);

#endif
