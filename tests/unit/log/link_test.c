/* SPDX-License-Identifier: Apache-2.0 */
#include "log/link.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/trace.h"
#include "support/alloc_fault.h"
#include "support/link_pair.h"

static int traced;

static void on_traced(void *data, enum trace_level level, const char *line)
{
    (void)data;
    (void)level;
    (void)line;
    traced++;
}

/* Bytes that differ from place to place and from frame to frame. */
static uint8_t *pattern(size_t size, unsigned salt)
{
    enum { PERIOD = 1 << 16 };
    uint8_t *base = malloc(size > 0 ? size : 1);

    assert_non_null(base);
    for (size_t i = 0; i < size && i < PERIOD; i++) {
        base[i] = (uint8_t)(i * 31 + (i >> 8) * 7 + salt);
    }
    for (size_t i = PERIOD; i < size; i += PERIOD) {
        memcpy(base + i, base, size - i < PERIOD ? size - i : PERIOD);
    }
    return base;
}

static enum err send_pattern(struct link *link, enum frame_type type, size_t size, unsigned salt)
{
    uint8_t *base = pattern(size, salt);
    struct bytes parts[3] = {
        bytes_of(base, size / 3), bytes_of(base + size / 3, 0), bytes_of(base + size / 3, 0)};
    enum err err;

    parts[2].size = size - size / 3;
    err = link_send(link, type, parts, 3);
    free(base);
    return err;
}

/* Take the next frame off what was received and compare it. */
static void assert_next(
    struct link_end *end, size_t *at, enum frame_type type, size_t size, unsigned salt)
{
    uint8_t *base = pattern(size, salt);
    const uint8_t *got = end->received.base + *at;

    assert_true(*at + 5 + size <= end->received.size);
    assert_int_equal(got[0], type);
    assert_int_equal(bytes_get_u32(got + 1), size);
    assert_true(size == 0 || memcmp(got + 5, base, size) == 0);
    *at += 5 + size;
    free(base);
}

static void both_ends_become_ready_and_know_each_other(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct link_pair pair;

        link_pair_init(&pair, is_sealed);
        link_pair_meet(&pair);
        assert_int_equal(pair.server.hello.server_id, 2);
        assert_int_equal(pair.server.hello.purpose, LINK_MESSAGES);
        assert_string_equal(pair.server.hello.address, "");
        assert_int_equal(pair.client.hello.server_id, 1);
        assert_string_equal(pair.client.hello.address, env_listener_address(pair.listener));
        assert_string_equal(
            link_peer_address(pair.client.link), env_listener_address(pair.listener));
        assert_int_equal(link_peer_hello(pair.server.link)->server_id, 2);
        if (is_sealed) {
            assert_int_equal(link_identity(pair.server.link)->server_id, 2);
            assert_int_equal(link_identity(pair.client.link)->server_id, 1);
        } else {
            assert_null(link_identity(pair.server.link));
        }
        link_pair_deinit(&pair);
    }
}

static const size_t sizes[] = {0, 1, 7, 8, 9, 100, 1100, 1100, 1100, 4095, 4096, 4097, 16375, 16376,
    16377, 16384, 3, 65536, 65537, 0, 300000, 1100, FRAME_SIZE_MAX, 5};

static void frames_of_every_size_arrive_in_order_in_both_directions(void **cmocka_state)
{
    int count = (int)(sizeof sizes / sizeof sizes[0]);

    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct link_pair pair;
        size_t server_at = 0;
        size_t client_at = 0;

        link_pair_init(&pair, is_sealed);
        link_pair_meet(&pair);
        for (int i = 0; i < count; i++) {
            assert_int_equal(
                send_pattern(pair.client.link, FRAME_APPEND, sizes[i], (unsigned)i), ERR_OK);
            assert_int_equal(
                send_pattern(pair.server.link, FRAME_PROPOSE, sizes[i], 50 + (unsigned)i), ERR_OK);
        }
        link_pair_await(&pair, &pair.server.frames, count);
        link_pair_await(&pair, &pair.client.frames, count);
        for (int i = 0; i < count; i++) {
            assert_next(&pair.server, &server_at, FRAME_APPEND, sizes[i], (unsigned)i);
            assert_next(&pair.client, &client_at, FRAME_PROPOSE, sizes[i], 50 + (unsigned)i);
        }
        assert_int_equal(link_queued(pair.client.link), 0);
        link_pair_deinit(&pair);
    }
}

