/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/probe_relay.h"

#include "agent/probes/probe_service.h"
#include "base/text.h"
#include "support/confinement/child_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define TCP "{\"tcpSocket\":{}}"

struct outcome {
    struct probe_call *call;
    int successes, failures;
};

static struct child_rig rig;
static struct probe_relay *relay;
static struct arena arena;
static struct env_listener *good, *bad;

static void on_ended(void *data, enum err result, const char *text)
{
    struct outcome *outcome = data;

    (void)text;
    outcome->successes += result == ERR_OK;
    outcome->failures += result != ERR_OK;
}

/* With `data`, the server crashes the child. */
static void on_accepted(void *data, struct env_stream *stream)
{
    if (data != NULL) {
        inline_child_kill(data);
    }
    env_stream_destroy(&stream);
}

static void begin(enum inline_kind kind)
{
    child_rig_init(&rig, kind);
    arena_init(&arena, 8 << 20);
    assert_int_equal(env_listen(rig.env, "node:80", on_accepted, NULL, &good, NULL), ERR_OK);
    assert_int_equal(env_listen(rig.env, "node:81", on_accepted, &rig.child, &bad, NULL), ERR_OK);
    assert_int_equal(probe_relay_create(rig.env, &rig.child.launcher.child,
                         inline_child_observer(&rig.child), &relay),
        ERR_OK);
    child_rig_run(&rig, 10);
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    probe_relay_destroy(&relay);
    env_listener_destroy(&good);
    env_listener_destroy(&bad);
    child_rig_deinit(&rig);
    arena_deinit(&arena);
    return 0;
}

static void probe(const char *json, const char *address, struct outcome *outcome)
{
    const struct doc doc = wire_vector_json(json, &arena);
    const struct network_probe_request request = {&doc, address, false, 1000};

    probe_call_destroy(&outcome->call);
    assert_int_equal(probe_call_create(relay, &request, on_ended, outcome, &outcome->call), ERR_OK);
}

TEST_WITH(a_lost_probe_is_repeated_instead_of_failing, NULL, teardown)
{
    struct outcome outcome = {0};

    begin(INLINE_PROBES);
    probe(TCP, "node:80", &outcome);
    inline_child_kill(&rig.child);
    child_rig_run(&rig, 5000);
    assert_int_equal(outcome.successes, 1);
    assert_int_equal(outcome.failures, 0);
    assert_int_equal(rig.child.failures, 1);
    probe_call_destroy(&outcome.call);
}

TEST_WITH(a_server_that_always_crashes_the_child_delays_only_its_own_probe, NULL, teardown)
{
    struct outcome culprit = {0}, other = {0};

    begin(INLINE_PROBES);
    probe("{\"httpGet\":{}}", "node:81", &culprit);
    for (int i = 0; i < 100; i++) {
        probe(TCP, "node:80", &other);
        child_rig_run(&rig, 3000);
    }
    assert_int_equal(other.successes, 100);
    assert_int_equal(culprit.successes + culprit.failures, 0);
    assert_in_range(rig.child.starts, 3, 8);
    assert_non_null(strstr(rig.child.failure, "for node:81 is delayed"));
    probe_call_destroy(&culprit.call);
    probe_call_destroy(&other.call);
}

TEST_WITH(a_request_may_exceed_one_message, NULL, teardown)
{
    struct outcome outcome = {0};

    begin(INLINE_PROBES);
    probe((const char *)text_format(&arena, "{\"tcpSocket\":{\"host\":\"%200000s\"}}", "").base,
        "node:80", &outcome);
    child_rig_run(&rig, 1000);
    assert_int_equal(outcome.successes, 1);
    probe_call_destroy(&outcome.call);
}

static bool is_outdated(struct child_launcher *launcher)
{
    (void)launcher;
    return true;
}

TEST_WITH(a_host_name_gets_a_child_with_the_current_resolver_files, NULL, teardown)
{
    struct outcome outcome = {0};

    begin(INLINE_PROBES);
    rig.child.launcher.child.is_outdated = is_outdated;
    probe(TCP, "192.0.2.1:80", &outcome);
    child_rig_run(&rig, 1000);
    assert_int_equal(rig.child.starts, 1);
    probe(TCP, "node:80", &outcome);
    child_rig_run(&rig, 1000);
    assert_int_equal(rig.child.starts, 2);
    assert_int_equal(outcome.successes, 1);
    assert_int_equal(rig.child.failures, 0);
    probe_call_destroy(&outcome.call);
}

TEST_WITH(a_running_hook_keeps_its_child, NULL, teardown)
{
    struct outcome hook = {0}, outcome = {0};
    struct doc doc;

    begin(INLINE_SCRIPTED);
    rig.child.launcher.child.is_outdated = is_outdated;
    doc = wire_vector_json(TCP, &arena);
    assert_int_equal(
        probe_call_create(relay, &(struct network_probe_request){&doc, "192.0.2.1:80", true, 1000},
            on_ended, &hook, &hook.call),
        ERR_OK);
    probe(TCP, "node:80", &outcome);
    child_rig_run(&rig, 1000);
    assert_int_equal(rig.child.starts, 1);
    probe_call_destroy(&hook.call);
    probe(TCP, "node:80", &outcome);
    child_rig_run(&rig, 1000);
    assert_int_equal(rig.child.starts, 2);
    probe_call_destroy(&outcome.call);
}

TEST_WITH(a_probe_that_fails_with_outdated_files_is_repeated_once, NULL, teardown)
{
    struct outcome outcome = {0};

    begin(INLINE_PROBES);
    probe(TCP, "node:82", &outcome);
    rig.child.launcher.child.is_outdated = is_outdated;
    child_rig_run(&rig, 5000);
    assert_int_equal(rig.child.starts, 2);
    assert_int_equal(outcome.failures, 1);
    assert_int_equal(rig.child.failures, 0);
    probe_call_destroy(&outcome.call);
}

TEST_WITH(invalid_results_are_refused, NULL, teardown)
{
    const struct bytes invalid[] = {CHILD_RIG_BYTES("\2\0\240"), /* An ID that was never used. */
        CHILD_RIG_BYTES("\1\177\240"),                           /* An unknown error code. */
        CHILD_RIG_BYTES("\1\0\241\377"),                         /* Not UTF-8. */
        CHILD_RIG_BYTES("\1\0\241\0"),                           /* NUL. */
        CHILD_RIG_BYTES("\1\0\240\0"),                           /* Trailing bytes. */
        CHILD_RIG_BYTES("\1\0")};
    struct outcome outcome = {0};

    begin(INLINE_SCRIPTED);
    probe(TCP, "node:80", &outcome);
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        assert_true(child_rig_is_refused(&rig, PROBE_RESULT, invalid[i]));
    }
    assert_true(child_rig_is_refused(&rig, PROBE_START, CHILD_RIG_BYTES("\1\0\240")));
    assert_int_equal(outcome.successes + outcome.failures, 0);
    probe(TCP, "node:80", &outcome);
    for (int i = 0; i < 2; i++) {
        assert_false(child_rig_is_refused(&rig, PROBE_RESULT, CHILD_RIG_BYTES("\2\0\240")));
    }
    assert_int_equal(outcome.successes, 1);
    probe_call_destroy(&outcome.call);
}
