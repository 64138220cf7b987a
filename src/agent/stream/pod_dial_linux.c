/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/pod_dial_linux.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"

/* A socket belongs to the namespace that it was made in, whoever uses it later. */
static enum err make_socket(
    const char *netns, int family, int type, int *out_socket, struct error *error)
{
    AUTO(folder_close) int home = -1;
    AUTO(folder_close) int there = -1;
    int code = 0;

    if (netns[0] != '\0') {
        home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
        there = open(netns, O_RDONLY | O_CLOEXEC);
        if (home < 0 || there < 0 || setns(there, CLONE_NEWNET) != 0) {
            return error_set(error, err_from_errno(errno),
                "cannot enter the pod's network namespace: %s", strerrordesc_np(errno));
        }
    }
    *out_socket = socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    code = errno;
    /* A thread that cannot come back would work for the wrong network from now on. */
    CHECK(home < 0 || setns(home, CLONE_NEWNET) == 0);
    return *out_socket >= 0 ? ERR_OK
                            : error_set(error, err_from_errno(code), "cannot create a socket: %s",
                                  strerrordesc_np(code));
}

/* 0, or why not (errno). */
static int finish_connect(int fd)
{
    struct pollfd ready = {.fd = fd, .events = POLLOUT};
    int code = 0;
    socklen_t size = sizeof code;

    if (poll(&ready, 1, POD_DIAL_MS) != 1) {
        return ETIMEDOUT;
    }
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &size) == 0 ? code : errno;
}

static enum err dial(const char *netns, int type, const struct sockaddr *at, socklen_t size,
    int *out_socket, struct error *error)
{
    AUTO(folder_close) int fd = -1;
    int code = 0;
    enum err err = make_socket(netns, at->sa_family, type, &fd, error);

    if (err != ERR_OK) {
        return err;
    }
    if (connect(fd, at, size) != 0) {
        code = errno == EINPROGRESS ? finish_connect(fd) : errno;
    }
    if (code != 0) {
        return error_set(error, err_from_errno(code), "%s", strerrordesc_np(code));
    }
    *out_socket = fd;
    fd = -1;
    return ERR_OK;
}

enum err pod_dial(const char *netns, uint16_t port, int *out_socket, struct error *error)
{
    const struct sockaddr_in v4 = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct sockaddr_in6 v6 = {
        .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    struct error ignored;
    enum err err =
        dial(netns, SOCK_STREAM, (const struct sockaddr *)&v4, sizeof v4, out_socket, error);

    if (err != ERR_OK && dial(netns, SOCK_STREAM, (const struct sockaddr *)&v6, sizeof v6,
                             out_socket, &ignored) == ERR_OK) {
        err = ERR_OK;
    }
    if (err != ERR_OK) {
        error_prefix(error, "dial tcp4 127.0.0.1:%u: connect", port);
    }
    return err;
}

enum err pod_dial_address(
    const char *netns, const struct pod_dial_target *target, int *out_socket, struct error *error)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(target->port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(target->port)};
    int type = target->is_udp ? SOCK_DGRAM : SOCK_STREAM;

    if (target->ip.size == IP_V4_SIZE) {
        memcpy(&v4.sin_addr, target->ip.bytes, IP_V4_SIZE);
        return dial(netns, type, (const struct sockaddr *)&v4, sizeof v4, out_socket, error);
    }
    memcpy(&v6.sin6_addr, target->ip.bytes, IP_V6_SIZE);
    return dial(netns, type, (const struct sockaddr *)&v6, sizeof v6, out_socket, error);
}

enum err pod_dial_listen(
    const char *netns, struct pod_dial_target *target, int *out_socket, struct error *error)
{
    AUTO(folder_close) int fd = -1;
    struct sockaddr_in6 at = {0}; /* An IPv4 address has its port at the same offset. */
    socklen_t size = sizeof at;

    TRY(make_socket(
        netns, target->ip.size == IP_V4_SIZE ? AF_INET : AF_INET6, SOCK_STREAM, &fd, error));
    if (listen(fd, SOMAXCONN) != 0 || getsockname(fd, (struct sockaddr *)&at, &size) != 0) {
        return folder_fail(error, "listen in", netns);
    }
    target->port = ntohs(at.sin6_port);
    *out_socket = fd;
    fd = -1;
    return ERR_OK;
}
