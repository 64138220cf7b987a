/* SPDX-License-Identifier: Apache-2.0 */
#include "api/webhook/webhook_client.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/doc_yaml.h"
#include "base/text.h"
#include "state/state.h"
#include "support/fake_webhook.h"
#include "unit/unit.h"

static struct {
    struct env_sim *sim;
    struct env_sim_host *host;
    struct fake_webhook webhook;
    struct state *state;
    struct view *view;
    struct object *owner;
    struct arena arena;
    struct webhook_client_metrics *metrics;
    struct webhook_client *client;
} rig;

struct job {
    struct webhook_batch batch;
    struct webhook_cache cache;
    bool is_done;
    enum err result;
};

static int setup(void **cmocka_state)
{
    static const uint8_t uid[OBJECT_UID_SIZE], body[] = {0x80};
    struct webhook_client_options options = {.view = &rig.view};

    (void)cmocka_state;
    assert_int_equal(env_sim_create(1, &rig.sim), ERR_OK);
    rig.host = env_sim_host_create(rig.sim, "server");
    fake_webhook_init(&rig.webhook, rig.sim);
    rig.state = state_create();
    rig.view = state_view(rig.state);
    rig.owner = object_create(&(struct object_parts){.key = bytes_of("\0r\0\0n", 5),
        .uid = uid,
        .created_revision = 1,
        .revision = 1,
        .body = bytes_of(body, sizeof body)});
    arena_init(&rig.arena, 1 << 20);
    assert_int_equal(webhook_client_metrics_create(&rig.metrics), ERR_OK);
    options.env = env_sim_host_env(rig.host);
    options.metrics = rig.metrics;
    assert_int_equal(webhook_client_create(&options, &rig.client), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    webhook_client_destroy(&rig.client);
    webhook_client_metrics_destroy(&rig.metrics);
    fake_webhook_deinit(&rig.webhook);
    env_sim_destroy(&rig.sim);
    object_unref(rig.owner);
    view_release(&rig.view);
    state_destroy(&rig.state);
    arena_deinit(&rig.arena);
    return 0;
}

static void on_done(struct webhook_batch *batch, enum err result)
{
    struct job *job = LIST_ITEM(batch, struct job, batch);

    assert_false(job->is_done);
    job->is_done = true;
    job->result = result;
}

/* Start `count` different calls, each with a timeout of 10 s. */
static void start_with(struct job *job, struct bytes client_config, int count, bool is_optional)
{
    struct doc *config = arena_alloc(&rig.arena, sizeof *config);
    const struct webhook_target target = {.type = WEBHOOK_VALIDATING,
        .owner = rig.owner,
        .name = bytes_of_string("w"),
        .client_config = config,
        .timeout_s = 10,
        .is_optional = is_optional};
    const struct webhook_call *call;
    struct doc content;

    *job = (struct job){
        .batch = {.cache = &job->cache, .timeout_ms = WEBHOOK_DEADLINE_MS, .on_done = on_done}};
    assert_int_equal(doc_yaml_decode(client_config, &rig.arena, config, NULL), ERR_OK);
    for (int i = 0; i < count; i++) {
        const struct webhook_request request = {
            .target = &target, .content = &content, .operation = "CREATE"};

        assert_int_equal(
            doc_yaml_decode(text_format(&rig.arena, "{n: %d}", i), &rig.arena, &content, NULL),
            ERR_OK);
        assert_int_equal(webhook_cache_find(&job->cache, &request, &call), ERR_PENDING);
    }
    assert_int_equal(webhook_client_send(rig.client, &job->batch), ERR_OK);
    assert_false(job->is_done);
}

static void start(struct job *job, const char *path, int count, bool is_optional)
{
    start_with(
        job, text_format(&rig.arena, "{url: 'https://webhook:8443%s'}", path), count, is_optional);
}

/* Wait for the job, all of whose calls must end with `outcome` and have `text` in their result.
 * Returns the simulated seconds that this took. */
static uint64_t finish(struct job *job, enum webhook_outcome outcome, const char *text)
{
    uint64_t start_ns = env_sim_now_ns(rig.sim);
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    while (!job->is_done) {
        assert_true(env_sim_step(rig.sim));
    }
    assert_int_equal(job->result, ERR_OK);
    while (map_next(&job->cache.calls, &cursor, &key, &value)) {
        const struct webhook_call *call = value;

        assert_int_equal(call->outcome, outcome);
        assert_true(text == NULL ||
                    memmem(call->result.base, call->result.size, text, strlen(text)) != NULL);
    }
    webhook_cache_deinit(&job->cache);
    return (env_sim_now_ns(rig.sim) - start_ns) / ENV_SIM_SECOND;
}

static void pass(uint64_t seconds)
{
    env_sim_run_until(rig.sim, env_sim_now_ns(rig.sim) + seconds * ENV_SIM_SECOND);
}

TEST_WITH(many_calls_share_a_bounded_pool_whose_idle_connections_expire, setup, teardown)
{
    struct job job;

    for (int i = 0; i < 2; i++) {
        start(&job, "/", 500, false);
        (void)finish(&job, WEBHOOK_ALLOWED, NULL);
    }
    assert_int_equal(rig.webhook.requests, 1000);
    assert_int_equal(rig.webhook.accepted, WEBHOOK_CLIENT_CONNECTIONS_MAX);
    pass(WEBHOOK_CLIENT_IDLE_MS / 1000 + 2);
    assert_true(list_is_empty(&rig.webhook.connections));
}

TEST_WITH(a_hanging_webhook_fails_its_whole_queue_in_time_and_delays_no_other, setup, teardown)
{
    struct job hanging, other;

    start(&hanging, "//hang/", 5 * WEBHOOK_CLIENT_CONNECTIONS_MAX, false);
    start(&other, "/", 1, false);
    assert_int_equal(finish(&other, WEBHOOK_ALLOWED, NULL), 0);
    assert_in_range(
        finish(&hanging, WEBHOOK_FAILED,
            "Post \"https://webhook:8443/hang?timeout=10s\": context deadline exceeded"),
        9, 10);
}

TEST_WITH(a_connection_that_the_webhook_closes_on_reuse_is_replaced, setup, teardown)
{
    struct job job;

    start(&job, "/", 1, false);
    (void)finish(&job, WEBHOOK_ALLOWED, NULL);
    rig.webhook.drops_next = true;
    start(&job, "/", 1, false);
    (void)finish(&job, WEBHOOK_ALLOWED, NULL);
    assert_int_equal(rig.webhook.accepted, 2);
}

TEST_WITH(an_unreachable_optional_webhook_is_skipped_until_a_probe_connects, setup, teardown)
{
    struct job job;

    env_sim_set_cut(rig.sim, rig.host, rig.webhook.host, true);
    for (int i = 0; i < WEBHOOK_CLIENT_CONNECT_FAILURES_MAX; i++) {
        start(&job, "/", 1, true);
        assert_true(finish(&job, WEBHOOK_FAILED, NULL) > 0);
    }
    start(&job, "/", 1, true);
    assert_int_equal(finish(&job, WEBHOOK_FAILED, "skipped until"), 0);
    start(&job, "/", 1, false);
    assert_true(finish(&job, WEBHOOK_FAILED, NULL) > 0);
    env_sim_set_cut(rig.sim, rig.host, rig.webhook.host, false);
    pass(6);
    start(&job, "/", 1, true);
    (void)finish(&job, WEBHOOK_ALLOWED, NULL);
}

TEST_WITH(an_optional_webhook_that_refuses_connections_is_always_tried, setup, teardown)
{
    struct job job;

    env_listener_destroy(&rig.webhook.listener);
    for (int i = 0; i < 2 * WEBHOOK_CLIENT_CONNECT_FAILURES_MAX; i++) {
        start(&job, "/", 1, true);
        (void)finish(&job, WEBHOOK_FAILED, "connection refused");
    }
}

TEST_WITH(a_batch_ends_at_its_cancellation_or_with_the_client, setup, teardown)
{
    struct job canceled, left;

    start(&canceled, "/hang", WEBHOOK_CLIENT_CONNECTIONS_MAX + 1, false);
    start(&left, "/hang", 1, false);
    pass(1);
    webhook_client_cancel(&canceled.batch);
    pass(1);
    assert_int_equal(rig.webhook.requests, WEBHOOK_CLIENT_CONNECTIONS_MAX + 1);
    webhook_client_destroy(&rig.client);
    assert_false(canceled.is_done);
    assert_int_equal(left.result, ERR_CANCELED);
    assert_int_equal(left.cache.open_count, 1);
    webhook_cache_deinit(&canceled.cache);
    webhook_cache_deinit(&left.cache);
}

TEST_WITH(a_service_reference_with_a_nul_names_no_other_service, setup, teardown)
{
    struct job job;

    start_with(
        &job, bytes_of_string("{service: {namespace: a, name: \"b\\0c\", port: 443}}"), 1, false);
    (void)finish(&job, WEBHOOK_FAILED, "cannot read the clientConfig");
    start_with(
        &job, bytes_of_string("{service: {namespace: \"a\\0c\", name: b, port: 443}}"), 1, false);
    (void)finish(&job, WEBHOOK_FAILED, "cannot read the clientConfig");
}
