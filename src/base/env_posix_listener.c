/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_impl.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/env_address.h"
#include "base/env_posix_inherit.h"

enum { BACKLOG = 1024, ACCEPTS_PER_TURN_MAX = 64, PAUSE_MS = 100 };

/* Accepts by itself: libuv's own listener answers a process without free descriptors by closing
 * the connections it cannot take, or spins. This one leaves them in the backlog for PAUSE_MS. */
struct env_listener {
    struct env_handle handle;
    struct env_posix *world;
    uv_poll_t poll;
    uv_timer_t pause;
    int fd;
    unsigned open_count; /* Of poll and pause; memory goes with the last. */
    bool is_destroyed;
    bool is_shared; /* Others accept from the same socket. */
    env_accepted_fn on_accepted;
    void *data;
    char address[ENV_ADDRESS_MAX];
};

static void on_readable(uv_poll_t *poll, int status, int events);

static void on_pause_ended(uv_timer_t *pause)
{
    struct env_listener *listener = pause->data;

    CHECK(uv_poll_start(&listener->poll, UV_READABLE, on_readable) == 0);
}

/* Accept one connection; false where none waits or none can be taken now. */
static bool accept_one(struct env_listener *listener)
{
    struct env_stream *stream;
    int fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd < 0) {
        switch (errno) {
        case EAGAIN:
            return false;
        case EMFILE:
        case ENFILE:
        case ENOBUFS:
        case ENOMEM:
            CHECK(uv_poll_stop(&listener->poll) == 0);
            CHECK(uv_timer_start(&listener->pause, on_pause_ended, PAUSE_MS, 0) == 0);
            return false;
        default:
            return true; /* That connection failed, or we were interrupted; look for the next. */
        }
    }
    if (env_posix_stream_open(listener->world, fd, &stream) == ERR_OK) {
        listener->world->has_happened = true;
        listener->on_accepted(listener->data, stream);
    }
    return true;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct env_listener *listener = poll->data;

    (void)status;
    (void)events;
    /* Who shares takes one at a time, so that each gets some. */
    for (int i = 0; i < (listener->is_shared ? 1 : ACCEPTS_PER_TURN_MAX) && !listener->is_destroyed;
         i++) {
        if (!accept_one(listener)) {
            return;
        }
    }
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct env_listener *listener = handle->data;

    if (--listener->open_count == 0) {
        free(listener);
    }
}

/* ERR_INVALID and its like; resolves names, and so may block: servers listen while starting. */
static enum err resolve(struct env_posix *world, const char *address,
    struct sockaddr_storage *out_socket, socklen_t *out_size, struct error *error)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
    uv_getaddrinfo_t request;
    char host[ENV_HOST_MAX];
    char service[8];
    uint16_t port;
    enum err err = env_address_split(address, host, &port, error);
    int code;

    if (err != ERR_OK) {
        return err;
    }
    snprintf(service, sizeof service, "%u", port);
    code = uv_getaddrinfo(&world->loop, &request, NULL, host, service, &hints);
    if (code != 0) {
        return error_set(
            error, env_posix_err(code), "cannot resolve \"%s\": %s", host, uv_strerror(code));
    }
    CHECK(request.addrinfo->ai_addrlen <= sizeof *out_socket);
    memcpy(out_socket, request.addrinfo->ai_addr, request.addrinfo->ai_addrlen);
    *out_size = request.addrinfo->ai_addrlen;
    uv_freeaddrinfo(request.addrinfo);
    return ERR_OK;
}

/* A listening descriptor, or -1 with errno. */
static int open_listening(const struct sockaddr_storage *at, socklen_t size)
{
    int on = 1;
    int saved;
    int fd = socket(at->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return -1;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        bind(fd, (const struct sockaddr *)at, size) == 0 && listen(fd, BACKLOG) == 0) {
        return fd;
    }
    saved = errno;
    close(fd);
    errno = saved;
    return -1;
}

/* Begin to accept from listener->fd. */
static void start(
    struct env_listener *listener, struct env_posix *world, env_accepted_fn on_accepted, void *data)
{
    listener->handle.ops = &env_posix_ops;
    listener->world = world;
    listener->on_accepted = on_accepted;
    listener->data = data;
    listener->open_count = 2;
    CHECK(uv_timer_init(&world->loop, &listener->pause) == 0);
    CHECK(uv_poll_init_socket(&world->loop, &listener->poll, listener->fd) == 0);
    listener->poll.data = listener;
    listener->pause.data = listener;
    CHECK(uv_poll_start(&listener->poll, UV_READABLE, on_readable) == 0);
    world->handles_count++;
}

enum err env_posix_listen(struct env *env, const char *address, env_accepted_fn on_accepted,
    void *data, struct env_listener **out_listener, struct error *error)
{
    struct env_posix *world = env_posix_of(env);
    struct env_listener *listener;
    struct sockaddr_storage at = {0};
    socklen_t size;
    enum err err = resolve(world, address, &at, &size, error);

    if (err != ERR_OK) {
        return err;
    }
    listener = calloc(1, sizeof *listener);
    if (listener == NULL) {
        return error_set(error, ERR_NO_MEMORY, "cannot listen on %s: out of memory", address);
    }
    listener->fd = env_posix_inherit_take(env, SOCK_STREAM, &at);
    if (listener->fd < 0) {
        listener->fd = open_listening(&at, size);
    }
    if (listener->fd < 0) {
        err = error_set(error, err_from_errno(errno), "cannot listen on %s: %s", address,
            uv_strerror(uv_translate_sys_error(errno)));
        free(listener);
        return err;
    }
    size = sizeof at;
    CHECK(getsockname(listener->fd, (struct sockaddr *)&at, &size) == 0);
    env_posix_format(&at, listener->address);
    start(listener, world, on_accepted, data);
    *out_listener = listener;
    return ERR_OK;
}

enum err env_posix_listen_along(struct env *env, const struct env_listener *first,
    env_accepted_fn on_accepted, void *data, struct env_listener **out_listener)
{
    struct env_listener *listener = calloc(1, sizeof *listener);

    if (listener == NULL) {
        return ERR_NO_MEMORY;
    }
    listener->fd = fcntl(first->fd, F_DUPFD_CLOEXEC, 0);
    if (listener->fd < 0) {
        free(listener);
        return ERR_TOO_MANY;
    }
    memcpy(listener->address, first->address, sizeof listener->address);
    listener->is_shared = true;
    start(listener, env_posix_of(env), on_accepted, data);
    *out_listener = listener;
    return ERR_OK;
}

const char *env_posix_listener_address(const struct env_listener *listener)
{
    return listener->address;
}

void env_posix_listener_destroy(struct env_listener *listener)
{
    listener->is_destroyed = true;
    listener->world->handles_count--;
    uv_close((uv_handle_t *)&listener->pause, on_listener_closed);
    uv_close((uv_handle_t *)&listener->poll, on_listener_closed);
    /* uv_close() has taken it out of the poll set. */
    close(listener->fd);
}
