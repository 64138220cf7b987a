/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The outcomes of all admission expressions of a deterministic computation, in their order. One
 * thread records them, so that another can repeat the computation without evaluating anything.
 *
 * A recording can take several passes. Each repeats what is recorded, adds whole writes until it
 * has done ADMISSION_MEMO_PASS_STEPS of work, and then stops its meter.
 *
 * Owner    init/deinit.
 * Thread   one at a time.
 * Limit    ADMISSION_MEMO_SIZE_MAX bytes. The writes that do not fit are not recorded.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_MEMO_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_MEMO_H

#include "base/doc.h"
#include "base/meter.h"

#define ADMISSION_MEMO_SIZE_MAX (32u << 20)
#define ADMISSION_MEMO_PASS_STEPS 20000000

struct admission_outcome {
    enum err err;
    struct doc result; /* Null after an error. */
    struct bytes why;  /* The error message, if any. */
    bool is_over_budget;
};

struct admission_memo_entry;

struct admission_memo {
    bool is_full;
    /* Private. */
    struct arena arena;
    struct admission_memo_entry *first;
    struct admission_memo_entry **next;  /* The link that is read or written next. */
    struct admission_memo_entry **write; /* The link at which the current write begins. */
    struct meter *meter;                 /* Set only while recording. */
};

void admission_memo_init(struct admission_memo *memo);

/* Accepts a zeroed memo. */
void admission_memo_deinit(struct admission_memo *memo);

/* Return to the first outcome. If `meter` is not NULL, outcomes beyond the known ones are
 * recorded. */
void admission_memo_rewind(struct admission_memo *memo, struct meter *meter);

/* -- For admission; these accept NULL ---------------------------------------------------------- */

/* Mark the start of a write. Its expressions share variables and cost budgets, so either all of
 * their outcomes are recorded or none. */
void admission_memo_begin_write(struct admission_memo *memo);

/* The next outcome, copied to `arena`. False if no more are recorded. */
bool admission_memo_recall(
    struct admission_memo *memo, struct arena *arena, struct admission_outcome *out_outcome);

/* Record a copy of a newly evaluated outcome, after admission_memo_recall() returned false. */
void admission_memo_record(struct admission_memo *memo, const struct admission_outcome *outcome);

#endif
