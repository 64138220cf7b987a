/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/sent_range.h"

void sent_range_add(struct sent_range *range, const struct message_append *append,
    uint64_t last_term, uint64_t now_ms)
{
    if (append->term != range->term || append->prev_index != range->last_index) {
        *range = (struct sent_range){
            .term = append->term, .prev_index = append->prev_index, .begun_ms = now_ms};
    }
    range->last_index = append->prev_index + append->count;
    range->last_term = last_term;
}

void sent_range_trim(const struct sent_range *range, struct message_append *append)
{
    uint64_t sent;

    if (append->term != range->term || append->prev_index < range->prev_index ||
        append->prev_index >= range->last_index) {
        return;
    }
    sent = range->last_index - append->prev_index;
    append->count = sent < append->count ? append->count - (uint32_t)sent : 0;
    append->prev_index = range->last_index;
    append->prev_term = range->last_term;
}

void sent_range_reject(struct sent_range *range, uint64_t now_ms, uint32_t rtt_ms)
{
    if (now_ms - range->begun_ms >= rtt_ms) {
        *range = (struct sent_range){0};
    }
}
