/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The witness: what people read and what somebody was refused, on its way to the log.
 *
 * Nobody waits for it. What is seen for the first time is proposed at once; the same again is
 * counted, and the count follows when AUDIT_PAUSE_MS have passed.
 *
 *   audit_see() ──▶ memo, known? ──no──▶ core_write() ──▶ kept for AUDIT_PAUSE_MS ──▶ forgotten
 *                            └──yes──▶ counted ──▶ audit_tick() ──▶ core_write() ──┘
 *
 * Owner    one per front, create/destroy.
 * Thread   the front's thread.
 * Limit    AUDIT_MEMOS_MAX at a time, AUDIT_SHARE_MAX of one user: whoever asks for ever new
 *          names is told of by resource alone. So nobody fills the log by reading.
 * Promise  the core's answers are waited for: `waiting` of the front counts them.
 */
#ifndef API_AUDIT_AUDIT_H
#define API_AUDIT_AUDIT_H

#include "api/core.h"

#define AUDIT_PAUSE_MS 600000
#define AUDIT_MEMOS_MAX 1024u
#define AUDIT_SHARE_MAX 64u

struct audit;

/* Who did what; texts are borrowed. */
struct audit_sight {
    const struct core_actor *actor;
    unsigned refused; /* The HTTP code that refused it, 401 or 403; 0: it was answered. */
    struct bytes verb, subresource, group, resource, namespace, name;
    struct bytes path; /* Of what is no resource. */
};

/* `waiting` counts what the core has to answer. ERR_NO_MEMORY. */
MUST_USE enum err audit_create(
    struct env *env, struct core *core, unsigned *waiting, struct audit **out_audit);

/* Nothing may be under way. Leaves NULL; accepts NULL inside. */
void audit_destroy(struct audit **audit);

void audit_see(struct audit *audit, const struct audit_sight *sight);

/* Write counts that are due; to be called every now and then. */
void audit_tick(struct audit *audit);

#endif
