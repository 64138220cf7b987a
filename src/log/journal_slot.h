/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The slot files of a journal: made ahead of use, then written over again and again.
 *
 * Owner    the journal.
 * Thread   one thread at a time per slot.
 * Promise  a slot file that has its name is whole: zero-filled, headed and on stable storage.
 */
#ifndef LOG_JOURNAL_SLOT_H
#define LOG_JOURNAL_SLOT_H

#include "base/env.h"
#include "log/journal_record.h"

#define JOURNAL_SLOTS_MAX 64
#define JOURNAL_SLOTS_LEAST 4

enum journal_slot_phase {
    JOURNAL_SLOT_NONE,   /* There is no file. */
    JOURNAL_SLOT_MAKING, /* A worker is making it. */
    JOURNAL_SLOT_FREE,   /* No record in it is needed. */
    JOURNAL_SLOT_USED,   /* Holds records that are needed, or will take the next one. */
};

struct journal_slot {
    struct env_file *file; /* NULL where there is none. */
    enum journal_slot_phase phase;
    uint64_t sequence_first; /* Of its first record; 0 where a free one holds none of use. */
    bool is_reserved;        /* While it is being made: without zeros. */
};

/* Name of slot `number`'s file in `dir`. ERR_INVALID: too long. */
#define JOURNAL_SLOT_PATH_SIZE 4096
MUST_USE enum err journal_slot_path(
    const char *dir, uint32_t number, const char *suffix, char path[JOURNAL_SLOT_PATH_SIZE]);

/* Make the file of slot `head->number` in `dir`, in place of one of that name. Where its room is
 * only reserved, and not filled with zeros, the first write to each block is slower. ERR_NO_SPACE,
 * ERR_IO, ERR_NO_MEMORY: then there is no file of that name. */
MUST_USE enum err journal_slot_make(struct env *env, const char *dir,
    const struct journal_slot_head *head, bool is_reserved, struct env_file **out_file,
    struct error *error);

/* ERR_NOT_FOUND where there is no such file, ERR_CORRUPT where it is not what it should be. */
MUST_USE enum err journal_slot_open(struct env *env, const char *dir, uint32_t number,
    bool is_read_only, struct journal_slot_head *out_head, struct env_file **out_file,
    struct error *error);

/* Open the slots that are there: any may be missing while a new one is made. All are free
 * afterwards. ERR_NOT_FOUND where there is none, ERR_CORRUPT where they do not belong together. */
MUST_USE enum err journal_slots_open(struct env *env, const char *dir, bool is_read_only,
    struct journal_slot slots[JOURNAL_SLOTS_MAX], struct journal_slot_head *out_head,
    struct error *error);

/* The sequence number of a journal file's first record, or 0. */
uint64_t journal_slot_first_sequence(struct env *env, const char *dir, uint32_t slot);

struct journal_place;

/* Name the file that should hold the record at `place`. A journal file is renamed when it becomes a
 * segment, so both names are given if neither file shows whether that has happened. */
void journal_slot_name_file(struct env *env, const char *dir, const struct journal_place *place,
    char *out_name, size_t name_size);

#endif
