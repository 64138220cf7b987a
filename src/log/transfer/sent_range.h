/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The entries that a leader has sent to one follower on the current connection.
 *
 * libraft repeats all unacknowledged entries with every heartbeat once a reply is late. TCP has not
 * lost them, and the copies would congest a slow link. So entries are sent again only after the
 * follower has rejected a message.
 *
 * Owner    embedded; zero it when the connection changes.
 * Thread   any: pure functions.
 */
#ifndef LOG_TRANSFER_SENT_RANGE_H
#define LOG_TRANSFER_SENT_RANGE_H

#include "log/message.h"

struct sent_range {
    uint64_t term;       /* The leader's; 0 if the range is empty. */
    uint64_t prev_index; /* The entry before the first one. */
    uint64_t last_index;
    uint64_t last_term;
    uint64_t begun_ms;
};

/* Record a message with entries, of which the last has `last_term`. */
void sent_range_add(struct sent_range *range, const struct message_append *append,
    uint64_t last_term, uint64_t now_ms);

/* Remove the entries that were sent. Without any others, `append` becomes a heartbeat that the
 * follower rejects if it lacks them. */
void sent_range_trim(const struct sent_range *range, struct message_append *append);

/* Record a rejection. One that arrives within a round trip answers an earlier message. */
void sent_range_reject(struct sent_range *range, uint64_t now_ms, uint32_t rtt_ms);

#endif
