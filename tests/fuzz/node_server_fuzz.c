/* SPDX-License-Identifier: Apache-2.0 */
/* A client of the agent's server: upgrades to WebSocket and SPDY, port forwarding, tunnels and
 * exec. Each part is sent in turn. A part of one byte is an event instead: see run_step(). */
#include "agent/stream/node_server.h"
#include "agent/stream/pod_dial_linux.h"
#include "agent/stream/session.h"
#include "base/auto.h"
#include "base/check.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_world.h"

#define SERVER "node:10250"

enum { STEPS_MAX = 32, STEP_MS = 10, OPEN_PORT = 80 };
enum { FLOOD_SIZE = 1 << 20, FLOOD_COPIES_MAX = 1024, FLOOD_MS = 500 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

struct client {
    struct env_stream *stream;
    struct bytes last; /* The part that it sent last. */
    bool has_flooded;
};

/* The linker puts this in the place of pod_dial(), which would use real sockets. */
enum err __wrap_pod_dial(const char *netns, uint16_t port, int *out_socket, struct error *error);

enum err __wrap_pod_dial(const char *netns, uint16_t port, int *out_socket, struct error *error)
{
    (void)netns;
    if (port != OPEN_PORT) {
        return error_set(error, ERR_REFUSED, "connection refused");
    }
    *out_socket = INT32_MAX;
    return ERR_OK;
}

static enum err find_target(void *data, const struct node_request *request,
    struct stream_target *out_target, struct error *error)
{
    (void)data;
    if (request->kind == NODE_REQUEST_OUTPUT || request->kind == NODE_REQUEST_ATTACH) {
        return error_set(error, ERR_NOT_FOUND, "the container is not running");
    }
    *out_target = (struct stream_target){.container_id = "c"};
    return ERR_OK;
}

/* Send the last part again until it fills the buffers on its way. */
static void flood(struct client *client)
{
    AUTO(buffer_deinit) struct buffer copies = {.size_max = FLOOD_SIZE};

    for (int i = 0; i < FLOOD_COPIES_MAX && !client->has_flooded; i++) {
        (void)!buffer_append(&copies, client->last.base, client->last.size);
    }
    client->has_flooded = true;
    fuzz_stream_send(client->stream, buffer_bytes(&copies));
}

static void run_step(struct fuzz_world *world, struct client *client, struct bytes step)
{
    uint8_t event = step.size == 1 ? step.base[0] : 0;

    if (event == 'c') {
        env_stream_destroy(&client->stream);
    } else if (event == 's' && client->stream != NULL) {
        env_stream_read_stop(client->stream);
    } else if (event == 'r' && client->stream != NULL) {
        fuzz_stream_read(client->stream, NULL);
    } else if (event == 'm') {
        flood(client);
    } else if (event == 'p') {
        fuzz_world_close_streams(world);
    } else if (event == 'e') {
        fuzz_world_end_command(world, 1, 0);
    } else if (event == 'w') {
        fuzz_world_run(world, SESSION_LEAVE_MS);
    } else {
        client->last = step;
        fuzz_stream_send(client->stream, step);
    }
    fuzz_world_run(world, event == 'm' ? FLOOD_MS : STEP_MS);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct bytes rest = bytes_of(base, size), step;
    struct fuzz_world world;
    struct node_server_options options = {
        .address = SERVER, .runtime = &world.runtime, .on_target_asked = find_target};
    struct node_server *server;
    struct client client = {0};

    fuzz_world_init(&world);
    world.script = bytes_of_string("from the pod");
    options.env = world.env;
    CHECK(node_server_create(&options, &server, NULL) == ERR_OK);
    client.stream = fuzz_stream_open(world.env, SERVER, NULL);
    for (int i = 0; i < STEPS_MAX && fuzz_input_next(&rest, &step); i++) {
        run_step(&world, &client, step);
    }
    fuzz_world_end_command(&world, 0, 0);
    node_server_destroy(&server);
    env_stream_destroy(&client.stream);
    fuzz_world_deinit(&world);
    return 0;
}
