/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/table_sync.h"

#include <string.h>

#include "agent/network/rule_table.h"
#include "agent/network/service_rules.h"
#include "base/auto.h"
#include "base/env_sim.h"
#include "base/text.h"
#include "support/filter_paper.h"
#include "support/posix_world.h"
#include "unit/unit.h"

struct rig {
    struct posix_world world;
    struct filter_paper *paper;
    struct table_sync *keeper;
    struct arena arena;
};

static int set_up(void **cmocka_state)
{
    static struct rig rig;

    posix_world_init(&rig.world);
    rig.paper = filter_paper_create(rig.world.env);
    arena_init(&rig.arena, 1 << 20);
    assert_int_equal(table_sync_create(&(struct table_sync_options){.env = rig.world.env,
                                           .filter = &rig.paper->filter,
                                           .table = {service_rules_families, "reckon0"},
                                           .parts = 1},
                         &rig.keeper),
        ERR_OK);
    *cmocka_state = &rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    rig->paper->filter.ops->destroy(&rig->paper->filter);
    table_sync_destroy(&rig->keeper);
    arena_deinit(&rig->arena);
    posix_world_deinit(&rig->world);
    return 0;
}

static void claim(struct rig *rig, const char *key, const char *value)
{
    struct rule_list rules;

    rule_list_init(&rules, &rig->arena);
    rule_list_add(&rules, RULE_ELEMENT, bytes_of_string(key), bytes_of_string(value));
    table_sync_claim(rig->keeper, bytes_of_string("o"), bytes_of(NULL, 0), &rules);
}

TEST_WITH(the_first_transaction_creates_the_table_and_the_next_updates_it, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    claim(rig, "services a", "drop");
    posix_world_run_for(&rig->world, 5);
    assert_int_equal(rig->paper->asked, 0);
    table_sync_begin(rig->keeper);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    assert_non_null(strstr(filter_paper_last(rig->paper), "map services {"));
    assert_non_null(strstr(filter_paper_last(rig->paper), "{ a : drop }\n"));
    assert_true(table_sync_is_settled(rig->keeper));
    claim(rig, "services a", "goto refuse");
    posix_world_run_until(&rig->world, &rig->paper->answered, 3);
    assert_string_equal(filter_paper_last(rig->paper),
        "delete element ip reckon-services services { a }\n"
        "add element ip reckon-services services { a : goto refuse }\n");
    claim(rig, "services a", "goto refuse");
    posix_world_run_for(&rig->world, 5);
    assert_int_equal(rig->paper->asked, 3);
}

static void claim_chain(struct rig *rig, const char *name)
{
    struct rule_list rules;

    rule_list_init(&rules, &rig->arena);
    rule_list_add(&rules, RULE_CHAIN, bytes_of_string(name), bytes_of_string("drop"));
    rule_list_add(&rules, RULE_ELEMENT, bytes_of_string("ingress a"),
        text_format(&rig->arena, "jump %s", name));
    table_sync_claim(rig->keeper, bytes_of_string("o"), bytes_of(NULL, 0), &rules);
}

/* Records the transactions, and changes the rules during each of the first three. */
static struct {
    struct rig *rig;
    const struct packet_filter_ops *ops;
    const char *texts[8];
    bool was_committed[8];
    uint64_t version;
    int count;
} recorder;

static void record_transaction(struct packet_filter *filter, struct buffer *text,
    packet_filter_answered_fn on_answered, void *data)
{
    static const char *const chains[] = {"c-1", "c-2", "c-3"};
    struct rig *rig = recorder.rig;
    const int number = recorder.count++;

    assert_in_range(number, 0, 7);
    recorder.texts[number] = (const char *)text_format(&rig->arena, "%s", text->base).base;
    recorder.was_committed[number] = table_sync_has_committed(rig->keeper, recorder.version);
    recorder.ops->ask(filter, text, on_answered, data);
    if (number < 3) {
        claim_chain(rig, chains[number]);
    }
    if (number == 0) {
        recorder.version = table_sync_version(rig->keeper);
    }
}

