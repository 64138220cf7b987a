/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/scope/rollback_history.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "history/replay/index/log_filter.h"
#include "history/replay/past.h"
#include "state/object_peek.h"

enum { KEYS_SIZE_MAX = 256 << 20, OTHERS_MAX = 4096 };

static void put(struct object_map *map, const struct object *object)
{
    object_unref(object_map_put(map, object_ref((struct object *)(uintptr_t)object)));
}

void rollback_history_deinit(struct rollback_history *history)
{
    rollback_deleted_deinit(&history->deleted);
    rollback_release_deinit(&history->release);
    object_map_deinit(&history->authors.pending);
    object_map_deinit(&history->authors.answered);
    object_map_deinit(&history->versions.pending);
    object_map_deinit(&history->versions.answered);
    object_map_deinit(&history->deleters.pending);
    object_map_deinit(&history->deleters.answered);
    object_map_deinit(&history->interleaved.pending);
    object_map_deinit(&history->interleaved.answered);
    change_list_deinit(&history->by_others);
    object_map_deinit(&history->edits.pending);
    object_map_deinit(&history->edits.answered);
    object_map_deinit(&history->earlier.pending);
    object_map_deinit(&history->earlier.answered);
    rollback_writers_deinit(&history->writers);
    object_map_deinit(&history->last);
    object_map_deinit(&history->excluded);
    object_map_deinit(&history->retired);
    object_map_deinit(&history->removals.pending);
    object_map_deinit(&history->removals.answered);
    object_map_deinit(&history->removed);
    object_map_deinit(&history->predicted);
    object_map_deinit(&history->collected);
}

/* -- Lookups ----------------------------------------------------------------------------------- */

static bool is_answered(const struct rollback_lookups *lookups, const struct object *object)
{
    const struct object *known = object_map_get(&lookups->answered, object_key_encoded(object));

    return known != NULL && object_revision(known) == object_revision(object);
}

static void look_up(struct rollback_lookups *lookups, const struct object *object)
{
    if (!is_answered(lookups, object)) {
        put(&lookups->pending, object);
    }
}

struct rollback_record *rollback_history_record(
    struct rollback_history *history, const struct object *object)
{
    look_up(&history->authors, object);
    return rollback_writers_find(&history->writers, object_key_encoded(object));
}

const struct rollback_record *rollback_history_edits(
    struct rollback_history *history, const struct object *object)
{
    look_up(&history->edits, object);
    return rollback_history_record(history, object);
}

const struct rollback_record *rollback_history_earlier(
    struct rollback_history *history, const struct object *then)
{
    look_up(&history->earlier, then);
    return is_answered(&history->earlier, then)
               ? rollback_writers_find(&history->writers, object_key_encoded(then))
               : NULL;
}

struct bytes rollback_history_last_author(
    struct rollback_history *history, const struct object *object)
{
    const struct rollback_writes *last =
        history != NULL ? rollback_writers_last(rollback_history_record(history, object)) : NULL;

    return last != NULL ? last->author->name : bytes_of(NULL, 0);
}

static const struct change *next_change(
    const struct change_list *changes, const struct object *object, uint32_t *cursor)
{
    while (*cursor < changes->count) {
        const struct change *change = &changes->items[(*cursor)++];

        if (bytes_are_equal(change_key(change), object_key_encoded(object))) {
            return change;
        }
    }
    return NULL;
}

/* A later object of the same name has other volumes and keys, and may have been another tenant's.
 * Only addresses and PersistentVolumes go by name. */
static bool is_version_of(const struct object *then, const struct object *object)
{
    const struct object_key key = lookup_key(then);

    return memcmp(object_uid(then), object_uid(object), OBJECT_UID_SIZE) == 0 ||
           (key.group.size == 0 &&
               (text_is(key.resource, "services") || text_is(key.resource, "persistentvolumes")));
}

static const struct object *find_collected(
    const struct rollback_history *history, const struct object *then)
{
    const struct object *predicted = object_map_get(&history->collected, object_key_encoded(then));

    return predicted != NULL && is_version_of(then, predicted) ? predicted : NULL;
}

const struct object *rollback_history_last(
    struct rollback_history *history, const struct object *then)
{
    const struct object *predicted;

