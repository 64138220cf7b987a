/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An API I/O thread with the offload and evaluator threads, on virtual time. A policy searches the
 * key `a` of new ConfigMaps, at about 125 steps per character.
 *
 * Owner    cmocka's fixture; one test at a time.
 */
#ifndef UNIT_API_SLOW_SLOW_RIG_H
#define UNIT_API_SLOW_SLOW_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/front_impl.h"
#include "base/text.h"
#include "support/api_rig.h"

#define MAPS "/api/v1/namespaces/one/configmaps"
#define POLICIES "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"

/* Value lengths with which a write completes on each of the threads. */
enum { FRONT_LETTERS = 10, ASIDE_LETTERS = 4000, EVALUATOR_LETTERS = 12000 };

struct client {
    struct exchange *exchange;
    unsigned code;
    unsigned place; /* Its position in the order of responses, from 1; 0 until then. */
    struct bytes text;
};

static struct api_rig rig;
static struct front *evaluator;
static struct arena arena;
static unsigned responses;

static inline void on_replied(void *data)
{
    struct client *client = data;
    const struct exchange_reply *reply = exchange_reply(client->exchange);

    client->code = reply->code;
    client->place = ++responses;
    client->text = text_format(&arena, "%.*s", TEXT_OF(buffer_bytes(&reply->body)));
    exchange_destroy(&client->exchange);
}

/* Start a request; `line` is "METHOD TARGET". */
static inline void begin(
    struct client *client, const char *user, const char *line, struct bytes body)
{
    static const struct exchange_sink sink = {.on_replied = on_replied};
    static const struct bytes masters = {(const uint8_t *)"system:masters", 14};
    struct bytes target = bytes_of_string(line);
    struct core_actor *actor;

    *client = (struct client){.exchange = exchange_create(&rig.front->shared, &sink, client)};
    actor = exchange_actor(client->exchange);
    actor->user = bytes_of_string(user);
    actor->groups = &masters;
    actor->groups_count = 1;
    assert_true(text_next(&target, ' ', &exchange_head(client->exchange)->method));
    exchange_head(client->exchange)->target = target;
    if (body.size > 0) {
        assert_int_equal(
            buffer_append(exchange_body(client->exchange), body.base, body.size), ERR_OK);
    }
    exchange_start(client->exchange);
}

static inline void finish(struct client *client, unsigned code)
{
    for (int i = 0; i < 1000 && client->place == 0; i++) {
        api_rig_run_for(&rig, 10);
    }
    if (client->code != code) {
        fail_msg("%u, not %u: %.300s", client->code, code, (const char *)client->text.base);
    }
}

static inline struct bytes map_of(int letters)
{
    static char text[1000000];
    static unsigned number;

    memset(text, 'a', (size_t)letters);
    return text_format(&arena,
        "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"m%u\"},"
        "\"data\":{\"a\":\"%.*s\"}}",
        number++, letters, text);
}

static inline void create(const char *path, const char *yaml)
{
    struct api_answer answer;

    api_rig_request(
        &rig, "POST", path, "Content-Type: application/yaml\r\n", bytes_of_string(yaml), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
}

static inline int slow_setup(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, (size_t)1 << 28);
    responses = 0;
    api_rig_init_simulated(&rig);
    api_rig_put_level(&rig, "cluster", "0.4.0", 7);
    api_rig_make_namespace(&rig, "one");
    api_rig_open_aside(&rig);
    assert_int_equal(front_create_evaluator(rig.front, rig.world.env, &evaluator), ERR_OK);
    /* With Ignore, a write would pass if an interruption were taken for a failure. */
    create(POLICIES,
        "{metadata: {name: p}, spec: {failurePolicy: Ignore, matchConstraints: {resourceRules: "
        "[{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}, "
        "validations: [{expression: '!object.data.a.matches(\"a[ab]{1000}c\")'}, {expression: "
        "'size(object.data.a) % 2 == 0', message: odd}]}}");
    create("/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings",
        "{metadata: {name: p}, spec: {policyName: p, validationActions: [Deny]}}");
    return 0;
}

static inline void on_stopped(void *data)
{
    *(bool *)data = true;
}

static inline int slow_teardown(void **cmocka_state)
{
    bool is_stopped = false;

    (void)cmocka_state;
    front_stop(evaluator, rig.world.env, on_stopped, &is_stopped);
    api_rig_run_for(&rig, 1000);
    assert_true(is_stopped);
    front_destroy(&evaluator);
    api_rig_deinit(&rig);
    arena_deinit(&arena);
    return 0;
}

#endif
