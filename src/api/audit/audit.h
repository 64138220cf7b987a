/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The audit log recorder: writes reads by users, and denied requests, to the log.
 *
 * No request waits for it. The first occurrence of an event is proposed immediately. Repeats are
 * counted, and the count is written after AUDIT_PAUSE_MS.
 *
 *   audit_see() ──▶ memo, known? ──no──▶ core_write() ──▶ kept for AUDIT_PAUSE_MS ──▶ forgotten
 *                            └──yes──▶ counted ──▶ audit_tick() ──▶ core_write() ──┘
 *
 * Owner    one per API I/O thread (front), create/destroy.
 * Thread   the front's thread.
 * Limit    AUDIT_MEMOS_MAX memos at a time, AUDIT_SHARE_MAX per user. If a user requests many
 *          different names, only the resource type is recorded, so reads cannot flood the log.
 * Promise  replies from the core are awaited: the front's `waiting` counts them.
 */
#ifndef API_AUDIT_AUDIT_H
#define API_AUDIT_AUDIT_H

#include "api/core.h"

#define AUDIT_PAUSE_MS 600000
#define AUDIT_MEMOS_MAX 1024u
#define AUDIT_SHARE_MAX 64u

struct audit;

/* An audit event: who did what. Strings are borrowed. */
struct audit_sight {
    const struct core_actor *actor;
    unsigned refused;     /* The HTTP code of a denial; 0: it was allowed. */
    unsigned code;        /* Of any other response; 0: it is 200, or streams. */
    bool is_unauthorized; /* The denial is that of authorization, not of admission. */
    struct bytes verb, subresource, group, resource, namespace, name;
    struct bytes path;        /* For a non-resource request. */
    struct bytes annotations; /* From admission: a packed map; empty: none. */
};

/* `waiting` counts the replies that the core still owes. ERR_NO_MEMORY. */
MUST_USE enum err audit_create(
    struct env *env, struct core *core, unsigned *waiting, struct audit **out_audit);

/* No write may be in flight. Leaves NULL; accepts NULL inside. */
void audit_destroy(struct audit **audit);

void audit_see(struct audit *audit, const struct audit_sight *sight);

/* Write the counts that are due; call this periodically. */
void audit_tick(struct audit *audit);

#endif
