/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/past_cache.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"

/* A group is never larger than one journal record. */
#define GROUP_SIZE_MAX ((size_t)1 << 30)

static void group_deinit(struct past_cache_group *group)
{
    buffer_deinit(&group->entries);
    buffer_deinit(&group->bytes);
}

void past_cache_deinit(struct past_cache *cache)
{
    for (unsigned i = 0; i < cache->count; i++) {
        group_deinit(&cache->groups[i]);
    }
    free(cache->groups);
    entry_summaries_deinit(&cache->summaries);
    *cache = (struct past_cache){0};
}

static struct archive_entry *entries_of(const struct past_cache_group *group)
{
    return (struct archive_entry *)(void *)group->entries.base;
}

static enum err copy_entry(void *data, const struct archive_entry *entry)
{
    struct past_cache_group *group = data;

    TRY(buffer_append(&group->entries, entry, sizeof *entry));
    TRY(buffer_append(&group->bytes, entry->entry.header.base, entry->entry.header.size));
    return buffer_append(&group->bytes, entry->entry.body.base, entry->entry.body.size);
}

/* Return `size` bytes at offset `*at`, and advance it. */
static struct bytes take(const struct past_cache_group *group, size_t *at, size_t size)
{
    *at += size;
    return bytes_of(size == 0 ? (const uint8_t *)"" : group->bytes.base + *at - size, size);
}

static enum err fill(struct past_cache_group *group, const struct archive_ops *ops,
    struct archive *archive, uint64_t index)
{
    size_t at = 0;

    CHECK(group->readers == 0);
    group->count = 0;
    group->archive = archive;
    buffer_clear(&group->entries);
    buffer_clear(&group->bytes);
    group->entries.size_max = group->bytes.size_max = GROUP_SIZE_MAX;
    TRY(ops->read_group(archive, index, copy_entry, group));
    if (group->entries.size == 0) {
        return ERR_OK;
    }
    group->first = entries_of(group)->index;
    group->count = (uint32_t)(group->entries.size / sizeof(struct archive_entry));
    for (uint32_t i = 0; i < group->count; i++) {
        struct entry *entry = &entries_of(group)[i].entry;

        entry->header = take(group, &at, entry->header.size);
        entry->body = take(group, &at, entry->body.size);
    }
    CHECK(at == group->bytes.size);
    return ERR_OK;
}

static bool has(const struct past_cache_group *group, const struct archive *archive, uint64_t index)
{
    return group->archive == archive && index >= group->first &&
           index - group->first < group->count;
}

static size_t size_of(const struct past_cache_group *group)
{
    return group->bytes.capacity + group->entries.capacity;
}

/* Return the group that holds the entry, or an empty one if there is room, or else the least
 * recently used idle one, whose buffers need not grow again. Returns `spare` if all are being read.
 */
static struct past_cache_group *choose(struct past_cache *cache, const struct archive *archive,
    uint64_t index, struct past_cache_group *spare)
{
    struct past_cache_group *chosen = spare, *empty = NULL;
    unsigned count = 0;
    size_t size = 0;

    for (unsigned i = 0; i < cache->count; i++) {
        struct past_cache_group *group = &cache->groups[i];

        if (has(group, archive, index)) {
            return group;
        }
        if (group->readers == 0 && size_of(group) == 0) {
            empty = group;
            continue;
        }
        if (group->readers == 0 && (chosen == spare || group->used < chosen->used)) {
            chosen = group;
        }
        count++;
        size += size_of(group);
    }
    if (count >= (size < cache->size_wanted ? PAST_CACHE_GROUPS_MAX : PAST_CACHE_GROUPS)) {
        return chosen;
    }
    if (cache->groups == NULL) {
        cache->groups = malloc(PAST_CACHE_GROUPS_MAX * sizeof *cache->groups);
    }
    if (empty == NULL && cache->groups != NULL) {
        empty = &cache->groups[cache->count++];
        *empty = (struct past_cache_group){0};
    }
    return empty != NULL ? empty : chosen;
}

/* Large groups can take the places of many small ones. Returns the least recently used idle group
 * if the cache has too much beside `newest`, and otherwise NULL. */
static struct past_cache_group *find_excess(
    struct past_cache *cache, const struct past_cache_group *newest)
{
    struct past_cache_group *oldest = NULL;
    unsigned count = 0;
    size_t size = 0;

    for (unsigned i = 0; i < cache->count; i++) {
        struct past_cache_group *group = &cache->groups[i];

        if (group == newest || size_of(group) == 0) {
            continue;
        }
        count++;
        size += size_of(group);
        if (group->readers == 0 && (oldest == NULL || group->used < oldest->used)) {
            oldest = group;
        }
    }
    return count >= PAST_CACHE_GROUPS && size > cache->size_wanted ? oldest : NULL;
}

static void trim(struct past_cache *cache, const struct past_cache_group *newest)
{
    struct past_cache_group *excess;

    while ((excess = find_excess(cache, newest)) != NULL) {
        group_deinit(excess);
        *excess = (struct past_cache_group){0};
    }
}

enum err past_cache_read(struct past_cache *cache, const struct archive_ops *ops,
    struct archive *archive, uint64_t index, archive_entry_fn on_entry, void *data)
{
    AUTO(group_deinit) struct past_cache_group spare = {0};
    struct past_cache_group *group = choose(cache, archive, index, &spare);
    enum err err = ERR_OK;

    if (!has(group, archive, index)) {
        err = fill(group, ops, archive, index);
        trim(cache, group);
    }
    group->used = ++cache->clock;
    group->readers++;
    for (; err == ERR_OK && has(group, archive, index); index++) {
        err = on_entry(data, &entries_of(group)[index - group->first]);
    }
    CHECK(group->readers > 0);
    group->readers--;
    return err;
}
