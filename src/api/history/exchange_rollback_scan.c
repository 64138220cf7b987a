/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Searches the log for events that neither the target state nor the current state shows: Jobs and
 * pods that finished and were then deleted, volumes that another claim has used in between, and the
 * lookups of history/rollback/scope/rollback_history.h.
 */
#include "api/history/exchange_rollback_impl.h"

#include "api/errors/exchange_errors.h"
#include "api/health/exchange_activity.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

/* A page has about 4,096 changes. If the scan stops at PAGES_MAX, a Job that was not seen to finish
 * runs again, and a volume that changed later needs a confirmation. */
enum { PAGES_MAX = 64, SCRATCH_MAX = 64 << 20 };

static enum err record_if_finished(struct exchange *exchange, struct object *object)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = SCRATCH_MAX};
    const struct schema_kind *kind;
    const struct object *then;
    struct object_key key;
    struct doc doc;
    enum err err = object_key_decode(object_key_encoded(object), &key);

    then = err == ERR_OK ? view_get(exchange->past.back.then, &key) : NULL;
    /* Skip terminating objects: a pod killed by its deletion ends without finishing its work. */
    if (then == NULL || memcmp(object_uid(then), object_uid(object), OBJECT_UID_SIZE) != 0 ||
        object_peek_has(object, "metadata", "deletionTimestamp")) {
        return err;
    }
    kind = object_doc_kind(&key);
    TRY(object_doc_of(object, kind, 0, &scratch, &doc));
    if (rollback_is_finished(kind, &doc)) {
        object_unref(
            object_map_put(&exchange->past.back.rollback->scan.finished, object_ref(object)));
    }
    return ERR_OK;
}

static void record_if_reused(struct exchange *exchange, const struct change *change)
{
    struct object *volume = change->after != NULL ? change->after : change->before;

    if (volume != NULL && (change->after == NULL ||
                              rollback_volume_has_new_claim(exchange->past.back.then, volume))) {
        object_unref(
            object_map_put(&exchange->past.back.rollback->scan.volumes.reused, object_ref(volume)));
    }
}

static void request_page(struct exchange *exchange)
{
    core_catchup(
        exchange->shared->core, exchange->shared->env, &exchange->past.back.rollback->scan.catchup);
}

static void on_page(struct core_catchup *catchup);

static void read_page(struct exchange *exchange, uint64_t after)
{
    struct exchange_rollback_scan *scan = &exchange->past.back.rollback->scan;

    scan->pages[scan->range]++;
    scan->catchup = (struct core_catchup){.requester = exchange_requester(exchange),
        .after = after,
        .range = scan->ranges[scan->range],
        .on_done = on_page};
    exchange_wait(exchange, request_page);
}

/* Start on the first range that is still to be scanned; false if there is none. */
static bool read_next_range(struct exchange *exchange)
{
    struct exchange_rollback_scan *scan = &exchange->past.back.rollback->scan;

    for (unsigned range = 0; range < SCAN_RANGES; range++) {
        if (scan->ranges[range].end.size > 0) {
            scan->range = range;
            read_page(exchange,
                range == SCAN_VOLUMES ? scan->volumes.revision : exchange->past.back.revision);
            return true;
        }
    }
    return false;
}

static void on_page(struct core_catchup *catchup)
{
    AUTO(exchange_activity_end) struct exchange_activity activity = {0};
    AUTO(change_list_deinit) struct change_list changes = catchup->changes;
    struct exchange_rollback_scan *scan =
        LIST_ITEM(catchup, struct exchange_rollback_scan, catchup);
    struct exchange *exchange = scan->exchange;
    enum err err = catchup->result == ERR_GONE ? ERR_OK : catchup->result;

    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    exchange_activity_begin(&activity, exchange);
    for (uint32_t i = 0; err == ERR_OK && i < changes.count; i++) {
        if (scan->range == SCAN_VOLUMES) {
            record_if_reused(exchange, &changes.items[i]);
        } else if (changes.items[i].after != NULL) {
            err = record_if_finished(exchange, changes.items[i].after);
        }
    }
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    if (catchup->result == ERR_GONE) {
        scan->pages[scan->range] = PAGES_MAX;
    } else if (scan->range == SCAN_VOLUMES) {
        scan->volumes.revision = catchup->revision;
    }
    if (changes.count > 0 && catchup->revision < view_stat(exchange->view)->revision &&
        scan->pages[scan->range] < PAGES_MAX) {
        read_page(exchange, catchup->revision);
        return;
    }
    scan->ranges[scan->range].end.size = 0;
    if (!read_next_range(exchange)) {
        /* The retry cannot fail, because PAGES_MAX keeps the attempts below their limit. */
        CHECK(exchange_try_again(exchange));
    }
}

