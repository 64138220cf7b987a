/* SPDX-License-Identifier: Apache-2.0 */
/* Rollbacks that meet conflicts, slow predictions, a lack of memory, or a client that has gone. */
#include "api/front_impl.h"
#include "api/history/exchange_rollback_impl.h"
#include "base/auto.h"
#include "base/env_ops.h"
#include "base/text.h"
#include "state/level.h"
#include "support/api_rig_ops.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define TEXT(...) ((const char *)text_format(&rollback_rig.arena, __VA_ARGS__).base)
#define SHOP ROLLBACK_RIG_SHOP
#define DRY_RUN SHOP ",\"dryRun\":true"

enum phase { PHASE_NONE, PHASE_PLAN, PHASE_SIMULATION, PHASE_BREAKAGE };

static struct core_ops real_core;
static const struct env_ops *real_env;

static struct {
    enum phase slow_phase, starved_phase;
    uint64_t tick_ms, ticks; /* In the slow phase, each reading advances the clock by one tick. */
    unsigned reads, held_read, past_reads, ambiguous_read;
    struct core_read *held;
    enum err commit_result, usage_result;
    const char *command;
} fault;

static enum phase current_phase(void)
{
    const struct api_rig *api = &rollback_rig.api;
    const struct list *slots = &(api->aside != NULL ? api->aside : api->front)->shared.rollbacks;
    const struct exchange_rollback *rollback;

    if (list_is_empty(slots)) {
        return PHASE_NONE;
    }
    rollback = LIST_ITEM(slots->next, struct exchange_rollback, slot.link);
    if (rollback->simulation != NULL) {
        return rollback->breakage != NULL ? PHASE_BREAKAGE : PHASE_SIMULATION;
    }
    return rollback->now != NULL ? PHASE_PLAN : PHASE_NONE;
}

static void starve(void)
{
    if (fault.starved_phase != PHASE_NONE && current_phase() == fault.starved_phase) {
        memory_budget_set(1);
        memory_account_add(16 << 20); /* A small account is never stopped. */
    }
}

static uint64_t now_ns(struct env *env)
{
    starve();
    fault.ticks += fault.slow_phase != PHASE_NONE && current_phase() == fault.slow_phase;
    return real_env->now_ns(env) + fault.ticks * fault.tick_ms * ENV_SIM_MS;
}

static uint64_t wall_ms(struct env *env)
{
    starve();
    return real_env->wall_ms(env);
}

static enum err propose(void *data, struct core_write *write)
{
    fault.command = TEXT("%.*s", TEXT_OF(write->actor.command));
    if (fault.commit_result == ERR_OK || write->kind == CORE_WRITE_ACCESS) {
        return real_core.propose(data, write);
    }
    core_written(write, fault.commit_result, true, ++rollback_rig.api.index, 0);
    fault.commit_result = ERR_OK;
    return ERR_OK;
}

static enum err read_present(void *data, struct core_read *read)
{
    if (++fault.reads != fault.held_read) {
        return real_core.read(data, read);
    }
    fault.held = read;
    return ERR_OK;
}

static enum err read_past(void *data, struct core_read_past *read)
{
    read->other_revision = ++fault.past_reads == fault.ambiguous_read;
    return real_core.past_read(data, read);
}

static enum err read_log(void *data, struct core_catchup *read)
{
    return read->usage != NULL ? fault.usage_result : real_core.catchup(data, read);
}

/* A rollback deletes the ConfigMap "new", which the pods read. */
static int setup(void **cmocka_state)
{
    static struct env_ops ops;

    memset(&fault, 0, sizeof fault);
    fault.usage_result = ERR_GONE;
    real_core = api_rig_ops;
    api_rig_ops.propose = propose;
    api_rig_ops.read = read_present;
    api_rig_ops.past_read = read_past;
    api_rig_ops.catchup = read_log;
    (void)rollback_rig_setup(cmocka_state);
    real_env = rollback_rig.api.world.env->ops;
    ops = *real_env;
    ops.now_ns = now_ns;
    ops.wall_ms = wall_ms;
    rollback_rig.api.world.env->ops = &ops;
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create("configmaps/old", "");
    for (int i = 0; i < 3; i++) {
        rollback_rig_create(TEXT("pods/p%d", i),
            "spec: {containers: [{name: c, image: i, envFrom: [{configMapRef: {name: new}}]}]}");
    }
    rollback_rig_mark();
    rollback_rig_create("configmaps/new", "");
    return 0;
}

