/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/table_sync.h"

#include <stdlib.h>

#include "agent/network/rule_table.h"
#include "agent/network/sync_metrics.h"
#include "base/auto.h"
#include "base/backoff.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"

#define TRANSACTION_MAX (256u << 20)
#define UDP_ENDS_MAX (16u << 20)

enum { PAUSE_FIRST_MS = 1000, PAUSE_MAX_MS = 30000, FAILURES_LASTING = 5, IDLE_MS = 2000 };

/*
 *   STARTING ──▶ UNKNOWN ──▶ LISTING ◀──▶ IDLE ◀──▶ CHECKING
 *                                         ▲ ▼ └──▶ DEFINING
 *                                       WRITING ◀─────┘
 *
 * A failure leads to UNKNOWN, in which the kernel's rules are not known. One call of the packet
 * filter is pending in each phase from LISTING on. DEFINING commits new chains.
 */
enum phase { STARTING, UNKNOWN, IDLE, LISTING, DEFINING, WRITING, CHECKING, PHASES };

#define TO(phase) (1u << (phase))
static const unsigned TRANSITIONS[PHASES] = {
    [STARTING] = TO(UNKNOWN),
    [UNKNOWN] = TO(LISTING),
    [IDLE] = TO(UNKNOWN) | TO(LISTING) | TO(DEFINING) | TO(WRITING) | TO(CHECKING),
    [LISTING] = TO(UNKNOWN) | TO(IDLE),
    [DEFINING] = TO(UNKNOWN) | TO(WRITING),
    [WRITING] = TO(UNKNOWN) | TO(IDLE),
    [CHECKING] = TO(UNKNOWN) | TO(IDLE),
};

/* The kernel's table, once the pending transaction is committed. */
enum contents {
    CONTENTS_UNNEEDED, /* An IPv6 table that is missing. It is created with its first rule. */
    CONTENTS_FOREIGN,  /* Missing, damaged or another version's. */
    CONTENTS_PARTIAL,  /* More transactions are needed to finish the new table. */
    CONTENTS_COMPLETE
};

enum repair { REPAIR_NONE, REPAIR_LIST, REPAIR_REWRITE };

struct table_sync {
    struct table_sync_options options;
    struct env_timer *timer;
    struct rule_table table;
    struct sync_metrics metrics;
    struct buffer udp_ends;    /* struct udp_end, for the next conntrack cleanup. */
    struct buffer transaction; /* Waits here until its new chains are committed. */
    enum phase phase;
    enum contents contents;
    enum repair repair; /* Requested since the last listing began. */
    bool must_rewrite;  /* Replace the table regardless of the listing. */
    bool has_guard;
    int parts_due;
    uint64_t failures; /* In a row. */
    uint64_t check_ms; /* When to check that the table exists. */
    uint64_t written_ms;
    /* Of the desired rules, the pending transaction and the kernel; 0 if not known. */
    uint64_t version, version_sent, version_committed;
    struct error failure;
};

static void move(struct table_sync *keeper, enum phase phase)
{
    CHECK((TRANSITIONS[keeper->phase] & TO(phase)) != 0);
    keeper->phase = phase;
}

static bool is_busy(const struct table_sync *keeper)
{
    return keeper->phase >= LISTING;
}

static bool is_ours(const struct table_sync *keeper)
{
    return keeper->contents >= CONTENTS_PARTIAL;
}

static void step(void *data);

static void fail(struct table_sync *keeper, const char *text)
{
    /* Without jitter, because the number of failures decides when the health ports fail. */
    uint64_t pause_ms = backoff_exact(PAUSE_FIRST_MS, PAUSE_MAX_MS, keeper->failures++);

    trace(TRACE_WARNING, "balancer", "%s; retrying in %u ms", text, (unsigned)pause_ms);
    (void)error_set(&keeper->failure, ERR_IO, "%s", text);
    keeper->metrics.failures++;
    move(keeper, UNKNOWN);
    /* Retry at once if another program changed the table, which probably caused the failure. */
    env_timer_start(keeper->timer, keeper->repair != REPAIR_NONE ? 0 : pause_ms, 0);
}

