/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/table_sync.h"

#include <stdlib.h>

#include "agent/network/rule_table.h"
#include "agent/network/sync_metrics.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"

#define TRANSACTION_MAX (256u << 20)
#define UDP_ENDS_MAX (16u << 20)

enum { PAUSE_FIRST_MS = 1000, PAUSE_MAX_MS = 30000, IDLE_MS = 2000 };

struct table_sync {
    struct table_sync_options options;
    struct env_timer *timer;
    struct rule_table table;
    struct sync_metrics metrics;
    struct buffer udp_ends;    /* struct udp_end, for the next conntrack cleanup. */
    struct buffer transaction; /* Waits here until its new chains are committed. */
    uint64_t pause_ms;
    uint64_t check_ms; /* When to check that the table exists. */
    int parts_due;
    bool is_busy;    /* A packet filter call is pending. */
    bool is_known;   /* The kernel's contents are known. */
    bool is_foreign; /* The table is missing, or another version's. */
    bool is_missing;
    /* The new table is only partly written; more transactions are needed to finish it. */
    bool is_incomplete;
    /* Set by table_sync_repair(). is_doubted: list the table again. is_damaged: also rewrite it. */
    bool is_doubted, is_damaged;
    bool must_rewrite; /* Replace the table regardless of the listing. */
    bool has_guard;
    uint64_t written_ms;
    /* Of the desired rules, the pending transaction and the kernel; 0 if not known. */
    uint64_t version, version_sent, version_committed;
    struct error failure;
};

static void step(void *data);

static void fail(struct table_sync *keeper, const char *text)
{
    trace(TRACE_WARNING, "balancer", "%s; retrying in %u ms", text, (unsigned)keeper->pause_ms);
    (void)error_set(&keeper->failure, ERR_IO, "%s", text);
    keeper->metrics.failures++;
    keeper->is_known = false;
    /* Retry at once if another program changed the table, which probably caused the failure. */
    env_timer_start(keeper->timer, keeper->is_doubted ? 0 : keeper->pause_ms, 0);
    keeper->pause_ms = keeper->pause_ms * 2 > PAUSE_MAX_MS ? PAUSE_MAX_MS : keeper->pause_ms * 2;
}

/* -- Listing ----------------------------------------------------------------------------------- */

static enum err learn(void *data, const struct rule *rule)
{
    return rule_table_learn(data, rule);
}

static void on_listed(void *data, const struct error *error, struct bytes listing)
{
    struct table_sync *keeper = data;
    bool is_ours = false;
    enum err err = error->code;

    keeper->is_busy = false;
    rule_table_unlearn(&keeper->table);
    if (err == ERR_OK && !keeper->must_rewrite) {
        err = service_rules_read_table(
            &keeper->options.table, listing, learn, &keeper->table, &is_ours);
    }
    if (err != ERR_OK) {
        fail(keeper, error->code == ERR_OK ? err_text(err) : error->text);
        return;
    }
    keeper->is_known = true;
    keeper->check_ms = env_now_ms(keeper->options.env) + TABLE_SYNC_CHECK_MS;
    keeper->is_foreign = !is_ours;
    keeper->is_incomplete = false;
    keeper->is_missing = listing.size == 0 && !keeper->has_guard;
    step(keeper);
}

