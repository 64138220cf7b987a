/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_impl.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/beacon.h"
#include "base/check.h"
#include "base/env_address.h"
#include "base/env_posix_tcp.h"

enum {
    LOOK_MS = 5000,
    ATTEMPT_MS = 1500 /* For one of a name's several addresses; allows for one lost SYN. */
};

/*
 *   RESOLVING ──▶ CONNECTING ──▶ CONNECTED ──▶ BROKEN
 *       │             │ ▲ (the name's next address)  ▲
 *       └─────────────┴─┴────────────────────────────┘
 */
enum phase { PHASE_RESOLVING, PHASE_CONNECTING, PHASE_CONNECTED, PHASE_BROKEN };

struct env_stream {
    struct env_handle handle;
    struct env_posix *world;
    enum phase phase;
    unsigned holds; /* The caller, the open tcp handle, a running resolution. */
    union {
        uv_tcp_t tcp;
        uv_pipe_t pipe; /* Of an adopted descriptor, whatever it is. */
    };
    uv_connect_t connect;
    uv_shutdown_t shutdown;
    uv_getaddrinfo_t resolution;
    struct addrinfo *addresses;    /* Of the name; NULL where there was none to resolve. */
    struct addrinfo *candidate;    /* The one that is tried now. */
    struct sockaddr_storage fixed; /* The numeric address to connect to. */
    struct env_posix_deferred failure;
    enum err failure_result;
    env_connected_fn on_connected;
    void *connected_data;
    env_read_fn on_read; /* NULL while not reading. */
    void *read_data;
    struct list talking; /* In env_posix.talking, or in itself. */
    struct env_posix_tcp_watch watch;
    struct list early;     /* struct write: given before the connection stood. */
    size_t early_size;     /* Bytes in them. */
    bool is_destroyed;     /* The caller has let go of it. */
    bool has_tcp;          /* tcp is open or closing. */
    bool is_read_finished; /* The end or an error was delivered. */
    bool is_adopted;
    bool is_hurried;      /* Each address gets ATTEMPT_MS: the first round over several. */
    bool has_timed_out;   /* An address needed more than that. */
    bool is_ending;       /* We have said that nothing more comes. */
    bool is_write_failed; /* What was written last may be lost; reading goes on to its end. */
    char peer[ENV_ADDRESS_MAX];
};

struct write {
    uv_write_t request;
    struct env_posix *world;
    env_written_fn on_written;
    void *data;
    struct env_stream *stream; /* Lives longer than a write that it has sent. */
    struct env_posix_deferred settled;
    enum err result;  /* Of a settled one. */
    struct list link; /* In env_stream.early. */
    size_t count;
    uv_buf_t parts[];
};

void env_posix_format(const struct sockaddr_storage *at, char out_text[ENV_ADDRESS_MAX])
{
    char host[INET6_ADDRSTRLEN] = "";

    if (at->ss_family == AF_INET6) {
        const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)at;

        inet_ntop(AF_INET6, &v6->sin6_addr, host, sizeof host);
        snprintf(out_text, ENV_ADDRESS_MAX, "[%s]:%u", host, ntohs(v6->sin6_port));
    } else {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)at;

        inet_ntop(AF_INET, &v4->sin_addr, host, sizeof host);
        snprintf(out_text, ENV_ADDRESS_MAX, "%s:%u", host, ntohs(v4->sin_port));
    }
}

static void release(struct env_stream *stream)
{
    if (--stream->holds == 0) {
        uv_freeaddrinfo(stream->addresses);
        free(stream);
    }
}

static struct env_stream *new_stream(struct env_posix *world)
{
    struct env_stream *stream = calloc(1, sizeof *stream);

    if (stream == NULL) {
        return NULL;
    }
    stream->handle.ops = &env_posix_ops;
    stream->world = world;
    stream->holds = 1;
    list_init(&stream->early);
    list_init(&stream->talking);
    list_init(&stream->failure.link);
    return stream;
}

