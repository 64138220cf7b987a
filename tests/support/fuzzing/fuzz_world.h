/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated machine named "node" for fuzz targets, with the peers of the code under test: its
 * clients, a scripted server and a container runtime.
 *
 * There are no file descriptors: env_adopt() of any number gives a connection to an echo server.
 *
 * Owner    the target; one world at a time.
 * Limit    its servers accept FUZZ_WORLD_STREAMS_MAX connections, and close further ones.
 */
#ifndef SUPPORT_FUZZING_FUZZ_WORLD_H
#define SUPPORT_FUZZING_FUZZ_WORLD_H

#include "agent/runtime/runtime.h"
#include "base/buffer.h"
#include "base/env_sim.h"

#define FUZZ_WORLD_STREAMS_MAX 32
#define FUZZ_WORLD_SERVER "node:80" /* The scripted server. */

struct fuzz_world {
    struct env_sim *sim;
    struct env *env;
    /* The responses of the scripted server, as parts (fuzz_input.h). It answers the first bytes of
     * each connection with the next one, and then closes it unless the script has ended. */
    struct bytes script;
    struct env_listener *server, *echo;
    struct env_stream *streams[FUZZ_WORLD_STREAMS_MAX];
    unsigned streams_count;
    struct runtime runtime; /* It can only run one command. */
    struct {
        runtime_exec_ready_fn on_ready; /* NULL unless the command is starting. */
        runtime_exec_ended_fn on_ended; /* NULL unless it is starting or running. */
        void *data;
        struct runtime_exec_io io;
    } command;
};

void fuzz_world_init(struct fuzz_world *world);
void fuzz_world_deinit(struct fuzz_world *world);

/* Start the command if one was requested, and let virtual time pass. */
void fuzz_world_run(struct fuzz_world *world, uint64_t duration_ms);

/* End the command, if there is one. */
void fuzz_world_end_command(struct fuzz_world *world, int exit_code, int signal);

/* Close the connections of both servers. */
void fuzz_world_close_streams(struct fuzz_world *world);

/* Connect as a client. What arrives is appended to `received`, if it is not NULL and has room. */
struct env_stream *fuzz_stream_open(struct env *env, const char *address, struct buffer *received);

/* Read as fuzz_stream_open() does. */
void fuzz_stream_read(struct env_stream *stream, struct buffer *received);

/* Send a copy of `bytes`, unless the stream is NULL or closed. */
void fuzz_stream_send(struct env_stream *stream, struct bytes bytes);

#endif
