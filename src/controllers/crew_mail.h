/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queues notifications for the controller manager (crew.h) while it runs on a worker. The event
 * loop adds messages, and the worker delivers them in order before the next batch of reconciles.
 *
 * Owner    the caller's storage; messages hold references to their objects.
 * Thread   one at a time.
 * Limit    CREW_MAIL_MAX changes and as many heartbeats; further ones are dropped. A dropped change
 *          causes a full resync.
 * Promise  the result of every proposal is delivered.
 */
#ifndef CONTROLLERS_CREW_MAIL_H
#define CONTROLLERS_CREW_MAIL_H

#include "base/list.h"
#include "controllers/crew.h"

#define CREW_MAIL_MAX 65536
#define CREW_MAIL_WAITING_MAX 256

struct crew_mail {
    struct list letters;
    uint32_t changes_count;
    uint32_t heard_count;
    bool is_urgent; /* A message is about something else than a new or updated Event. */
    bool is_ended;  /* Call crew_end() first. */
    bool is_begun;  /* Call crew_begin(), after any crew_end(). */
    bool is_lossy;  /* A change was dropped: call crew_miss() last. */
};

void crew_mail_init(struct crew_mail *mail);

bool crew_mail_is_empty(const struct crew_mail *mail);

/* Whether the messages are only about new and updated Events, at most CREW_MAIL_WAITING_MAX.
 * Controllers expire, count and collect Events, and none of that is urgent. */
bool crew_mail_can_wait(const struct crew_mail *mail);

/* Move all messages of `from` into `mail`, which must be empty. */
void crew_mail_take(struct crew_mail *mail, struct crew_mail *from);

/* Queue a call of the crew.h function with the same suffix. The caller keeps the list of changes.
 * The changes and heartbeats queued before a begin or end only start timers (crew_timers.h). */
void crew_mail_begin(struct crew_mail *mail);
void crew_mail_end(struct crew_mail *mail);
void crew_mail_applied(struct crew_mail *mail, const struct change_list *changes, uint64_t index);
void crew_mail_heard(struct crew_mail *mail, struct object *object, uint64_t at_ms);
void crew_mail_answered(struct crew_mail *mail, struct crew_proposal *proposal, enum err result,
    bool is_committed, uint64_t index, uint64_t now_ms);

/* Deliver all queued messages to the controller manager. With several threads and many changes, the
 * changes are delivered last, to different controllers in parallel. */
void crew_mail_deliver(struct crew_mail *mail, struct crew *crew);

#endif
