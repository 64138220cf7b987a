/* SPDX-License-Identifier: Apache-2.0 */
#include "api/slow/exchange_meter.h"

#include "api/exchange_impl.h"
#include "slow_rig.h"
#include "unit/unit.h"

static void post(int letters, unsigned code)
{
    struct client client;

    begin(&client, "ann", "POST " MAPS, map_of(letters));
    finish(&client, code);
}

TEST_WITH(a_write_has_the_same_result_on_every_thread, slow_setup, slow_teardown)
{
    static const int sizes[] = {FRONT_LETTERS, ASIDE_LETTERS, EVALUATOR_LETTERS};
    unsigned writes = rig.writes;

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        post(sizes[i], 201);
        post(sizes[i] + 1, 422);
        assert_int_equal(rig.writes, ++writes);
    }
}

/* An overloaded thread rejects its requests, which reveals on which thread a request runs. */
TEST_WITH(only_expensive_requests_depend_on_the_slow_threads, slow_setup, slow_teardown)
{
    struct client client;

    evaluator->shared.waiting += EXCHANGE_WAITING_MAX;
    post(EVALUATOR_LETTERS, 429);
    post(ASIDE_LETTERS, 201);
    rig.aside->shared.waiting += EXCHANGE_WAITING_MAX;
    post(ASIDE_LETTERS, 429);
    post(FRONT_LETTERS, 201);
    begin(&client, "ann", "DELETE " POLICIES "/p", bytes_of(NULL, 0));
    finish(&client, 200);
    rig.aside->shared.waiting -= EXCHANGE_WAITING_MAX;
    evaluator->shared.waiting -= EXCHANGE_WAITING_MAX;
}

TEST_WITH(an_apply_is_offloaded_as_a_whole, slow_setup, slow_teardown)
{
    struct bytes cheap = map_of(FRONT_LETTERS), costly = map_of(EVALUATOR_LETTERS);
    struct bytes body = text_format(
        &arena, "{\"namespace\":\"one\",\"items\":[%.*s,%.*s]}", TEXT_OF(cheap), TEXT_OF(costly));
    unsigned writes = rig.writes;
    struct client client;

    evaluator->shared.waiting += EXCHANGE_WAITING_MAX;
    begin(&client, "ann", "POST /record/apply", body);
    finish(&client, 429);
    evaluator->shared.waiting -= EXCHANGE_WAITING_MAX;
    begin(&client, "ann", "POST /record/apply", body);
    finish(&client, 200);
    assert_int_equal(rig.writes, writes + 1);
}

static struct exchange *twin_at_evaluator(const struct client *client)
{
    const struct exchange_errand *errand = &client->exchange->errand;

    while (errand->twin == NULL || errand->twin->shared != &evaluator->shared ||
           errand->twin->attempt.on_step == NULL) {
        assert_true(env_sim_step(rig.sim));
        assert_int_equal(client->place, 0);
    }
    return errand->twin;
}

TEST_WITH(evaluation_stops_at_the_deadline_and_names_the_rule, slow_setup, slow_teardown)
{
    struct exchange_meter *meter;
    struct client client;

    begin(&client, "ann", "POST " MAPS "?timeout=7s", map_of(EVALUATOR_LETTERS));
    meter = &twin_at_evaluator(&client)->errand.meter;
    /* Evaluating takes no virtual time. */
    meter->begun_ms -= 7000;
    meter->deadline_ms -= 7000;
    finish(&client, 504);
    assert_non_null(strstr((const char *)client.text.base,
        "the limit is 7s; stopped in policy 'p': expression '!object.data.a.matches("));
}

TEST_WITH(evaluation_stops_when_the_client_leaves, slow_setup, slow_teardown)
{
    unsigned writes = rig.writes;
    struct client client;

    begin(&client, "ann", "POST " MAPS, map_of(EVALUATOR_LETTERS));
    (void)twin_at_evaluator(&client);
    exchange_destroy(&client.exchange);
    api_rig_run_for(&rig, 100);
    assert_int_equal(rig.writes, writes);
    assert_int_equal(rig.front->shared.waiting, 0);
}

TEST_WITH(a_timeout_must_be_a_duration, slow_setup, slow_teardown)
{
    struct client client;

    begin(&client, "ann", "GET /version?timeout=invalid", bytes_of_string(""));
    finish(&client, 400);
    begin(&client, "ann", "GET /version?timeout=0s", bytes_of_string(""));
    finish(&client, 200);
}