TEST_WITH(a_chain_is_committed_before_it_is_used_although_rules_keep_changing, set_up, tear_down)
{
    static struct packet_filter_ops ops;
    struct rig *rig = *cmocka_state;

    recorder.rig = rig;
    recorder.ops = rig->paper->filter.ops;
    ops = *recorder.ops;
    ops.ask = record_transaction;
    rig->paper->filter.ops = &ops;
    claim_chain(rig, "c-0");
    table_sync_begin(rig->keeper);
    posix_world_run_until(&rig->world, &rig->paper->answered, 5);
    /* A table that replaces another must isolate pods at once. */
    assert_non_null(strstr(recorder.texts[0], "map services {"));
    assert_non_null(strstr(recorder.texts[0], "{ a : jump c-0 }"));
    assert_string_equal(recorder.texts[1],
        "add chain ip reckon-services c-1\nadd rule ip reckon-services c-1 drop\n");
    assert_string_equal(recorder.texts[2],
        "delete element ip reckon-services ingress { a }\n"
        "add element ip reckon-services ingress { a : jump c-1 }\n"
        "flush chain ip reckon-services c-0\ndelete chain ip reckon-services c-0\n");
    assert_false(recorder.was_committed[2]);
    assert_true(recorder.was_committed[3]);
    posix_world_run_until(&rig->world, &rig->paper->answered, 6);
    assert_non_null(strstr(recorder.texts[4], "{ a : jump c-3 }"));
    assert_true(table_sync_is_settled(rig->keeper));
}

TEST_WITH(a_refused_chain_is_not_used, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    table_sync_begin(rig->keeper);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    (void)!error_set(&rig->paper->error, ERR_UNSUPPORTED, "no");
    claim_chain(rig, "c-0");
    posix_world_run_until(&rig->world, &rig->paper->answered, 3);
    assert_null(strstr(filter_paper_last(rig->paper), "jump c-0"));
    assert_string_equal(table_sync_failure(rig->keeper), "no");
    rig->paper->error = (struct error){0};
    claim_chain(rig, "c-1");
    posix_world_run_until(&rig->world, &rig->paper->answered, 5);
    assert_null(strstr(filter_paper_last(rig->paper), "c-0"));
    assert_true(table_sync_is_settled(rig->keeper));
}

TEST_WITH(a_large_table_passes_the_guard_only_after_its_last_transaction, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct rule_list rules;

    arena_deinit(&rig->arena);
    arena_init(&rig->arena, 16 << 20);
    rule_list_init(&rules, &rig->arena);
    for (int i = 0; i <= RULE_TABLE_BATCH; i++) {
        rule_list_add(&rules, RULE_ELEMENT, text_format(&rig->arena, "endpoints_tcp %d", i),
            bytes_of_string("drop"));
    }
    rule_list_add(&rules, RULE_ELEMENT, bytes_of_string("ingress a"), bytes_of_string("drop"));
    table_sync_claim(rig->keeper, bytes_of_string("o"), bytes_of(NULL, 0), &rules);
    table_sync_begin(rig->keeper);
    posix_world_run_until(&rig->world, &rig->paper->answered, 3);
    assert_null(strstr(filter_paper_last(rig->paper), "map services {"));
    /* Pods are isolated by the first transaction. */
    assert_null(strstr(filter_paper_last(rig->paper), "ingress"));
    assert_non_null(strstr(filter_paper_last(rig->paper), "complete { 0.0.0.0 : goto checked }\n"));
    assert_true(table_sync_is_settled(rig->keeper));
}

TEST_WITH(correct_rules_of_an_earlier_agent_are_kept, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct buffer listing;

    buffer_init(&listing, 1 << 16);
    assert_int_equal(
        service_rules_write_completion(
            &(struct service_rules_table){service_rules_families, "reckon0"}, &listing),
        ERR_OK);
    assert_int_equal(buffer_append(&listing,
                         "map services {\n\telements = { a : drop,\n\t\tb : drop }\n}\n", 51),
        ERR_OK);
    assert_int_equal(buffer_append(&listing, "", 1), ERR_OK);
    rig->paper->listing = (const char *)listing.base;
    claim(rig, "services a", "drop");
    table_sync_begin(rig->keeper);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    assert_string_equal(
        filter_paper_last(rig->paper), "delete element ip reckon-services services { b }\n");
    buffer_deinit(&listing);
}

