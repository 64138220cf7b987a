/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_catalog.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "base/try.h"

#define OWNER_PREFIX "reckon-backup-"
#define OWNER_FORMAT OWNER_PREFIX "1_"
#define OWNER_TEXT                                                                                 \
    "This is the continuous backup of a reckon cluster. To read it, use reckon backup list and "   \
    "reckon restore.\n"

/* A snapshot's parts are uploaded before the snapshot object. Parts that still lack it after this
 * time are deleted as orphans. */
#define UPLOAD_MS_MAX (UINT64_C(24) * 3600 * 1000)

enum { CLUSTER_DIGITS = 32, KEY_DIGITS = 2 * SEAL_ID_SIZE };

static int order_of(uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

/* -- Listing ----------------------------------------------------------------------------------- */

void backup_catalog_deinit(struct backup_catalog *catalog)
{
    buffer_deinit(&catalog->storage);
    *catalog = (struct backup_catalog){0};
}

void backup_owner_write(const struct backup_owner *owner, char out[BACKUP_NAME_SIZE])
{
    char cluster[CLUSTER_DIGITS], key[KEY_DIGITS];

    text_write_hex(bytes_of(owner->cluster_id, sizeof owner->cluster_id), cluster);
    text_write_hex(bytes_of(owner->key_id, sizeof owner->key_id), key);
    snprintf(
        out, BACKUP_NAME_SIZE, OWNER_FORMAT "%.*s_%.*s", CLUSTER_DIGITS, cluster, KEY_DIGITS, key);
}

static enum err add_owner(struct backup_catalog *catalog, const char *name)
{
    const size_t start = strlen(OWNER_FORMAT);
    struct backup_owner owner = {0};
    char canonical[BACKUP_NAME_SIZE];
    unsigned value = 0;

    if (strncmp(name, OWNER_FORMAT, start) != 0) {
        name += strlen(OWNER_PREFIX);
        return name[strspn(name, "0123456789")] == '_' ? ERR_VERSION : ERR_OK;
    }
    if (strlen(name) != start + CLUSTER_DIGITS + 1 + KEY_DIGITS) {
        return ERR_OK;
    }
    for (size_t i = 0; i < sizeof owner.cluster_id; i++) {
        (void)text_read_hex(bytes_of(name + start + 2 * i, 2), &value);
        owner.cluster_id[i] = (uint8_t)value;
    }
    for (size_t i = 0; i < sizeof owner.key_id; i++) {
        (void)text_read_hex(bytes_of(name + start + CLUSTER_DIGITS + 1 + 2 * i, 2), &value);
        owner.key_id[i] = (uint8_t)value;
    }
    backup_owner_write(&owner, canonical);
    if (strcmp(name, canonical) == 0 && catalog->owners_count < 2) {
        catalog->owners[catalog->owners_count++] = owner;
    }
    return ERR_OK;
}

static enum err on_name_listed(void *data, const char *text)
{
    struct backup_catalog *catalog = data;
    struct backup_name name;

    if (text_begins(bytes_of_string(text), OWNER_PREFIX)) {
        return add_owner(catalog, text);
    }
    return backup_name_parse(bytes_of_string(text), &name) == ERR_OK
               ? buffer_append(&catalog->storage, &name, sizeof name)
               : ERR_OK;
}

/* If two log segments end at the same entry, the longer one sorts last. */
static int compare_names(const void *first, const void *second)
{
    const struct backup_name *one = first, *other = second;
    int order = order_of(one->timeline, other->timeline);

    order = order != 0 ? order : order_of(one->kind, other->kind);
    order = order != 0 ? order : order_of(one->index, other->index);
    order = order != 0 ? order : order_of(other->number, one->number);
    return order != 0 ? order : order_of(one->time_ms, other->time_ms);
}

enum err backup_catalog_load(
    struct backup_catalog *catalog, struct backup_store *store, struct error *error)
{
    enum err err;

    backup_catalog_deinit(catalog);
    buffer_init(&catalog->storage, BACKUP_CATALOG_MAX * sizeof *catalog->names);
    err = store->ops->list(store, on_name_listed, catalog, error);
    if (err == ERR_VERSION) {
        return error_set(error, err, "%s was written by a newer version", store->options.url);
    }
    if (catalog->storage.size == catalog->storage.size_max) {
        return error_set(error, ERR_TOO_BIG, "%s has reached the limit of %u objects",
            store->options.url, BACKUP_CATALOG_MAX);
    }
    TRY(err);
    if (catalog->storage.size > 0) {
        catalog->count = catalog->storage.size / sizeof *catalog->names;
        qsort(catalog->storage.base, catalog->count, sizeof *catalog->names, compare_names);
        catalog->names = (const struct backup_name *)(const void *)catalog->storage.base;
    }
    return ERR_OK;
}

/* Lists the destination again after writing the claim, to detect another cluster's concurrent
 * claim. */
enum err backup_catalog_claim(struct backup_catalog *catalog, struct backup_store *store,
    const struct backup_owner *owner, struct error *error)
{
    char name[BACKUP_NAME_SIZE];

    TRY(backup_catalog_load(catalog, store, error));
    if (catalog->owners_count == 0) {
        backup_owner_write(owner, name);
        TRY(store->ops->put(store, name, bytes_of_string(OWNER_TEXT), error));
        TRY(backup_catalog_load(catalog, store, error));
    }
    for (size_t i = 0; i < catalog->owners_count; i++) {
        const struct backup_owner *other = &catalog->owners[i];

        if (memcmp(other, owner, sizeof *owner) != 0) {
            backup_owner_write(other, name);
            return error_set(error, ERR_CONFLICT,
                "%s holds the backup of cluster %.*s, which is %s; choose another --backup-to",
                store->options.url, CLUSTER_DIGITS, name + strlen(OWNER_FORMAT),
                memcmp(other->cluster_id, owner->cluster_id, sizeof owner->cluster_id) != 0
                    ? "another cluster"
                    : "this cluster with a former CA and backup key");
        }
    }
    return ERR_OK;
}

/* -- Queries ----------------------------------------------------------------------------------- */

struct span {
    const struct backup_name *names;
    size_t count;
};

static size_t lower_bound(const struct backup_catalog *catalog, uint64_t timeline, unsigned kind)
{
    size_t low = 0, high = catalog->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct backup_name *name = &catalog->names[middle];

        if (name->timeline < timeline || (name->timeline == timeline && name->kind < kind)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct span span_of(
    const struct backup_catalog *catalog, uint64_t timeline, enum backup_kind kind)
{
    size_t first = lower_bound(catalog, timeline, kind);
    size_t count = lower_bound(catalog, timeline, kind + 1) - first;

    return (struct span){count > 0 ? catalog->names + first : NULL, count};
}

const struct backup_name *backup_catalog_last(
    const struct backup_catalog *catalog, uint64_t timeline, enum backup_kind kind)
{
    struct span span = span_of(catalog, timeline, kind);

    return span.count > 0 ? &span.names[span.count - 1] : NULL;
}

bool backup_catalog_has_parts(
    const struct backup_catalog *catalog, const struct backup_name *snapshot)
{
    const struct span parts = span_of(catalog, snapshot->timeline, BACKUP_PART);
    uint64_t count = 0;

    for (size_t i = 0; i < parts.count; i++) {
        const struct backup_name *part = &parts.names[i];

        count += part->index == snapshot->index && part->time_ms == snapshot->time_ms &&
                 part->number < snapshot->number;
    }
    return count >= snapshot->number;
}

static bool is_before(const struct backup_name *name, const struct when *when)
{
    return when == NULL || (when->revision != 0 ? name->revision <= when->revision
                                                : name->time_ms <= when->time_ms);
}

uint64_t backup_catalog_timeline(const struct backup_catalog *catalog, const struct when *when)
{
    for (size_t end = catalog->count; end > 0;) {
        uint64_t timeline = catalog->names[end - 1].timeline;
        const struct backup_name *start = backup_catalog_last(catalog, timeline, BACKUP_TIMELINE);

        if (start == NULL || is_before(start, when)) {
            return timeline;
        }
        end = lower_bound(catalog, timeline, 0);
    }
    return 0;
}

/* -- Retention --------------------------------------------------------------------------------- */

struct expiry {
    backup_store_name_fn on_name;
    void *data;
    enum err err;
};

static void expire(struct expiry *expiry, const struct backup_name *name)
{
    char text[BACKUP_NAME_SIZE];

    if (expiry->err == ERR_OK) {
        backup_name_write(name, text);
        expiry->err = expiry->on_name(expiry->data, text);
    }
}

static bool has_snapshot(struct span snapshots, const struct backup_name *part)
{
    for (size_t i = 0; i < snapshots.count; i++) {
        if (snapshots.names[i].index == part->index &&
            snapshots.names[i].time_ms == part->time_ms) {
            return true;
        }
    }
    return false;
}

/* Delete what precedes the snapshot at `base`, and segments that a longer one contains. */
static void expire_timeline(
    const struct backup_catalog *catalog, uint64_t timeline, uint64_t base, struct expiry *expiry)
{
    struct span snapshots = span_of(catalog, timeline, BACKUP_SNAPSHOT);
    struct span parts = span_of(catalog, timeline, BACKUP_PART);
    struct span log = span_of(catalog, timeline, BACKUP_LOG);
    struct span redactions = span_of(catalog, timeline, BACKUP_REDACTION);
    uint64_t newest_ms = snapshots.count > 0 ? snapshots.names[snapshots.count - 1].time_ms : 0;
    uint64_t covered = UINT64_MAX;
    size_t kept = 0;

    for (size_t i = 0; i < snapshots.count && snapshots.names[i].index < base; i++) {
        expire(expiry, &snapshots.names[i]);
    }
    for (size_t i = 0; i < parts.count; i++) {
        const struct backup_name *part = &parts.names[i];

        if (part->index < base ||
            (part->time_ms + UPLOAD_MS_MAX < newest_ms && !has_snapshot(snapshots, part))) {
            expire(expiry, part);
        }
    }
    for (; kept < log.count && log.names[kept].index <= base; kept++) {
        expire(expiry, &log.names[kept]);
    }
    for (size_t i = log.count; i > kept; i--) {
        if (log.names[i - 1].number >= covered) {
            expire(expiry, &log.names[i - 1]);
        } else {
            covered = log.names[i - 1].number;
        }
    }
    /* The oldest remaining segment can begin before the snapshot. */
    for (size_t i = 0; i < redactions.count && redactions.names[i].index < base &&
                       redactions.names[i].index < covered;
         i++) {
        expire(expiry, &redactions.names[i]);
    }
}

enum err backup_catalog_expire(const struct backup_catalog *catalog, uint64_t current,
    uint64_t cutoff_ms, uint64_t now_ms, backup_store_name_fn on_name, void *data)
{
    struct expiry expiry = {.on_name = on_name, .data = data};
    bool has_current = backup_catalog_last(catalog, current, BACKUP_SNAPSHOT) != NULL;

    for (size_t at = 0; at < catalog->count;) {
        const struct backup_name *first = &catalog->names[at];
        bool is_expired = has_current && first->timeline != current;
        uint64_t base = 0, latest_ms = 0;

        for (; at < catalog->count && catalog->names[at].timeline == first->timeline; at++) {
            const struct backup_name *name = &catalog->names[at];

            is_expired = is_expired && name->time_ms <= cutoff_ms;
            if (name->kind == BACKUP_SNAPSHOT && name->time_ms >= latest_ms &&
                name->time_ms <= now_ms) {
                latest_ms = name->time_ms;
                base = name->time_ms <= cutoff_ms ? name->index : base;
            }
        }
        expire_timeline(catalog, first->timeline, is_expired ? UINT64_MAX : base, &expiry);
        if (is_expired && first->kind == BACKUP_TIMELINE) {
            expire(&expiry, first);
        }
    }
    return expiry.err;
}

/* -- The history of one timeline --------------------------------------------------------------- */

static int compare_snapshots(const void *first, const void *second)
{
    const struct backup_name *one = first, *other = second;
    int order = order_of(one->index, other->index);

    return order != 0 ? order : order_of(one->time_ms, other->time_ms);
}

static int compare_segments(const void *first, const void *second)
{
    const struct backup_segment *one = first, *other = second;

    return order_of(one->name.number, other->name.number);
}

static void add_timeline(struct backup_history *history, const struct backup_catalog *catalog,
    uint64_t timeline, uint64_t limit)
{
    struct span snapshots = span_of(catalog, timeline, BACKUP_SNAPSHOT);
    struct span log = span_of(catalog, timeline, BACKUP_LOG);

    for (size_t i = 0; i < snapshots.count && snapshots.names[i].index <= limit; i++) {
        history->snapshots[history->snapshots_count++] = snapshots.names[i];
    }
    for (size_t i = 0; i < log.count; i++) {
        const struct backup_name *name = &log.names[i];

        if (name->number <= limit) {
            history->segments[history->segments_count++] =
                (struct backup_segment){*name, name->index < limit ? name->index : limit};
        }
    }
}

enum err backup_history_init(
    struct backup_history *history, const struct backup_catalog *catalog, uint64_t timeline)
{
    uint64_t limit = UINT64_MAX;

    history->snapshots = calloc(catalog->count + 1, sizeof *history->snapshots);
    history->segments = calloc(catalog->count + 1, sizeof *history->segments);
    if (history->snapshots == NULL || history->segments == NULL) {
        return ERR_NO_MEMORY;
    }
    while (timeline != 0) {
        const struct backup_name *start = backup_catalog_last(catalog, timeline, BACKUP_TIMELINE);

        add_timeline(history, catalog, timeline, limit);
        timeline = start != NULL && start->link < timeline ? start->link : 0;
        limit = start != NULL && start->index < limit ? start->index : limit;
    }
    qsort(history->snapshots, history->snapshots_count, sizeof *history->snapshots,
        compare_snapshots);
    qsort(history->segments, history->segments_count, sizeof *history->segments, compare_segments);
    return ERR_OK;
}

void backup_history_deinit(struct backup_history *history)
{
    free(history->snapshots);
    free(history->segments);
    *history = (struct backup_history){0};
}

static void extend(const struct backup_history *history, struct backup_range *range)
{
    const struct backup_name *newest = &history->snapshots[history->snapshots_count - 1];

    range->end = range->base;
    range->has_gap = false;
    for (size_t i = 0; i < history->segments_count && !range->has_gap; i++) {
        const struct backup_segment *segment = &history->segments[i];

        range->has_gap = segment->name.number > range->end.index + 1;
        if (!range->has_gap && segment->last > range->end.index) {
            range->end = segment->name;
            range->end.index = segment->last;
        }
    }
    range->has_gap = range->has_gap || newest->index > range->end.index;
}

/* A history without snapshots has no restorable range, because only snapshots contain the CA. */
bool backup_history_next(const struct backup_history *history, struct backup_range *range)
{
    if (history->snapshots_count > 0 && range->end.index == 0) {
        extend(history, range);
        if (range->end.index > 0) {
            return true;
        }
    }
    for (size_t i = 0; i < history->snapshots_count; i++) {
        if (history->snapshots[i].index > range->end.index) {
            range->base = history->snapshots[i];
            extend(history, range);
            return true;
        }
    }
    return false;
}

const struct backup_name *backup_history_snapshot(
    const struct backup_history *history, const struct when *when)
{
    const struct backup_name *found = NULL;

    for (size_t i = 0; i < history->snapshots_count && is_before(&history->snapshots[i], when);
         i++) {
        found = &history->snapshots[i];
    }
    return found;
}

bool backup_history_find(
    const struct backup_history *history, const struct when *when, struct backup_range *out_range)
{
    const struct backup_name *snapshot = backup_history_snapshot(history, when);
    uint64_t index = snapshot != NULL ? snapshot->index : 0;
    struct backup_range range = {0};

    while (backup_history_next(history, &range) && range.base.index <= index) {
        if (index <= range.end.index) {
            *out_range = range;
            return true;
        }
    }
    return false;
}
