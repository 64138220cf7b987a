/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One reconcile run of a controller (reactor.h): from its input to the bodies of the commands that
 * carry out its decisions.
 *
 * The controller manager (crew.h) runs it on the leader and proposes the result. The decision check
 * (history/verify/decision_check.h) repeats it with the same input, rebuilt from the log.
 *
 * Owner    the caller's storage.
 * Thread   any: a pure function of its input.
 */
#ifndef CONTROLLERS_RECONCILE_H
#define CONTROLLERS_RECONCILE_H

#include "controllers/decision.h"
#include "controllers/reactor.h"
#include "controllers/seeded_random.h"

/* The controller has decided. This replaces any earlier decision of the same reconcile run. */
typedef void (*reconcile_decided_fn)(void *data, const struct reaction *reaction);

/* What carries out all decisions (`place` 0), or those up to number `place`, counted from 1, since
 * the last command. Where `result` is not ERR_OK that cannot be done. An empty `body` changes
 * nothing; else it is a salt, yet to be filled in, and operations, and the caller may change it.
 * Returns `result`, or why the command cannot be proposed. */
typedef enum err (*reconcile_command_fn)(
    void *data, uint32_t place, enum err result, struct buffer *body);

struct reconcile {
    const struct reactor *reactor;
    struct reactor_input input; /* Chance and refusals are filled in. */
    const uint8_t *seed;        /* SEEDED_RANDOM_SEED_SIZE bytes, from which all chance comes. */
    struct reaction *reaction;  /* Zeroed before, and behind. */
    reconcile_decided_fn on_decided; /* NULL: that does not matter. */
    reconcile_command_fn on_command;
    void *data;
    /* What came out. */
    uint32_t decisions_count;
    bool is_refused; /* Something is refused, and the reactor knows. */
    /* Its own. */
    struct seeded_random seeded_random;
    struct decision_refusal refusal;
};

/* The first error of the reactor or a command. */
MUST_USE enum err reconcile_run(struct reconcile *reconcile);

#endif
