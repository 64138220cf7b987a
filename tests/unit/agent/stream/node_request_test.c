/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/stream/node_request.h"
#include "base/text.h"

#define NOW_MS 1700000000500

static struct arena arena;

static enum err decode(
    const char *method, const char *target, struct node_request *out_request, struct error *error)
{
    struct http_head head = {.method = bytes_of_string(method), .target = bytes_of_string(target)};

    *error = (struct error){0};
    return node_request_decode(&head, NOW_MS, &arena, out_request, error);
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static void all_options_of_output_are_read(void **cmocka_state)
{
    struct node_request request;
    struct error error;
    (void)cmocka_state;

    assert_int_equal(decode("GET",
                         "/containerLogs/ns/pod/main?follow=true&previous=1&timestamps=T&"
                         "tailLines=0&limitBytes=9&sinceSeconds=100&stream=Stdout",
                         &request, &error),
        ERR_OK);
    assert_int_equal(request.kind, NODE_REQUEST_OUTPUT);
    assert_true(text_is(request.namespace, "ns"));
    assert_true(text_is(request.pod, "pod"));
    assert_true(text_is(request.container, "main"));
    assert_true(request.is_following && request.is_previous && request.has_tail);
    assert_int_equal(request.tail_lines, 0);
    assert_true(request.filter.has_timestamps && request.filter.has_limit);
    assert_int_equal(request.filter.limit, 9);
    assert_true(request.filter.has_since);
    assert_int_equal(request.filter.since.seconds, NOW_MS / 1000 - 100);
    assert_int_equal(request.filter.since.nanos, 500000000);
    assert_true(request.filter.hides_stderr);
    assert_false(request.filter.hides_stdout);
    assert_int_equal(decode("GET", "/containerLogs/ns/pod/main?sinceTime=2026-01-02T03%3A04%3A05Z",
                         &request, &error),
        ERR_OK);
    assert_int_equal(request.filter.since.seconds, 1767323045);
}

static void a_command_keeps_its_words_and_loses_stderr_to_a_terminal(void **cmocka_state)
{
    struct node_request request;
    struct error error;
    (void)cmocka_state;

    assert_int_equal(decode("POST",
                         "/exec/ns/pod/main?command=sh&command=-c&command=a%0A%09b&command=&"
                         "input=1&output=1&error=1&tty=1",
                         &request, &error),
        ERR_OK);
    assert_int_equal(request.kind, NODE_REQUEST_EXEC);
    assert_string_equal(request.command[0], "sh");
    assert_string_equal(request.command[2], "a\n\tb");
    assert_string_equal(request.command[3], "");
    assert_null(request.command[4]);
    assert_true(request.has_stdin && request.has_stdout && request.has_tty);
    assert_false(request.has_stderr);
    assert_int_equal(
        decode("GET", "/attach/ns/pod/main?output=1&error=1", &request, &error), ERR_OK);
    assert_true(request.has_stderr);
    assert_null(request.command);
}

static void ports_come_one_by_one_or_in_a_list(void **cmocka_state)
{
    struct node_request request;
    struct error error;
    (void)cmocka_state;

    assert_int_equal(
        decode("GET", "/portForward/ns/pod?port=80,81&port=65535", &request, &error), ERR_OK);
    assert_int_equal(request.ports_count, 3);
    assert_int_equal(request.ports[2], 65535);
    assert_int_equal(decode("POST", "/portForward/ns/pod", &request, &error), ERR_OK);
    assert_int_equal(request.ports_count, 0);
}

static void what_is_wrong_is_named(void **cmocka_state)
{
    static const struct {
        const char *method, *target;
        enum err err;
        const char *text;
    } bad[] = {{"GET", "/", ERR_NOT_FOUND, "404 page not found"},
        {"GET", "/exec/ns/pod", ERR_NOT_FOUND, "404"},
        {"GET", "/portForward/ns/pod/main", ERR_NOT_FOUND, "404"},
        {"POST", "/containerLogs/ns/pod/main", ERR_UNSUPPORTED, "method"},
        {"DELETE", "/exec/ns/pod/main", ERR_UNSUPPORTED, "method"},
        {"GET", "/containerLogs/ns/pod/main?follow=maybe", ERR_INVALID, "follow: \"maybe\""},
        {"GET", "/containerLogs/ns/pod/main?tailLines=-1", ERR_INVALID, "tailLines: \"-1\""},
        {"GET", "/containerLogs/ns/pod/main?limitBytes=0", ERR_INVALID, "limitBytes"},
        {"GET", "/containerLogs/ns/pod/main?sinceTime=now", ERR_INVALID, "sinceTime"},
        {"GET", "/containerLogs/ns/pod/main?sinceSeconds=1&sinceTime=2026-01-02T03:04:05Z",
            ERR_INVALID, "at most one"},
        {"GET", "/containerLogs/ns/pod/main?stream=Stdin", ERR_INVALID, "stream: \"Stdin\""},
        {"GET", "/exec/ns/pod/main?output=1", ERR_INVALID, "command"},
        {"GET", "/exec/ns/pod/main?command=a", ERR_INVALID, "stdin, stdout, stderr"},
        {"GET", "/exec/ns/pod/main?command=a&error=1&tty=1", ERR_INVALID, "stdin, stdout, stderr"},
        {"GET", "/portForward/ns/pod?port=0", ERR_INVALID, "port: \"0\""},
        {"GET", "/tunnel/ns/pod?ip=name&port=1", ERR_INVALID, "one ip and one port"},
        {"GET", "/tunnel/ns/pod?ip=10.0.0.1&port=1,2", ERR_INVALID, "one ip and one port"},
        {"GET", "/exec/%00", ERR_MALFORMED, "target"}};
    struct node_request request;
    struct error error;
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(decode(bad[i].method, bad[i].target, &request, &error), bad[i].err);
        assert_int_equal(error.code, bad[i].err);
        if (strstr(error.text, bad[i].text) == NULL) {
            fail_msg("%s: \"%s\"", bad[i].target, error.text);
        }
    }
}