static void a_frame_beyond_its_bound_is_not_sent(void **cmocka_state)
{
    struct link_pair pair;
    struct bytes part;
    uint8_t *base = pattern(FRAME_SIZE_MAX + 1, 0);

    (void)cmocka_state;
    link_pair_init(&pair, true);
    link_pair_meet(&pair);
    part = bytes_of(base, 257);
    assert_int_equal(link_send(pair.client.link, FRAME_VOTE, &part, 1), ERR_TOO_BIG);
    part.size = FRAME_SIZE_MAX + 1;
    assert_int_equal(link_send(pair.client.link, FRAME_APPEND, &part, 1), ERR_TOO_BIG);
    assert_int_equal(send_pattern(pair.client.link, FRAME_VOTE, 33, 1), ERR_OK);
    link_pair_await(&pair, &pair.server.frames, 1);
    assert_int_equal(pair.server.received.size, 5 + 33);
    free(base);
    link_pair_deinit(&pair);
}

/* Connect and expect the server's end to close with `code`, once traced, and the client's end not
 * to become ready. */
static void assert_refused(struct link_pair *pair, enum err code)
{
    traced = 0;
    link_pair_connect(pair);
    link_pair_await(pair, &pair->client.closed, 1);
    link_pair_await(pair, &pair->server.closed, 1);
    assert_int_equal(pair->server.error.code, code);
    assert_int_equal(pair->server.ready, 0);
    assert_int_equal(pair->client.ready, 0);
    assert_true(pair->server.error.text[0] != '\0');
    assert_true(traced >= 1);
    link_pair_deinit(pair);
}

static void another_cluster_is_refused(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct link_pair pair;

        link_pair_init(&pair, is_sealed);
        pair.client.options.hello.cluster_id[15] ^= 1;
        assert_refused(&pair, ERR_UNAUTHORIZED);
    }
}

static void a_server_that_is_not_who_its_certificate_says_is_refused(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    pair.client.options.hello.server_id = 3;
    assert_refused(&pair, ERR_UNAUTHORIZED);
}

static void an_administrator_does_not_pass_for_a_server(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    link_pair_present(&pair, HOLDER_ADMIN, 0);
    assert_refused(&pair, ERR_FORBIDDEN);
}

static void strangers_are_refused_by_tls(void **cmocka_state)
{
    static const enum link_holder strangers[] = {HOLDER_NOBODY, HOLDER_FOREIGN_SERVER};

    (void)cmocka_state;
    for (size_t i = 0; i < 2; i++) {
        struct link_pair pair;

        link_pair_init(&pair, true);
        link_pair_present(&pair, strangers[i], 2);
        traced = 0;
        link_pair_connect(&pair);
        link_pair_await(&pair, &pair.client.closed, 1);
        link_pair_await(&pair, &pair.server.closed, 1);
        assert_int_equal(pair.server.error.code, ERR_UNAUTHORIZED);
        /* The alert is what the other end is told. */
        assert_int_equal(pair.client.error.code, ERR_FORBIDDEN);
        assert_int_equal(pair.client.ready + pair.server.ready, 0);
        assert_int_equal(traced, 2);
        link_pair_deinit(&pair);
    }
}

static void a_server_of_another_authority_is_not_believed(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    tls_context_destroy(&pair.server.options.tls);
    pair.server.options.tls = link_pair_context(HOLDER_FOREIGN_SERVER, 1, true);
    link_pair_connect(&pair);
    link_pair_await(&pair, &pair.client.closed, 1);
    link_pair_await(&pair, &pair.server.closed, 1);
    assert_int_equal(pair.client.error.code, ERR_UNAUTHORIZED);
    assert_int_equal(pair.server.error.code, ERR_FORBIDDEN);
    link_pair_deinit(&pair);
}

static void the_owner_has_the_last_word(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    error_set(&pair.refusal, ERR_FORBIDDEN, "server 2 is not a member");
    assert_refused(&pair, ERR_FORBIDDEN);
}

static void plain_bytes_are_not_tls(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    tls_context_destroy(&pair.client.options.tls);
    link_pair_connect(&pair);
    link_pair_await(&pair, &pair.server.closed, 1);
    assert_int_equal(pair.server.error.code, ERR_TLS);
    link_pair_await(&pair, &pair.client.closed, 1);
    link_pair_deinit(&pair);
}

