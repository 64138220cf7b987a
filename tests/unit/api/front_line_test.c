/* SPDX-License-Identifier: Apache-2.0 */
#include "api/front_line.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/env_sim.h"
#include "support/credentials.h"
#include "support/tls_pair.h"

enum { LARGE = 4 << 20, APPLICATION_DATA = 23 };

/* A line on virtual time, and the client at its other end. */
struct rig {
    struct env_sim *sim;
    struct env *env;
    struct env_listener *listener;
    struct tls_context *tls; /* NULL: nothing is secured. */
    struct front_line line;
    struct buffer input; /* Of the line. */
    struct env_stream *client;
    struct tls_end end;
    size_t got;       /* Bytes by the client, */
    uint8_t last;     /* and the last of them. */
    unsigned written; /* Writes that were answered ... */
    enum err result;  /* ... the last of them with this. */
};

static void on_written(void *data, enum err result)
{
    struct rig *rig = data;

    rig->written++;
    rig->result = result;
}

static void on_line_read(void *data, enum err result, struct bytes chunk)
{
    struct rig *rig = data;

    if (result == ERR_OK) {
        assert_int_equal(front_line_decrypt(&rig->line, chunk, &rig->input), ERR_OK);
        front_line_flush(&rig->line);
    }
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct rig *rig = data;

    assert_int_equal(
        front_line_init(&rig->line, rig->env, rig->tls, stream, on_written, rig), ERR_OK);
    env_stream_read_start(stream, on_line_read, rig);
}

static void on_said(void *data, enum err result)
{
    (void)result;
    free(data);
}

static void client_flush(struct rig *rig)
{
    struct bytes bytes;
    uint8_t *base;

    if (rig->end.output.size > 0) {
        base = buffer_take(&rig->end.output, &bytes.size);
        bytes.base = base;
        assert_int_equal(env_stream_write(rig->client, &bytes, 1, on_said, base), ERR_OK);
    }
}

static void on_client_read(void *data, enum err result, struct bytes chunk)
{
    struct rig *rig = data;

    rig->got += chunk.size;
    rig->last = chunk.size > 0 ? chunk.base[chunk.size - 1] : rig->last;
    if (result == ERR_OK && rig->tls != NULL) {
        tls_end_deliver(&rig->end, chunk, 1000);
        client_flush(rig);
    }
}

static void on_connected(void *data, enum err result)
{
    (void)data;
    assert_int_equal(result, ERR_OK);
}

static void pass(struct rig *rig, uint64_t time_ms)
{
    env_sim_run_until(rig->sim, env_sim_now_ns(rig->sim) + time_ms * ENV_SIM_MS);
}

static void rig_init(struct rig *rig, struct tls_context *tls)
{
    static const struct tls_options stranger = {
        .trusts_anybody = true, .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};
    struct error error = {0};

    *rig = (struct rig){.tls = tls};
    buffer_init(&rig->input, 1 << 20);
    assert_int_equal(env_sim_create(1, &rig->sim), ERR_OK);
    rig->env = env_sim_host_env(env_sim_host_create(rig->sim, "server"));
    assert_int_equal(
        env_listen(rig->env, "server:0", on_accepted, rig, &rig->listener, &error), ERR_OK);
    assert_int_equal(env_connect(rig->env, env_listener_address(rig->listener), on_connected, rig,
                         &rig->client, &error),
        ERR_OK);
    if (tls != NULL) {
        tls_end_init(&rig->end, &stranger, false, env_wall_ms(rig->env));
        client_flush(rig);
        env_stream_read_start(rig->client, on_client_read, rig);
    }
    pass(rig, 100);
}

static void rig_deinit(struct rig *rig)
{
    env_stream_destroy(&rig->client);
    front_line_close(&rig->line);
    pass(rig, 100);
    front_line_deinit(&rig->line);
    env_listener_destroy(&rig->listener);
    tls_end_deinit(&rig->end);
    buffer_deinit(&rig->input);
    env_sim_destroy(&rig->sim);
}