    if (history == NULL) {
        return NULL;
    }
    predicted = find_collected(history, then);
    if (predicted != NULL) {
        return predicted;
    }
    look_up(&history->versions, then);
    if (object_map_get(&history->versions.pending, object_key_encoded(then)) != NULL) {
        put(&history->deleters.pending, then); /* One replay answers both. */
    }
    return object_map_get(&history->last, object_key_encoded(then));
}

struct rollback_author *rollback_history_deleter(
    struct rollback_history *history, const struct object *then)
{
    if (history == NULL) {
        return NULL;
    }
    if (find_collected(history, then) == NULL) {
        look_up(&history->deleters, then);
    }
    return rollback_writers_find(&history->writers, object_key_encoded(then))->deleter;
}

static struct object *create_placeholder(struct bytes key, struct bytes body)
{
    static const uint8_t uid[OBJECT_UID_SIZE];

    return object_create(&(struct object_parts){
        .key = key, .uid = uid, .created_revision = 1, .revision = 1, .body = body});
}

const struct object *rollback_history_removed(struct rollback_history *history, struct bytes key)
{
    AUTO(object_release) struct object *placeholder = NULL;

    if (history == NULL) {
        return NULL;
    }
    if (object_map_get(&history->predicted, key) != NULL) {
        return object_map_get(&history->predicted, key);
    }
    placeholder = create_placeholder(key, bytes_of_string("\x80"));
    look_up(&history->removals, placeholder);
    return object_map_get(&history->removed, key);
}

void rollback_history_assume_removed(struct rollback_history *history, const struct object *object)
{
    put(&history->predicted, object);
    put(&history->collected, object);
}

void rollback_history_assume_last(struct rollback_history *history, const struct object *object)
{
    put(&history->collected, object);
}

void rollback_history_assume_written(
    struct rollback_history *history, const struct object *before, const struct object *after)
{
    if (is_answered(&history->authors, before)) {
        put(&history->authors.answered, after);
    }
    if (is_answered(&history->edits, before)) {
        put(&history->edits.answered, after);
    }
}

const struct change *rollback_history_next_other(
    struct rollback_history *history, const struct object *object, uint32_t *cursor)
{
    if (history == NULL || (history->session.size == 0 && !history->release.is_found)) {
        return NULL;
    }
    look_up(&history->interleaved, object);
    return next_change(&history->by_others, object, cursor);
}

static bool lacks_profile(const struct rollback_author *author)
{
    return author->needs_profile && !author->has_profile;
}

bool rollback_history_is_pending(const struct rollback_history *history)
{
    for (const struct rollback_author *author = history->writers.authors; author != NULL;
         author = author->next) {
        if (lacks_profile(author)) {
            return true;
        }
    }
    return history->authors.pending.count > 0 || history->deleters.pending.count > 0 ||
           history->interleaved.pending.count > 0 || history->removals.pending.count > 0 ||
           history->edits.pending.count > 0 || history->earlier.pending.count > 0;
}

/* -- Answers ----------------------------------------------------------------------------------- */

static bool is_live(const struct object *object)
{
    return object != NULL && !object_peek_has(object, "metadata", "deletionTimestamp");
}

/* A rollback to the same target state has no changes of its own to undo or to keep. */
static bool is_own_rollback(const struct rollback_history *history, const struct origin *origin)
{
    return origin != NULL && origin->back != 0 && origin->back == history->target;
}

static enum err on_change(void *data, const struct past_change *change)
{
    struct rollback_history *history = data;
    const struct object *then = is_live(change->before) && !is_live(change->after)
                                    ? object_map_get(&history->deleters.pending, change->key)
                                    : NULL;

    if (then != NULL && is_version_of(then, change->before)) {
        if (object_map_get(&history->versions.pending, change->key) != NULL) {
            put(&history->last, change->before);
        }
        rollback_writers_find(&history->writers, change->key)->deleter =
            is_own_rollback(history, change->origin)
                ? NULL
                : rollback_writers_author(&history->writers, change->header);
    }
    return history->writers.err;
}

static enum err on_edit(void *data, const struct past_change *change)
{
    struct rollback_history *history = data;

    rollback_writers_add_value(&history->writers, change);
    if (history->until == 0 || change->revision <= history->until) {
        rollback_writers_add_edit(
            &history->writers, change, is_own_rollback(history, change->origin));
    }
    return history->writers.err;
}

