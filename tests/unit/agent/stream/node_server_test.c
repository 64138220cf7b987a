/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "support/node_rig.h"

static void assert_answer(struct node_rig *rig, unsigned code, const char *text)
{
    node_rig_finish(rig);
    assert_int_equal(rig->code, code);
    if (strstr((const char *)rig->body.base, text) == NULL) {
        fail_msg("no \"%s\" in \"%s\"", text, (const char *)rig->body.base);
    }
}

static void members_and_api_servers_are_served_and_others_refused(void **cmocka_state)
{
    struct node_rig rig;
    (void)cmocka_state;

    node_rig_init(&rig, true, NULL);
    node_rig_ask(&rig, "/healthz", "", true);
    assert_answer(&rig, 200, "ok");
    node_rig_ask(&rig, "/healthz", "kube-apiserver", false);
    assert_answer(&rig, 200, "ok");
    node_rig_ask(&rig, "/healthz", "", false);
    assert_answer(&rig, 401, "\"reason\":\"Unauthorized\"");
    node_rig_ask(&rig, "/healthz", "system:node:n", false);
    assert_answer(&rig, 403, "only the API server may access");
    node_rig_deinit(&rig);
}

static void what_a_revoked_member_opened_is_closed(void **cmocka_state)
{
    struct node_rig rig;
    (void)cmocka_state;

    node_rig_init(&rig, true, NULL);
    snprintf(rig.target.container_id, sizeof rig.target.container_id, "id");
    node_rig_append(&rig, "2026-12-18T15:04:01.000000001+00:00 stdout F one\n");
    node_rig_ask(&rig, "/containerLogs/a/b/c?follow=1", "", true);
    posix_world_run_until(&rig.world, &rig.body_size, 4);
    node_server_review(rig.server);
    posix_world_run_for(&rig.world, 20);
    assert_int_equal(rig.ended, 0);
    rig.has_revoked_members = true;
    node_server_review(rig.server);
    posix_world_run_until(&rig.world, &rig.ended, 1);
    node_rig_ask(&rig, "/healthz", "", true);
    assert_answer(&rig, 401, "\"reason\":\"Unauthorized\"");
    node_rig_ask(&rig, "/healthz", "kube-apiserver", false);
    assert_answer(&rig, 200, "ok");
    node_rig_deinit(&rig);
}

static void what_cannot_be_served_is_said(void **cmocka_state)
{
    struct node_rig rig;
    (void)cmocka_state;

    node_rig_init(&rig, false, NULL);
    node_rig_ask(&rig, "/nowhere", "", false);
    assert_answer(&rig, 404, "404 page not found");
    node_rig_ask(&rig, "/exec/a/b/c?command=a", "", false);
    assert_answer(&rig, 400, "you must specify at least 1 of stdin");
    node_rig_ask(&rig, "/healthz HTTP/1.1\r\nContent-Length: 3\r\nA: b", "", false);
    assert_answer(&rig, 400, "BadRequest");
    error_set(&rig.refusal, ERR_NOT_FOUND, "pod \"b\" does not exist on this node");
    node_rig_ask(&rig, "/containerLogs/a/b/c", "", false);
    assert_answer(&rig, 404, "pod \\\"b\\\" does not exist on this node");
    node_rig_deinit(&rig);
}

static void a_client_that_follows_a_log_does_not_keep_the_server(void **cmocka_state)
{
    struct node_rig rig;
    (void)cmocka_state;

    node_rig_init(&rig, false, NULL);
    snprintf(rig.target.container_id, sizeof rig.target.container_id, "c");
    node_rig_append(&rig, "");
    node_rig_ask(&rig, "/containerLogs/a/b/c?follow=1", "", false);
    node_rig_append(&rig, "2026-01-02T03:04:05.000000000Z stdout F line\n");
    posix_world_run_until(&rig.world, &rig.body_size, (int)strlen("line\n"));
    assert_int_equal(rig.ended, 0);
    node_server_destroy(&rig.server);
    posix_world_run_until(&rig.world, &rig.ended, 1);
    node_rig_deinit(&rig);
}

static void there_is_no_profiling_endpoint(void **cmocka_state)
{
    struct node_rig rig;
    (void)cmocka_state;

    node_rig_init(&rig, true, NULL);
    node_rig_ask(&rig, "/debug/pprof/profile", "", false);
    assert_answer(&rig, 401, "Unauthorized");
    node_rig_ask(&rig, "/debug/pprof/profile", "system:node:n", false);
    assert_answer(&rig, 403, "only the API server may access");
    node_rig_ask(&rig, "/debug/pprof/profile", "", true);
    assert_answer(&rig, 404, "404 page not found");
    node_rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(there_is_no_profiling_endpoint),
        cmocka_unit_test(members_and_api_servers_are_served_and_others_refused),
        cmocka_unit_test(what_a_revoked_member_opened_is_closed),
        cmocka_unit_test(what_cannot_be_served_is_said),
        cmocka_unit_test(a_client_that_follows_a_log_does_not_keep_the_server),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