static void a_joining_server_needs_no_certificate_but_may_only_ask(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_abusing = 0; is_abusing < 2; is_abusing++) {
        struct link_pair pair;

        link_pair_init(&pair, true);
        tls_context_destroy(&pair.server.options.tls);
        pair.server.options.tls = link_pair_context(HOLDER_SERVER, 1, true);
        link_pair_present(&pair, HOLDER_NOBODY, 0);
        pair.client.options.hello = (struct link_hello){.purpose = LINK_JOIN};
        link_pair_meet(&pair);
        assert_int_equal(link_identity(pair.server.link)->role, PKI_ROLE_ANONYMOUS);
        assert_int_equal(pair.client.hello.server_id, 1);
        assert_int_equal(send_pattern(pair.client.link, FRAME_REQUEST, 100, 1), ERR_OK);
        link_pair_await(&pair, &pair.server.frames, 1);
        if (is_abusing) {
            assert_int_equal(send_pattern(pair.client.link, FRAME_PROPOSE, 100, 1), ERR_OK);
            link_pair_await(&pair, &pair.server.closed, 1);
            assert_int_equal(pair.server.error.code, ERR_PROTOCOL);
            link_pair_await(&pair, &pair.client.closed, 1);
            assert_int_equal(pair.client.error.code, ERR_CLOSED);
            assert_int_equal(pair.server.frames, 1);
        }
        link_pair_deinit(&pair);
    }
}

static void without_a_certificate_nobody_is_a_member_or_a_client(void **cmocka_state)
{
    (void)cmocka_state;
    for (int purpose = LINK_MESSAGES; purpose <= LINK_CLIENT; purpose++) {
        struct link_pair pair;

        link_pair_init(&pair, true);
        tls_context_destroy(&pair.server.options.tls);
        pair.server.options.tls = link_pair_context(HOLDER_SERVER, 1, true);
        link_pair_present(&pair, HOLDER_NOBODY, 0);
        pair.client.options.hello.purpose = (enum link_purpose)purpose;
        if (purpose == LINK_CLIENT) {
            pair.client.options.hello.server_id = 0;
        }
        assert_refused(&pair, ERR_FORBIDDEN);
    }
}

static void a_client_may_not_speak_of_consensus(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    link_pair_present(&pair, HOLDER_ADMIN, 0);
    pair.client.options.hello.purpose = LINK_CLIENT;
    pair.client.options.hello.server_id = 0;
    link_pair_meet(&pair);
    assert_int_equal(send_pattern(pair.client.link, FRAME_PROPOSE, 1100, 1), ERR_OK);
    link_pair_await(&pair, &pair.server.frames, 1);
    traced = 0;
    assert_int_equal(send_pattern(pair.client.link, FRAME_APPEND, 1100, 1), ERR_OK);
    link_pair_await(&pair, &pair.server.closed, 1);
    assert_int_equal(pair.server.error.code, ERR_PROTOCOL);
    assert_int_equal(pair.server.frames, 1);
    assert_int_equal(traced, 1);
    link_pair_await(&pair, &pair.client.closed, 1);
    assert_int_equal(pair.client.error.code, ERR_CLOSED);
    link_pair_deinit(&pair);
}

static void a_second_hello_is_a_violation(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    link_pair_meet(&pair);
    assert_int_equal(send_pattern(pair.client.link, FRAME_HELLO, 40, 1), ERR_OK);
    link_pair_await(&pair, &pair.server.closed, 1);
    assert_int_equal(pair.server.error.code, ERR_PROTOCOL);
    link_pair_deinit(&pair);
}

static void nobody_listening_is_a_refusal(void **cmocka_state)
{
    struct link_pair pair;
    char address[ENV_ADDRESS_MAX];
    struct error error;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    snprintf(address, sizeof address, "%s", env_listener_address(pair.listener));
    env_listener_destroy(&pair.listener);
    assert_int_equal(
        link_connect(pair.world.env, address, &pair.client.options, &pair.client.link, &error),
        ERR_OK);
    link_pair_await(&pair, &pair.client.closed, 1);
    assert_int_equal(pair.client.error.code, ERR_REFUSED);
    assert_non_null(strstr(pair.client.error.text, address));
    link_pair_deinit(&pair);
}