TEST_WITH(the_table_is_read_again_after_a_failure, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    (void)!error_set(&rig->paper->error, ERR_UNSUPPORTED, "no");
    claim(rig, "services a", "drop");
    table_sync_begin(rig->keeper);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    assert_false(table_sync_is_settled(rig->keeper));
    rig->paper->error = (struct error){0};
    posix_world_run_until(&rig->world, &rig->paper->answered, 4);
    assert_non_null(strstr(filter_paper_last(rig->paper), "{ a : drop }\n"));
    assert_true(table_sync_is_settled(rig->keeper));
}

TEST(a_removed_table_is_recreated)
{
    struct table_sync_options options = {.table = {service_rules_families, "reckon0"}, .parts = 1};
    struct env_sim *sim;
    struct env_sim_host *host;
    struct filter_paper *paper;
    struct table_sync *keeper;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    host = env_sim_host_create(sim, "node");
    paper = filter_paper_create(env_sim_host_env(host));
    options.env = env_sim_host_env(host);
    options.filter = &paper->filter;
    assert_int_equal(table_sync_create(&options, &keeper), ERR_OK);
    table_sync_begin(keeper);
    env_sim_run_until(sim, 5 * ENV_SIM_SECOND);
    assert_int_equal(paper->answered, 2);
    paper->listing = "there it is";
    env_sim_run_until(sim, 35 * ENV_SIM_SECOND);
    assert_int_equal(paper->answered, 3);
    paper->listing = NULL;
    env_sim_run_until(sim, 65 * ENV_SIM_SECOND);
    assert_int_equal(paper->answered, 6);
    assert_non_null(strstr(filter_paper_last(paper), "map services {"));
    paper->filter.ops->destroy(&paper->filter);
    table_sync_destroy(&keeper);
    env_sim_destroy(&sim);
}

/* A packet filter that answers only when the test says so. */
static struct {
    packet_filter_answered_fn on_answered; /* NULL unless a call is pending. */
    void *data;
    bool is_listing;
    unsigned listings, rewrites;
} held;

static void hold(packet_filter_answered_fn on_answered, void *data, bool is_listing)
{
    assert_null(held.on_answered);
    held.on_answered = on_answered;
    held.data = data;
    held.is_listing = is_listing;
}

static void hold_transaction(struct packet_filter *filter, struct buffer *text,
    packet_filter_answered_fn on_answered, void *data)
{
    (void)filter;
    held.rewrites += strstr((const char *)text->base, "map services {") != NULL;
    hold(on_answered, data, false);
}

static void hold_list(struct packet_filter *filter, const char *table,
    packet_filter_answered_fn on_answered, void *data)
{
    (void)filter, (void)table;
    held.listings++;
    hold(on_answered, data, true);
}

static void hold_check(struct packet_filter *filter, const char *table,
    packet_filter_answered_fn on_answered, void *data)
{
    (void)filter, (void)table;
    hold(on_answered, data, false);
}

struct held_rig {
    struct rig rig;
    struct env_sim *sim;
    struct buffer listing; /* Of a complete table without rules. */
};

static void held_rig_init(struct held_rig *held_rig)
{
    static const struct packet_filter_ops ops = {
        .ask = hold_transaction, .list = hold_list, .check = hold_check};
    static struct packet_filter filter = {&ops};
    struct table_sync_options options = {
        .filter = &filter, .table = {service_rules_families, "reckon0"}, .parts = 1};

    memset(&held, 0, sizeof held);
    arena_init(&held_rig->rig.arena, 1 << 20);
    buffer_init(&held_rig->listing, 1 << 16);
    assert_int_equal(service_rules_write_completion(&options.table, &held_rig->listing), ERR_OK);
    assert_int_equal(env_sim_create(1, &held_rig->sim), ERR_OK);
    options.env = env_sim_host_env(env_sim_host_create(held_rig->sim, "node"));
    assert_int_equal(table_sync_create(&options, &held_rig->rig.keeper), ERR_OK);
}

