/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/health/health_relay.h"

#include <stdio.h>

#include "agent/network/health/health_service.h"
#include "base/text.h"
#include "base/trace.h"
#include "support/confinement/child_rig.h"
#include "unit/unit.h"

static struct child_rig rig;
static struct health_relay *relay;
static char status[4];

static void ignore(void *data, enum err result)
{
    (void)data, (void)result;
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    (void)data;
    if (result == ERR_OK && text_begins(chunk, "HTTP/1.1 ") && chunk.size >= 12) {
        memcpy(status, chunk.base + 9, 3);
    }
}

static const char *get(const char *address)
{
    const struct bytes request = bytes_of_string("GET /healthz HTTP/1.1\r\n\r\n");
    struct env_stream *stream;

    child_rig_run(&rig, CHILD_LINK_HEARTBEAT_MS + 100);
    status[0] = '\0';
    assert_int_equal(env_connect(rig.env, address, ignore, NULL, &stream, NULL), ERR_OK);
    env_stream_read_start(stream, on_read, NULL);
    assert_int_equal(env_stream_write(stream, &request, 1, ignore, NULL), ERR_OK);
    child_rig_run(&rig, 100);
    env_stream_destroy(&stream);
    return status;
}

static bool is_healthy(void *data)
{
    return *(bool *)data;
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    child_rig_init(&rig, INLINE_HEALTH);
    return (int)health_relay_create(
        rig.env, &rig.child.launcher.child, inline_child_observer(&rig.child), &relay);
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    health_relay_destroy(&relay);
    child_rig_deinit(&rig);
    return 0;
}

TEST_WITH(ports_follow_the_agent_and_survive_a_crash, setup, teardown)
{
    const struct bytes service = bytes_of_string("one/web");
    bool has_rules = true;

    health_relay_set_node(relay, &(struct health_ports_node){10256, false, is_healthy, &has_rules});
    assert_string_equal(get("node:10256"), "200");
    health_relay_set(relay, service, 30000, 0);
    assert_string_equal(get("node:30000"), "503");
    health_relay_set(relay, service, 30000, 1);
    inline_child_kill(&rig.child);
    assert_string_equal(get("node:30000"), "200");
    has_rules = false;
    assert_string_equal(get("node:10256"), "503");
    health_relay_set(relay, service, 0, 0);
    assert_string_equal(get("node:30000"), "");
    assert_int_equal(rig.child.starts, 2);
}

TEST_WITH(a_node_whose_agent_hangs_is_unhealthy, setup, teardown)
{
    bool has_rules = true;

    health_relay_set_node(relay, &(struct health_ports_node){10256, false, is_healthy, &has_rules});
    assert_string_equal(get("node:10256"), "200");
    env_stream_read_stop(rig.child.stream);
    child_rig_run(&rig, HEALTH_SERVICE_STALE_MS);
    assert_string_equal(get("node:10256"), "503");
}

TEST_WITH(only_short_warnings_are_accepted, setup, teardown)
{
    static const char long_line[TRACE_LINE_MAX + 1];

    health_relay_set(relay, bytes_of_string("one/web"), 30000, 1);
    child_rig_run(&rig, 10);
    assert_false(child_rig_is_refused(&rig, HEALTH_WARNING, CHILD_RIG_BYTES("a\nb")));
    assert_true(child_rig_is_refused(&rig, HEALTH_WARNING, bytes_of(long_line, sizeof long_line)));
    assert_true(child_rig_is_refused(&rig, HEALTH_STATE, CHILD_RIG_BYTES("\303")));
}