static void a_slow_reader_makes_sending_fail_and_nothing_is_lost(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct link_pair pair;
        size_t at = 0;
        int sent = 0;
        int large = 0;
        const int turns = 30;

        link_pair_init(&pair, is_sealed);
        pair.server.pauses_at = MOMENT_READY;
        link_pair_meet(&pair);
        /* The kernel's buffers fill first. */
        for (int turn = 0; turn < turns; turn++) {
            while (
                send_pattern(pair.client.link, FRAME_APPEND, 8 << 20, (unsigned)sent) == ERR_OK) {
                sent++;
                assert_true(sent < 100);
            }
            posix_world_run_for(&pair.world, 1);
        }
        large = sent;
        assert_int_equal(send_pattern(pair.client.link, FRAME_APPEND, 8 << 20, 0), ERR_TOO_MANY);
        assert_true(link_queued(pair.client.link) <= LINK_QUEUE_MAX);
        /* A small one may still fit. */
        while (send_pattern(pair.client.link, FRAME_PROPOSE, 100000, (unsigned)sent) == ERR_OK) {
            sent++;
        }
        assert_int_equal(pair.server.frames, 0);
        link_resume(pair.server.link);
        link_pair_await(&pair, &pair.server.frames, sent);
        for (int i = 0; i < sent; i++) {
            assert_next(&pair.server, &at, i < large ? FRAME_APPEND : FRAME_PROPOSE,
                i < large ? 8 << 20 : 100000, (unsigned)i);
        }
        assert_int_equal(at, pair.server.received.size);
        assert_int_equal(link_queued(pair.client.link), 0);
        link_pair_deinit(&pair);
    }
}

static void a_pause_at_every_frame_loses_none(void **cmocka_state)
{
    const int count = 200;

    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct link_pair pair;
        size_t at = 0;

        link_pair_init(&pair, is_sealed);
        pair.server.pauses_at = MOMENT_FRAME;
        link_pair_meet(&pair);
        for (int i = 0; i < count; i++) {
            assert_int_equal(
                send_pattern(pair.client.link, FRAME_APPEND, (size_t)i * 111 % 9000, (unsigned)i),
                ERR_OK);
        }
        for (int i = 0; i < count; i++) {
            link_pair_await(&pair, &pair.server.frames, i + 1);
            assert_int_equal(pair.server.frames, i + 1);
            link_resume(pair.server.link);
        }
        for (int i = 0; i < count; i++) {
            assert_next(&pair.server, &at, FRAME_APPEND, (size_t)i * 111 % 9000, (unsigned)i);
        }
        link_pair_deinit(&pair);
    }
}

static void a_link_may_be_destroyed_in_each_of_its_callbacks(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        for (int at = MOMENT_READY; at <= MOMENT_CLOSED; at++) {
            for (int is_server = 0; is_server < 2; is_server++) {
                struct link_pair pair;
                struct link_end *one = is_server ? &pair.server : &pair.client;
                struct link_end *other = is_server ? &pair.client : &pair.server;

                link_pair_init(&pair, is_sealed);
                one->destroys_at = (enum link_moment)at;
                link_pair_connect(&pair);
                if (at != MOMENT_READY) {
                    link_pair_await(&pair, &pair.client.ready, 1);
                    link_pair_await(&pair, &pair.server.ready, 1);
                    for (int i = 0; i < 3; i++) {
                        assert_int_equal(send_pattern(other->link, FRAME_APPEND, 70000, 1), ERR_OK);
                        assert_int_equal(send_pattern(other->link, FRAME_APPEND, 70, 1), ERR_OK);
                        assert_int_equal(send_pattern(one->link, FRAME_APPEND, 70, 1), ERR_OK);
                    }
                }
                if (at == MOMENT_CLOSED) {
                    link_pair_await(&pair, &one->frames, 6);
                    link_destroy(&other->link, true);
                }
                link_pair_await(&pair, &one->destroyed, 1);
                if (at != MOMENT_CLOSED) {
                    link_pair_await(&pair, &other->closed, 1);
                }
                assert_int_equal(one->frames, at == MOMENT_READY ? 0 : at == MOMENT_FRAME ? 1 : 6);
                link_pair_deinit(&pair);
            }
        }
    }
}

/* Also where the link was the last that used its hub, in whose buffer they lie. */
static void a_frame_outlives_a_link_destroyed_by_it(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct link_pair pair;

        link_pair_init(&pair, is_sealed);
        pair.client.options.hub = NULL;
        pair.client.destroys_at = MOMENT_FRAME;
        link_pair_meet(&pair);
        assert_int_equal(send_pattern(pair.server.link, FRAME_APPEND, 70, 1), ERR_OK);
        link_pair_await(&pair, &pair.client.destroyed, 1);
        link_pair_deinit(&pair);
    }
}

