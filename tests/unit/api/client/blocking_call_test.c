/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/blocking_call.h"

#include "base/auto.h"
#include "base/env_posix.h"
#include "support/api_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct api_rig rig;
static struct api_client *client;
static struct api_outcome outcome;

static int setup(void **cmocka_state)
{
    const char *address;

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    address = front_address(rig.front);
    return api_client_create(&(struct api_client_options){.env = rig.world.env,
                                 .agent = "test",
                                 .addresses = &address,
                                 .addresses_count = 1},
               &client) != ERR_OK;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    return 0;
}

static enum err get(const char *target)
{
    return blocking_call_send(rig.world.env, client,
        (struct api_ask){.method = "GET", .target = target}, yaml_doc_arena(), &outcome, NULL);
}

TEST_WITH(the_outcome_outlives_the_request, setup, teardown)
{
    assert_int_equal(get("/api/v1/namespaces"), ERR_OK);
    yaml_doc_assert(tree_at(outcome.doc, "kind"), "NamespaceList");
    assert_int_equal(get("/api/v1/namespaces/a"), ERR_OK);
    assert_int_equal(outcome.code, 404);
    assert_string_equal(outcome.text, "namespaces \"a\" not found");
}

static void stop(void *env)
{
    env_posix_stop(env);
}

TEST_WITH(a_stopped_loop_cancels_the_request, setup, teardown)
{
    AUTO(env_timer_destroy) struct env_timer *timer = NULL;

    assert_int_equal(env_timer_create(rig.world.env, stop, rig.world.env, &timer), ERR_OK);
    env_timer_start(timer, 0, 0);
    assert_int_equal(get("/api/v1/namespaces"), ERR_CANCELED);
    assert_int_equal(get("/api/v1/namespaces"), ERR_OK);
}
