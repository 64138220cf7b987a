/* SPDX-License-Identifier: Apache-2.0 */
/*
 * GET /record/fork: streams the whole cluster state at a point in time, as the initial state of a
 * fork (reckon fork). It requires permission to read everything, and is recorded in the audit log.
 */
#include "api/exchange_impl.h"

#include "api/audit/exchange_audit.h"
#include "api/errors/exchange_errors.h"
#include "api/exchange_access.h"
#include "api/history/past_access.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/fork/fork_stream.h"
#include "history/fork/fork_view.h"
#include "security/pki.h"
#include "state/image.h"

#define CLUSTER_DEFAULT "reckon"

enum { CHUNK = 64 << 10 };

/* -- The response ------------------------------------------------------------------------------ */

static enum err write_head(
    struct exchange *exchange, const struct fork_choice *choice, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer mark = {.size_max = FORK_STREAM_HEADER_MAX};
    AUTO(pki_secret_deinit) struct buffer keys = {.size_max = FORK_STREAM_HEADER_MAX};
    struct fork_stream stream = {0};

    TRY(fork_encode(&choice->origin, &mark));
    if (choice->has_secrets) {
        TRY(seal_keys_write(&exchange->shared->seal_keys, exchange->view, &keys));
    } else if (fork_view_uses_key(exchange->view)) {
        TRY(buffer_append(&keys, choice->key, sizeof choice->key));
    }
    stream.mark = buffer_bytes(&mark);
    stream.keys = buffer_bytes(&keys);
    return fork_stream_begin(&stream, out);
}

static enum err write_snapshot(struct exchange *exchange, struct buffer *out)
{
    struct exchange_flow *flow = &exchange->flow;
    enum err err;

    while (out->size < EXCHANGE_PORTION && flow->work < EXCHANGE_TURN) {
        size_t before = out->size;

        err = image_writer_next(exchange->image, CHUNK, out);
        flow->work += out->size - before;
        TRY(err);
        if (out->size == before) {
            flow->is_over = true;
            break;
        }
    }
    return ERR_OK;
}

static void answer_fork(struct exchange *exchange)
{
    enum err err;

    if (!past_access_reaches(exchange, exchange_past_result(exchange)->revision)) {
        past_access_refuse(exchange);
        return;
    }
    err = write_head(exchange, exchange->forking, &exchange->reply.body);
    exchange->flow = (struct exchange_flow){0};
    if (err == ERR_OK) {
        exchange->image = image_writer_create(exchange->view);
        err = exchange->image != NULL ? ERR_OK : ERR_NO_MEMORY;
    }
    if (err != ERR_OK) {
        buffer_clear(&exchange->reply.body);
        exchange_fail_err(exchange, err);
        return;
    }
    exchange_audit_fork(exchange);
    exchange_flow_write(exchange, "application/octet-stream", write_snapshot);
}

/* -- The request ------------------------------------------------------------------------------- */

static bool may_read_secrets(struct exchange *exchange)
{
    const struct rbac_action action = {
        .verb = bytes_of_string("list"), .resource = bytes_of_string("secrets")};

    return exchange_check_access(exchange, &action);
}

void exchange_fork(struct exchange *exchange)
{
    struct bytes at = exchange->past.request->at;
    struct bytes cluster = exchange->past.request->cluster;
    struct fork_choice *choice = arena_alloc(&exchange->arena, sizeof *choice);

    if (choice == NULL) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return;
    }
    *choice = (struct fork_choice){
        .origin.cluster = cluster.size > 0 ? cluster : bytes_of_string(CLUSTER_DEFAULT),
        .has_secrets = exchange->past.request->secrets,
        .decrypter = seal_keys_decrypter(exchange->shared->seal_keys.base)};
    env_random(exchange->shared->env, choice->key, sizeof choice->key);
    if (choice->has_secrets && !may_read_secrets(exchange)) {
        return;
    }
    at = at.size > 0 ? at : bytes_of_string("-0s");
    if (cluster.size > FORK_CLUSTER_MAX ||
        when_parse(at, env_wall_ms(exchange->shared->env), &exchange->past.when) != ERR_OK) {
        exchange_bad_request(exchange,
            "at=%.*s: expected a revision, a timestamp such as "
            "2026-01-02T03:04:05Z, or a relative time such as -15m",
            TEXT_OF(at));
        return;
    }
    /* Mark this as a point-in-time read, so that expired history gets the same error messages. */
    exchange->past.is_asked = true;
    exchange->forking = choice;
    exchange_read_past(exchange, answer_fork);
}
