/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One reconcile of a controller, from its input to the commands that apply its decisions.
 *
 * Controllers (reactor.h) run inside the leader and need no API client or informer cache. Each has
 * a change handler that enqueues keys, and a reconcile function that reads an immutable view of the
 * state and returns decisions: creates, updates and deletes. Time, the random seed and any data
 * from outside the log arrive as input and are recorded with the result. The decisions pass through
 * the same write path as API requests (writer/writing.h), and usually form one atomic command that
 * fails if an object it writes has changed. If admission denies it, the controller runs once more
 * with the reason, so that it can report the failure.
 *
 * The controller manager (crew.h) owns the work queues and proposes the commands. The decision
 * check (history/verify/decision_check.h) repeats a reconcile from the log and compares the result,
 * so a controller whose output changes needs a new version number.
 *
 * Owner    the caller's storage.
 * Thread   any: a pure function of its input.
 */
#ifndef CONTROLLERS_RECONCILE_H
#define CONTROLLERS_RECONCILE_H

#include "controllers/decision.h"
#include "controllers/reactor.h"
#include "controllers/seeded_random.h"

/* The minimum and maximum number of can_batch decisions in one command. Below the minimum, each
 * gets its own log entry, which makes the history of a small workload easier to read. */
#define RECONCILE_BATCH_MIN 16
#define RECONCILE_BATCH_MAX 64

/* Called with the controller's decisions. They replace those of an earlier call in the same
 * reconcile. */
typedef void (*reconcile_decided_fn)(void *data, const struct reaction *reaction);

/* Called for each command. `place` is 0 if the command holds all decisions, and otherwise the
 * 1-based number of its last decision. If `result` is not ERR_OK, the command could not be built.
 * `body` is empty if nothing changes; otherwise it holds space for the salt, then the operations,
 * and may be modified. Returns `result`, or the error that prevents proposing the command. */
typedef enum err (*reconcile_command_fn)(
    void *data, uint32_t place, enum err result, struct buffer *body);

struct rbac_cache;

struct reconcile {
    const struct reactor *reactor;
    struct reactor_input input; /* reconcile_run() fills in the random value and any denial. */
    const uint8_t *seed;        /* SEEDED_RANDOM_SEED_SIZE bytes; the only source of randomness. */
    struct reaction *reaction;  /* Zeroed before and after the run. */
    bool is_over_quota;         /* Refuse creations: the state quota has just refused a command. */
    /* Cached webhook results; those that the current command uses are marked. If NULL, webhooks are
     * skipped. */
    struct webhook_cache *webhook_cache;
    struct meter *meter; /* Limits CEL evaluation in admission. Once it stops, all commands are
                            ERR_PENDING. May be NULL. */
    struct admission_memo *memo;       /* May be NULL. */
    struct rbac_cache *rbac_cache;     /* For policies that use `authorizer`; may be NULL. */
    struct secret_decrypter decrypter; /* For admission; may be zeroed. */
    reconcile_decided_fn on_decided;   /* May be NULL. */
    reconcile_command_fn on_command;
    void *data;
    /* Results. */
    uint32_t decisions_count;
    bool is_refused; /* A write was denied, and the controller ran again with the reason. */
    /* The admission results of the command passed to on_command(). */
    struct admission_report report;
    /* The 1-based number of that command's first decision; 0 if it has all decisions. */
    uint32_t first_place;
    /* Private. */
    struct seeded_random seeded_random;
    struct decision_refusal refusal;
    bool lacks_rbac; /* There was no memory to answer a policy's authorization check. */
};

/* Returns the first error of the controller or of a command. */
MUST_USE enum err reconcile_run(struct reconcile *reconcile);

#endif