static void the_right_follows_from_the_decoded_path(void **cmocka_state)
{
    static const struct {
        const char *method, *target, *verb, *part, *other;
    } cases[] = {{"GET", "/metrics", "get", "metrics", NULL},
        {"GET", "/metrics/cadvisor", "get", "metrics", NULL},
        {"GET", "/%6detrics/slis", "get", "metrics", NULL},
        {"GET", "/stats/summary", "get", "stats", NULL},
        {"GET", "/healthz", "get", "healthz", "proxy"}, {"GET", "/pods", "get", "pods", "proxy"},
        {"GET", "/configz", "get", "configz", "proxy"}, {"GET", "/%6cogs/", "get", "log", NULL},
        {"GET", "/containerLogs/a/b/c", "get", "proxy", NULL},
        {"GET", "/exec/a/b/c?command=a&output=1", "create", "proxy", NULL},
        {"GET", "/%65xec/a/b/c?command=a&output=1", "create", "proxy", NULL},
        {"GET", "/%61ttach/a/b/c?output=1", "create", "proxy", NULL},
        {"GET", "/%70ortForward/a/b", "create", "proxy", NULL},
        {"GET", "/%74unnel/a/b?ip=10.0.0.1&port=1", "create", "proxy", NULL},
        {"GET", "/metrics/../exec/a/b/c", "get", "proxy", NULL},
        {"POST", "/anything", "create", "proxy", NULL}};
    struct node_request request;
    struct error error;
    const char *parts[2];
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        bool is_valid = decode(cases[i].method, cases[i].target, &request, &error) == ERR_OK;

        assert_string_equal(
            node_request_right(bytes_of_string(cases[i].method), is_valid ? &request : NULL, parts),
            cases[i].verb);
        assert_string_equal(parts[0], cases[i].part);
        assert_true(cases[i].other == NULL ? parts[1] == NULL : parts[1] != NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(all_options_of_output_are_read, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_command_keeps_its_words_and_loses_stderr_to_a_terminal, setup, teardown),
        cmocka_unit_test_setup_teardown(ports_come_one_by_one_or_in_a_list, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_wrong_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(the_right_follows_from_the_decoded_path, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
