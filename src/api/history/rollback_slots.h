/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits the rollback requests that run at the same time, because each holds a past state, a plan
 * and a simulation. Further requests wait, and users take turns.
 *
 * Owner    the caller has the list and the slots; a slot stays in place until it is released.
 * Thread   the list's thread.
 */
#ifndef API_HISTORY_ROLLBACK_SLOTS_H
#define API_HISTORY_ROLLBACK_SLOTS_H

#include "base/bytes.h"
#include "base/list.h"

enum { ROLLBACK_RUNNING_MAX = 4, ROLLBACK_QUEUE_RUNNING_MAX = 2, ROLLBACK_QUEUE_WAITING_MAX = 30 };

enum rollback_slot_state { ROLLBACK_SLOT_NONE, ROLLBACK_SLOT_WAITING, ROLLBACK_SLOT_RUNNING };

struct rollback_slot {
    struct list link;
    struct bytes queue; /* Identifies the user; see past_access_queue(). */
    enum rollback_slot_state state;
};

/* Request a slot for the user `queue`. The slot's state becomes running or waiting, or stays
 * ROLLBACK_SLOT_NONE if that user has too many waiting requests. */
void rollback_slot_take(struct list *slots, struct rollback_slot *slot, struct bytes queue);

/* Release a slot in any state. Returns the waiting slot that now runs instead, or NULL. */
struct rollback_slot *rollback_slot_release(struct list *slots, struct rollback_slot *slot);

#endif
