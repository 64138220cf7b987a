/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/event_recorder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "support/api_rig.h"

static struct api_rig rig;
static struct api_client *client;

static int setup(void **cmocka_state)
{
    const char *address;

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    return 0;
}

#define EVENTS "/api/v1/namespaces/one/events"

/* The number at a path of the list of Events, once that has `count` items. */
static int64_t await_number(uint32_t count, const char *path, int64_t expected)
{
    int64_t number = -1;

    for (int i = 0; i < 3000; i++) {
        struct api_answer answer;
        const struct doc *items, *value;
        bool is_there;
        api_rig_request(&rig, "GET", EVENTS, "", bytes_of(NULL, 0), &answer);
        items = doc_lookup(&answer.doc, "items");
        value = doc_lookup(&answer.doc, path);
        number = value != NULL && value->type == DOC_INT ? value->integer : -1;
        is_there = items != NULL && items->count == count && number == expected;
        api_answer_deinit(&answer);
        if (is_there) {
            break;
        }
        posix_world_run_for(&rig.world, 5);
    }
    return number;
}

static void repetitions_are_counted(void **cmocka_state)
{
    struct event_about about = {.kind = "Pod",
        .namespace = bytes_of_string("one"),
        .name = bytes_of_string("p"),
        .uid = bytes_of_string("u"),
        .field_path = bytes_of_string("spec.containers{c}")};
    struct event_recorder *recorder;
    char message[1100];

    (void)cmocka_state;
    assert_int_equal(
        event_recorder_create(rig.world.env, client, "kubelet", "n1", &recorder), ERR_OK);
    for (int i = 0; i < 3; i++) { /* While the first one is being written, too. */
        event_recorder_tell(recorder, &about, true, "BackOff", bytes_of_string("again"));
    }
    assert_int_equal(await_number(1, "items.0.count", 3), 3);
    event_recorder_tell(recorder, &about, true, "BackOff", bytes_of_string("again"));
    assert_int_equal(await_number(1, "items.0.count", 4), 4);
    event_recorder_tell(recorder, &about, false, "Pulled", bytes_of_string("there"));
    assert_int_equal(await_number(2, "items.1.count", 1), 1);
    /* Cut inside of a letter, by us or by others. */
    memset(message, 'a', sizeof message);
    memcpy(message + 1023, "\xc3\xbc", 2);
    event_recorder_tell(recorder, &about, true, "Failed", bytes_of(message, sizeof message));
    assert_int_equal(await_number(3, "items.2.count", 1), 1);
    event_recorder_tell(recorder, &about, true, "Failed", bytes_of_string("no \xc3"));
    assert_int_equal(await_number(4, "items.3.count", 1), 1);
    event_recorder_destroy(&recorder);
    assert_null(recorder);
}

static void similar_events_are_combined(void **cmocka_state)
{
    static struct event_limit limit;
    const struct event_about about = {.kind = "Pod",
        .namespace = bytes_of_string("one"),
        .name = bytes_of_string("p"),
        .uid = bytes_of_string("u")};
    struct event_recorder *recorder;

    (void)cmocka_state;
    assert_int_equal(
        event_recorder_create(rig.world.env, client, "kubelet", "n1", &recorder), ERR_OK);
    event_recorder_set_limit(recorder, &limit);
    for (int i = 0; i < 20; i++) {
        char message[32];

        snprintf(message, sizeof message, "failure %d", i);
        event_recorder_tell(recorder, &about, true, "Unhealthy", bytes_of_string(message));
    }
    assert_int_equal(await_number(10, "items.9.count", 11), 11);
    event_recorder_destroy(&recorder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(repetitions_are_counted, setup, teardown),
        cmocka_unit_test_setup_teardown(similar_events_are_combined, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