static enum err on_earlier(void *data, const struct past_change *change)
{
    struct rollback_history *history = data;

    rollback_writers_add_earlier(&history->writers, change);
    return history->writers.err;
}

void rollback_history_add(struct rollback_history *history, const struct past_change *change)
{
    if (change->revision > history->target) {
        if (object_map_get(&history->authors.pending, change->key) != NULL &&
            (change->origin == NULL || !text_is(change->origin->request.subresource, "status"))) {
            rollback_writers_add_write(
                &history->writers, change->key, change->header, change->revision);
        }
        (void)on_change(history, change);
        if (object_map_get(&history->edits.pending, change->key) != NULL) {
            (void)on_edit(history, change);
        }
    } else if (change->revision > history->earliest &&
               object_map_get(&history->earlier.pending, change->key) != NULL) {
        (void)on_earlier(history, change);
    }
    for (struct rollback_author *author = history->writers.authors; author != NULL;
         author = author->next) {
        if (lacks_profile(author) && bytes_are_equal(author->name, change->header->actor.user)) {
            account_profile_add(&author->profile, change);
        }
    }
}

/* The scope of exactly these objects. A common namespace lets the log index skip more entries. */
static enum err scope_of(
    const struct object_map *objects, struct arena *arena, struct past_scope *out_scope)
{
    struct bytes *keys = arena_alloc_array(arena, objects->count, sizeof *keys);
    struct past_scope scope = {.keys = keys};
    struct object_map_cursor cursor;
    const struct object *object;

    if (keys == NULL) {
        return ERR_NO_MEMORY;
    }
    object_map_seek(&cursor, objects, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        const struct object_key key = lookup_key(object);

        if (scope.keys_count == 0) {
            scope.namespace = past_scope_namespace(&key);
        } else if (!bytes_are_equal(scope.namespace, past_scope_namespace(&key))) {
            scope.namespace.size = 0;
        }
        keys[scope.keys_count++] = object_key_encoded(object);
    }
    *out_scope = scope;
    return ERR_OK;
}

static enum err on_entry(void *data, const struct log_filter_match *match)
{
    struct rollback_history *history = data;
    struct origin origin;

    if (match->origin.size > 0 && origin_decode(match->origin, &origin) == ERR_OK &&
        is_own_rollback(history, &origin)) {
        return ERR_OK;
    }
    for (uint32_t i = 0; i < match->count; i++) {
        struct object_key_bytes key;

        if (object_key_encode(&match->operations[i].operation.key, &key) != ERR_OK) {
            return ERR_CORRUPT;
        }
        rollback_writers_add_write(&history->writers, object_key_bytes_of(&key), match->header,
            match->operations[i].revision);
    }
    return history->writers.err;
}

/* Authors are in the entry headers, so no object is replayed. */
static enum err read_authors(
    struct rollback_history *history, const struct past_log *log, uint64_t after, uint64_t to)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = KEYS_SIZE_MAX};
    AUTO(past_cache_deinit) struct past_cache cache = {0};
    AUTO(entry_outcome_deinit) struct entry_outcome outcome = {0};
    const struct past_log cached = past_log_for_scan(log, &cache);
    const struct author_filter who = {.is_asking = true, .skips_routine = true};
    struct past_scope scope = {0};
    AUTO(log_filter_deinit)
    struct log_filter filter = {.log = &cached,
        .entry_outcome = &outcome,
        .scope = &scope,
        .who = &who,
        .skips_status = true};
    struct past_point before, last;

    TRY(scope_of(&history->authors.pending, &arena, &scope));
    TRY(past_find(&cached, &(struct when){.revision = after}, &before));
    TRY(past_find(&cached, &(struct when){.revision = to}, &last));
    if (before.index >= last.index) {
        return ERR_OK;
    }
    return log_filter_read(&filter, before.index + 1, last.index, on_entry, history);
}

static enum err on_removal(void *data, const struct past_change *change)
{
    struct rollback_history *history = data;

    if (!is_live(change->before) || is_live(change->after)) {
        return ERR_OK;
    }
    if (change->origin != NULL && change->origin->back == history->target) {
        put(&history->removed, change->before);
    } else {
        object_unref(object_map_delete(&history->removed, change->key));
    }
    return ERR_OK;
}

