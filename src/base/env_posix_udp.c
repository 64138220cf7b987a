/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_impl.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/env_address.h"
#include "base/env_posix_inherit.h"
#include "base/ip.h"
#include "base/try.h"

/* BATCH is the number of datagrams per system call. */
enum { BATCH = 32, BATCHES_PER_TURN_MAX = 8, RECEIVE_BUFFER = 4 << 20 };

_Static_assert((size_t)BATCH *ENV_DATAGRAM_MAX <= ENV_POSIX_READ_BUFFER_SIZE,
    "a batch fits into the world's buffer");
_Static_assert(
    sizeof(struct sockaddr_in6) <= sizeof(struct env_peer), "a peer holds each kind of address");

/* Replies that are sent together at the end of the current receive batch. */
struct outgoing {
    size_t count;
    struct mmsghdr headers[BATCH];
    struct iovec parts[BATCH];
    struct env_peer peers[BATCH];
    uint8_t bytes[BATCH][ENV_DATAGRAM_MAX];
};

struct env_udp {
    struct env_handle handle;
    struct env_posix *world;
    uv_poll_t poll;
    int fd;
    bool is_destroyed;
    bool is_receiving; /* A batch is being delivered. */
    env_datagram_fn on_received;
    void *data;
    struct outgoing *outgoing; /* NULL for a connected socket. */
    char address[ENV_ADDRESS_MAX];
};

static socklen_t peer_size(const struct env_peer *peer)
{
    return ((const struct sockaddr *)peer)->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                                  : sizeof(struct sockaddr_in);
}

static void flush(struct env_udp *udp)
{
    struct outgoing *outgoing = udp->outgoing;
    size_t sent = 0;

    while (sent < outgoing->count) {
        int count = sendmmsg(
            udp->fd, outgoing->headers + sent, (unsigned)(outgoing->count - sent), MSG_DONTWAIT);
        sent += count > 0 ? (size_t)count : 1; /* Drop a datagram that cannot be sent. */
    }
    outgoing->count = 0;
}

static void queue(struct env_udp *udp, const struct env_peer *to, struct bytes datagram)
{
    struct outgoing *outgoing = udp->outgoing;
    size_t i = outgoing->count++;

    memcpy(outgoing->bytes[i], datagram.base, datagram.size);
    outgoing->peers[i] = *to;
    outgoing->parts[i] = (struct iovec){.iov_base = outgoing->bytes[i], .iov_len = datagram.size};
    outgoing->headers[i] = (struct mmsghdr){.msg_hdr = {.msg_name = &outgoing->peers[i],
                                                .msg_namelen = peer_size(to),
                                                .msg_iov = &outgoing->parts[i],
                                                .msg_iovlen = 1}};
    if (outgoing->count == BATCH) {
        flush(udp);
    }
}

/* Receive and deliver one batch. Returns true if it was full, so that more may be waiting. */
static bool receive(struct env_udp *udp)
{
    struct mmsghdr headers[BATCH];
    struct iovec parts[BATCH];
    struct env_peer peers[BATCH] = {0};
    int count;

    for (size_t i = 0; i < BATCH; i++) {
        parts[i] = (struct iovec){.iov_base = udp->world->read_buffer + i * ENV_DATAGRAM_MAX,
            .iov_len = ENV_DATAGRAM_MAX};
        headers[i] = (struct mmsghdr){.msg_hdr = {.msg_name = &peers[i],
                                          .msg_namelen = sizeof peers[i],
                                          .msg_iov = &parts[i],
                                          .msg_iovlen = 1}};
    }
    count = recvmmsg(udp->fd, headers, BATCH, MSG_DONTWAIT, NULL);
    /* A connected socket reports an ICMP error as an empty datagram. */
    if (count < 0 && udp->outgoing == NULL &&
        (errno == ECONNREFUSED || errno == EHOSTUNREACH || errno == ENETUNREACH)) {
        udp->world->has_happened = true;
        udp->on_received(udp->data, &peers[0], bytes_of(NULL, 0));
    }
    for (int i = 0; i < count && !udp->is_destroyed; i++) {
        bool looks_like_error = headers[i].msg_len == 0 && udp->outgoing == NULL;

        if ((headers[i].msg_hdr.msg_flags & MSG_TRUNC) == 0 && !looks_like_error) {
            udp->world->has_happened = true;
            udp->on_received(udp->data, &peers[i], bytes_of(parts[i].iov_base, headers[i].msg_len));
        }
    }
    return count == BATCH;
}

static void on_udp_closed(uv_handle_t *handle)
{
    struct env_udp *udp = handle->data;

    free(udp->outgoing);
    free(udp);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct env_udp *udp = poll->data;

    (void)status; /* The next read clears a pending socket error. */
    (void)events;
    udp->is_receiving = true;
    for (int i = 0; i < BATCHES_PER_TURN_MAX && !udp->is_destroyed && receive(udp); i++) {
        if (udp->outgoing != NULL && !udp->is_destroyed) {
            flush(udp);
        }
    }
    udp->is_receiving = false;
    if (udp->outgoing != NULL && !udp->is_destroyed) {
        flush(udp);
    }
}

