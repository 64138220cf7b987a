/* SPDX-License-Identifier: Apache-2.0 */
/* What device plugins and DRA drivers send and write, and the node's record of devices. */
#include "agent/devices/device_message.h"
#include "agent/devices/device_state.h"
#include "agent/grpc/grpc_server.h"
#include "agent/runtime/cdi.h"
#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static enum err on_called(void *data, struct bytes message, struct error *error)
{
    struct doc doc;

    (void)error;
    return device_message_decode(message, DEVICE_MESSAGE_REGISTER, data, &doc);
}

static void serve(struct bytes input, struct arena *arena)
{
    struct grpc_server server;
    struct bytes output;

    CHECK(grpc_server_init(&server, "/", on_called, arena) == ERR_OK);
    CHECK(
        grpc_server_input(&server, bytes_of_string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")) == ERR_OK);
    if (input.size > 0 && grpc_server_input(&server, input) == ERR_OK) {
        while (grpc_server_output(&server, &output) == ERR_OK && output.size > 0) {
        }
    }
    grpc_server_deinit(&server);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct bytes input = bytes_of(base, size);
    struct arena arena;
    struct tree tree = {.arena = &arena};
    struct doc doc, container = doc_object();

    arena_init(&arena, 16 << 20);
    for (int type = 0; type < DEVICE_MESSAGES; type++) {
        CHECK(device_message_decode(input, (enum device_message)type, &arena, &doc) != ERR_OK ||
              doc.type == DOC_OBJECT);
    }
    if (device_state_decode(input, &arena, &doc, NULL) == ERR_OK) {
        (void)device_state_edits(&tree, device_state_pod(&doc, bytes_of_string("p")), &container);
    }
    if (cdi_decode(input, &arena, &doc, NULL) == ERR_OK) {
        (void)cdi_find(&doc, bytes_of_string("a.io/b=c"));
    }
    serve(input, &arena);
    arena_deinit(&arena);
    return 0;
}
