/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/past_reader.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/try.h"
#include "history/breakage/breakage_usage.h"
#include "history/coverage/coverage.h"
#include "history/fork/fork_view.h"
#include "history/query/last_seen.h"
#include "history/replay/entries/redacted.h"
#include "history/replay/partial_replay.h"
#include "history/replay/past_clock.h"
#include "history/rollback/scope/rollback_history.h"

/* Per catch-up batch: the next batch is requested after these changes were sent. */
enum { CHANGES_MAX = 4096, CHANGES_SIZE_MAX = 8 << 20, CHANGES_SHARE = 48 /* Of the budget. */ };

struct reading {
    struct past_job job;
    struct core_read_past *request;
    struct past_host *host;
    struct past_views views; /* The worker's copy of the cache. */
    uint64_t purges;
    struct past_point point;
    struct view *fork_state; /* The initial state of a fork. */
    bool is_cached;          /* The state came from the cache. */
};

static void encode_namespace(struct bytes name, struct object_key_bytes *out_key)
{
    struct object_key key = object_key_of("", "namespaces", "", "");

    key.name = name;
    if (object_key_encode(&key, out_key) != ERR_OK) {
        out_key->size = 0;
    }
}

/* This runs on the worker, because it may have to process many Secrets. */
static enum err make_fork(struct reading *reading)
{
    struct core_read_past *request = reading->request;
    enum err err;

    request->fork->origin.revision = request->revision;
    request->fork->origin.time_ms = request->time_ms;
    request->has_erased = fork_view_has_erased(request->view);
    err = fork_view_make(request->view, request->fork, &reading->fork_state);
    if (err != ERR_OK) {
        view_release(&request->view);
    }
    return err;
}

/* Only a read below /at, which is documented to lack purged data, gets partly known objects. */
static bool needs_complete_state(const struct core_read_past *request)
{
    return request->fork != NULL || request->is_exact;
}

/* For a read of all objects, the latest cached state of all objects before `point`; or NULL. */
static const struct view *find_earlier(
    const struct reading *reading, const struct past_point *point)
{
    const struct past_views_item *latest = NULL;

    for (unsigned i = 0; i < PAST_VIEWS_MAX; i++) {
        const struct past_views_item *item = &reading->views.items[i];

        if (item->view != NULL && item->range.begin.size == 0 && item->point.index < point->index &&
            (latest == NULL || item->point.index > latest->point.index)) {
            latest = item;
        }
    }
    return latest != NULL && reading->request->range.begin.size == 0 &&
                   reading->request->key.size == 0
               ? latest->view
               : NULL;
}

/* A revert reads the states before and after a change, which are only a few entries apart. */
static enum err continue_state(const struct past_log *log, const struct past_point *point,
    const struct past_scope *scope, const struct view *earlier, struct partial_view *out_view)
{
    AUTO(past_cache_deinit) struct past_cache cache = {0};
    AUTO(partial_replay_deinit) struct partial_replay replay = {0};
    AUTO(entry_outcome_deinit) struct entry_outcome entry_outcome = {0};
    const struct past_log cached = past_log_for_scan(log, &cache);

    TRY(partial_replay_init(&replay, &cached, scope, point->index));
    partial_replay_skip_to(&replay, earlier);
    TRY(partial_replay_complete(&replay));
    TRY(partial_replay_advance(&replay, &entry_outcome, point->index, NULL, NULL));
    *out_view = partial_replay_view(&replay, point->revision);
    return ERR_OK;
}

/* Small jobs are never stopped, but their results outlive them and could add up without bound. */
static enum err read_state(const struct past_log *log, const struct past_point *point,
    const struct past_scope *scope, const struct reading *reading)
{
    struct core_read_past *request = reading->request;
    const struct view *earlier = find_earlier(reading, point);
    struct partial_view view;

    request->error = (struct error){0};
    if (memory_user_pressure(request->requester.memory_user) == MEMORY_SPENT) {
        return ERR_TOO_MANY;
    }
    if (needs_complete_state(request)) {
        return past_complete_state(log, point, scope, &request->view, &request->error);
    }
    TRY(earlier != NULL ? continue_state(log, point, scope, earlier, &view)
                        : past_state(log, point, scope, &view));
    request->view = view.known;
    return ERR_OK;
}

static struct view *find_cached(
    const struct reading *reading, uint64_t index, const struct past_scope *scope)
{
    const struct core_read_past *request = reading->request;
    AUTO(partial_view_deinit)
    struct partial_view cached = {past_views_get(&reading->views, index, &request->range)};
    struct view *view = NULL;

    if (cached.known != NULL && !needs_complete_state(request)) {
        return view_ref(cached.known);
    }
    return cached.known != NULL && partial_view_complete(&cached, scope, &view, NULL) == ERR_OK
               ? view
               : NULL;
}