static enum err on_session_change(void *data, const struct past_change *change)
{
    struct rollback_history *history = data;

    if (change->after == NULL || authorship_of_entry(change->header) == AUTHORSHIP_CLUSTER ||
        rollback_release_has(&history->release, change->revision) ||
        (change->origin != NULL && history->session.size > 0 &&
            bytes_are_equal(change->origin->request.session, history->session))) {
        return ERR_OK;
    }
    if (history->by_others.count == OTHERS_MAX) {
        return ERR_TOO_MANY;
    }
    change_list_append(&history->by_others,
        (struct change){.revision = change->revision,
            .before = change->before != NULL ? object_ref(change->before) : NULL,
            .after = object_ref(change->after)});
    return ERR_OK;
}

static enum err replay(
    const struct past_log *log, const struct object_map *objects, struct past_walk walk)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = KEYS_SIZE_MAX};

    if (objects->count == 0) {
        return ERR_OK;
    }
    TRY(scope_of(objects, &arena, &walk.scope));
    return past_changes(log, &walk);
}

static enum err read_earlier(
    struct rollback_history *history, const struct past_log *log, struct past_walk walk)
{
    struct past_point oldest;

    if (history->earlier.pending.count == 0) {
        return ERR_OK;
    }
    TRY(past_oldest(log, &oldest));
    history->earliest = oldest.revision > history->earliest ? oldest.revision : history->earliest;
    walk.after = history->earliest > oldest.revision ? history->earliest : 0;
    walk.to = history->target;
    walk.on_change = on_earlier;
    return history->earliest < walk.to ? replay(log, &history->earlier.pending, walk) : ERR_OK;
}

static enum err read_pending(
    struct rollback_history *history, const struct past_log *log, uint64_t after, uint64_t to)
{
    struct past_walk walk = {.after = after,
        .to = to,
        .status = PAST_STATUS_APPLIED,
        .on_change = on_change,
        .on_partial = past_use_known_fields,
        .data = history};

    history->target = after;
    TRY(history->writers.err);
    for (struct rollback_author *author = history->writers.authors; author != NULL;
         author = author->next) {
        if (lacks_profile(author)) {
            TRY(account_profile_read(&author->profile, log, author->name, after, to));
        }
    }
    if (history->authors.pending.count > 0) {
        TRY(read_authors(history, log, after, to));
    }
    TRY(read_earlier(history, log, walk));
    TRY(replay(log, &history->deleters.pending, walk));
    walk.on_change = on_edit;
    TRY(replay(log, &history->edits.pending, walk));
    walk.on_change = on_removal;
    TRY(replay(log, &history->removals.pending, walk));
    walk.to = history->until;
    walk.on_change = on_session_change;
    return replay(log, &history->interleaved.pending, walk);
}

enum err rollback_history_read(
    struct rollback_history *history, const struct past_log *log, uint64_t after, uint64_t to)
{
    struct change_list *others = &history->by_others;
    const uint32_t known = others->count;
    enum err err;

    if (history->deleted.key.size > 0 && history->deleted.versions == NULL) {
        return rollback_deleted_read(&history->deleted, log);
    }
    if (history->release.name.size > 0 && !history->release.is_read) {
        return rollback_release_read(&history->release, log);
    }
    err = read_pending(history, log, after, to);
    if (err != ERR_GONE) {
        return err;
    }
    /* An erasure may have deleted the snapshot during the read. */
    for (; others->count > known; others->count--) {
        object_unref(others->items[others->count - 1].before);
        object_unref(others->items[others->count - 1].after);
    }
    return read_pending(history, log, after, to);
}

static void finish(struct rollback_lookups *lookups)
{
    struct object_map_cursor cursor;
    const struct object *object;

    object_map_seek(&cursor, &lookups->pending, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        put(&lookups->answered, object);
    }
    object_map_deinit(&lookups->pending);
    lookups->pending = (struct object_map){0};
}

void rollback_history_finish(struct rollback_history *history)
{
    for (struct rollback_author *author = history->writers.authors; author != NULL;
         author = author->next) {
        author->has_profile = author->needs_profile;
    }
    finish(&history->authors);
    finish(&history->versions);
    finish(&history->deleters);
    finish(&history->interleaved);
    finish(&history->removals);
    finish(&history->edits);
    finish(&history->earlier);
    history->is_awaited = false;
}