/* -- Listing ----------------------------------------------------------------------------------- */

static enum err learn(void *data, const struct rule *rule)
{
    return rule_table_learn(data, rule);
}

static void on_listed(void *data, const struct error *error, struct bytes listing)
{
    struct table_sync *keeper = data;
    const bool is_needed =
        keeper->options.table.family->size == IP_V4_SIZE || listing.size > 0 || keeper->has_guard;
    bool is_complete = false;
    enum err err = error->code;

    CHECK(keeper->phase == LISTING);
    rule_table_unlearn(&keeper->table);
    if (err == ERR_OK && !keeper->must_rewrite) {
        err = service_rules_read_table(
            &keeper->options.table, listing, learn, &keeper->table, &is_complete);
    }
    if (err != ERR_OK) {
        fail(keeper, error->code == ERR_OK ? err_text(err) : error->text);
        return;
    }
    move(keeper, IDLE);
    keeper->check_ms = env_now_ms(keeper->options.env) + TABLE_SYNC_CHECK_MS;
    if (is_complete) {
        keeper->contents = CONTENTS_COMPLETE;
    } else if (is_needed) {
        keeper->contents = CONTENTS_FOREIGN;
    } else {
        keeper->contents = CONTENTS_UNNEEDED;
    }
    step(keeper);
}

