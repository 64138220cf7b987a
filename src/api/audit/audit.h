/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The audit log recorder: writes reads by users, and denied requests, to the log.
 *
 * No request waits for it. The first occurrence of an event is proposed immediately. Repeats are
 * counted in a memo, and audit_tick() writes the count after AUDIT_PAUSE_MS. A memo without repeats
 * is dropped at that time.
 *
 * Owner    one per API I/O thread, create/destroy.
 * Thread   the API I/O thread.
 * Limit    AUDIT_MEMOS_MAX memos at a time, AUDIT_SHARE_MAX per user. If a user requests many
 *          different names, only the resource type is recorded, so reads cannot flood the log.
 * Promise  pending writes are counted in `waiting`, so that the thread can wait for them.
 */
#ifndef API_AUDIT_AUDIT_H
#define API_AUDIT_AUDIT_H

#include "api/core.h"

#define AUDIT_PAUSE_MS 600000
#define AUDIT_MEMOS_MAX 1024u
#define AUDIT_SHARE_MAX 64u

struct audit;

/* An audit event: who did what. Strings are borrowed. */
struct audit_observation {
    const struct core_actor *actor;
    unsigned refused;     /* The HTTP code of a denial; 0: it was allowed. */
    unsigned code;        /* The HTTP code if not denied; 0 for 200 and for streams. */
    bool is_unauthorized; /* Denied by authorization rather than by admission. */
    struct bytes verb, subresource, group, resource, namespace, name;
    struct bytes path;        /* For a non-resource request. */
    struct bytes annotations; /* Audit annotations from admission as a MessagePack map, or empty. */
};

/* `waiting` counts the writes that are pending on the core thread. Fails with ERR_NO_MEMORY. */
MUST_USE enum err audit_create(
    struct env *env, struct core *core, unsigned *waiting, struct audit **out_audit);

/* Free the recorder, if any, and set `*audit` to NULL. No write may be in flight. */
void audit_destroy(struct audit **audit);

void audit_record(struct audit *audit, const struct audit_observation *event);

/* Write the counts that are due; call this periodically. */
void audit_tick(struct audit *audit);

#endif
