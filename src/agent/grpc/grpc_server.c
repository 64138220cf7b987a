/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/grpc/grpc_server.h"

#include <stdio.h>

#include <nghttp2/nghttp2.h>

#include "agent/grpc/grpc_client.h"
#include "base/text.h"

/* nghttp2 takes no const pointers; it copies the texts. */
static nghttp2_nv header_of(char *name, char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)name,
        .value = (uint8_t *)value,
        .namelen = strlen(name),
        .valuelen = strlen(value)};
}

/* Send the response body, which is an empty gRPC message, and the grpc-status trailer. */
static ssize_t on_body_wanted(nghttp2_session *session, int32_t id, uint8_t *base, size_t size,
    uint32_t *flags, nghttp2_data_source *source, void *data)
{
    const nghttp2_nv trailer = header_of((char[]){"grpc-status"}, (char[]){"0"});

    (void)source;
    (void)data;
    if (size < GRPC_CLIENT_PREFIX_SIZE || nghttp2_submit_trailer(session, id, &trailer, 1) != 0) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    memset(base, 0, GRPC_CLIENT_PREFIX_SIZE);
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return GRPC_CLIENT_PREFIX_SIZE;
}

static int respond(struct grpc_server *server, enum grpc_status status, char *text)
{
    const nghttp2_data_provider body = {.read_callback = on_body_wanted};
    char code[4];

    (void)snprintf(code, sizeof code, "%u", (unsigned)status);
    /* Replace the characters that would need percent-encoding in grpc-message. */
    for (char *at = text; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~' || *at == '%') {
            *at = '?';
        }
    }
    const nghttp2_nv headers[] = {header_of((char[]){":status"}, (char[]){"200"}),
        header_of((char[]){"content-type"}, (char[]){"application/grpc"}),
        header_of((char[]){"grpc-status"}, code), header_of((char[]){"grpc-message"}, text)};

    return status == GRPC_STATUS_OK
               ? nghttp2_submit_response(server->session, server->stream, headers, 2, &body)
               : nghttp2_submit_response(server->session, server->stream, headers, 4, NULL);
}

static int serve(struct grpc_server *server)
{
    struct bytes request = buffer_bytes(&server->request);
    struct error error = {0};

    if (!server->is_method) {
        return respond(server, GRPC_STATUS_UNIMPLEMENTED, (char[]){"unknown method"});
    }
    if (request.size < GRPC_CLIENT_PREFIX_SIZE || request.base[0] != 0) {
        return respond(server, GRPC_STATUS_UNIMPLEMENTED, (char[]){"no uncompressed message"});
    }
    request =
        bytes_of(request.base + GRPC_CLIENT_PREFIX_SIZE, request.size - GRPC_CLIENT_PREFIX_SIZE);
    return respond(server,
        server->on_called(server->data, request, &error) == ERR_OK ? GRPC_STATUS_OK
                                                                   : GRPC_STATUS_UNKNOWN,
        error.text);
}

static int on_begun(nghttp2_session *session, const nghttp2_frame *frame, void *data)
{
    struct grpc_server *server = data;

    if (server->stream != 0) {
        return nghttp2_submit_rst_stream(
            session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM);
    }
    server->stream = frame->hd.stream_id;
    server->is_method = false;
    buffer_clear(&server->request);
    return 0;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
    size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags, void *data)
{
    struct grpc_server *server = data;

    (void)session;
    (void)flags;
    if (frame->hd.stream_id == server->stream && text_is(bytes_of(name, name_size), ":path")) {
        server->is_method = text_is(bytes_of(value, value_size), server->method);
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *base,
    size_t size, void *data)
{
    struct grpc_server *server = data;

    (void)session;
    (void)flags;
    return id != server->stream || buffer_append(&server->request, base, size) == ERR_OK
               ? 0
               : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *data)
{
    struct grpc_server *server = data;
    bool is_last = (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) &&
                   (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;

    (void)session;
    return is_last && frame->hd.stream_id == server->stream ? serve(server) : 0;
}

static int on_closed(nghttp2_session *session, int32_t id, uint32_t code, void *data)
{
    struct grpc_server *server = data;

    (void)session;
    (void)code;
    server->stream = id == server->stream ? 0 : server->stream;
    return 0;
}

enum err grpc_server_init(
    struct grpc_server *server, const char *method, grpc_server_fn on_called, void *data)
{
    const nghttp2_settings_entry one_call = {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, 1};
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    bool is_ready =
        nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0;

    *server = (struct grpc_server){.method = method, .on_called = on_called, .data = data};
    buffer_init(&server->request, GRPC_SERVER_REQUEST_MAX);
    if (is_ready) {
        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begun);
        nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_closed);
        /* Older Go clients send the socket's path as :authority, which HTTP forbids. */
        nghttp2_option_set_no_http_messaging(option, 1);
        is_ready = nghttp2_session_server_new2(&server->session, callbacks, server, option) == 0 &&
                   nghttp2_submit_settings(server->session, NGHTTP2_FLAG_NONE, &one_call, 1) == 0;
    }
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return is_ready ? ERR_OK : ERR_NO_MEMORY;
}

void grpc_server_deinit(struct grpc_server *server)
{
    nghttp2_session_del(server->session);
    buffer_deinit(&server->request);
    *server = (struct grpc_server){0};
}

enum err grpc_server_input(struct grpc_server *server, struct bytes bytes)
{
    ssize_t used = nghttp2_session_mem_recv(server->session, bytes.base, bytes.size);

    return used == (ssize_t)bytes.size ? ERR_OK : ERR_MALFORMED;
}

enum err grpc_server_output(struct grpc_server *server, struct bytes *out_bytes)
{
    const uint8_t *base = NULL;
    ssize_t size = nghttp2_session_mem_send(server->session, &base);

    *out_bytes = bytes_of(base, size < 0 ? 0 : (size_t)size);
    return size < 0 ? ERR_NO_MEMORY : ERR_OK;
}
