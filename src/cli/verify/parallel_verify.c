/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verify/parallel_verify.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/env_pool.h"

enum { RANGES_PER_THREAD = 8 };

struct range {
    uint64_t after, last;
    struct log_verify start; /* After entry `after`. */
    struct log_verify verify;
    struct buffer
        leaves; /* The entries' Merkle leaf hashes; its limit is 0 if they are not needed. */
    enum err result;
};

struct round {
    const struct data_log *log;
    struct buffer ranges;
};

static struct range *range_at(const struct round *round, uint32_t number)
{
    return (struct range *)(void *)round->ranges.base + number;
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    struct range *range = data;
    struct merkle_hash leaf;
    enum err err = log_verify_step(&range->verify, entry, NULL);

    if (entry->index == range->after) {
        range->start = range->verify;
    } else if (err == ERR_OK && range->leaves.size_max > 0) {
        leaf = merkle_leaf(&entry->entry);
        err = buffer_append(&range->leaves, &leaf, sizeof leaf);
    }
    return err;
}

static void verify_range(void *data, uint32_t number, uint32_t thread)
{
    const struct round *round = data;
    struct range *range = range_at(round, number);

    (void)thread;
    range->result = round->log->ops->read(
        round->log->archive, range->after, range->last - range->after + 1, on_entry, range);
}

/* False, with `verify` unchanged, unless the range is intact and continues it. */
static bool merge(struct log_verify *verify, const struct range *range)
{
    const struct merkle_hash *leaves = (const void *)range->leaves.base;
    struct log_verify merged = *verify;

    if (range->result != ERR_OK || range->verify.index != range->last ||
        range->start.index != verify->index || range->start.revision != verify->revision ||
        memcmp(range->start.chain.hash, verify->chain.hash, sizeof verify->chain.hash) != 0) {
        return false;
    }
    for (size_t i = 0; i < range->leaves.size / sizeof *leaves; i++) {
        if (log_verify_leaf(&merged, range->after + 1 + i, leaves[i], NULL) != ERR_OK) {
            return false;
        }
    }
    merged.index = range->last;
    merged.chain = range->verify.chain;
    merged.revision = range->verify.revision;
    merged.bodies += range->verify.bodies - range->start.bodies;
    merged.purged += range->verify.purged - range->start.purged;
    *verify = merged;
    return true;
}

static bool run_round(struct log_verify *verify, struct env_pool *pool, struct round *round,
    uint64_t last, uint32_t range_size)
{
    struct range range = {.last = verify->index,
        .leaves.size_max =
            verify->since_next < verify->since_count ? range_size * sizeof(struct merkle_hash) : 0};
    uint32_t count = 0;
    bool is_intact;

    for (; range.last < last; count++) {
        range.after = range.last;
        range.last = last - range.after < range_size ? last : range.after + range_size;
        if (buffer_append(&round->ranges, &range, sizeof range) != ERR_OK) {
            break;
        }
    }
    env_pool_run(pool, count, verify_range, round);
    is_intact = count > 0;
    for (uint32_t i = 0; i < count; i++) {
        is_intact = is_intact && merge(verify, range_at(round, i));
        buffer_deinit(&range_at(round, i)->leaves);
    }
    buffer_clear(&round->ranges);
    return is_intact;
}

void parallel_verify_advance(struct log_verify *verify, const struct data_log *log, uint64_t last,
    uint32_t range_size, struct progress *progress)
{
    AUTO(env_pool_destroy) struct env_pool *pool = NULL;
    struct round round = {.log = log};

    CHECK(verify->index > 0);
    last = last < log->mark.index ? last : log->mark.index;
    if (last <= verify->index + range_size ||
        env_pool_create(log->env, "verify", 0, &pool) != ERR_OK) {
        return;
    }
    buffer_init(&round.ranges, sizeof(struct range) * RANGES_PER_THREAD * env_pool_threads(pool));
    while (verify->index < last && run_round(verify, pool, &round, last, range_size)) {
        progress_step(progress, verify->index - verify->first + 1);
    }
    buffer_deinit(&round.ranges);
}
