/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/stream/stream_target.h"
#include "support/wire_vector.h"

static struct arena arena;
static struct doc pod;
static struct pod_spec spec;
static struct pod_life life;
static struct pod_life_container container;
static struct node_request request;
static struct stream_target target;
static struct error error;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    pod = wire_vector_json(
        "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"n\"},"
        "\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\",\"stdin\":true}]},"
        "\"status\":{\"containerStatuses\":[{\"name\":\"c\",\"restartCount\":5}]}}",
        &arena);
    assert_int_equal(pod_spec_read(&pod, &spec), ERR_OK);
    container = (struct pod_life_container){.stage = CONTAINER_RUNNING, .attempt = 2, .id = "id"};
    life = (struct pod_life){.containers = &container, .stage = POD_RUNNING};
    request = (struct node_request){
        .kind = NODE_REQUEST_OUTPUT, .container = bytes_of_string("c"), .pod = spec.name};
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static enum err find(const char *netns)
{
    error = (struct error){0};
    return stream_target_find(&spec, &life, netns, "/data", &request, &target, &error);
}

static void assert_refused(enum err err, const char *text)
{
    assert_int_equal(find(""), err);
    assert_string_equal(error.text, text);
}

static void output_is_that_of_the_attempt_that_runs_or_ended_last(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(find(""), ERR_OK);
    assert_string_equal(target.folder, "/data/logs/n_p_u/c");
    assert_string_equal(target.container_id, "id");
    assert_int_equal(target.attempt, 2);
    container.stage = CONTAINER_WAITING;
    container.end.is_set = true;
    assert_int_equal(find(""), ERR_OK);
    assert_string_equal(target.container_id, "");
    assert_int_equal(target.attempt, 2);
    container.end.is_set = false;
    container.last.is_set = true;
    container.attempt = 3;
    container.stage = CONTAINER_PULLING;
    assert_int_equal(find(""), ERR_OK);
    assert_int_equal(target.attempt, 2);
    life.was_over = true;
    assert_int_equal(find(""), ERR_OK);
    assert_int_equal(target.attempt, 5);
}

static void the_previous_attempt_is_that_of_last_state(void **cmocka_state)
{
    (void)cmocka_state;
    request.is_previous = true;
    assert_refused(ERR_INVALID, "previous terminated container \"c\" in pod \"p\" not found");
    container.last.is_set = true;
    assert_int_equal(find(""), ERR_OK);
    assert_int_equal(target.attempt, 1);
    assert_string_equal(target.container_id, "");
    container.stage = CONTAINER_WAITING; /* Crashed, and not yet begun again. */
    container.end.is_set = true;
    assert_int_equal(find(""), ERR_OK);
    assert_int_equal(target.attempt, 2);
}

static void what_is_not_there_is_named_as_kubernetes_does(void **cmocka_state)
{
    (void)cmocka_state;
    request.container = bytes_of_string("d");
    assert_refused(ERR_INVALID, "container d is not valid for pod p");
    request.container = bytes_of_string("c");
    container.stage = CONTAINER_PULLING;
    assert_refused(
        ERR_INVALID, "container \"c\" in pod \"p\" is waiting to start: ContainerCreating");
    container.waiting_reason = "ImagePullBackOff";
    assert_refused(ERR_INVALID,
        "container \"c\" in pod \"p\" is waiting to start: trying and failing to pull image");
    request.kind = NODE_REQUEST_EXEC;
    assert_refused(ERR_NOT_FOUND, "container not found (\"c\")");
}

static void ports_are_those_of_a_pod_that_runs(void **cmocka_state)
{
    (void)cmocka_state;
    request.kind = NODE_REQUEST_FORWARD;
    assert_int_equal(find("/run/ns"), ERR_OK);
    assert_string_equal(target.netns, "/run/ns");
    assert_refused(ERR_NOT_FOUND, "pod not found (\"p_n\"): it is not running");
    spec.is_host_network = true;
    assert_int_equal(find(""), ERR_OK);
    assert_string_equal(target.netns, "");
    life.stage = POD_ENDED;
    assert_refused(ERR_NOT_FOUND, "pod not found (\"p_n\"): it is not running");
}

static void a_tunnel_leads_only_to_an_address_of_the_pod(void **cmocka_state)
{
    (void)cmocka_state;
    request.kind = NODE_REQUEST_TUNNEL;
    strcpy(life.address, "10.244.0.2");
    strcpy(life.address6, "fd00::2");
    assert_true(ip_read(bytes_of_string("10.244.0.2"), &request.ip));
    assert_int_equal(find("/run/ns"), ERR_OK);
    assert_true(ip_read(bytes_of_string("fd00:0::2"), &request.ip));
    assert_int_equal(find("/run/ns"), ERR_OK);
    assert_true(ip_read(bytes_of_string("10.244.0.3"), &request.ip));
    assert_int_equal(find("/run/ns"), ERR_NOT_FOUND);
}

static void a_terminal_is_the_containers_own(void **cmocka_state)
{
    (void)cmocka_state;
    request.kind = NODE_REQUEST_ATTACH;
    assert_int_equal(find(""), ERR_OK);
    assert_true(target.has_stdin);
    assert_false(target.has_tty);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            output_is_that_of_the_attempt_that_runs_or_ended_last, setup, teardown),
        cmocka_unit_test_setup_teardown(
            the_previous_attempt_is_that_of_last_state, setup, teardown),
        cmocka_unit_test_setup_teardown(
            what_is_not_there_is_named_as_kubernetes_does, setup, teardown),
        cmocka_unit_test_setup_teardown(ports_are_those_of_a_pod_that_runs, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_tunnel_leads_only_to_an_address_of_the_pod, setup, teardown),
        cmocka_unit_test_setup_teardown(a_terminal_is_the_containers_own, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