static void list_table(struct table_sync *keeper)
{
    keeper->must_rewrite = keeper->must_rewrite || keeper->is_damaged;
    keeper->is_doubted = keeper->is_damaged = false;
    keeper->version_committed = 0;
    keeper->is_busy = true;
    keeper->options.filter->ops->list(
        keeper->options.filter, keeper->options.table.family->table, on_listed, keeper);
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void on_written(void *data, const struct error *error, struct bytes listing)
{
    struct table_sync *keeper = data;

    (void)listing;
    keeper->is_busy = false;
    if (error->code != ERR_OK) {
        fail(keeper, error->text);
        return;
    }
    sync_metrics_commit(&keeper->metrics, keeper->options.env);
    keeper->must_rewrite = false;
    keeper->version_committed = keeper->version_sent;
    keeper->written_ms = env_now_ms(keeper->options.env);
    keeper->is_foreign = false;
    keeper->is_missing = false;
    keeper->pause_ms = PAUSE_FIRST_MS;
    step(keeper);
}

static void send_transaction(struct table_sync *keeper)
{
    struct packet_filter *filter = keeper->options.filter;

    filter->ops->ask(filter, &keeper->transaction, on_written, keeper);
}

static void on_defined(void *data, const struct error *error, struct bytes listing)
{
    if (error->code == ERR_OK) {
        send_transaction(data);
    } else {
        on_written(data, error, listing);
    }
}

/*
 * New chains are committed before the elements that refer to them. A packet that is in the table
 * during a commit sees the new elements with the old rules, so it would find such a chain empty. It
 * would then pass a NetworkPolicy, or leave without DNAT. A new table has no packets in it.
 */
static enum err build_transaction(struct table_sync *keeper, struct buffer *definitions)
{
    struct buffer *text = &keeper->transaction;
    enum err err;

    buffer_deinit(text);
    buffer_init(text, TRANSACTION_MAX);
    if (keeper->is_foreign) {
        keeper->is_incomplete = true;
        err = service_rules_write_table(&keeper->options.table, text);
        if (err != ERR_OK) {
            return err;
        }
    }
    err = rule_table_write(&keeper->table, keeper->options.table.family->table,
        keeper->is_foreign ? text : definitions, text);
    if (err != ERR_OK) {
        return err;
    }
    if (keeper->is_incomplete && keeper->table.due_count == 0) {
        keeper->is_incomplete = false;
        err = service_rules_write_completion(&keeper->options.table, text);
        if (err != ERR_OK) {
            return err;
        }
    }
    err = buffer_append(text, "", 1);
    return err == ERR_OK && definitions->size > 0 ? buffer_append(definitions, "", 1) : err;
}

static void write_difference(struct table_sync *keeper)
{
    AUTO(buffer_deinit) struct buffer definitions = {.size_max = TRANSACTION_MAX};
    enum err err = build_transaction(keeper, &definitions);

    if (err != ERR_OK) {
        fail(keeper, err_text(err));
        return;
    }
    sync_metrics_begin(&keeper->metrics, keeper->options.env);
    keeper->version_sent =
        keeper->table.due_count == 0 ? keeper->version : keeper->version_committed;
    keeper->is_busy = true;
    if (definitions.size > 0) {
        keeper->options.filter->ops->ask(keeper->options.filter, &definitions, on_defined, keeper);
    } else {
        send_transaction(keeper);
    }
}

/* -- Checking ---------------------------------------------------------------------------------- */

static void on_checked(void *data, const struct error *error, struct bytes listing)
{
    struct table_sync *keeper = data;

    (void)listing;
    keeper->is_busy = false;
    if (error->code != ERR_OK) {
        trace(TRACE_WARNING, "balancer",
            "the nftables rules were removed by another process: recreating them");
        keeper->is_known = false;
    }
    step(keeper);
}

static void check_later(struct table_sync *keeper)
{
    struct packet_filter *filter = keeper->options.filter;
    uint64_t now_ms = env_now_ms(keeper->options.env);

    if (keeper->is_foreign) {
        return; /* The table does not exist and is not needed. */
    }
    if (now_ms < keeper->check_ms) {
        env_timer_start(keeper->timer, keeper->check_ms - now_ms, 0);
        return;
    }
    keeper->check_ms = now_ms + TABLE_SYNC_CHECK_MS;
    keeper->is_busy = true;
    filter->ops->check(filter, keeper->options.table.family->table, on_checked, keeper);
}

/* Install the guard only once this version's table exists, because it would drop traffic that an
 * older table accepts. */
static void set_guard(struct table_sync *keeper)
{
    const struct service_rules_table *table = &keeper->options.table;
    struct packet_filter *filter = keeper->options.filter;

    if (keeper->options.is_guarded && !keeper->has_guard && keeper->is_known &&
        !keeper->is_foreign && filter->ops->guard != NULL) {
        keeper->has_guard = true;
        filter->ops->guard(filter, table->family->size == IP_V6_SIZE, table->bridge);
    }
}

static void step(void *data)
{
    struct table_sync *keeper = data;

    if (keeper->parts_due > 0 || keeper->is_busy) {
        return;
    }
    set_guard(keeper);
    if (table_sync_is_settled(keeper)) {
        sync_metrics_settle(&keeper->metrics, keeper->options.env);
        keeper->version_committed = keeper->version;
        keeper->pause_ms = PAUSE_FIRST_MS;
    }
    if (keeper->options.on_progress != NULL) {
        keeper->options.on_progress(keeper->options.data);
    }
    if (!keeper->is_known || keeper->is_doubted) {
        list_table(keeper);
    } else if (!table_sync_is_settled(keeper)) {
        write_difference(keeper);
    } else if (keeper->udp_ends.size > 0) {
        keeper->options.filter->ops->forget(keeper->options.filter, &keeper->udp_ends);
        check_later(keeper);
    } else {
        check_later(keeper);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err table_sync_create(const struct table_sync_options *options, struct table_sync **out_keeper)
{
    struct table_sync *keeper = calloc(1, sizeof *keeper);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (keeper == NULL) {
        return ERR_NO_MEMORY;
    }
    keeper->options = *options;
    keeper->parts_due = options->parts;
    keeper->version = 1;
    keeper->pause_ms = PAUSE_FIRST_MS;
    buffer_init(&keeper->udp_ends, UDP_ENDS_MAX);
    env_random(options->env, seed, sizeof seed);
    rule_table_init(&keeper->table, seed);
    err = env_timer_create(options->env, step, keeper, &keeper->timer);
    if (err != ERR_OK) {
        table_sync_destroy(&keeper);
        return err;
    }
    *out_keeper = keeper;
    return ERR_OK;
}

void table_sync_destroy(struct table_sync **pointer)
{
    struct table_sync *keeper = *pointer;

    *pointer = NULL;
    if (keeper == NULL) {
        return;
    }
    rule_table_deinit(&keeper->table);
    buffer_deinit(&keeper->udp_ends);
    buffer_deinit(&keeper->transaction);
    env_timer_destroy(&keeper->timer);
    free(keeper);
}

/* Schedule step(), except during a transaction or a back-off, which both end by calling it. */
static void wake(struct table_sync *keeper)
{
    if (keeper->parts_due == 0 && !keeper->is_busy && keeper->pause_ms == PAUSE_FIRST_MS) {
        env_timer_start(keeper->timer, 0, 0);
    }
}

enum err table_sync_claim(
    struct table_sync *keeper, struct bytes owner, struct bytes rank, const struct rule_list *rules)
{
    enum err err = rule_table_claim(&keeper->table, owner, rank, rules);

    if (err != ERR_OK) {
        trace(TRACE_ERROR, "balancer", "cannot update the rules of %.*s: %s", TEXT_OF(owner),
            err_text(err));
    }
    keeper->version++;
    sync_metrics_queue(&keeper->metrics, keeper->options.env);
    wake(keeper);
    return err;
}

struct buffer *table_sync_udp_ends(struct table_sync *keeper)
{
    return &keeper->udp_ends;
}

void table_sync_begin(struct table_sync *keeper)
{
    CHECK(keeper->parts_due > 0);
    keeper->parts_due--;
    wake(keeper);
}

void table_sync_repair(struct table_sync *keeper, bool is_certain)
{
    bool is_idle =
        !keeper->is_busy && env_now_ms(keeper->options.env) >= keeper->written_ms + IDLE_MS;

    keeper->is_doubted = true;
    keeper->is_damaged = keeper->is_damaged || is_certain || is_idle;
    keeper->pause_ms = PAUSE_FIRST_MS;
    wake(keeper);
}

bool table_sync_is_settled(const struct table_sync *keeper)
{
    bool is_needed = keeper->options.table.family->size == IP_V4_SIZE || !keeper->is_missing;

    return keeper->parts_due == 0 && keeper->is_known && !keeper->is_busy &&
           !(keeper->is_foreign && is_needed) && !keeper->is_incomplete &&
           keeper->table.due_count == 0;
}

uint64_t table_sync_version(const struct table_sync *keeper)
{
    return keeper->version;
}

bool table_sync_has_committed(const struct table_sync *keeper, uint64_t version)
{
    return keeper->is_known && !keeper->is_doubted && keeper->version_committed >= version;
}

const char *table_sync_failure(const struct table_sync *keeper)
{
    return keeper->pause_ms == PAUSE_FIRST_MS ? NULL : keeper->failure.text;
}

bool table_sync_is_failing(const struct table_sync *keeper)
{
    return keeper->pause_ms == PAUSE_MAX_MS;
}

const struct sync_metrics *table_sync_metrics(const struct table_sync *keeper)
{
    return &keeper->metrics;
}
