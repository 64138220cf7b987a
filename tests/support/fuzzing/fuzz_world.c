/* SPDX-License-Identifier: Apache-2.0 */
#include "support/fuzzing/fuzz_world.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/env_ops.h"
#include "base/trace.h"
#include "base/try.h"
#include "support/fuzzing/fuzz_input.h"

#define ECHO_SERVER "node:7"

enum { ANY_FD = 1000000, CLOSE_MS = 10 };

static struct fuzz_world *current;

/* -- Streams ----------------------------------------------------------------------------------- */

static void on_connected(void *data, enum err result)
{
    (void)data, (void)result;
}

static void on_received(void *data, enum err result, struct bytes chunk)
{
    if (data != NULL && result == ERR_OK) {
        (void)!buffer_append(data, chunk.base, chunk.size);
    }
}

struct env_stream *fuzz_stream_open(struct env *env, const char *address, struct buffer *received)
{
    struct env_stream *stream;

    CHECK(env_connect(env, address, on_connected, NULL, &stream, NULL) == ERR_OK);
    fuzz_stream_read(stream, received);
    return stream;
}

void fuzz_stream_read(struct env_stream *stream, struct buffer *received)
{
    env_stream_read_start(stream, on_received, received);
}

static void on_sent(void *data, enum err result)
{
    (void)result;
    free(data);
}

void fuzz_stream_send(struct env_stream *stream, struct bytes bytes)
{
    uint8_t *copy;

    if (stream == NULL || bytes.size == 0) {
        return;
    }
    copy = malloc(bytes.size);
    CHECK(copy != NULL);
    bytes.base = memcpy(copy, bytes.base, bytes.size);
    if (env_stream_write(stream, &bytes, 1, on_sent, copy) != ERR_OK) {
        free(copy);
    }
}

/* -- Servers ----------------------------------------------------------------------------------- */

static void on_response_sent(void *data, enum err result)
{
    (void)result;
    if (current->script.size > 0) {
        env_stream_destroy(data);
    }
}

static void on_request_read(void *data, enum err result, struct bytes chunk)
{
    struct env_stream **stream = data;
    struct bytes response;

    (void)chunk;
    fuzz_stream_read(*stream, NULL);
    if (result == ERR_OK && fuzz_input_next(&current->script, &response)) {
        (void)!env_stream_write(*stream, &response, 1, on_response_sent, stream);
    }
}

static void on_echo_read(void *data, enum err result, struct bytes chunk)
{
    struct env_stream **stream = data;

    if (result == ERR_OK) {
        fuzz_stream_send(*stream, chunk);
    }
}

static void add_stream(struct fuzz_world *world, struct env_stream *stream, env_read_fn on_read)
{
    if (world->streams_count == FUZZ_WORLD_STREAMS_MAX) {
        env_stream_destroy(&stream);
        return;
    }
    world->streams[world->streams_count] = stream;
    env_stream_read_start(stream, on_read, &world->streams[world->streams_count++]);
}

static void on_server_accepted(void *data, struct env_stream *stream)
{
    add_stream(data, stream, on_request_read);
}

static void on_echo_accepted(void *data, struct env_stream *stream)
{
    add_stream(data, stream, on_echo_read);
}

void fuzz_world_close_streams(struct fuzz_world *world)
{
    for (unsigned i = 0; i < world->streams_count; i++) {
        env_stream_destroy(&world->streams[i]);
    }
}

/* -- Descriptors ------------------------------------------------------------------------------- */

static void end_stream(struct env_stream *stream)
{
    (void)stream;
}

static void resize_stream(struct env_stream *stream, uint16_t columns, uint16_t rows)
{
    (void)stream, (void)columns, (void)rows;
}

static enum err adopt(struct env *env, int fd, struct env_stream **out_stream)
{
    static struct env_ops ops;
    struct env_handle *handle;

    (void)fd;
    TRY(env_connect(env, ECHO_SERVER, on_connected, NULL, out_stream, NULL));
    handle = (struct env_handle *)*out_stream;
    ops = *handle->ops;
    ops.stream_end = end_stream;
    ops.stream_resize = resize_stream;
    handle->ops = &ops;
    return ERR_OK;
}

/* -- The runtime ------------------------------------------------------------------------------- */

static void start_command(struct runtime *runtime, const struct runtime_exec *request,
    runtime_exec_ready_fn on_ready, runtime_exec_ended_fn on_ended, void *data)
{
    bool has_pipes = !request->has_tty;

    (void)runtime;
    CHECK(current->command.on_ended == NULL);
    current->command.on_ready = on_ready;
    current->command.on_ended = on_ended;
    current->command.data = data;
    current->command.io =
        (struct runtime_exec_io){.in = has_pipes && request->has_stdin ? ANY_FD : -1,
            .out = has_pipes && request->has_stdout ? ANY_FD : -1,
            .err = has_pipes && request->has_stderr ? ANY_FD : -1,
            .terminal = has_pipes ? -1 : ANY_FD};
}

static void signal_command(struct runtime *runtime, void *data)
{
    (void)runtime;
    CHECK(data == current->command.data);
}

void fuzz_world_end_command(struct fuzz_world *world, int exit_code, int signal)
{
    runtime_exec_ended_fn on_ended = world->command.on_ended;

    fuzz_world_run(world, 0);
    world->command.on_ended = NULL;
    if (on_ended != NULL) {
        on_ended(world->command.data, exit_code, signal);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

void fuzz_world_run(struct fuzz_world *world, uint64_t duration_ms)
{
    runtime_exec_ready_fn on_ready = world->command.on_ready;

    world->command.on_ready = NULL;
    if (on_ready != NULL) {
        on_ready(world->command.data, NULL, &world->command.io);
    }
    if (duration_ms > 0) {
        env_sim_run_until(world->sim, env_sim_now_ns(world->sim) + duration_ms * ENV_SIM_MS);
    }
}

void fuzz_world_init(struct fuzz_world *world)
{
    static const struct runtime_ops runtime_ops = {
        .exec = start_command, .exec_hang_up = signal_command, .exec_kill = signal_command};
    static struct env_ops ops;

    *world = (struct fuzz_world){.runtime.ops = &runtime_ops};
    current = world;
    trace_set_level(TRACE_ERROR);
    CHECK(env_sim_create(1, &world->sim) == ERR_OK);
    world->env = env_sim_host_env(env_sim_host_create(world->sim, "node"));
    ops = *world->env->ops;
    ops.adopt = adopt;
    world->env->ops = &ops;
    CHECK(env_listen(world->env, FUZZ_WORLD_SERVER, on_server_accepted, world, &world->server,
              NULL) == ERR_OK);
    CHECK(
        env_listen(world->env, ECHO_SERVER, on_echo_accepted, world, &world->echo, NULL) == ERR_OK);
}

void fuzz_world_deinit(struct fuzz_world *world)
{
    env_listener_destroy(&world->server);
    env_listener_destroy(&world->echo);
    fuzz_world_close_streams(world);
    fuzz_world_run(world, CLOSE_MS);
    env_sim_destroy(&world->sim);
    current = NULL;
}
