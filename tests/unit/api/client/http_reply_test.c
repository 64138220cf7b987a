/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/http_reply.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* Read `text` in pieces of `step` bytes; the body and how it ended. */
static enum err read_in_steps(
    const char *text, size_t step, struct http_reply *reply, struct buffer *body)
{
    size_t size = strlen(text);
    size_t at = 0;
    size_t end = 0;
    enum err err = ERR_OK;

    http_reply_init(reply, false);
    while (err == ERR_OK && end < size && reply->phase != HTTP_REPLY_DONE) {
        size_t used = 0;
        /* A piece of its exact size, so that a read behind it is seen. */
        uint8_t *piece;
        end = end + step < size ? end + step : size;
        piece = malloc(end - at);
        assert_non_null(piece);
        memcpy(piece, text + at, end - at);
        err = http_reply_decode(reply, bytes_of(piece, end - at), body, &used);
        free(piece);
        at += used;
    }
    return err;
}

static void assert_body(const char *text, unsigned code, const char *expected, bool keeps_alive)
{
    for (size_t step = 1; step <= strlen(text); step++) {
        struct http_reply reply;
        struct buffer body;

        buffer_init(&body, 1 << 20);
        assert_int_equal(read_in_steps(text, step, &reply, &body), ERR_OK);
        assert_int_equal(http_reply_end(&reply), ERR_OK);
        assert_int_equal(reply.code, code);
        assert_int_equal(reply.keeps_alive, keeps_alive);
        assert_true(bytes_are_equal(buffer_bytes(&body), bytes_of_string(expected)));
        buffer_deinit(&body);
    }
}

static void a_body_ends_as_its_head_says(void **cmocka_state)
{
    (void)cmocka_state;
    assert_body("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", 200, "hello", true);
    assert_body("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nhel\r\n2\r\nlo\r\n"
                "0\r\n\r\n",
        200, "hello", true);
    assert_body("HTTP/1.1 200 OK\r\n\r\nhello", 200, "hello", false);
    assert_body("HTTP/1.1 204 No Content\r\n\r\n", 204, "", true);
    assert_body("HTTP/1.1 404\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", 404, "", false);
}

static void informational_answers_are_passed_over(void **cmocka_state)
{
    (void)cmocka_state;
    assert_body("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nContent-Length: 2\r\n\r\nok",
        201, "ok", true);
}

/* As small programs write them by hand. */
static void lines_may_end_in_a_line_feed_alone(void **cmocka_state)
{
    (void)cmocka_state;
    assert_body("HTTP/1.1 200 OK\nContent-Length: 5\n\nhello", 200, "hello", true);
    assert_body("HTTP/1.0 200 OK\r\nA: b\n\r\n\nhello", 200, "\nhello", false);
}

static void a_head_may_have_hundreds_of_fields(void **cmocka_state)
{
    struct http_reply reply;
    struct buffer text, body;

    (void)cmocka_state;
    buffer_init(&text, 1 << 16);
    buffer_init(&body, 64);
    assert_int_equal(buffer_append(&text, "HTTP/1.1 200 OK\r\n", 17), ERR_OK);
    for (int i = 0; i < 500; i++) {
        assert_int_equal(buffer_append(&text, "Set-Cookie: a=b\r\n", 17), ERR_OK);
    }
    assert_int_equal(buffer_append(&text, "\r\nok\0", 5), ERR_OK);
    assert_int_equal(read_in_steps((const char *)text.base, text.size, &reply, &body), ERR_OK);
    assert_int_equal(reply.code, 200);
    buffer_deinit(&text);
    buffer_deinit(&body);
}

static void what_is_no_answer_is_refused(void **cmocka_state)
{
    static const struct {
        const char *text;
        enum err err;
    } cases[] = {{"SSH-2.0-OpenSSH\r\n\r\n", ERR_MALFORMED},
        {"HTTP/2.0 200 OK\r\n\r\n", ERR_VERSION}, {"HTTP/1.1 2000\r\n\r\n", ERR_MALFORMED},
        {"HTTP/1.1 abc\r\n\r\n", ERR_MALFORMED},
        {"HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", ERR_MALFORMED},
        {"HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
            ERR_MALFORMED},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n", ERR_UNSUPPORTED},
        {"HTTP/1.1 200 OK\r\n folded\r\n\r\n", ERR_MALFORMED},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding : chunked\r\n\r\n", ERR_MALFORMED},
        {"HTTP/1.1 200 OK\r\nA\rSet-Cookie: a=b\r\n\r\n", ERR_MALFORMED},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n", ERR_MALFORMED}};

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct http_reply reply;
        struct buffer body;

        buffer_init(&body, 64);
        assert_int_equal(
            read_in_steps(cases[i].text, strlen(cases[i].text), &reply, &body), cases[i].err);
        buffer_deinit(&body);
    }
}

