/* SPDX-License-Identifier: Apache-2.0 */
#include "log/divergence/chain_lookup.h"

#include <sys/param.h>

static uint64_t fingerprint_of(const struct chain *chain)
{
    return bytes_get_u64(chain->hash) | 1;
}

void chain_recent_add(struct chain_recent *recent, uint64_t index, const struct chain *chain)
{
    recent->count = index == recent->last + 1 ? MIN(recent->count + 1, CHAIN_RECENT_MAX) : 1;
    recent->last = index;
    recent->fingerprints[index % CHAIN_RECENT_MAX] = fingerprint_of(chain);
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    ((struct chain_lookup *)data)->fingerprint = fingerprint_of(&entry->chain);
    return ERR_OK;
}

static enum err read_entry(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct chain_lookup *lookup = LIST_ITEM(job, struct chain_lookup, job);

    return ops->read(archive, lookup->index, 1, on_entry, lookup);
}

static void on_read(struct store_job *job, enum err result)
{
    struct chain_lookup *lookup = LIST_ITEM(job, struct chain_lookup, job);

    lookup->fingerprint = result == ERR_OK ? lookup->fingerprint : 0;
    lookup->is_busy = false;
    lookup->on_done(lookup);
}

bool chain_lookup_start(struct chain_lookup *lookup, const struct chain_recent *recent,
    struct store *store, uint64_t index)
{
    lookup->index = index;
    lookup->fingerprint = 0;
    if (index == 0 || index > recent->last) {
        return true;
    }
    if (recent->last - index < recent->count) {
        lookup->fingerprint = recent->fingerprints[index % CHAIN_RECENT_MAX];
        return true;
    }
    lookup->is_busy = true;
    lookup->job = (struct store_job){.run = read_entry, .on_done = on_read};
    store_submit(store, &lookup->job, false);
    return false;
}
