/* SPDX-License-Identifier: Apache-2.0 */
#include "history/mirror/mirror_audit.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "history/replay/past_scope.h"
#include "schema/tree.h"

enum {
    RECORD_MAX = 32 << 10,
    SEARCH_MAX = 4096, /* Records examined per key. */
    MARGIN_MS = 1000,
    KEEP_MS = 5000 /* Records are kept this much longer than the delay. */
};

struct record {
    struct list link;
    struct record *older, *newer; /* Neighbours among the records with the same key. */
    uint64_t arrival_ms, time_ms, revision;
    struct bytes key, change, user, manager, packed; /* These point into `texts`. */
    bool may_create;
    bool is_awaited; /* It is expected, and no change has matched it yet. */
    size_t size;
    uint8_t texts[];
};

bool mirror_audit_read_key(const struct doc *record, struct object_key *out_key)
{
    struct object_key key = {.name = tree_text(record, "key")};

    if (!text_next(&key.name, '/', &key.group) || !text_next(&key.name, '/', &key.resource)) {
        return false;
    }
    (void)text_next(&key.name, '/', &key.namespace);
    *out_key = key;
    return true;
}

bool mirror_audit_is_system_user(struct bytes user)
{
    return text_begins(user, "system:serviceaccount:")
               ? text_begins(user, "system:serviceaccount:kube-system:")
               : text_begins(user, "system:");
}

bool mirror_audit_is_expected(const struct doc *record)
{
    struct object_key key;

    return mirror_audit_read_key(record, &key) && !past_scope_is_periodic(&key) &&
           (tree_text(record, "impersonator").size > 0 ||
               !mirror_audit_is_system_user(tree_text(record, "user")));
}

void mirror_audit_init(struct mirror_audit *audit, const uint8_t seed[SIPHASH_KEY_SIZE])
{
    *audit = (struct mirror_audit){0};
    map_init(&audit->newest, seed, MAP_COUNT_MAX);
    list_init(&audit->records);
}

static struct record *oldest_of(const struct mirror_audit *audit)
{
    return list_is_empty(&audit->records) ? NULL
                                          : LIST_ITEM(audit->records.next, struct record, link);
}

static void drop_oldest(struct mirror_audit *audit)
{
    struct record *record = LIST_ITEM(list_pop_front(&audit->records), struct record, link);

    CHECK(record->older == NULL);
    CHECK(audit->size >= record->size);
    if (record->newer != NULL) {
        record->newer->older = NULL;
    } else {
        (void)map_remove(&audit->newest, record->key);
    }
    audit->unmatched += record->is_awaited;
    audit->size -= record->size;
    free(record);
}

void mirror_audit_deinit(struct mirror_audit *audit)
{
    while (audit->size > 0) {
        drop_oldest(audit);
    }
    map_deinit(&audit->newest);
}

static struct bytes store(uint8_t **at, struct bytes text)
{
    struct bytes copy = bytes_of(*at, text.size);

    if (text.size > 0) {
        memcpy(*at, text.base, text.size);
    }
    *at += text.size;
    return copy;
}

static enum err add(struct mirror_audit *audit, const struct doc *doc, uint64_t now_ms)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = RECORD_MAX};
    struct bytes key = tree_text(doc, "key"), change = tree_text(doc, "change");
    struct bytes user = tree_text(doc, "user"), manager = tree_text(doc, "manager");
    enum err err = doc_msgpack_encode(doc, DOC_WALK_AS_IS, &packed);
    size_t size =
        sizeof(struct record) + key.size + change.size + user.size + manager.size + packed.size;
    struct record *record;
    uint8_t *at;

    if (err != ERR_OK || key.size == 0) {
        /* Skip an oversized or empty record. Its change is attributed to the field manager. */
        audit->unreadable++;
        return err == ERR_NO_MEMORY ? err : ERR_OK;
    }
    record = malloc(size);
    if (record == NULL) {
        return ERR_NO_MEMORY;
    }
    *record = (struct record){.older = map_get(&audit->newest, key),
        .arrival_ms = now_ms,
        .time_ms = (uint64_t)tree_int(doc, "time"),
        .revision = (uint64_t)tree_int(doc, "revision"),
        .may_create = tree_is_true(doc, "mayCreate"),
        .is_awaited = mirror_audit_is_expected(doc),
        .size = size};
    at = record->texts;
    record->key = store(&at, key);
    record->change = store(&at, change);
    record->user = store(&at, user);
    record->manager = store(&at, manager);
    record->packed = store(&at, buffer_bytes(&packed));
    CHECK(at <= (uint8_t *)record + size);
    err = map_set(&audit->newest, record->key, record);
    if (err != ERR_OK) {
        free(record);
        return err;
    }
    if (record->older != NULL) {
        CHECK(record->older->newer == NULL);
        record->older->newer = record;
    }
    list_push_back(&audit->records, &record->link);
    audit->size += size;
    return ERR_OK;
}

enum err mirror_audit_add(struct mirror_audit *audit, const struct doc *records, uint64_t now_ms)
{
    enum err err = ERR_OK;

    if (now_ms - audit->period_ms > MIRROR_AUDIT_PERIOD_MS) {
        audit->period_ms = now_ms;
        audit->late_ms[1] = audit->late_ms[0];
        audit->late_ms[0] = 0;
    }
    for (uint32_t i = 0; i < records->count && err == ERR_OK; i++) {
        uint64_t time_ms = (uint64_t)tree_int(&records->elements[i], "time");

        if (time_ms != 0 && time_ms < now_ms && now_ms - time_ms > audit->late_ms[0]) {
            audit->late_ms[0] = now_ms - time_ms;
        }
        err = add(audit, &records->elements[i], now_ms);
    }
    mirror_audit_expire(audit, now_ms);
    return err;
}

