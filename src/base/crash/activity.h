/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What each thread is working on, for crash reports, and which work is skipped because it has
 * crashed the process repeatedly (docs/internals/decisions/0271-one-process.md).
 *
 *     AUTO(activity_end) struct activity activity;
 *     activity_begin(&activity, ACTIVITY_RECONCILE, controller, key);
 *     if (activity_is_skipped(&activity)) ...
 *
 * Owner    the caller's stack. Activities nest, and borrow their name and key.
 * Thread   any.
 * Limit    ACTIVITY_SKIPS_MAX skips.
 */
#ifndef BASE_CRASH_ACTIVITY_H
#define BASE_CRASH_ACTIVITY_H

#include <stdbool.h>

#include "base/bytes.h"

#define ACTIVITY_NAME_SIZE 64
#define ACTIVITY_KEY_SIZE 640
#define ACTIVITY_SKIPS_MAX 64

enum activity_kind {
    ACTIVITY_RECONCILE, /* A controller reconciles a key. */
    ACTIVITY_CHANGE,    /* A controller looks for the keys that a changed object affects. */
    ACTIVITY_JOB,       /* The key is the user who asked for it, or empty. */
    ACTIVITY_OTHER,     /* It is never skipped. */
    ACTIVITY_KINDS
};

struct activity {
    enum activity_kind kind;
    const char *name; /* Without spaces. */
    struct bytes key;
    uint64_t index; /* Of the log entry that it is about, or 0. */
    const struct activity *outer;
};

/* An activity as printable text. The parts of an object's key are separated by slashes. */
struct activity_id {
    enum activity_kind kind;
    char name[ACTIVITY_NAME_SIZE];
    char key[ACTIVITY_KEY_SIZE];
};

struct activity_skip {
    struct activity_id id;
    bool is_prefix;    /* It covers all keys that begin with id.key. */
    uint64_t until_ms; /* Wall time. */
};

void activity_begin(
    struct activity *activity, enum activity_kind kind, const char *name, struct bytes key);

/* Begin a job without a key. Returns false if it is skipped; it must be ended in any case. */
bool activity_begin_job(struct activity *activity, const char *name);

void activity_end(struct activity *activity);

/* This thread's innermost activity, or NULL. This and the next two are safe in a signal handler. */
const struct activity *activity_current(void);
void activity_identify(const struct activity *activity, struct activity_id *out_id);
const char *activity_kind_name(enum activity_kind kind);

/* Replace the skips with a copy of these, which are sorted by descending `until_ms`. Other threads
 * must have no activity meanwhile. */
void activity_set_skips(const struct activity_skip *skips, size_t count);

/* End the skips whose time is over. One thread only. */
void activity_expire_skips(uint64_t now_ms);

/* The skips in effect. */
size_t activity_skips_count(void);
const struct activity_skip *activity_skips(void);

bool activity_skip_covers(const struct activity_skip *skip, const struct activity_id *id);
bool activity_is_skipped(const struct activity *activity);

#endif
