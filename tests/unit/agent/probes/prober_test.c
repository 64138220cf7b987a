/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/prober.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "agent/probes/probe_relay.h"
#include "support/confinement/child_rig.h"
#include "support/paper_container.h"
#include "support/posix_world.h"
#include "support/runtime_paper.h"
#include "support/wire_vector.h"

static int probed;
static int decided;

static void on_probed(void *data, bool is_success, bool is_decided, const char *text)
{
    (void)data;
    assert_false(is_success);
    assert_string_equal(text, "the handler has no action");
    probed++;
    decided = is_decided ? probed : 0;
}

static void a_threshold_is_reached_by_as_many_in_a_row(void **cmocka_state)
{
    struct posix_world world;
    struct prober *prober;
    struct arena arena;
    struct list commands;
    struct doc doc;

    (void)cmocka_state;
    posix_world_init(&world);
    arena_init(&arena, 1 << 16);
    list_init(&commands);
    doc = wire_vector_json("{\"periodSeconds\":1,\"failureThreshold\":2}", &arena);
    assert_int_equal(prober_create(&(struct prober_options){.env = world.env,
                                       .doc = &doc,
                                       .container_id = "c1",
                                       .address = "127.0.0.1",
                                       .commands = &commands,
                                       .on_probed = on_probed},
                         &prober),
        ERR_OK);
    assert_int_equal(probed, 0);
    posix_world_run_until(&world, &probed, 1);
    assert_int_equal(decided, 0);
    posix_world_run_until(&world, &probed, 2);
    assert_int_equal(decided, 2);
    prober_destroy(&prober);
    assert_null(prober);
    arena_deinit(&arena);
    posix_world_deinit(&world);
}

/* A program that begins to listen once it has been looked at. */
struct program {
    int listener;
    int failures, successes;
};

static void on_program_probed(void *data, bool is_success, bool is_decided, const char *text)
{
    struct program *program = data;

    (void)text;
    if (is_success) {
        assert_true(is_decided);
        program->successes++;
        return;
    }
    program->failures++;
    assert_int_equal(listen(program->listener, 1), 0);
}

