/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/grpc_check.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/grpc/grpc_client.h"
#include "base/auto.h"
#include "base/kubernetes_version.h"
#include "base/protobuf.h"

enum {
    ANSWER_MAX = 64, /* More is no HealthCheckResponse. */
    TEXT_MAX = 512,
    FIELD_SERVICE = 1,
    FIELD_STATUS = 1,
    STATUS_SERVING = 1,
};

struct grpc_check {
    struct env_stream *stream;
    struct grpc_client client;
    grpc_check_ended_fn on_ended;
    void *data;
    bool is_ended;
    char address[ENV_ADDRESS_MAX];
};

static void end(struct grpc_check *check, enum err result, const char *text)
{
    if (!check->is_ended) {
        check->is_ended = true;
        check->on_ended(check->data, result, text);
    }
}

/* -- The answer -------------------------------------------------------------------------------- */

/* The status of a HealthCheckResponse; a field that is not there is 0, UNKNOWN. */
static uint64_t status_of(const struct grpc_client *client)
{
    struct protobuf_item item;
    struct bytes message;

    return grpc_client_response(client, &message) == ERR_OK &&
                   protobuf_read(&message, &item) == ERR_OK && item.number == FIELD_STATUS &&
                   item.wire == PROTOBUF_VARINT
               ? item.integer
               : 0;
}

static void finish(struct grpc_check *check)
{
    static const char *const names[] = {"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"};
    const struct grpc_client *client = &check->client;
    uint64_t status = status_of(client);
    char text[TEXT_MAX];

    if (!client->has_status) {
        snprintf(text, sizeof text, "error: health rpc probe failed: %s", client->status_text);
    } else if (client->status == GRPC_STATUS_UNIMPLEMENTED) {
        snprintf(text, sizeof text,
            "error: this server does not implement the grpc health protocol "
            "(grpc.health.v1.Health): %s",
            client->status_text);
    } else if (client->status != GRPC_STATUS_OK) {
        snprintf(text, sizeof text, "error: health rpc probe failed: code = %u desc = %s",
            (unsigned)client->status, client->status_text);
    } else if (status != STATUS_SERVING) {
        snprintf(text, sizeof text, "service unhealthy (responded with \"%s\")",
            status < sizeof names / sizeof *names ? names[status] : "UNKNOWN");
    } else {
        end(check, ERR_OK, "");
        return;
    }
    end(check, ERR_INVALID, text);
}

/* -- The connection ---------------------------------------------------------------------------- */

/* Bytes on their way may outlive the check. */
static void on_written(void *data, enum err result)
{
    (void)result; /* Reading tells as well. */
    free(data);
}

static enum err send_all(struct grpc_check *check)
{
    struct bytes output;
    enum err err;

    while ((err = grpc_client_output(&check->client, &output)) == ERR_OK && output.size > 0) {
        uint8_t *copy = malloc(output.size);
        struct bytes part = bytes_of(copy, output.size);

        if (copy == NULL) {
            return ERR_NO_MEMORY;
        }
        memcpy(copy, output.base, output.size);
        err = env_stream_write(check->stream, &part, 1, on_written, copy);
        if (err != ERR_OK) {
            free(copy);
            return err;
        }
    }
    return err;
}

static void fail(struct grpc_check *check, enum err err)
{
    char text[TEXT_MAX];

    snprintf(text, sizeof text, "error: health rpc probe failed: %s", err_text(err));
    end(check, err, text);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct grpc_check *check = data;

    if (result == ERR_OK) {
        result = grpc_client_input(&check->client, chunk);
    }
    if (result == ERR_OK) {
        result = send_all(check);
    }
    if (check->client.is_closed) {
        finish(check);
        return;
    }
    if (result == ERR_OK && !grpc_client_is_usable(&check->client)) {
        result = ERR_MALFORMED; /* What was said last tells the server so. */
    }
    if (result != ERR_OK) {
        fail(check, result);
    }
}

static void on_connected(void *data, enum err result)
{
    struct grpc_check *check = data;
    char text[TEXT_MAX];

    if (result != ERR_OK) {
        snprintf(text, sizeof text, "dial tcp %s: connect: %s", check->address, err_text(result));
        end(check, result, text);
        return;
    }
    env_stream_read_start(check->stream, on_read, check);
    result = send_all(check);
    if (result != ERR_OK) {
        fail(check, result);
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

/* The message is a HealthCheckRequest. */
static enum err start_call(struct grpc_check *check, struct bytes service)
{
    AUTO(protobuf_writer_deinit) struct protobuf_writer writer = {0};
    struct grpc_request request = {.authority = check->address,
        .method = "/grpc.health.v1.Health/Check",
        .user_agent = "kube-probe/" KUBERNETES_VERSION,
        .response_max = ANSWER_MAX};

    protobuf_writer_init(&writer, 2 * GRPC_CHECK_SERVICE_MAX);
    if (service.size > 0) {
        protobuf_put_bytes(&writer, FIELD_SERVICE, service);
    }
    request.message = protobuf_writer_bytes(&writer);
    return writer.err == ERR_OK ? grpc_client_init(&check->client, &request) : writer.err;
}

enum err grpc_check_create(struct env *env, const char *address, struct bytes service,
    grpc_check_ended_fn on_ended, void *data, struct grpc_check **out_check)
{
    struct grpc_check *check;
    struct error error;
    enum err err;

    if (service.size > GRPC_CHECK_SERVICE_MAX) {
        return ERR_TOO_BIG;
    }
    check = calloc(1, sizeof *check);
    if (check == NULL) {
        return ERR_NO_MEMORY;
    }
    check->on_ended = on_ended;
    check->data = data;
    snprintf(check->address, sizeof check->address, "%s", address);
    err = start_call(check, service);
    if (err == ERR_OK) {
        err = env_connect(env, check->address, on_connected, check, &check->stream, &error);
    }
    if (err != ERR_OK) {
        grpc_check_destroy(&check);
        return err;
    }
    *out_check = check;
    return ERR_OK;
}

void grpc_check_destroy(struct grpc_check **pointer)
{
    struct grpc_check *check = *pointer;

    *pointer = NULL;
    if (check == NULL) {
        return;
    }
    if (check->stream != NULL) {
        env_stream_destroy(&check->stream);
    }
    grpc_client_deinit(&check->client);
    free(check);
}
