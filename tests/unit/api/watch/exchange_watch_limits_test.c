/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/exchange_watch_limits.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/memory_user.h"
#include "state/command.h"
#include "state/incarnation_key.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define MAPS "/api/v1/namespaces/one/configmaps"

static struct api_rig rig;
static size_t others;

static void create(int size)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};
    static char body[40000];

    snprintf(body, sizeof body, "{\"metadata\":{\"name\":\"m%d\"},\"data\":{\"a\":\"%0*d\"}}", size,
        size, 0);
    api_rig_request(&rig, "POST", MAPS, "", bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 201);
}

static unsigned count_events(const char *path)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};
    unsigned count = 0;

    api_rig_request(&rig, "GET", path, "", bytes_of(NULL, 0), &answer);
    for (size_t i = answer.body_at; i < answer.text.size; i++) {
        count += answer.text.base[i] == '\n';
    }
    return count;
}

static void on_memory_freed(void *data)
{
    memory_user_hold(data, MEMORY_EVENTS, &others, 0);
}

TEST(a_large_event_waits_for_memory_and_none_is_lost)
{
    static const char *const paths[] = {
        MAPS "?watch=1&timeoutSeconds=6", MAPS "?watch=1&timeoutSeconds=6&resourceVersion=1"};
    struct memory_user *user = memory_user_find(bytes_of_string("test"), bytes_of(NULL, 0));
    struct env_timer *timer = NULL;

    memory_budget_set(64 << 20);
    api_rig_init_simulated(&rig);
    api_rig_make_namespace(&rig, "one");
    create(1);
    create(20000);
    create(3);
    assert_int_equal(env_timer_create(rig.world.env, on_memory_freed, user, &timer), ERR_OK);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        memory_user_hold(user, MEMORY_EVENTS, &others, 16 << 20);
        assert_int_equal(count_events(paths[i]), 1);
        env_timer_start(timer, 2000, 0);
        assert_int_equal(count_events(paths[i]), 3);
    }
    memory_user_release(&user);
    memory_budget_set(SIZE_MAX);
    env_timer_destroy(&timer);
    api_rig_deinit(&rig);
}

static void on_recovery_applied(void *data)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1}, salt[16];
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1024};
    const struct operation operation = {.kind = OPERATION_PUT,
        .key = incarnation_key(),
        .uid = uid,
        .payload = bytes_of_string("\x80")};

    assert_int_equal(buffer_append(&body, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    api_rig_apply(data, buffer_bytes(&body));
}

TEST(a_watch_that_began_before_the_recovery_entry_expires)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};
    struct env_timer *timer = NULL;

    api_rig_init_simulated(&rig);
    api_rig_make_namespace(&rig, "one");
    assert_int_equal(env_timer_create(rig.world.env, on_recovery_applied, &rig, &timer), ERR_OK);
    env_timer_start(timer, 2000, 0);
    api_rig_request(&rig, "GET", MAPS "?watch=1&timeoutSeconds=6&resourceVersion=1", "",
        bytes_of(NULL, 0), &answer);
    assert_non_null(memmem(answer.text.base, answer.text.size, "Expired", strlen("Expired")));
    env_timer_destroy(&timer);
    api_rig_deinit(&rig);
}