static void open_tcp(struct env_stream *stream)
{
    CHECK(uv_tcp_init(&stream->world->loop, &stream->tcp) == 0);
    stream->tcp.data = stream;
    stream->has_tcp = true;
    stream->holds++;
}

/* -- Reading --------------------------------------------------------------------------------- */

static void on_allocate(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buffer)
{
    struct env_stream *stream = handle->data;

    (void)suggested_size;
    env_posix_rouse(stream->world);
    *buffer = uv_buf_init((char *)stream->world->read_buffer, ENV_POSIX_READ_BUFFER_SIZE);
}

static void on_chunk_read(uv_stream_t *handle, ssize_t count, const uv_buf_t *buffer)
{
    struct env_stream *stream = handle->data;
    enum err result = ERR_OK;
    struct bytes chunk = {0};

    if (count == 0) {
        return;
    }
    if (count > 0) {
        chunk = bytes_of(buffer->base, (size_t)count);
    } else {
        if (count == UV_EIO && stream->is_adopted) {
            count = UV_EOF; /* The other side of a terminal has gone. */
        }
        uv_read_stop(handle);
        stream->is_read_finished = true;
        result = env_posix_err((int)count);
        if (count != UV_EOF) {
            stream->phase = PHASE_BROKEN;
            result = result == ERR_CLOSED ? ERR_CONNECTION : result;
        }
    }
    stream->world->has_happened = true;
    stream->on_read(stream->read_data, result, chunk);
}

static void start_reading(struct env_stream *stream)
{
    int code;

    if (stream->on_read == NULL || stream->phase != PHASE_CONNECTED || stream->is_read_finished) {
        return;
    }
    code = uv_read_start((uv_stream_t *)&stream->tcp, on_allocate, on_chunk_read);
    CHECK(code == 0 || code == UV_EALREADY);
}

void env_posix_stream_read_start(struct env_stream *stream, env_read_fn on_read, void *data)
{
    stream->on_read = on_read;
    stream->read_data = data;
    start_reading(stream);
}

void env_posix_stream_read_stop(struct env_stream *stream)
{
    stream->on_read = NULL;
    if (stream->has_tcp) {
        uv_read_stop((uv_stream_t *)&stream->tcp);
    }
}

/* -- Writing --------------------------------------------------------------------------------- */

static void on_write_done(uv_write_t *request, int status)
{
    struct write *write = LIST_ITEM(request, struct write, request);

    if (status != 0 && status != UV_ECANCELED) {
        write->stream->is_write_failed = true;
    }
    write->world->has_happened = true;
    write->on_written(write->data, env_posix_err(status));
    free(write);
}

static void on_write_settled(struct env_posix_deferred *deferred)
{
    struct write *write = LIST_ITEM(deferred, struct write, settled);

    write->on_written(write->data, write->result);
    free(write);
}

/* Answer a write that libuv does not know of, later. */
static void settle(struct write *write, enum err result)
{
    write->result = result;
    write->settled.run = on_write_settled;
    env_posix_defer(write->world, &write->settled);
}

/* Answer the writes that never reached the kernel, later. */
static void cancel_early(struct env_stream *stream)
{
    struct list *link;

    for (link = list_pop_front(&stream->early); link != NULL;
         link = list_pop_front(&stream->early)) {
        settle(LIST_ITEM(link, struct write, link), ERR_CANCELED);
    }
    stream->early_size = 0;
}

/* The descriptor, or -1. */
static int fd_of(const struct env_stream *stream)
{
    uv_os_fd_t fd = -1;

    return uv_fileno((const uv_handle_t *)&stream->tcp, &fd) == 0 ? fd : -1;
}

