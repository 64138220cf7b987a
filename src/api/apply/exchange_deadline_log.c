/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from the log what has happened to a deadline's workloads since the apply. */
#include "api/apply/exchange_deadline_impl.h"

#include "api/errors/exchange_errors.h"
#include "api/health/exchange_activity.h"
#include "base/auto.h"
#include "schema/field/field.h"

/* A page has about 4,096 changes. */
enum { PAGES_MAX = 64 };

static void request_page(struct exchange *exchange)
{
    struct exchange_deadline_job *job = exchange->sink_data;

    core_catchup(exchange->shared->core, exchange->shared->env, &job->scan.catchup);
}

static void on_page(struct core_catchup *catchup);

static void read_page(struct exchange_deadline_job *job, uint64_t after)
{
    job->scan.pages++;
    job->scan.catchup = (struct core_catchup){.requester = exchange_requester(job->exchange),
        .after = after,
        .range = job->scan.range,
        .on_done = on_page};
    job->scan.catchup.requester.is_rollback = true;
    exchange_wait(job->exchange, request_page);
}

/* The next tick repeats a read that failed for one of these reasons. */
static bool is_temporary(enum err err)
{
    return err == ERR_TOO_MANY || err == ERR_UNAVAILABLE || err == ERR_CANCELED ||
           err == ERR_TIMEOUT;
}

static void on_page(struct core_catchup *catchup)
{
    AUTO(exchange_activity_end) struct exchange_activity activity = {0};
    AUTO(change_list_deinit) struct change_list changes = catchup->changes;
    struct exchange_deadline_job *job =
        LIST_ITEM(catchup, struct exchange_deadline_job, scan.catchup);
    struct exchange *exchange = job->exchange;
    bool has_more;

    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    exchange_activity_begin(&activity, exchange);
    if (is_temporary(catchup->result)) {
        exchange_fail_err(exchange, catchup->result);
        return;
    }
    for (uint32_t i = 0; i < changes.count; i++) {
        rollback_verdict_log_add(&job->log, &changes.items[i]);
    }
    has_more = catchup->result == ERR_OK && catchup->revision > catchup->after &&
               catchup->revision < view_stat(exchange->view)->revision;
    if (has_more && job->scan.pages < PAGES_MAX) {
        read_page(job, catchup->revision);
        return;
    }
    rollback_verdict_log_end(
        &job->log, &job->scan.wanted, exchange->view, catchup->result == ERR_OK && !has_more);
    job->scan.on_read(job);
}

void exchange_deadline_read_log(struct exchange_deadline_job *job,
    const struct rollback_deadline *deadline, void (*on_read)(struct exchange_deadline_job *job))
{
    const struct object_key *wanted = &deadline->wanted;
    const uint64_t applied = object_created_revision(job->object);
    enum err err =
        rollback_verdict_log_init(&job->log, GET(&deadline->doc, RollbackDeadline.spec), applied);

    job->scan = (struct exchange_deadline_scan){.wanted = *wanted, .on_read = on_read};
    if (err == ERR_OK) {
        err = object_key_range_of(
            wanted->group, wanted->resource, wanted->namespace, &job->scan.range);
    }
    if (exchange_check(job->exchange, err)) {
        read_page(job, applied - 1);
    }
}