static void a_program_that_listens_a_little_later_is_not_waited_for_a_whole_period(
    void **cmocka_state)
{
    struct program program = {.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    struct inline_child child = {.kind = INLINE_PROBES};
    struct probe_relay *probes;
    struct posix_world world;
    struct prober *prober;
    struct arena arena;
    struct list commands;
    struct doc doc;
    char text[96];
    uint64_t began_ms;

    (void)cmocka_state;
    assert_int_equal(bind(program.listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(program.listener, (struct sockaddr *)&address, &size), 0);
    snprintf(text, sizeof text, "{\"tcpSocket\":{\"port\":%d},\"periodSeconds\":20}",
        ntohs(address.sin_port));
    posix_world_init(&world);
    arena_init(&arena, 1 << 16);
    list_init(&commands);
    doc = wire_vector_json(text, &arena);
    inline_child_init(&child, world.env, "127.0.0.1");
    assert_int_equal(
        probe_relay_create(world.env, &child.launcher.child, (struct child_observer){0}, &probes),
        ERR_OK);
    began_ms = env_now_ms(world.env);
    assert_int_equal(prober_create(&(struct prober_options){.env = world.env,
                                       .doc = &doc,
                                       .container_id = "c1",
                                       .address = "127.0.0.1",
                                       .commands = &commands,
                                       .probes = probes,
                                       .on_probed = on_program_probed,
                                       .data = &program},
                         &prober),
        ERR_OK);
    prober_hurry(prober);
    posix_world_run_until(&world, &program.successes, 1);
    assert_int_equal(program.failures, 1);
    assert_true(env_now_ms(world.env) - began_ms < 10000);
    prober_destroy(&prober);
    probe_relay_destroy(&probes);
    inline_child_deinit(&child);
    arena_deinit(&arena);
    posix_world_deinit(&world);
    close(program.listener);
}

static void looks_between_two_periods_do_not_count_as_failures(void **cmocka_state)
{
    struct posix_world world;
    struct prober *prober;
    struct arena arena;
    struct list commands;
    struct doc doc;

    (void)cmocka_state;
    probed = 0;
    posix_world_init(&world);
    arena_init(&arena, 1 << 16);
    list_init(&commands);
    doc = wire_vector_json("{\"periodSeconds\":20,\"failureThreshold\":2}", &arena);
    assert_int_equal(prober_create(&(struct prober_options){.env = world.env,
                                       .doc = &doc,
                                       .container_id = "c1",
                                       .address = "127.0.0.1",
                                       .commands = &commands,
                                       .on_probed = on_probed},
                         &prober),
        ERR_OK);
    prober_hurry(prober);
    posix_world_run_until(&world, &probed, 1);
    posix_world_run_for(&world, 300); /* Two more looks. */
    assert_int_equal(probed, 1);
    prober_destroy(&prober);
    arena_deinit(&arena);
    posix_world_deinit(&world);
}

static void on_nothing_known(void *data, bool is_success, bool is_decided, const char *text)
{
    int *looks = data;

    assert_false(is_success || is_decided);
    assert_string_equal(text, "cannot allocate memory");
    ++*looks;
}

static void a_node_short_of_memory_fails_no_container(void **cmocka_state)
{
    struct runtime_paper *paper = runtime_paper_create();
    struct posix_world world;
    struct runtime *runtime;
    struct prober *prober;
    struct arena arena;
    struct list commands;
    struct doc doc;
    int looks = 0;

    (void)cmocka_state;
    posix_world_init(&world);
    arena_init(&arena, 1 << 16);
    list_init(&commands);
    runtime = runtime_paper_open(paper, world.env);
    paper_container_run(runtime, &world);
    runtime_paper_refuse(paper, RUNTIME_PAPER_EXEC, 9, ERR_IO, "cannot allocate memory");
    doc = wire_vector_json(
        "{\"exec\":{\"command\":[\"a\"]},\"periodSeconds\":1,\"failureThreshold\":1}", &arena);
    assert_int_equal(prober_create(&(struct prober_options){.env = world.env,
                                       .runtime = runtime,
                                       .doc = &doc,
                                       .container_id = "c1",
                                       .address = "127.0.0.1",
                                       .commands = &commands,
                                       .on_probed = on_nothing_known,
                                       .data = &looks},
                         &prober),
        ERR_OK);
    posix_world_run_until(&world, &looks, 2);
    prober_destroy(&prober);
    handler_commands_free(&commands);
    runtime->ops->destroy(runtime);
    runtime_paper_destroy(&paper);
    arena_deinit(&arena);
    posix_world_deinit(&world);
}

struct verdict {
    struct env *env;
    uint64_t failed_ms; /* When the first failure was decided. */
};

static void on_verdict(void *data, bool is_success, bool is_decided, const char *text)
{
    struct verdict *verdict = data;

    (void)text;
    assert_false(is_success);
    if (is_decided && verdict->failed_ms == 0) {
        verdict->failed_ms = env_now_ms(verdict->env);
    }
}

/* The simulated seconds until a probe that always fails has reached its threshold. */
static uint64_t seconds_to_fail(const char *json, bool is_fatal, bool is_hurried)
{
    struct arena arena = {.size_max = 1 << 16};
    struct doc doc = wire_vector_json(json, &arena);
    struct verdict verdict = {0};
    struct child_rig rig = {0};
    struct prober *prober;
    uint64_t began_ms;

    child_rig_init(&rig, INLINE_SCRIPTED);
    child_rig_run(&rig, 1000);
    verdict.env = rig.env;
    began_ms = env_now_ms(rig.env);
    assert_int_equal(prober_create(&(struct prober_options){.env = rig.env,
                                       .doc = &doc,
                                       .is_fatal = is_fatal,
                                       .container_id = "c1",
                                       .address = "node",
                                       .on_probed = on_verdict,
                                       .data = &verdict},
                         &prober),
        ERR_OK);
    if (is_hurried) {
        prober_hurry(prober);
    }
    child_rig_run(&rig, 100000);
    prober_destroy(&prober);
    child_rig_deinit(&rig);
    arena_deinit(&arena);
    return (verdict.failed_ms - began_ms) / 1000;
}

static void a_container_gets_its_delay_and_all_periods_before_it_is_killed(void **cmocka_state)
{
    static const char delayed[] =
        "{\"initialDelaySeconds\":7,\"periodSeconds\":4,\"failureThreshold\":5}";

    (void)cmocka_state;
    for (int is_hurried = 0; is_hurried < 2; is_hurried++) {
        assert_int_equal(seconds_to_fail("{}", true, is_hurried), 30);
        assert_int_equal(seconds_to_fail("{\"failureThreshold\":1}", true, is_hurried), 10);
        assert_int_equal(seconds_to_fail(delayed, true, is_hurried), 27);
        assert_int_equal(seconds_to_fail("{}", false, is_hurried), 20);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_threshold_is_reached_by_as_many_in_a_row),
        cmocka_unit_test(a_program_that_listens_a_little_later_is_not_waited_for_a_whole_period),
        cmocka_unit_test(looks_between_two_periods_do_not_count_as_failures),
        cmocka_unit_test(a_container_gets_its_delay_and_all_periods_before_it_is_killed),
        cmocka_unit_test(a_node_short_of_memory_fails_no_container),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