/* Give up those whose peers have vanished. */
static void on_time_to_listen(uv_timer_t *timer)
{
    struct env_posix *world = timer->data;
    uint64_t now_ms = env_now_ms(&world->env);
    struct list *next;

    for (struct list *link = world->talking.next; link != &world->talking; link = next) {
        struct env_stream *stream = LIST_ITEM(link, struct env_stream, talking);
        int fd = fd_of(stream);
        enum env_posix_tcp state =
            env_posix_tcp_look(&stream->watch, fd, now_ms, ENV_POSIX_SILENCE_MS);

        next = link->next;
        if (state == ENV_POSIX_TCP_LOST) {
            env_posix_tcp_break(fd);
        }
        /* What libuv still has it gives to the kernel without telling us. */
        if (state == ENV_POSIX_TCP_LOST ||
            (state == ENV_POSIX_TCP_QUIET && env_posix_stream_queued(stream) == 0)) {
            list_remove(link);
        }
    }
    if (list_is_empty(&world->talking)) {
        uv_timer_stop(timer);
    }
}

/* Something is on its way to the peer: see to it that it is there. */
static void begin_talking(struct env_stream *stream)
{
    struct env_posix *world = stream->world;

    if (stream->is_adopted || !list_is_empty(&stream->talking)) {
        return;
    }
    if (list_is_empty(&world->talking)) {
        CHECK(uv_timer_start(&world->listening, on_time_to_listen, LOOK_MS, LOOK_MS) == 0);
    }
    list_push_back(&world->talking, &stream->talking);
}

/* Step over `size` bytes that are sent. */
static void skip(struct write *write, size_t size)
{
    size_t gone = 0;

    while (gone < write->count && size >= write->parts[gone].len) {
        size -= write->parts[gone++].len;
    }
    write->count -= gone;
    memmove(write->parts, write->parts + gone, write->count * sizeof write->parts[0]);
    if (write->count > 0) {
        write->parts[0].base += size;
        write->parts[0].len -= size;
    }
}

/* What the kernel takes at once, which is nearly always all, does not go through libuv's queue: its
 * answer would cost a turn of the loop, and a call to the kernel, of its own. ERR_NO_MEMORY:
 * nothing was sent; ERR_CLOSED: nor may anything follow. */
static enum err send_write(struct env_stream *stream, struct write *write)
{
    enum err err;
    int sent = write->count == 0 ? 0
                                 : uv_try_write((uv_stream_t *)&stream->tcp, write->parts,
                                       (unsigned)write->count);

    begin_talking(stream);
    if (sent > 0) {
        skip(write, (size_t)sent);
    }
    if (write->count == 0) {
        settle(write, ERR_OK);
        return ERR_OK;
    }
    /* on_write_done() is never called from inside. */
    err = env_posix_err(uv_write(&write->request, (uv_stream_t *)&stream->tcp, write->parts,
        (unsigned)write->count, on_write_done));
    if (err == ERR_OK || (err == ERR_NO_MEMORY && sent <= 0)) {
        return err;
    }
    stream->is_write_failed = true;
    return ERR_CLOSED;
}

static void send_early(struct env_stream *stream)
{
    struct list *link;

    stream->early_size = 0;
    for (link = list_pop_front(&stream->early); link != NULL;
         link = list_pop_front(&stream->early)) {
        struct write *write = LIST_ITEM(link, struct write, link);

        if (stream->is_write_failed || send_write(stream, write) != ERR_OK) {
            stream->is_write_failed = true; /* What follows a gap would be taken for it. */
            settle(write, ERR_CANCELED);
        }
    }
}

enum err env_posix_stream_write(struct env_stream *stream, const struct bytes *parts, size_t count,
    env_written_fn on_written, void *data)
{
    struct write *write;
    enum err err;

    if (stream->phase == PHASE_BROKEN || stream->is_write_failed) {
        return ERR_CLOSED;
    }
    write = malloc(sizeof *write + count * sizeof write->parts[0]);
    if (write == NULL) {
        return ERR_NO_MEMORY;
    }
    write->world = stream->world;
    write->stream = stream;
    write->on_written = on_written;
    write->data = data;
    write->count = count;
    list_init(&write->settled.link);
    list_init(&write->link);
    for (size_t i = 0; i < count; i++) {
        write->parts[i].len = parts[i].size;
        memcpy(&write->parts[i].base, &parts[i].base, sizeof parts[i].base);
    }
    if (stream->phase != PHASE_CONNECTED) {
        for (size_t i = 0; i < count; i++) {
            stream->early_size += parts[i].size;
        }
        list_push_back(&stream->early, &write->link);
        return ERR_OK;
    }
    err = send_write(stream, write);
    if (err != ERR_OK) {
        free(write);
    }
    return err;
}