static int teardown(void **cmocka_state)
{
    fault.slow_phase = fault.starved_phase = PHASE_NONE;
    memory_budget_set(SIZE_MAX);
    api_rig_ops = real_core;
    return rollback_rig_teardown(cmocka_state);
}

static bool is_rolled_back(void)
{
    return strcmp(rollback_rig_field("configmaps/new", "metadata.name"), "absent") == 0;
}

static unsigned long long target(void)
{
    return view_stat(rollback_rig.api.past)->revision;
}

TEST_WITH(every_failed_precondition_is_retried, setup, teardown)
{
    static const enum err results[] = {ERR_NOT_FOUND, ERR_EXISTS, ERR_STALE};

    for (size_t i = 0; i < sizeof results / sizeof results[0]; i++) {
        fault.commit_result = results[i];
        rollback_rig_ask(SHOP, 200);
        assert_true(is_rolled_back());
        rollback_rig_create("configmaps/new", "");
    }
}

TEST_WITH(neither_end_of_a_revert_may_be_ambiguous, setup, teardown)
{
    for (fault.ambiguous_read = 0; fault.ambiguous_read <= 2; fault.ambiguous_read++) {
        fault.past_reads = 0;
        rollback_rig_ask(TEXT("\"until\":%llu", target()), fault.ambiguous_read > 0 ? 409 : 200);
    }
}

TEST_WITH(the_typed_command_is_recorded, setup, teardown)
{
    rollback_rig_ask("\"command\":\"helm upgrade\"", 400);
    rollback_rig_ask("\"command\":\"reckon revert\"", 200);
    assert_string_equal(fault.command, "reckon revert");
}

TEST_WITH(a_plan_reads_how_a_lost_permission_was_used, setup, teardown)
{
    rollback_rig_create(
        "roles/r", "rules: [{apiGroups: [''], resources: [pods], verbs: [create]}]");
    rollback_rig_create("rolebindings/r",
        "roleRef: {kind: Role, name: r}, "
        "subjects: [{kind: ServiceAccount, name: default, namespace: shop}]");
    rollback_rig_ask(DRY_RUN, 200);
    fault.usage_result = ERR_IO;
    rollback_rig_ask(DRY_RUN, 500);
    rollback_rig_ask(SHOP, 500);
    fault.usage_result = ERR_GONE;
    rollback_rig_ask(SHOP, 200);
}

/* -- Time and memory --------------------------------------------------------------------------- */

static void assert_is_limited_to_20_s(enum phase phase)
{
    rollback_rig_create_set(1, "");
    rollback_rig_settle();
    fault.slow_phase = phase;
    fault.tick_ms = 20;
    rollback_rig_ask(DRY_RUN, 200);
    assert_false(rollback_rig_says("\"incomplete\":true"));
    fault.tick_ms = 20000;
    rollback_rig_ask(DRY_RUN, 200);
    assert_true(rollback_rig_says("\"incomplete\":true"));
}

TEST_WITH(a_slow_simulation_is_reported_as_incomplete, setup, teardown)
{
    assert_is_limited_to_20_s(PHASE_SIMULATION);
}

TEST_WITH(a_slow_breakage_check_is_reported_as_incomplete, setup, teardown)
{
    assert_is_limited_to_20_s(PHASE_BREAKAGE);
}

static void assert_lacks_memory(void)
{
    assert_true(rollback_rig.answer.code == 413 || rollback_rig.answer.code == 429);
    assert_true(rollback_rig_says("memory"));
    memory_budget_set(SIZE_MAX);
}

TEST_WITH(a_rollback_stops_when_the_memory_budget_shrinks, setup, teardown)
{
    fault.starved_phase = PHASE_SIMULATION;
    rollback_rig_ask(SHOP, 0);
    assert_lacks_memory();
    assert_false(is_rolled_back());
    fault.starved_phase = PHASE_PLAN;
    rollback_rig_ask(SHOP ",\"onlyGone\":true", 0);
    assert_lacks_memory();
}

TEST_WITH(a_lack_of_memory_is_not_blamed_on_an_object, setup, teardown)
{
    rollback_rig_create("configmaps/large", TEXT("data: {k: x%0100000d}", 0));
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_delete("configmaps/large");
    for (size_t size = 1 << 16; size < 1 << 26; size += size / 4) {
        memory_budget_set(size);
        rollback_rig_ask(SHOP, 0);
        if (rollback_rig.answer.code == 200) {
            return;
        }
        assert_lacks_memory();
        assert_false(rollback_rig_says("configmap"));
    }
    fail_msg("no budget was enough");
}