static void what_was_queued_is_still_sent_when_asked_for(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct link_pair pair;
        size_t at = 0;

        link_pair_init(&pair, is_sealed);
        link_pair_meet(&pair);
        for (unsigned i = 0; i < 4; i++) {
            assert_int_equal(send_pattern(pair.client.link, FRAME_APPEND, 5 << 20, i), ERR_OK);
            /* Frames on their way to us must not make the kernel throw ours away. */
            assert_int_equal(send_pattern(pair.server.link, FRAME_APPEND, 1 << 20, i), ERR_OK);
        }
        link_destroy(&pair.client.link, true);
        assert_null(pair.client.link);
        link_pair_await(&pair, &pair.server.closed, 1);
        assert_int_equal(pair.server.error.code, ERR_CLOSED);
        assert_int_equal(pair.server.frames, 4);
        for (unsigned i = 0; i < 4; i++) {
            assert_next(&pair.server, &at, FRAME_APPEND, 5 << 20, i);
        }
        assert_int_equal(pair.client.closed, 0);
        link_destroy(&pair.server.link, false);
        posix_world_run_for(&pair.world, 20);
        link_pair_deinit(&pair);
    }
}

static void a_link_that_is_not_ready_sends_nothing(void **cmocka_state)
{
    struct link_pair pair;

    (void)cmocka_state;
    link_pair_init(&pair, true);
    link_pair_connect(&pair);
    assert_int_equal(send_pattern(pair.client.link, FRAME_APPEND, 10, 0), ERR_CLOSED);
    link_pair_await(&pair, &pair.server.ready, 1);
    link_pair_await(&pair, &pair.client.ready, 1);
    link_destroy(&pair.server.link, false);
    link_pair_await(&pair, &pair.client.closed, 1);
    assert_int_equal(pair.client.error.code, ERR_CLOSED);
    assert_int_equal(send_pattern(pair.client.link, FRAME_APPEND, 10, 0), ERR_CLOSED);
    link_pair_deinit(&pair);
}

static void send_three(struct link_pair *pair)
{
    static uint8_t zeroes[90000];

    for (size_t i = 1; i <= 3; i++) {
        struct bytes part = bytes_of(zeroes, 30000 * i);

        if (link_send(pair->client.link, FRAME_APPEND, &part, 1) != ERR_OK) {
            pair->settled += 1000;
        }
    }
}

static void without_memory_a_link_ends_in_good_order(void **cmocka_state)
{
    bool has_failed = true;
    long count = 0;

    (void)cmocka_state;
    for (; has_failed; count++) {
        struct link_pair pair;
        struct error error;

        link_pair_init(&pair, true);
        pair.is_scarce = true;
        pair.on_client_ready = send_three;
        assert_non_null(buffer_reserve(&pair.server.received, 1 << 20));
        alloc_fault_after(count);
        if (link_connect(pair.world.env, env_listener_address(pair.listener), &pair.client.options,
                &pair.client.link, &error) == ERR_OK) {
            link_pair_await(&pair, &pair.settled, 3);
        } else {
            assert_null(pair.client.link);
        }
        has_failed = alloc_fault_end();
        if (!has_failed) {
            assert_int_equal(pair.server.frames, 3);
        }
        link_pair_deinit(&pair);
    }
    assert_true(count > 10);
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    trace_set_sink(on_traced, NULL);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_ends_become_ready_and_know_each_other),
        cmocka_unit_test(frames_of_every_size_arrive_in_order_in_both_directions),
        cmocka_unit_test(a_frame_beyond_its_bound_is_not_sent),
        cmocka_unit_test(another_cluster_is_refused),
        cmocka_unit_test(a_server_that_is_not_who_its_certificate_says_is_refused),
        cmocka_unit_test(an_administrator_does_not_pass_for_a_server),
        cmocka_unit_test(strangers_are_refused_by_tls),
        cmocka_unit_test(a_server_of_another_authority_is_not_believed),
        cmocka_unit_test(the_owner_has_the_last_word),
        cmocka_unit_test(plain_bytes_are_not_tls),
        cmocka_unit_test(a_joining_server_needs_no_certificate_but_may_only_ask),
        cmocka_unit_test(without_a_certificate_nobody_is_a_member_or_a_client),
        cmocka_unit_test(a_client_may_not_speak_of_consensus),
        cmocka_unit_test(a_second_hello_is_a_violation),
        cmocka_unit_test(nobody_listening_is_a_refusal),
        cmocka_unit_test(a_slow_reader_makes_sending_fail_and_nothing_is_lost),
        cmocka_unit_test(a_pause_at_every_frame_loses_none),
        cmocka_unit_test(a_link_may_be_destroyed_in_each_of_its_callbacks),
        cmocka_unit_test(a_frame_outlives_a_link_destroyed_by_it),
        cmocka_unit_test(what_was_queued_is_still_sent_when_asked_for),
        cmocka_unit_test(a_link_that_is_not_ready_sends_nothing),
        cmocka_unit_test(without_memory_a_link_ends_in_good_order),
    };

    return cmocka_run_group_tests(tests, set_up, NULL);
}