size_t env_posix_stream_try_write(struct env_stream *stream, struct bytes bytes)
{
    uv_buf_t part = {.len = bytes.size};
    int sent;

    if (stream->phase != PHASE_CONNECTED || stream->is_write_failed) {
        return 0;
    }
    memcpy(&part.base, &bytes.base, sizeof bytes.base);
    sent = uv_try_write((uv_stream_t *)&stream->tcp, &part, 1); /* UV_EAGAIN behind others. */
    begin_talking(stream);
    return sent > 0 ? (size_t)sent : 0;
}

size_t env_posix_stream_queued(const struct env_stream *stream)
{
    if (stream->phase != PHASE_CONNECTED) {
        return stream->early_size;
    }
    return uv_stream_get_write_queue_size((const uv_stream_t *)&stream->tcp);
}

/* -- Connecting ------------------------------------------------------------------------------ */

static void finish_connect(struct env_stream *stream, enum err result)
{
    stream->phase = result == ERR_OK ? PHASE_CONNECTED : PHASE_BROKEN;
    if (result == ERR_OK) {
        send_early(stream);
        start_reading(stream);
    } else {
        cancel_early(stream);
    }
    stream->world->has_happened = true;
    stream->on_connected(stream->connected_data, result);
}

static void on_connect_failed(struct env_posix_deferred *deferred)
{
    struct env_stream *stream = LIST_ITEM(deferred, struct env_stream, failure);

    finish_connect(stream, stream->failure_result);
}

static void fail_later(struct env_stream *stream, enum err result)
{
    stream->failure.run = on_connect_failed;
    stream->failure_result = result;
    env_posix_defer(stream->world, &stream->failure);
}

static void try_candidate(struct env_stream *stream);

/* Of an attempt that failed, or of a stream that was destroyed. */
static void on_tcp_closed(uv_handle_t *handle)
{
    struct env_stream *stream = handle->data;

    stream->has_tcp = false;
    if (!stream->is_destroyed) {
        try_candidate(stream);
    }
    release(stream);
}

/* A connection on one machine to a port nobody listens on may meet itself: TCP's simultaneous open
 * (RFC 9293, section 3.5) where the kernel picked that very port for our end. */
static bool is_connected_to_itself(struct env_stream *stream)
{
    struct sockaddr_storage ours = {0};
    struct sockaddr_storage theirs = {0};
    int ours_size = sizeof ours;
    int theirs_size = sizeof theirs;

    if (uv_tcp_getsockname(&stream->tcp, (struct sockaddr *)&ours, &ours_size) != 0 ||
        uv_tcp_getpeername(&stream->tcp, (struct sockaddr *)&theirs, &theirs_size) != 0) {
        return false;
    }
    env_posix_format(&theirs, stream->peer);
    return ours_size == theirs_size && memcmp(&ours, &theirs, (size_t)ours_size) == 0;
}

/* What a connection that fails to be so does without. */
static void set_up(struct env_stream *stream)
{
    (void)uv_tcp_nodelay(&stream->tcp, 1);
    env_posix_tcp_keep_alive(fd_of(stream));
}

