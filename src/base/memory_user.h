/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What each user holds of the memory budget (memory_budget.h). Users can belong to a group, such as
 * the service accounts of a namespace, so that nobody gets more by creating further users.
 *
 * Owner    counted references. NULL is accepted everywhere, and stands for the process itself.
 * Thread   any.
 */
#ifndef BASE_MEMORY_USER_H
#define BASE_MEMORY_USER_H

#include "base/bytes.h"
#include "base/memory_budget.h"

#define MEMORY_USER_NAME_MAX 160 /* Bytes of a name in a report, with the NUL. */

enum memory_use {
    MEMORY_CONNECTIONS, /* The fixed cost of connections, and of open requests and watches. */
    MEMORY_REQUESTS,    /* Bodies, working memory and unread responses. */
    MEMORY_EVENTS,      /* Of watches: unread, or read from the log and not yet sent. */
    MEMORY_HISTORY,     /* Queries and past states. */
    MEMORY_USES
};

/* The user of that name, with a reference. `group` may be empty, and is no user's name. */
struct memory_user *memory_user_find(struct bytes name, struct bytes group);
struct memory_user *memory_user_ref(struct memory_user *user);

/* Give up a reference, and leave NULL. */
void memory_user_release(struct memory_user **user);

/* As memory_budget_hold(). A holder gives back all that it has before it releases the user. */
void memory_user_hold(struct memory_user *user, enum memory_use use, size_t *held, size_t now);

/* What memory_budget_pressure() judges: the user's bytes, or a quarter of the group's if more. */
size_t memory_user_size(const struct memory_user *user);
enum memory_pressure memory_user_pressure(const struct memory_user *user);

/* The same for the user's watch events alone, which get a quarter as much. Unread events then stop
 * the user's watches before they stop the user's requests. */
enum memory_pressure memory_user_event_pressure(const struct memory_user *user);

/* Whether the user's connections and watches alone take memory that others need. */
bool memory_user_must_disconnect(const struct memory_user *user);

/* Add `change` to the connections of the user's group, or of a user without one. Returns them. */
size_t memory_user_count_connections(struct memory_user *user, int change);

struct memory_report {
    uint64_t budget, used;
    char user[MEMORY_USER_NAME_MAX]; /* Who holds most, as printable UTF-8; empty: nobody. */
    uint64_t held[MEMORY_USES];
    bool is_limited; /* That user's pressure is not MEMORY_AMPLE. */
};

void memory_user_report(struct memory_report *out_report);

/* "connections", "requests", "events", "history"; static storage. */
const char *memory_user_use_name(enum memory_use use);

#endif