static void held_rig_deinit(struct held_rig *held_rig)
{
    table_sync_destroy(&held_rig->rig.keeper);
    env_sim_destroy(&held_rig->sim);
    buffer_deinit(&held_rig->listing);
    arena_deinit(&held_rig->rig.arena);
}

/* Answer the pending call, if there is one, and let time pass. */
static void advance(struct held_rig *held_rig, enum err result, uint64_t duration_ms)
{
    const packet_filter_answered_fn on_answered = held.on_answered;

    held.on_answered = NULL;
    if (on_answered != NULL) {
        on_answered(held.data, &(struct error){.code = result, .text = "no"},
            held.is_listing ? buffer_bytes(&held_rig->listing) : bytes_of(NULL, 0));
    }
    env_sim_run_until(held_rig->sim, env_sim_now_ns(held_rig->sim) + duration_ms * ENV_SIM_MS);
}

enum input { INPUT_CLAIM, INPUT_DOUBT, INPUT_DAMAGE, INPUT_FAILURE, INPUTS };

/* The steps lead through the phases: starting, unknown, listing, defining, writing, idle and
 * checking. The input arrives after `steps` of them. */
static void interrupt(int steps, enum input input)
{
    AUTO(held_rig_deinit) struct held_rig held_rig = {0};
    struct table_sync *keeper;
    unsigned listings;
    bool has_failed;

    held_rig_init(&held_rig);
    keeper = held_rig.rig.keeper;
    claim_chain(&held_rig.rig, "c-0");
    if (steps > 0) {
        table_sync_begin(keeper);
    }
    for (int i = 1; i < steps; i++) {
        advance(&held_rig, ERR_OK, i < 5 ? 10 : 2 * TABLE_SYNC_CHECK_MS);
    }
    assert_int_equal(held.on_answered != NULL, steps >= 2 && steps != 5);
    assert_int_equal(table_sync_is_settled(keeper), steps == 5);
    listings = held.listings;
    has_failed = input == INPUT_FAILURE && held.on_answered != NULL;
    if (input == INPUT_CLAIM) {
        claim_chain(&held_rig.rig, "c-1");
    } else if (input != INPUT_FAILURE) {
        table_sync_repair(keeper, input == INPUT_DAMAGE);
    } else if (has_failed) {
        advance(&held_rig, ERR_IO, 0);
    }
    if (input != INPUT_FAILURE || has_failed) {
        assert_false(table_sync_has_committed(keeper, table_sync_version(keeper)));
    }
    if (steps == 0) {
        table_sync_begin(keeper);
    }
    for (int i = 0; i < 10; i++) {
        advance(&held_rig, ERR_OK, 1000);
    }
    assert_true(table_sync_is_settled(keeper));
    assert_true(table_sync_has_committed(keeper, table_sync_version(keeper)));
    assert_null(table_sync_failure(keeper));
    assert_int_equal(held.listings - listings,
        steps < 2 || has_failed || input == INPUT_DOUBT || input == INPUT_DAMAGE);
    /* A doubt counts as damage unless the agent is writing, or has just written. */
    assert_int_equal(held.rewrites, input == INPUT_DAMAGE || (input == INPUT_DOUBT && steps < 2));
}

TEST(every_input_in_every_phase_ends_with_the_desired_rules)
{
    for (int steps = 0; steps < 7; steps++) {
        for (enum input input = 0; input < INPUTS; input++) {
            interrupt(steps, input);
        }
    }
}

TEST(the_fifth_failure_in_a_row_is_lasting)
{
    AUTO(held_rig_deinit) struct held_rig held_rig = {0};

    held_rig_init(&held_rig);
    table_sync_begin(held_rig.rig.keeper);
    advance(&held_rig, ERR_OK, 10);
    for (unsigned i = 0; i < 5; i++) {
        assert_false(table_sync_is_failing(held_rig.rig.keeper));
        advance(&held_rig, ERR_IO, (1000U << i) - 10);
        assert_null(held.on_answered);
        advance(&held_rig, ERR_OK, 20);
        assert_non_null(held.on_answered);
    }
    assert_true(table_sync_is_failing(held_rig.rig.keeper));
    advance(&held_rig, ERR_OK, 10);
    assert_false(table_sync_is_failing(held_rig.rig.keeper));
}