static struct tls_context *make_tls(void)
{
    struct credentials authority, server;
    struct tls_context *tls = NULL;
    struct error error = {0};

    credentials_make_authority(&authority);
    credentials_make_server(&server, &authority, 1);
    assert_int_equal(
        tls_context_create(&(struct tls_options){.authority = buffer_bytes(&authority.certificate),
                               .certificate = buffer_bytes(&server.certificate),
                               .key = buffer_bytes(&server.key),
                               .cluster_id = CREDENTIALS_CLUSTER,
                               .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)},
            &tls, &error),
        ERR_OK);
    credentials_deinit(&server);
    credentials_deinit(&authority);
    return tls;
}

/* An answer's body of `size` bytes. */
static struct buffer make_body(size_t size)
{
    struct buffer body;

    buffer_init(&body, size);
    assert_non_null(buffer_reserve(&body, size));
    memset(body.base, 'b', size);
    buffer_commit(&body, size);
    return body;
}

static void head_and_body_are_one_record_and_one_write(void **cmocka_state)
{
    struct tls_context *tls = make_tls();
    struct buffer body = make_body(3);
    struct rig rig;
    const uint8_t *record;
    unsigned before;
    (void)cmocka_state;

    rig_init(&rig, tls);
    assert_true(front_line_is_ready(&rig.line));
    before = rig.written;
    assert_int_equal(buffer_append(&rig.line.plain, "head ", 5), ERR_OK);
    front_line_give(&rig.line, &body);
    assert_null(body.base);
    assert_true(front_line_send(&rig.line));
    record = rig.line.output.base;
    assert_int_equal(record[0], APPLICATION_DATA);
    assert_int_equal(5 + (record[3] << 8 | record[4]), rig.line.output.size);
    front_line_flush(&rig.line);
    assert_int_equal(rig.line.writes, 1);
    pass(&rig, 100);
    assert_int_equal(rig.written, before + 1);
    tls_end_assert_received(&rig.end, "head bbb");
    rig_deinit(&rig);
    tls_context_destroy(&tls);
}

static void a_large_chunk_follows_the_header_without_a_copy(void **cmocka_state)
{
    struct buffer body = make_body(TLS_RECORD_SIZE_MAX);
    struct bytes chunk = buffer_bytes(&body);
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, NULL);
    assert_int_equal(buffer_append(&rig.line.plain, "head ", 5), ERR_OK);
    front_line_write(&rig.line, &chunk, 1);
    assert_int_equal(front_line_unsent(&rig.line), 0);
    assert_int_equal(rig.line.output.size, 5 + chunk.size);
    assert_memory_equal(rig.line.output.base, "head b", 6);
    buffer_deinit(&body);
    rig_deinit(&rig);
}

static void what_the_client_says_is_read_and_the_end_is_told(void **cmocka_state)
{
    struct tls_context *tls = make_tls();
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, tls);
    tls_end_send(&rig.end, "question");
    client_flush(&rig);
    pass(&rig, 100);
    assert_int_equal(rig.input.size, 8);
    assert_memory_equal(rig.input.base, "question", 8);
    front_line_end(&rig.line);
    pass(&rig, 100);
    assert_int_equal(rig.end.result, ERR_CLOSED);
    rig_deinit(&rig);
    tls_context_destroy(&tls);
}

static void a_client_that_takes_nothing_is_noticed_and_costs_little(void **cmocka_state)
{
    struct buffer body = make_body(LARGE);
    struct bytes large = buffer_bytes(&body);
    struct bytes last = bytes_of_string("!");
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, NULL);
    front_line_write(&rig.line, &large, 1);
    buffer_deinit(&body);
    for (unsigned i = 0; i < 10; i++) {
        assert_false(front_line_send(&rig.line));
        front_line_flush(&rig.line);
        pass(&rig, 100);
    }
    assert_in_range(rig.line.stalled_ms, 1, env_now_ms(rig.env) - 1);
    assert_in_range(front_line_queued(&rig.line) - front_line_unsent(&rig.line), 1,
        FRONT_LINE_SENDING_MAX + FRONT_LINE_PIECE_SIZE);
    front_line_write(&rig.line, &last, 1);
    env_stream_read_start(rig.client, on_client_read, &rig);
    for (unsigned i = 0; i < 1000 && front_line_queued(&rig.line) > 0; i++) {
        rig.line.turn_size = 0;
        (void)front_line_send(&rig.line);
        front_line_flush(&rig.line);
        pass(&rig, 1);
    }
    pass(&rig, 100);
    assert_int_equal(rig.got, LARGE + 1);
    assert_int_equal(rig.last, '!');
    assert_int_equal(rig.line.stalled_ms, 0);
    rig_deinit(&rig);
}