/* Make the kernel end a connection attempt after `timeout_ms`; 0 restores its default. */
static void limit_attempt(struct env_stream *stream, unsigned timeout_ms)
{
    if (stream->is_hurried) {
        (void)setsockopt(
            fd_of(stream), IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
    }
}

/* Go on to the name's next address; false if there is none. An address that drops packets must not
 * hide the others, so the first round is hurried. A second round then waits for slow ones. */
static bool skip_candidate(struct env_stream *stream)
{
    if (stream->candidate != NULL) {
        stream->candidate = stream->candidate->ai_next;
    }
    if (stream->candidate == NULL && stream->is_hurried && stream->has_timed_out) {
        stream->is_hurried = false;
        stream->candidate = stream->addresses;
    }
    if (stream->candidate != NULL) {
        uv_close((uv_handle_t *)&stream->tcp, on_tcp_closed);
    }
    return stream->candidate != NULL;
}

static void on_tcp_connected(uv_connect_t *request, int status)
{
    struct env_stream *stream = request->data;

    if (status == UV_ECANCELED) {
        return; /* Destroyed. */
    }
    if (status == 0 && is_connected_to_itself(stream)) {
        stream->peer[0] = '\0';
        status = UV_ECONNREFUSED;
    }
    if (status == 0) {
        limit_attempt(stream, 0);
        set_up(stream);
        finish_connect(stream, ERR_OK);
        return;
    }
    stream->failure_result = env_posix_err(status);
    stream->has_timed_out |= status == UV_ETIMEDOUT;
    if (!skip_candidate(stream)) {
        finish_connect(stream, stream->failure_result);
    }
}

static void start_connect(struct env_stream *stream, const struct sockaddr *at)
{
    int code;

    open_tcp(stream);
    stream->phase = PHASE_CONNECTING;
    stream->connect.data = stream;
    code = uv_tcp_connect(&stream->connect, &stream->tcp, at, on_tcp_connected);
    if (code == 0) {
        limit_attempt(stream, ATTEMPT_MS);
    } else if (!skip_candidate(stream)) {
        fail_later(stream, env_posix_err(code));
    }
}

static void try_candidate(struct env_stream *stream)
{
    start_connect(stream, stream->candidate->ai_addr);
}

static void on_name_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *addresses)
{
    struct env_stream *stream = request->data;

    stream->addresses = addresses;
    stream->candidate = addresses;
    if (stream->is_destroyed) {
        release(stream);
        return;
    }
    if (status != 0) {
        finish_connect(stream, env_posix_err(status));
    } else {
        stream->is_hurried = addresses->ai_next != NULL;
        try_candidate(stream);
    }
    release(stream);
}

/* A numeric address is tried at once; a name is resolved first, on another thread. */
static int begin(struct env_stream *stream, const char *host, uint16_t port)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    char service[8];
    int code;

    if (uv_ip4_addr(host, port, (struct sockaddr_in *)&stream->fixed) == 0 ||
        uv_ip6_addr(host, port, (struct sockaddr_in6 *)&stream->fixed) == 0) {
        start_connect(stream, (const struct sockaddr *)&stream->fixed);
        return 0;
    }
    snprintf(service, sizeof service, "%u", port);
    stream->phase = PHASE_RESOLVING;
    stream->resolution.data = stream;
    code = uv_getaddrinfo(
        &stream->world->loop, &stream->resolution, on_name_resolved, host, service, &hints);
    if (code == 0) {
        stream->holds++;
    }
    return code;
}

static struct beacon is_secluded;

void env_posix_seclude(void)
{
    beacon_show(&is_secluded, 1);
}

enum err env_posix_connect(struct env *env, const char *address, env_connected_fn on_connected,
    void *data, struct env_stream **out_stream, struct error *error)
{
    struct env_posix *world = env_posix_of(env);
    struct env_stream *stream;
    char host[ENV_HOST_MAX];
    uint16_t port;
    enum err err = env_address_split(address, host, &port, error);
    int code;

    if (err != ERR_OK) {
        return err;
    }
    if (beacon_see(&is_secluded) != 0) {
        return error_set(
            error, ERR_REFUSED, "%s: outgoing connections are disabled in this process", address);
    }
    if (port == 0) {
        return error_set(error, ERR_INVALID, "cannot connect to port 0 of \"%s\"", host);
    }
    stream = new_stream(world);
    if (stream == NULL) {
        return error_set(error, ERR_NO_MEMORY, "cannot connect to %s: out of memory", address);
    }
    stream->on_connected = on_connected;
    stream->connected_data = data;
    code = begin(stream, host, port);
    if (code != 0) {
        release(stream);
        return error_set(
            error, env_posix_err(code), "cannot connect to %s: %s", address, uv_strerror(code));
    }
    world->handles_count++;
    *out_stream = stream;
    return ERR_OK;
}