static void on_history(struct core_catchup *catchup)
{
    AUTO(exchange_activity_end) struct exchange_activity activity = {0};
    struct exchange_rollback_scan *scan =
        LIST_ITEM(catchup, struct exchange_rollback_scan, catchup);
    struct exchange *exchange = scan->exchange;

    if (!exchange_stop_waiting(exchange) || !exchange_check(exchange, catchup->result)) {
        return;
    }
    exchange_activity_begin(&activity, exchange);
    rollback_history_finish(&scan->history);
    if (scan->on_read != NULL) {
        scan->on_read(exchange);
        return;
    }
    /* In a busy cluster, every newer state raises new lookups. */
    scan->keeps_view = ++scan->history_reads > 1;
    if (!exchange_try_again(exchange)) {
        exchange_fail_err(exchange, ERR_CONFLICT);
    }
}

/* Without `on_read`, the attempt restarts. */
void exchange_rollback_read_lookups(struct exchange *exchange, exchange_step_fn on_read)
{
    struct exchange_rollback_scan *scan = &exchange->past.back.rollback->scan;

    scan->exchange = exchange;
    scan->on_read = on_read;
    scan->catchup = (struct core_catchup){.requester = exchange_requester(exchange),
        .after = exchange->past.back.revision,
        .history = &scan->history,
        .on_done = on_history};
    exchange_wait(exchange, request_page);
}

static bool could_have_finished(const struct rollback_step *step)
{
    enum builtin kind = step->kind->builtin;

    return step->verb == ROLLBACK_UNDELETE && step->now == NULL && !step->keeps_status &&
           (kind == KIND_JOB ||
               (kind == KIND_POD &&
                   !text_is(GET_TEXT(&step->wanted, Pod.spec.restartPolicy), "Always")));
}

bool exchange_rollback_scan(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct exchange_rollback_scan *scan = &rollback->scan;
    struct bytes namespaces[SCAN_RANGES] = {0};

    if (rollback->changes.type != DOC_NULL) {
        return false;
    }
    if (rollback_history_is_pending(&scan->history)) {
        exchange_rollback_read_lookups(exchange, NULL);
        return true;
    }
    for (uint32_t i = 0; i < rollback->plan.count; i++) {
        const struct rollback_step *step = &rollback->plan.steps[i];
        int index = step->kind->builtin == KIND_JOB ? SCAN_JOBS : SCAN_PODS;

        /* Volumes may need several scans, because one can change again during a scan. */
        if (step->needs_history && scan->pages[SCAN_VOLUMES] < PAGES_MAX) {
            CHECK(object_key_range_of(bytes_of(NULL, 0), bytes_of_string("persistentvolumes"),
                      bytes_of(NULL, 0), &scan->ranges[SCAN_VOLUMES]) == ERR_OK);
        }
        if (scan->pages[index] > 0 || !could_have_finished(step)) {
            continue;
        }
        /* The log index covers either one namespace or all of them (an empty name). */
        if (scan->ranges[index].end.size == 0) {
            namespaces[index] = step->key.namespace;
        } else if (!bytes_are_equal(namespaces[index], step->key.namespace)) {
            namespaces[index].size = 0;
        }
        CHECK(object_key_range_of(step->key.group, step->key.resource, namespaces[index],
                  &scan->ranges[index]) == ERR_OK);
    }
    scan->exchange = exchange;
    return read_next_range(exchange);
}

static void on_usage(struct core_catchup *catchup)
{
    AUTO(exchange_activity_end) struct exchange_activity activity = {0};
    struct exchange_rollback_scan *scan =
        LIST_ITEM(catchup, struct exchange_rollback_scan, catchup);
    struct exchange *exchange = scan->exchange;
    /* Retention may remove the oldest entries during the read, and not every server has history. */
    const enum err err = catchup->result == ERR_GONE || catchup->result == ERR_UNSUPPORTED
                             ? ERR_OK
                             : catchup->result;

    if (exchange_stop_waiting(exchange) && exchange_check(exchange, err)) {
        exchange_activity_begin(&activity, exchange);
        scan->on_read(exchange);
    }
}

void exchange_rollback_read_usage(struct exchange *exchange, exchange_step_fn on_read)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    rollback->scan.exchange = exchange;
    rollback->scan.on_read = on_read;
    rollback->scan.catchup = (struct core_catchup){.requester = exchange_requester(exchange),
        .usage = breakage_wanted_usage(rollback->breakage),
        .on_done = on_usage};
    exchange_wait(exchange, request_page);
}

static void on_release(struct core_catchup *catchup)
{
    AUTO(exchange_activity_end) struct exchange_activity activity = {0};
    struct exchange_rollback_scan *scan =
        LIST_ITEM(catchup, struct exchange_rollback_scan, catchup);

    if (exchange_stop_waiting(scan->exchange) && exchange_check(scan->exchange, catchup->result)) {
        exchange_activity_begin(&activity, scan->exchange);
        scan->on_read(scan->exchange);
    }
}

void exchange_rollback_find_release(struct exchange *exchange, exchange_step_fn on_read)
{
    struct exchange_rollback_scan *scan = &exchange->past.back.rollback->scan;

    scan->exchange = exchange;
    scan->on_read = on_read;
    scan->catchup = (struct core_catchup){.requester = exchange_requester(exchange),
        .history = &scan->history,
        .on_done = on_release};
    exchange_wait(exchange, request_page);
}