void mirror_audit_expire(struct mirror_audit *audit, uint64_t now_ms)
{
    while (audit->size > MIRROR_AUDIT_SIZE_MAX ||
           (audit->size > 0 &&
               oldest_of(audit)->arrival_ms + mirror_audit_delay_ms(audit) + KEEP_MS < now_ms)) {
        drop_oldest(audit);
    }
}

uint64_t mirror_audit_delay_ms(const struct mirror_audit *audit)
{
    uint64_t late_ms =
        audit->late_ms[0] > audit->late_ms[1] ? audit->late_ms[0] : audit->late_ms[1];
    uint64_t delay_ms = (late_ms + MARGIN_MS + 999) / 1000 * 1000;

    return delay_ms < MIRROR_AUDIT_DELAY_MIN_MS   ? MIRROR_AUDIT_DELAY_MIN_MS
           : delay_ms > MIRROR_AUDIT_DELAY_MAX_MS ? MIRROR_AUDIT_DELAY_MAX_MS
                                                  : delay_ms;
}

/* -- The search -------------------------------------------------------------------------------- */

struct search {
    const struct mirror_audit_change *change;
    struct record *newest; /* Of the key that was searched last. */
    const struct record *exact, *likely;
    bool takes_updates; /* An update that may have created the object matches its creation. */
    bool is_ambiguous;
};

/* Whether the record matches the change's field manager. GKE's records name none, and match unless
 * they are more than MIRROR_AUDIT_WINDOW_MS later than the change. */
static bool fits_manager(const struct record *record, const struct mirror_audit_change *change)
{
    if (record->manager.size == 0) {
        return change->seen_ms == 0 || record->time_ms <= change->seen_ms + MIRROR_AUDIT_WINDOW_MS;
    }
    return change->manager.size == 0 || bytes_are_equal(record->manager, change->manager);
}

/* Whether the record matches the change by type, time and field manager. A record with a different
 * revision matches only a deletion, whose response may not carry the deletion's own revision. */
static bool is_likely(const struct record *record, const struct search *search)
{
    const struct mirror_audit_change *change = search->change;

    return (text_is(record->change, change->change) ||
               (search->takes_updates && record->may_create)) &&
           (record->revision == 0 || text_is(record->change, "delete")) &&
           record->time_ms + MIRROR_AUDIT_WINDOW_MS >= change->seen_ms &&
           record->time_ms <= change->seen_ms + MIRROR_AUDIT_WINDOW_MS &&
           fits_manager(record, change);
}

static void search_records(struct search *search, struct record *record)
{
    const struct mirror_audit_change *change = search->change;

    search->newest = record;
    for (unsigned count = 0; record != NULL && count < SEARCH_MAX;
         record = record->older, count++) {
        if (record->revision != 0 && record->revision == change->revision) {
            /* Prefer the earliest record, because a later no-op write returns the same revision. */
            if (fits_manager(record, change) &&
                (search->exact == NULL || record->time_ms <= search->exact->time_ms)) {
                search->exact = record;
            }
        } else if (is_likely(record, search)) {
            search->is_ambiguous |=
                search->likely != NULL && !bytes_are_equal(search->likely->user, record->user);
            search->likely = record;
        }
    }
    search->is_ambiguous |= record != NULL;
}

/* Mark the found record and its duplicates, since an event may arrive twice. */
static void mark_matched(const struct search *search, const struct record *found)
{
    struct record *record = search->newest;

    for (unsigned count = 0; record != NULL && count < SEARCH_MAX;
         record = record->older, count++) {
        if (bytes_are_equal(record->user, found->user) &&
            (found == search->exact ? record->revision == found->revision
                                    : is_likely(record, search))) {
            record->is_awaited = false;
        }
    }
}

bool mirror_audit_find(struct mirror_audit *audit, const struct mirror_audit_change *change,
    struct arena *arena, struct doc *out_record)
{
    const struct object_key *key = &change->key;
    struct search search = {.change = change};
    const struct record *found;
    struct bytes text;

    if (audit->size == 0) {
        return false;
    }
    text = text_format(arena, "%.*s/%.*s/%.*s/%.*s", TEXT_OF(key->group), TEXT_OF(key->resource),
        TEXT_OF(key->namespace), TEXT_OF(key->name));
    if (text.size == 0) {
        return false;
    }
    search_records(&search, map_get(&audit->newest, text));
    if (search.exact == NULL && search.likely == NULL &&
        (strcmp(change->change, "delete") == 0 ||
            (strcmp(change->change, "create") == 0 && change->is_generated))) {
        text.size -= key->name.size;
        search_records(&search, map_get(&audit->newest, text));
    }
    if (search.exact == NULL && search.likely == NULL && !change->is_generated &&
        strcmp(change->change, "create") == 0) {
        search.takes_updates = true;
        search_records(&search, search.newest);
    }
    found = search.exact != NULL ? search.exact : search.is_ambiguous ? NULL : search.likely;
    if (found != NULL) {
        mark_matched(&search, found);
    }
    return found != NULL && doc_msgpack_decode(found->packed, arena, out_record, NULL) == ERR_OK;
}