/* -- Disconnected clients ---------------------------------------------------------------------- */

static void ignore(void *data, enum err result)
{
    (void)data;
    (void)result;
}

static struct env_stream *send_rollback(const char *members)
{
    const char *body = TEXT("{\"to\":%llu,%s}", target(), members);
    const struct bytes text = text_format(&rollback_rig.arena,
        "POST /record/rollback HTTP/1.1\r\nHost: test\r\nContent-Length: %zu\r\n\r\n%s",
        strlen(body), body);
    struct api_rig *api = &rollback_rig.api;
    struct env_stream *stream;

    assert_int_equal(
        env_connect(api->world.env, front_address(api->front), ignore, NULL, &stream, NULL),
        ERR_OK);
    assert_int_equal(env_stream_write(stream, &text, 1, ignore, NULL), ERR_OK);
    api_rig_run_for(api, 1000);
    return stream;
}

/* Returns how often a complete request reads the current state. */
static unsigned count_reads(const char *members)
{
    api_rig_open_aside(&rollback_rig.api);
    fault.reads = 0;
    rollback_rig_ask(members, 200);
    return fault.reads;
}

static void disconnect_during_read(const char *members, unsigned number)
{
    struct env_stream *stream;

    fault.reads = 0;
    fault.held_read = number;
    stream = send_rollback(members);
    assert_non_null(fault.held);
    env_stream_destroy(&stream);
    api_rig_run_for(&rollback_rig.api, 1000);
    core_answered(fault.held, ERR_OK);
    api_rig_run_for(&rollback_rig.api, 1000);
    assert_int_equal(current_phase(), PHASE_NONE);
}

TEST_WITH(a_disconnect_just_before_the_commit_cancels_it, setup, teardown)
{
    const unsigned last = count_reads(SHOP);

    rollback_rig_create("configmaps/new", "");
    disconnect_during_read(SHOP, last);
    assert_false(is_rolled_back());
}

static void assert_disconnect_shortens(enum phase phase)
{
    uint64_t whole;
    unsigned last;

    rollback_rig_create_set(1, "");
    rollback_rig_settle();
    fault.slow_phase = phase;
    fault.tick_ms = 20;
    last = count_reads(DRY_RUN);
    whole = fault.ticks;
    disconnect_during_read(DRY_RUN, last);
    assert_in_range(fault.ticks - whole, 1, whole * 2 / 3);
}

TEST_WITH(a_disconnect_stops_the_simulation, setup, teardown)
{
    assert_disconnect_shortens(PHASE_SIMULATION);
}

TEST_WITH(a_disconnect_stops_the_breakage_check, setup, teardown)
{
    assert_disconnect_shortens(PHASE_BREAKAGE);
}

TEST_WITH(a_disconnect_stops_the_prediction_of_later_entries, setup, teardown)
{
    static const char sequence[] = "\"sequence\":true,\"replace\":true";
    unsigned whole;

    rollback_rig_patch("configmaps/old", "{\"immutable\":true}");
    whole = count_reads(sequence);
    disconnect_during_read(sequence, 2);
    assert_in_range(fault.reads, 2, whole - 1);
}

TEST_WITH(a_queued_rollback_whose_client_has_gone_reads_nothing, setup, teardown)
{
    struct list *slots = &rollback_rig.api.front->shared.rollbacks;
    struct rollback_slot others[ROLLBACK_RUNNING_MAX], *next;
    struct env_stream *stream;

    for (int i = 0; i < ROLLBACK_RUNNING_MAX; i++) {
        rollback_slot_take(slots, &others[i], bytes_of_string(TEXT("user %d", i)));
    }
    stream = send_rollback(SHOP);
    env_stream_destroy(&stream);
    api_rig_run_for(&rollback_rig.api, 1000);
    next = rollback_slot_release(slots, &others[0]);
    for (int i = 1; i < ROLLBACK_RUNNING_MAX; i++) {
        assert_null(rollback_slot_release(slots, &others[i]));
    }
    assert_non_null(next);
    env_post(rollback_rig.api.world.env, &LIST_ITEM(next, struct exchange_rollback, slot)->resume);
    api_rig_run_for(&rollback_rig.api, 1000);
    assert_true(list_is_empty(slots));
    assert_int_equal(fault.past_reads, 0);
}