static void an_end_in_the_middle_is_told(void **cmocka_state)
{
    struct http_reply reply;
    struct buffer body;

    (void)cmocka_state;
    buffer_init(&body, 64);
    assert_int_equal(
        read_in_steps("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhello", 1, &reply, &body),
        ERR_OK);
    assert_int_equal(http_reply_end(&reply), ERR_CONNECTION);
    buffer_deinit(&body);
}

static void what_follows_an_upgrade_is_given_as_it_is(void **cmocka_state)
{
    struct http_reply reply;
    struct buffer body;

    (void)cmocka_state;
    buffer_init(&body, 64);
    assert_int_equal(read_in_steps("HTTP/1.1 101 Switching Protocols\r\nContent-Length: 0\r\n"
                                   "Upgrade: SPDY/3.1\r\n\r\n\r\n0\r\n",
                         1, &reply, &body),
        ERR_OK);
    assert_int_equal(reply.code, 101);
    assert_true(bytes_are_equal(buffer_bytes(&body), bytes_of_string("\r\n0\r\n")));
    assert_false(reply.keeps_alive);
    assert_int_equal(http_reply_end(&reply), ERR_OK);
    buffer_deinit(&body);
}

static void the_head_can_be_had_field_by_field(void **cmocka_state)
{
    const char *text = "HTTP/1.1 100 Continue\r\nA: b\r\n\r\nHTTP/1.1 200 OK: yes\r\nOne: 1\r\n"
                       "Two:\r\nThree:  a: b \r\nContent-Length: 2\r\n\r\nok";
    static const char *const fields[][2] = {
        {"One", "1"}, {"Two", ""}, {"Three", "a: b"}, {"Content-Length", "2"}};
    struct bytes rest, name, value;
    struct http_reply reply;
    struct buffer head, body;
    size_t used;

    (void)cmocka_state;
    buffer_init(&head, 1024);
    buffer_init(&body, 64);
    http_reply_init(&reply, false);
    reply.head = &head;
    assert_int_equal(http_reply_decode(&reply, bytes_of_string(text), &body, &used), ERR_OK);
    assert_true(reply.has_body);
    assert_true(reply.size == 2 && reply.left == 0);
    rest = buffer_bytes(&head);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        assert_true(http_reply_next_field(&rest, &name, &value));
        assert_true(bytes_are_equal(name, bytes_of_string(fields[i][0])));
        assert_true(bytes_are_equal(value, bytes_of_string(fields[i][1])));
    }
    assert_false(http_reply_next_field(&rest, &name, &value));
    buffer_deinit(&head);
    buffer_deinit(&body);
}

static void only_redirects_within_the_server_are_followed(void **cmocka_state)
{
    static const char *const cases[][2] = {{"/a?b", "/a?b"}, {"https://host/a", "/a"},
        {"https://host:443/a", "/a"}, {"https://host:444/a", ""}, {"https://other/a", ""},
        {"http://host/a", ""}, {"//other/a", ""}, {"/a b", ""}, {"https://host", ""}};
    char head[128];

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        snprintf(head, sizeof head, "HTTP/1.1 307 \r\nLocation: %s\r\n\r\n", cases[i][0]);
        assert_true(bytes_are_equal(
            bytes_of_string(cases[i][1]), http_reply_redirect(&(struct http_reply){.code = 307},
                                              bytes_of_string(head), bytes_of_string("host:443"))));
    }
}

static void a_date_is_read_or_ignored(void **state)
{
    static const struct {
        const char *text;
        uint64_t seconds;
    } cases[] = {{"Sun, 06 Nov 1994 08:49:37 GMT", 784111777}, {"Sun, 06 Now 1994 08:49:37 GMT", 0},
        {"Sun, 06 Nov 1994 08:49:37 CET", 0}, {"Sun, 06 Nov 1894 08:49:37 GMT", 0}, {"Sun", 0}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buffer body = {0};
        struct http_reply reply;
        char head[128];

        (void)snprintf(head, sizeof head, "HTTP/1.1 204 OK\r\nDate: %s\r\n\r\n", cases[i].text);
        assert_int_equal(read_in_steps(head, strlen(head), &reply, &body), ERR_OK);
        assert_int_equal(reply.date_ms, cases[i].seconds * 1000);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_body_ends_as_its_head_says),
        cmocka_unit_test(informational_answers_are_passed_over),
        cmocka_unit_test(lines_may_end_in_a_line_feed_alone),
        cmocka_unit_test(a_head_may_have_hundreds_of_fields),
        cmocka_unit_test(what_is_no_answer_is_refused),
        cmocka_unit_test(an_end_in_the_middle_is_told),
        cmocka_unit_test(what_follows_an_upgrade_is_given_as_it_is),
        cmocka_unit_test(the_head_can_be_had_field_by_field),
        cmocka_unit_test(a_date_is_read_or_ignored),
        cmocka_unit_test(only_redirects_within_the_server_are_followed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
