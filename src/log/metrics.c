/* SPDX-License-Identifier: Apache-2.0 */
#include "log/metrics.h"

#include <stdio.h>

#include "base/metric_text.h"
#include "base/number.h"

/* Bucket k of the store counts flushes of less than 16 << k microseconds. */
static void add_flushes(struct metric_text *text, const struct store_stat *store)
{
    static const char name[] = "reckon_store_sync_seconds";
    uint64_t count = 0;

    metric_text_family(text, name, "histogram", "Duration of journal flushes.");
    for (unsigned k = 0; k < STORE_HISTOGRAM_BUCKETS; k++) {
        unsigned bound_us = 16u << k;
        char bound[32] = "+Inf";

        if (k + 1 < STORE_HISTOGRAM_BUCKETS) {
            (void)snprintf(bound, sizeof bound, "%u.%06u", bound_us / 1000000, bound_us % 1000000);
        }
        count += store->sync_buckets[k];
        metric_text_begin(text, name, "_bucket");
        metric_text_label(text, "le", bytes_of_string(bound));
        metric_text_uint(text, count);
    }
    metric_text_begin(text, name, "_sum");
    metric_text_seconds(text, store->sync_ns);
    metric_text_begin(text, name, "_count");
    metric_text_uint(text, count);
}

static void add_member(
    struct metric_text *text, const char *name, const struct replica_member *member, uint64_t value)
{
    char id[NUMBER_TEXT_MAX];

    metric_text_begin(text, name, "");
    metric_text_label(text, "member", bytes_of(id, number_write_uint(member->id, id)));
    metric_text_uint(text, value);
}

static void add_health(struct metric_text *text, const struct replica_status *status)
{
    static const char name[] = "reckon_log_member_unhealthy";

    metric_text_family(text, name, "gauge", "1 if the member cannot keep up for this cause.");
    for (uint32_t i = 0; i < status->members_count; i++) {
        const struct replica_member *member = &status->members[i];
        char id[NUMBER_TEXT_MAX];

        for (enum member_health cause = MEMBER_DISK_SLOW; cause <= MEMBER_STALLING; cause++) {
            metric_text_begin(text, name, "");
            metric_text_label(text, "member", bytes_of(id, number_write_uint(member->id, id)));
            metric_text_label(text, "cause", bytes_of_string(member_health_name(cause)));
            metric_text_uint(text, member->is_connected && member->health == cause);
        }
    }
}

enum err metrics_encode(const struct metrics_input *in, struct buffer *out)
{
    struct metric_text text;

    metric_text_init(&text, out);
#define METRIC(name, type, help, value)                                                            \
    metric_text_family(&text, #name, #type, help);                                                 \
    metric_text_begin(&text, #name, "");                                                           \
    metric_text_uint(&text, (uint64_t)(value));
#define METRIC_MEMBER(name, type, help, value)                                                     \
    metric_text_family(&text, #name, #type, help);                                                 \
    for (uint32_t i = 0; i < in->replica.members_count; i++) {                                     \
        add_member(&text, #name, &in->replica.members[i], (uint64_t)(value));                      \
    }
#include "log/metrics.def"
#undef METRIC
#undef METRIC_MEMBER
    add_health(&text, &in->replica);
    add_flushes(&text, &in->store);
    return text.err;
}