/* Of the second write the network takes the half for which it has room. */
static void what_is_taken_in_part_is_followed_by_its_rest(void **cmocka_state)
{
    enum { WRITES = 3, SIZE = 200 << 10 };
    struct buffer body = make_body(SIZE);
    struct bytes part = buffer_bytes(&body);
    struct rig rig;
    unsigned before;
    (void)cmocka_state;

    rig_init(&rig, NULL);
    before = rig.written;
    for (unsigned i = 0; i < WRITES; i++) {
        body.base[SIZE - 1] = (uint8_t)('0' + i);
        front_line_write(&rig.line, &part, 1);
        front_line_flush(&rig.line);
        pass(&rig, 100);
    }
    assert_in_range(front_line_queued(&rig.line), SIZE + 1, 2 * SIZE - 1);
    env_stream_read_start(rig.client, on_client_read, &rig);
    pass(&rig, 1000);
    assert_int_equal(rig.got, WRITES * SIZE);
    assert_int_equal(rig.last, '0' + WRITES - 1);
    assert_int_equal(rig.written, before + WRITES);
    buffer_deinit(&body);
    rig_deinit(&rig);
}

static void what_was_under_way_when_it_closed_is_answered(void **cmocka_state)
{
    struct buffer body = make_body(LARGE);
    struct rig rig;
    unsigned before;
    (void)cmocka_state;

    rig_init(&rig, NULL);
    front_line_give(&rig.line, &body);
    assert_false(front_line_send(&rig.line));
    front_line_flush(&rig.line);
    pass(&rig, 100);
    before = rig.written;
    assert_true(rig.line.writes > 0);
    front_line_close(&rig.line);
    assert_int_equal(rig.written, before);
    pass(&rig, 100);
    assert_true(rig.written > before);
    assert_int_equal(rig.result, ERR_CANCELED);
    assert_int_equal(rig.line.writes, 0);
    rig_deinit(&rig);
}

static void who_forgot_tls_is_told_so(void **cmocka_state)
{
    struct tls_context *tls = make_tls();
    struct bytes request = bytes_of_string("GET / HTTP/1.1\r\n\r\n");
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, NULL);
    env_stream_read_start(rig.client, on_client_read, &rig);
    assert_int_equal(
        tls_session_create(tls, true, env_wall_ms(rig.env), &rig.line.output, &rig.line.tls),
        ERR_OK);
    assert_int_equal(front_line_decrypt(&rig.line, request, &rig.input), ERR_PROTOCOL);
    assert_int_equal(rig.input.size, 0);
    assert_memory_equal(rig.line.output.base, "HTTP/1.0 400 ", 13);
    front_line_flush(&rig.line);
    pass(&rig, 100);
    assert_int_equal(rig.last, '\n');
    rig_deinit(&rig);
    tls_context_destroy(&tls);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(head_and_body_are_one_record_and_one_write),
        cmocka_unit_test(a_large_chunk_follows_the_header_without_a_copy),
        cmocka_unit_test(what_the_client_says_is_read_and_the_end_is_told),
        cmocka_unit_test(a_client_that_takes_nothing_is_noticed_and_costs_little),
        cmocka_unit_test(what_is_taken_in_part_is_followed_by_its_rest),
        cmocka_unit_test(what_was_under_way_when_it_closed_is_answered),
        cmocka_unit_test(who_forgot_tls_is_told_so),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