enum err env_posix_stream_open(struct env_posix *world, int fd, struct env_stream **out_stream)
{
    struct sockaddr_storage theirs = {0};
    socklen_t size = sizeof theirs;
    struct env_stream *stream = new_stream(world);

    if (stream == NULL) {
        close(fd);
        return ERR_NO_MEMORY;
    }
    open_tcp(stream);
    stream->phase = PHASE_CONNECTING;
    world->handles_count++;
    if (getpeername(fd, (struct sockaddr *)&theirs, &size) != 0 ||
        uv_tcp_open(&stream->tcp, fd) != 0) {
        close(fd); /* It was reset while it waited. */
        env_posix_stream_destroy(stream);
        return ERR_CLOSED;
    }
    env_posix_format(&theirs, stream->peer);
    set_up(stream);
    stream->phase = PHASE_CONNECTED;
    *out_stream = stream;
    return ERR_OK;
}

enum err env_posix_adopt(struct env *env, int fd, struct env_stream **out_stream)
{
    struct env_posix *world = env_posix_of(env);
    struct env_stream *stream = new_stream(world);
    int code;

    if (stream == NULL) {
        close(fd);
        return ERR_NO_MEMORY;
    }
    CHECK(uv_pipe_init(&world->loop, &stream->pipe, 0) == 0);
    stream->pipe.data = stream;
    stream->has_tcp = true;
    stream->is_adopted = true;
    stream->holds++;
    stream->phase = PHASE_CONNECTED;
    world->handles_count++;
    code = uv_pipe_open(&stream->pipe, fd);
    if (code != 0) {
        close(fd);
        env_posix_stream_destroy(stream);
        return env_posix_err(code);
    }
    *out_stream = stream;
    return ERR_OK;
}

static void on_shut_down(uv_shutdown_t *request, int status)
{
    (void)request;
    (void)status; /* A peer that has gone needs no end. */
}

void env_posix_stream_end(struct env_stream *stream)
{
    CHECK(stream->is_adopted);
    if (!stream->is_ending && stream->phase == PHASE_CONNECTED && !stream->is_write_failed) {
        stream->is_ending =
            uv_shutdown(&stream->shutdown, (uv_stream_t *)&stream->pipe, on_shut_down) == 0;
    }
}

void env_posix_stream_resize(struct env_stream *stream, uint16_t columns, uint16_t rows)
{
    struct winsize size = {.ws_col = columns, .ws_row = rows};
    uv_os_fd_t fd;

    CHECK(stream->is_adopted);
    if (uv_fileno((uv_handle_t *)&stream->pipe, &fd) == 0) {
        (void)ioctl(fd, TIOCSWINSZ, &size); /* It stays as it was. */
    }
}

const char *env_posix_stream_peer(const struct env_stream *stream)
{
    return stream->peer;
}

void env_posix_stream_destroy(struct env_stream *stream)
{
    CHECK(!stream->is_destroyed);
    stream->is_destroyed = true;
    stream->world->handles_count--;
    list_remove(&stream->failure.link);
    list_remove(&stream->talking);
    cancel_early(stream);
    if (stream->phase == PHASE_RESOLVING) {
        uv_cancel((uv_req_t *)&stream->resolution);
    } else if (stream->has_tcp && !uv_is_closing((uv_handle_t *)&stream->tcp)) {
        uv_close((uv_handle_t *)&stream->tcp, on_tcp_closed);
    }
    release(stream);
}
