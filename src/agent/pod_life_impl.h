/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of pod_life share: one step, and the moves of a container.
 */
#ifndef AGENT_POD_LIFE_IMPL_H
#define AGENT_POD_LIFE_IMPL_H

#include "agent/pod_life.h"

struct step {
    struct pod_life *life;
    const struct pod_spec *spec;
    const struct pod_input *input;
    struct pod_output *output;
};

/* Add an order; returns it to be filled in further. */
struct pod_order *pod_life_order(struct step *step, enum pod_order_kind kind, uint32_t container);

/* Add an event; the message is made like printf does. */
__attribute__((format(printf, 5, 6))) void pod_life_tell(struct step *step, bool is_warning,
    int64_t container, const char *reason, const char *format, ...);

/* Have the next step no later than `at_ms`. */
void pod_life_wake(struct step *step, uint64_t at_ms);

/* -- Containers -------------------------------------------------------------------------------- */

/* An outcome that concerns the container of the input. */
void pod_life_on_pulling(struct step *step);
void pod_life_on_pulled(struct step *step);
void pod_life_on_created(struct step *step);
void pod_life_on_started(struct step *step);
void pod_life_on_hooked(struct step *step);
void pod_life_on_exited(struct step *step);
void pod_life_on_probed(struct step *step);
void pod_life_on_found(struct step *step);
void pod_life_on_resized(struct step *step);

/* Release the containers that were held only until their exit is reported. */
void pod_life_on_reported(struct step *step);

/* Bring the container of that number to life, as far as that is possible now. */
void pod_life_drive(struct step *step, uint32_t i);

/* Have one that has ended run again, however it ended. */
void pod_life_begin_anew(struct pod_life_container *container);

/* The same behind its back-off. One whose image is being pulled begins anew, too. */
void pod_life_begin_again(struct step *step, uint32_t i);

/* Whether it will be started again after its end. */
bool pod_life_restarts(const struct step *step, uint32_t i);

/* Begin to end it, where it runs; KILL follows at `kill_at_ms`. */
void pod_life_end_container(struct step *step, uint32_t i, uint64_t kill_at_ms);

/* Whether there is, or may soon be, a process of it. */
bool pod_life_is_alive(const struct pod_life_container *container);

/* Whether an init container has done its part. */
bool pod_life_is_done(const struct pod_spec *spec, const struct pod_life *life, uint32_t i);

#endif