static bool has_erased_value(const struct object *object)
{
    return object != NULL && redacted_is(object);
}

static bool has_erased_objects(const struct core_read_past *request)
{
    const struct object *object;
    struct view_list list;

    if (request->key.size > 0) {
        return has_erased_value(
            object_map_get(view_map(request->view), object_key_bytes_of(&request->key)));
    }
    if (view_list_init(&list, request->view, &request->range, bytes_of(NULL, 0), 0) != ERR_OK) {
        return true;
    }
    do {
        object = view_list_next(&list);
    } while (object != NULL && !has_erased_value(object));
    return object != NULL;
}

static enum err read_point(struct past_job *job, const struct past_log *plain)
{
    AUTO(past_cache_deinit) struct past_cache cache = {0};
    const struct past_log cached = past_log_with_cache(plain, &cache), *log = &cached;
    struct reading *reading = LIST_ITEM(job, struct reading, job);
    struct core_read_past *request = reading->request;
    struct object_key_bytes namespace;
    struct past_scope definition = {.key = request->definition};
    struct past_scope keys = {
        .range = &request->keys, .also = request->definition.size > 0 ? &definition : NULL};
    struct past_scope named = {.also = &keys};
    struct past_scope scope = {
        .key = object_key_bytes_of(&request->key), .range = &request->range, .also = &keys};
    struct past_point point = {0};
    enum err err;

    encode_namespace(request->namespace, &namespace);
    if (namespace.size > 0) {
        named.key = object_key_bytes_of(&namespace);
        scope.also = &named;
    }
    if (request->gone.size != 0) {
        TRY(last_seen_find(log, object_key_bytes_of(&request->gone), &request->when));
    }
    err = past_find(log, &request->when, &point);
    if (err == ERR_OK && request->checks_clocks && request->when.revision == 0) {
        err = past_clock_check(log, &request->when, &point);
    }
    if (err == ERR_OK) {
        request->view = find_cached(reading, point.index, &scope);
        reading->is_cached = request->view != NULL;
    }
    if (err == ERR_OK && request->view == NULL) {
        err = read_state(log, &point, &scope, reading);
        /* A redaction may have replaced the snapshot during the read. */
        if (err == ERR_GONE && request->error.code == ERR_OK) {
            err = read_state(plain, &point, &scope, reading);
        }
    }
    TRY(err);
    reading->point = point;
    request->revision = point.revision;
    request->time_ms = point.time_ms;
    request->other_revision = point.other_revision;
    err =
        coverage_find_restore(log, &point, request->when.revision == 0, &request->coverage.restore);
    if (err != ERR_OK) {
        view_release(&request->view);
        return err;
    }
    request->has_erased =
        (request->is_exact || request->seeks_erased) && has_erased_objects(request);
    /* A client of the Kubernetes API would take a placeholder for the real value. */
    if (request->is_exact && request->has_erased) {
        view_release(&request->view);
        return ERR_GONE;
    }
    return request->fork != NULL ? make_fork(reading) : ERR_OK;
}

/* To find the start of a log that has never expired, its first entries must be decoded. */
static enum err read_past(struct past_job *job, const struct past_log *log)
{
    struct core_read_past *request = LIST_ITEM(job, struct reading, job)->request;
    struct archive_floor floor;
    bool is_skipped;
    enum err err;

    TRY(log->ops->get_floor(log->archive, &floor));
    is_skipped = request->coverage.skips_start && floor.index <= 1;
    TRY(is_skipped ? ERR_OK : coverage_start_find(log, &request->coverage.start));
    err = read_point(job, log);
    TRY(is_skipped && err != ERR_OK ? coverage_start_find(log, &request->coverage.start) : ERR_OK);
    return err;
}

static size_t size_of_state(const struct view *view)
{
    const struct object_map *map = view_map(view);

    return (size_t)(map->size + map->count * object_overhead());
}

/* A list stores the encoded form with each object, which doubles the size of the state. */
static enum err charge(struct reading *reading)
{
    const struct core_read_past *request = reading->request;
    struct memory_user *user = request->requester.memory_user;
    size_t copies = request->range.begin.size > 0 && request->key.size == 0 ? 2 : 1;

    if (!reading->is_cached) {
        TRY(past_host_charge(
            reading->host, user, request->view, copies * size_of_state(request->view)));
    }
    /* A fork's state shares most objects with the cached state, but may outlive it. */
    return reading->fork_state != NULL ? past_host_charge(reading->host, user, reading->fork_state,
                                             size_of_state(request->view))
                                       : ERR_OK;
}