static void list_table(struct table_sync *keeper)
{
    keeper->must_rewrite |= keeper->repair == REPAIR_REWRITE;
    keeper->repair = REPAIR_NONE;
    keeper->version_committed = 0;
    move(keeper, LISTING);
    keeper->options.filter->ops->list(
        keeper->options.filter, keeper->options.table.family->table, on_listed, keeper);
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void on_written(void *data, const struct error *error, struct bytes listing)
{
    struct table_sync *keeper = data;

    (void)listing;
    if (error->code != ERR_OK) {
        fail(keeper, error->text);
        return;
    }
    CHECK(keeper->phase == WRITING);
    move(keeper, IDLE);
    sync_metrics_commit(&keeper->metrics, keeper->options.env);
    keeper->must_rewrite = false;
    keeper->version_committed = keeper->version_sent;
    keeper->written_ms = env_now_ms(keeper->options.env);
    keeper->failures = 0;
    step(keeper);
}

static void send_transaction(struct table_sync *keeper)
{
    struct packet_filter *filter = keeper->options.filter;

    move(keeper, WRITING);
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
    const bool is_new = !is_ours(keeper);

    buffer_deinit(text);
    buffer_init(text, TRANSACTION_MAX);
    if (is_new) {
        keeper->contents = CONTENTS_PARTIAL;
        TRY(service_rules_write_table(&keeper->options.table, text));
    }
    TRY(rule_table_write(
        &keeper->table, keeper->options.table.family->table, is_new ? text : definitions, text));
    if (keeper->contents == CONTENTS_PARTIAL && keeper->table.due_count == 0) {
        keeper->contents = CONTENTS_COMPLETE;
        TRY(service_rules_write_completion(&keeper->options.table, text));
    }
    TRY(buffer_append(text, "", 1));
    return definitions->size > 0 ? buffer_append(definitions, "", 1) : ERR_OK;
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
    if (definitions.size > 0) {
        move(keeper, DEFINING);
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
    if (error->code != ERR_OK) {
        trace(TRACE_WARNING, "balancer",
            "the nftables rules were removed by another process: recreating them");
    }
    move(keeper, error->code == ERR_OK ? IDLE : UNKNOWN);
    step(keeper);
}

static void check_later(struct table_sync *keeper)
{
    struct packet_filter *filter = keeper->options.filter;
    uint64_t now_ms = env_now_ms(keeper->options.env);

    if (keeper->contents == CONTENTS_UNNEEDED) {
        return;
    }
    if (now_ms < keeper->check_ms) {
        env_timer_start(keeper->timer, keeper->check_ms - now_ms, 0);
        return;
    }
    keeper->check_ms = now_ms + TABLE_SYNC_CHECK_MS;
    move(keeper, CHECKING);
    filter->ops->check(filter, keeper->options.table.family->table, on_checked, keeper);
}

/* Install the guard only once this version's table exists, because it would drop traffic that an
 * older table accepts. */
static void set_guard(struct table_sync *keeper)
{
    const struct service_rules_table *table = &keeper->options.table;
    struct packet_filter *filter = keeper->options.filter;

    if (keeper->options.is_guarded && !keeper->has_guard && keeper->phase == IDLE &&
        is_ours(keeper) && filter->ops->guard != NULL) {
        keeper->has_guard = true;
        filter->ops->guard(filter, table->family->size == IP_V6_SIZE, table->bridge);
    }
}

static void step(void *data)
{
    struct table_sync *keeper = data;

    if (keeper->phase == STARTING || is_busy(keeper)) {
        return;
    }
    set_guard(keeper);
    if (table_sync_is_settled(keeper)) {
        sync_metrics_settle(&keeper->metrics, keeper->options.env);
        keeper->version_committed = keeper->version;
        keeper->failures = 0;
    }
    if (keeper->options.on_progress != NULL) {
        keeper->options.on_progress(keeper->options.data);
    }
    if (keeper->phase == UNKNOWN || keeper->repair != REPAIR_NONE) {
        list_table(keeper);
    } else if (!table_sync_is_settled(keeper)) {
        write_difference(keeper);
    } else {
        if (keeper->udp_ends.size > 0) {
            keeper->options.filter->ops->forget(keeper->options.filter, &keeper->udp_ends);
        }
        check_later(keeper);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err table_sync_create(const struct table_sync_options *options, struct table_sync **out_keeper)
{
    struct table_sync *keeper = calloc(1, sizeof *keeper);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    CHECK(options->parts > 0);
    if (keeper == NULL) {
        return ERR_NO_MEMORY;
    }
    keeper->options = *options;
    keeper->parts_due = options->parts;
    keeper->version = 1;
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
    if (keeper->phase != STARTING && !is_busy(keeper) && keeper->failures == 0) {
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
    if (--keeper->parts_due == 0) {
        move(keeper, UNKNOWN);
    }
    wake(keeper);
}

void table_sync_repair(struct table_sync *keeper, bool is_certain)
{
    bool is_idle =
        !is_busy(keeper) && env_now_ms(keeper->options.env) >= keeper->written_ms + IDLE_MS;

    keeper->repair =
        keeper->repair == REPAIR_REWRITE || is_certain || is_idle ? REPAIR_REWRITE : REPAIR_LIST;
    keeper->failures = 0;
    wake(keeper);
}

bool table_sync_is_settled(const struct table_sync *keeper)
{
    return keeper->phase == IDLE && keeper->table.due_count == 0 &&
           (keeper->contents == CONTENTS_COMPLETE || keeper->contents == CONTENTS_UNNEEDED);
}

uint64_t table_sync_version(const struct table_sync *keeper)
{
    return keeper->version;
}

bool table_sync_has_committed(const struct table_sync *keeper, uint64_t version)
{
    CHECK(version <= keeper->version);
    return keeper->phase >= IDLE && keeper->repair == REPAIR_NONE &&
           keeper->version_committed >= version;
}

const char *table_sync_failure(const struct table_sync *keeper)
{
    return keeper->failures == 0 ? NULL : keeper->failure.text;
}

bool table_sync_is_failing(const struct table_sync *keeper)
{
    return keeper->failures >= FAILURES_LASTING;
}

const struct sync_metrics *table_sync_metrics(const struct table_sync *keeper)
{
    return &keeper->metrics;
}
