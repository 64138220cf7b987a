/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The limits of one watch: how long it lasts, and what it holds of the memory for watches
 * (base/memory_user.h).
 *
 * Thread   the exchange's API thread.
 */
#ifndef API_WATCH_EXCHANGE_WATCH_LIMITS_H
#define API_WATCH_EXCHANGE_WATCH_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

struct exchange;
struct exchange_watch;
struct object;

/* How long the requested watch can last. */
uint32_t exchange_watch_seconds_max(const struct exchange *exchange);

void exchange_watch_set_deadline(struct exchange *exchange, uint64_t now_ms);

/* When the next bookmark is due: once a minute, and close to the deadline. 0 after that. */
uint64_t exchange_watch_next_bookmark(const struct exchange_watch *watch, uint64_t now_ms);

/* Whether the watch could stay silent while other servers have changes. */
bool exchange_watch_is_cut_off(const struct exchange *exchange);

/* Whether a client at `revision` may know changes that a restore or a recovery has undone. */
bool exchange_watch_precedes_restore(const struct exchange *exchange, uint64_t revision);

/* Whether the client's revision is beyond this server's in a restored cluster. It may then be from
 * an earlier restore of the same backup, and the watch must read the latest state first. */
bool exchange_watch_may_be_discarded(const struct exchange *exchange);

/* After that read: respond with 410, and return false, if the cluster lacks the revision. */
bool exchange_watch_check_reached(struct exchange *exchange);

/* End the running watch with 410 if that is so. A recovered server accepts watches before it has
 * applied the entry that marks the recovery. */
void exchange_watch_check_restore(struct exchange *exchange);

/* Count what the watch holds now. */
void exchange_watch_count_memory(struct exchange *exchange);

/* Whether the event about `object`, which may be NULL, has to wait for memory. */
bool exchange_watch_must_wait(const struct exchange *exchange, const struct object *object);

/* How long the client may read nothing before it is disconnected. `exchange` may be NULL, or any
 * other request. */
uint64_t exchange_watch_stall_ms(const struct exchange *exchange);

#endif