/* Parse "IP:port". Host names are not resolved. */
static enum err parse(const char *address, struct sockaddr_storage *out_at, struct error *error)
{
    struct sockaddr_in *v4 = (struct sockaddr_in *)out_at;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)out_at;
    char host[ENV_HOST_MAX];
    uint16_t port;

    TRY(env_address_split(address, host, &port, error));
    if (inet_pton(AF_INET, host, &v4->sin_addr) == 1) {
        v4->sin_family = AF_INET;
        v4->sin_port = htons(port);
    } else if (inet_pton(AF_INET6, host, &v6->sin6_addr) == 1) {
        v6->sin6_family = AF_INET6;
        v6->sin6_port = htons(port);
    } else {
        return error_set(error, ERR_INVALID, "\"%s\" is not an IP address", host);
    }
    return ERR_OK;
}

/* Create a socket that is bound or connected to `at`. Returns -1 and sets errno on failure. */
static int open_socket(const struct sockaddr_storage *at, bool is_bound)
{
    const struct sockaddr *address = (const struct sockaddr *)at;
    socklen_t size =
        at->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int room = RECEIVE_BUFFER;
    int saved;
    int fd = socket(at->ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return -1;
    }
    if (is_bound) { /* Buffer bursts while the loop is busy. The kernel may cap the size. */
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
    }
    if ((is_bound ? bind(fd, address, size) : connect(fd, address, size)) == 0) {
        return fd;
    }
    saved = errno;
    close(fd);
    errno = saved;
    return -1;
}

/* Open a socket. The caller sets its callback. */
static enum err open_udp(struct env_posix *world, const char *address, bool is_bound,
    struct env_udp **out_udp, struct error *error)
{
    struct sockaddr_storage at = {0};
    socklen_t size = sizeof at;
    struct env_udp *udp;
    enum err err;

    TRY(parse(address, &at, error));
    udp = calloc(1, sizeof *udp);
    if (udp != NULL && is_bound) {
        udp->outgoing = calloc(1, sizeof *udp->outgoing);
    }
    if (udp == NULL || (is_bound && udp->outgoing == NULL)) {
        free(udp);
        return error_set(
            error, ERR_NO_MEMORY, "cannot create a socket for %s: out of memory", address);
    }
    udp->fd = is_bound ? env_posix_inherit_take(&world->env, SOCK_DGRAM, &at) : -1;
    if (udp->fd < 0) {
        udp->fd = open_socket(&at, is_bound);
    }
    if (udp->fd < 0) {
        err = error_set(error, err_from_errno(errno), "cannot %s %s: %s",
            is_bound ? "receive at" : "reach", address, uv_strerror(uv_translate_sys_error(errno)));
        free(udp->outgoing);
        free(udp);
        return err;
    }
    CHECK(getsockname(udp->fd, (struct sockaddr *)&at, &size) == 0);
    env_posix_format(&at, udp->address);
    udp->handle.ops = &env_posix_ops;
    udp->world = world;
    CHECK(uv_poll_init_socket(&world->loop, &udp->poll, udp->fd) == 0);
    udp->poll.data = udp;
    CHECK(uv_poll_start(&udp->poll, UV_READABLE, on_readable) == 0);
    world->handles_count++;
    *out_udp = udp;
    return ERR_OK;
}

enum err env_posix_udp_bind(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error)
{
    TRY(open_udp(env_posix_of(env), address, true, out_udp, error));
    (*out_udp)->on_received = on_received;
    (*out_udp)->data = data;
    return ERR_OK;
}

enum err env_posix_udp_connect(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error)
{
    TRY(open_udp(env_posix_of(env), address, false, out_udp, error));
    (*out_udp)->on_received = on_received;
    (*out_udp)->data = data;
    return ERR_OK;
}

const char *env_posix_udp_address(const struct env_udp *udp)
{
    return udp->address;
}

bool env_posix_udp_peer_ip(const struct env_peer *peer, struct ip *out_ip)
{
    union {
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address;

    memcpy(&address, peer, sizeof address);
    if (address.v4.sin_family == AF_INET) {
        *out_ip = (struct ip){.size = IP_V4_SIZE};
        memcpy(out_ip->bytes, &address.v4.sin_addr, IP_V4_SIZE);
        return true;
    }
    *out_ip = (struct ip){.size = IP_V6_SIZE};
    memcpy(out_ip->bytes, &address.v6.sin6_addr, IP_V6_SIZE);
    return address.v6.sin6_family == AF_INET6;
}

void env_posix_udp_send(struct env_udp *udp, const struct env_peer *to, struct bytes datagram)
{
    if (udp->is_receiving && to != NULL && datagram.size <= ENV_DATAGRAM_MAX) {
        queue(udp, to, datagram);
        return;
    }
    (void)!sendto(udp->fd, datagram.base, datagram.size, MSG_DONTWAIT, (const struct sockaddr *)to,
        to == NULL ? 0 : peer_size(to));
}

void env_posix_udp_destroy(struct env_udp *udp)
{
    if (udp->outgoing != NULL) {
        flush(udp);
    }
    udp->is_destroyed = true;
    udp->world->handles_count--;
    uv_close((uv_handle_t *)&udp->poll, on_udp_closed);
    close(udp->fd);
}