static void on_read(struct past_job *job, enum err result)
{
    struct reading *reading = LIST_ITEM(job, struct reading, job);
    struct past_host *host = reading->host;

    if (result == ERR_OK) {
        result = charge(reading);
    }
    if (result != ERR_OK) {
        view_release(&reading->request->view);
        view_release(&reading->fork_state);
    }
    if (result == ERR_OK && past_host_purges(host) == reading->purges &&
        reading->request->key.size == 0) {
        past_views_keep(past_host_views(host), reading->request->view, &reading->point,
            &reading->request->range);
    }
    if (reading->fork_state != NULL) {
        view_unref(reading->request->view);
        reading->request->view = reading->fork_state;
    }
    past_views_deinit(&reading->views);
    core_past_read_done(reading->request, result);
    free(reading);
}

enum err past_reader_submit(struct past_host *host, struct core_read_past *request)
{
    struct reading *reading = malloc(sizeof *reading);
    enum err err;

    if (reading == NULL) {
        return ERR_NO_MEMORY;
    }
    *reading = (struct reading){.job = {.name = "past-state",
                                    .run = read_past,
                                    .on_done = on_read,
                                    .requester = request->requester},
        .request = request,
        .host = host,
        .purges = past_host_purges(host)};
    past_views_copy(past_host_views(host), &reading->views);
    err = past_host_submit(host, &reading->job);
    if (err != ERR_OK) {
        past_views_deinit(&reading->views);
        free(reading);
    }
    return err;
}

/* -- Changes ----------------------------------------------------------------------------------- */

struct catching_up {
    struct past_job job;
    struct core_catchup *request;
    uint64_t index; /* Entry of the last change. */
};

static size_t size_of(const struct object *object)
{
    return object == NULL ? 0 : object_body(object).size;
}

/* A batch ends only between log entries, because the next batch resumes after a whole entry. If
 * data was erased, a watch expires, and its client lists the live objects. */
static enum err keep_change(void *data, const struct past_change *change)
{
    struct catching_up *catching_up = data;
    struct change_list *changes = &catching_up->request->changes;
    size_t size = catching_up->request->size;

    if (change->index != catching_up->index &&
        (changes->count >= CHANGES_MAX || size >= CHANGES_SIZE_MAX ||
            size > memory_budget_size() / CHANGES_SHARE)) {
        return ERR_CANCELED;
    }
    if (catching_up->request->is_for_watch &&
        (has_erased_value(change->before) || has_erased_value(change->after))) {
        return ERR_GONE;
    }
    change_list_append(
        changes, (struct change){.revision = change->revision,
                     .time_ms = change->header->time_ms,
                     .before = change->before == NULL ? NULL : object_ref(change->before),
                     .after = change->after == NULL ? NULL : object_ref(change->after)});
    catching_up->index = change->index;
    catching_up->request->size += size_of(change->before) + size_of(change->after);
    return ERR_OK;
}

static enum err catchup(struct past_job *job, const struct past_log *log)
{
    struct catching_up *catching_up = LIST_ITEM(job, struct catching_up, job);
    struct core_catchup *request = catching_up->request;
    struct past_walk walk = {.scope.range = &request->range,
        .after = request->after,
        .to = request->revision,
        .on_change = keep_change,
        .on_partial = request->is_for_watch ? NULL : past_use_known_fields,
        .data = catching_up};
    enum err err;

    if (request->usage != NULL) {
        return breakage_usage_read(request->usage, log);
    }
    if (request->history != NULL) {
        return rollback_history_read(request->history, log, request->after, request->revision);
    }
    /* The memory may have run out while the job was waiting. */
    err = memory_user_event_pressure(request->requester.memory_user) == MEMORY_SPENT
              ? ERR_TOO_MANY
              : past_changes(log, &walk);
    if (err == ERR_GONE) { /* An erasure may have deleted the snapshot during the read. */
        change_list_clear(&request->changes);
        request->size = 0;
        err = past_changes(log, &walk);
    }
    if (err == ERR_CANCELED) {
        request->revision = request->changes.items[request->changes.count - 1].revision;
        err = ERR_OK;
    }
    return err;
}

static void on_caught_up(struct past_job *job, enum err result)
{
    struct catching_up *catching_up = LIST_ITEM(job, struct catching_up, job);

    if (result != ERR_OK) {
        change_list_deinit(&catching_up->request->changes);
    }
    core_catchup_done(catching_up->request, result);
    free(catching_up);
}

enum err past_reader_catchup(
    struct past_host *host, uint64_t revision, struct core_catchup *request)
{
    struct catching_up *catching_up = malloc(sizeof *catching_up);
    enum err err;

    if (catching_up == NULL) {
        return ERR_NO_MEMORY;
    }
    request->revision = revision;
    request->size = 0;
    *catching_up = (struct catching_up){
        .job = {.name = request->history != NULL || request->usage != NULL ? "rollback-history"
                                                                           : "watch-catch-up",
            .run = catchup,
            .on_done = on_caught_up,
            .requester = request->requester},
        .request = request};
    err = past_host_submit(host, &catching_up->job);
    if (err != ERR_OK) {
        free(catching_up);
    }
    return err;
}
