/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_holder_linux.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/dns/dns_standby.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_address.h"
#include "base/env_posix.h"
#include "base/env_posix_inherit.h"
#include "base/trace.h"

#define SOCKET_NAME "dns.sock"
#define NEW_SOCKET_NAME "dns.sock.new"

/* The holder's descriptors, numbered from FIRST_FD. AGENT is a pidfd. */
enum { UDP, TCP, CONTROL, AGENT, FDS };
enum { SOCKETS = 2, FIRST_FD = 3, QUEUE_SIZE = 4 << 20, REPLY_TIMEOUT_S = 2 };

union rights {
    struct cmsghdr header;
    char space[CMSG_SPACE(SOCKETS * sizeof(int))];
};

static void limit_wait(int fd)
{
    const struct timeval timeout = {.tv_sec = REPLY_TIMEOUT_S};

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
}

/* -- The holder -------------------------------------------------------------------------------- */

/* True once the client has confirmed that this holder is no longer needed. */
static bool hand_over(void)
{
    static const int sockets[SOCKETS] = {FIRST_FD + UDP, FIRST_FD + TCP};
    AUTO(folder_close) int client = accept4(FIRST_FD + CONTROL, NULL, NULL, SOCK_CLOEXEC);
    char byte = 0;
    struct iovec part = {.iov_base = &byte, .iov_len = 1};
    union rights rights = {.space = {0}};
    const struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};

    rights.header.cmsg_level = SOL_SOCKET;
    rights.header.cmsg_type = SCM_RIGHTS;
    rights.header.cmsg_len = CMSG_LEN(sizeof sockets);
    memcpy(CMSG_DATA(&rights.header), sockets, sizeof sockets);
    return client >= 0 && sendmsg(client, &message, MSG_NOSIGNAL) == 1 &&
           recv(client, &byte, 1, 0) == 1;
}

static void read_address(int fd, char out_address[ENV_ADDRESS_MAX])
{
    struct sockaddr_in at = {0};
    socklen_t size = sizeof at;
    char host[INET_ADDRSTRLEN] = "";

    (void)getsockname(fd, (struct sockaddr *)&at, &size);
    (void)inet_ntop(AF_INET, &at.sin_addr, host, sizeof host);
    (void)snprintf(out_address, ENV_ADDRESS_MAX, "%s:%u", host, ntohs(at.sin_port));
}

/* Exit the standby server when the holder exits. This runs between two loop iterations, so every
 * query that was read has been answered or forwarded. */
static void on_holder_exited(void *data, enum err result, struct bytes chunk)
{
    (void)data, (void)result, (void)chunk;
    _exit(0);
}

_Noreturn static void run_standby(const char *data_dir, int holder)
{
    char address[ENV_ADDRESS_MAX], tcp_address[ENV_ADDRESS_MAX];
    struct dns_standby *standby;
    struct env_stream *stream;
    struct env *env;

    (void)close(FIRST_FD + CONTROL);
    read_address(FIRST_FD + UDP, address);
    read_address(FIRST_FD + TCP, tcp_address);
    if (env_posix_create(&env) != ERR_OK || env_adopt(env, holder, &stream) != ERR_OK) {
        _exit(1);
    }
    env_stream_read_start(stream, on_holder_exited, NULL);
    env_posix_inherit_add(env, SOCK_DGRAM, FIRST_FD + UDP);
    env_posix_inherit_add(env, SOCK_STREAM, FIRST_FD + TCP);
    if (dns_standby_create(env, data_dir, address, tcp_address, &standby) == ERR_OK) {
        env_posix_run(env);
    }
    _exit(1);
}

/* The standby server is a child process, so the sockets stay open even if it crashes. It exits with
 * the holder. */
static void start_standby(const char *data_dir)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) != 0) {
        return;
    }
    if (fork() == 0) {
        (void)close(ends[0]);
        run_standby(data_dir, ends[1]);
    }
    (void)close(ends[1]);
}

_Noreturn void dns_holder_linux_run(const char *data_dir)
{
    struct pollfd fds[] = {
        {.fd = FIRST_FD + CONTROL, .events = POLLIN}, {.fd = FIRST_FD + AGENT, .events = POLLIN}};

    (void)prctl(PR_SET_NAME, DNS_HOLDER_NAME);
    (void)syscall(SYS_close_range, FIRST_FD + FDS, ~0u, 0);
    (void)!chdir("/");
    while (poll(fds, 2, fds[1].fd < 0 ? DNS_HOLDER_LINGER_MS : -1) > 0) {
        if (fds[0].revents != 0 && (fds[0].revents != POLLIN || hand_over())) {
            break;
        }
        if (fds[1].revents != 0) {
            fds[1].fd = -1;
            start_standby(data_dir);
        }
    }
    _exit(0);
}

/* -- The agent --------------------------------------------------------------------------------- */

/* Uses /proc/self/fd, because the directory's path may be too long for a socket address. */
static struct sockaddr_un address_in(int dir, const char *name)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/%s", dir, name);
    return at;
}

/* Receive the sockets from the running holder. Returns the connection to it, or -1 if none runs. */
static int take_over(int dir, int out_sockets[SOCKETS])
{
    const struct sockaddr_un at = address_in(dir, SOCKET_NAME);
    int holder = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char byte;
    struct iovec part = {.iov_base = &byte, .iov_len = 1};
    union rights rights = {.space = {0}};
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};

    if (holder < 0) {
        return -1;
    }
    limit_wait(holder);
    if (connect(holder, (const struct sockaddr *)&at, sizeof at) == 0 &&
        recvmsg(holder, &message, MSG_CMSG_CLOEXEC) == 1 &&
        rights.header.cmsg_len == CMSG_LEN(SOCKETS * sizeof(int))) {
        memcpy(out_sockets, CMSG_DATA(&rights.header), SOCKETS * sizeof(int));
    } else {
        folder_close(&holder);
    }
    return holder;
}

static void dismiss(int holder)
{
    if (holder >= 0) {
        (void)!send(holder, "", 1, MSG_NOSIGNAL);
    }
}

/* Whether `fd` is bound to `at` in our network namespace. The previous holder may belong to another
 * namespace that used the same data directory. */
static bool is_reusable(int fd, const struct sockaddr_in *at)
{
    AUTO(folder_close) int local = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in bound = {0};
    socklen_t size = sizeof bound;
    uint64_t ours = 0, theirs = 0;
    socklen_t cookie_size = sizeof ours;

    (void)getsockopt(local, SOL_SOCKET, SO_NETNS_COOKIE, &ours, &cookie_size);
    (void)getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &theirs, &cookie_size);
    return ours == theirs && getsockname(fd, (struct sockaddr *)&bound, &size) == 0 &&
           bound.sin_port == at->sin_port && bound.sin_addr.s_addr == at->sin_addr.s_addr;
}

/* Set SO_REUSEADDR and, for UDP, SO_REUSEPORT. Another DNS server on the host can then bind the
 * same UDP port on the wildcard address if it sets either option. This socket still receives the
 * cluster's queries, because its address is more specific. */
static void share_port(int fd, int type)
{
    const int on = 1;

    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (type == SOCK_DGRAM) {
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
    }
}

/* Keep the socket in `fd` if it is bound to `at`; otherwise replace it. On failure, returns false
 * and sets errno. */
static bool ensure_bound(int *fd, int type, const struct sockaddr_in *at)
{
    const int size = QUEUE_SIZE;

    if (*fd >= 0 && is_reusable(*fd, at)) {
        share_port(*fd, type); /* Older releases did not set these options. */
        return true;
    }
    folder_close(fd);
    *fd = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (*fd < 0) {
        return false;
    }
    share_port(*fd, type);
    if (type == SOCK_DGRAM &&
        setsockopt(*fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size) != 0) {
        (void)setsockopt(*fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
    }
    return bind(*fd, (const struct sockaddr *)at, sizeof *at) == 0 &&
           (type != SOCK_STREAM || listen(*fd, SOMAXCONN) == 0);
}

/* Spawn the holder with `fds`. Returns 0 or an errno value. The descriptors are first copied to
 * higher numbers, so that one dup2() cannot overwrite the source of the next. */
static int spawn(const char *data_dir, const int fds[FDS])
{
    char name[] = DNS_HOLDER_NAME, path[PATH_MAX];
    char *const args[] = {name, path, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    int copies[FDS];
    int code = 0;
    pid_t pid;

    if (realpath(data_dir, path) == NULL) {
        return errno;
    }
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawnattr_init(&attributes);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    for (int i = 0; i < FDS; i++) {
        copies[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, FIRST_FD + FDS);
        if (code == 0) {
            code = posix_spawn_file_actions_adddup2(&actions, copies[i], FIRST_FD + i);
        }
    }
    for (int i = 0; i < FIRST_FD && code == 0; i++) {
        code = posix_spawn_file_actions_addopen(&actions, i, "/dev/null", O_RDWR, 0);
    }
    if (code == 0) {
        code = posix_spawn(&pid, "/proc/self/exe", &actions, &attributes, args, environ);
    }
    for (int i = 0; i < FDS; i++) {
        folder_close(&copies[i]);
    }
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    return code;
}

/* Start a holder with a new control socket. Returns 0 or an errno value. The socket is renamed into
 * place last, so the previous holder stays reachable until the new one runs. */
static int start_holder(const char *data_dir, int dir, const int sockets[SOCKETS])
{
    const struct sockaddr_un at = address_in(dir, NEW_SOCKET_NAME);
    AUTO(folder_close) int control = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    AUTO(folder_close) int agent = (int)syscall(SYS_pidfd_open, getpid(), 0);
    int code;

    if (control < 0 || agent < 0) {
        return errno;
    }
    (void)unlinkat(dir, NEW_SOCKET_NAME, 0);
    if (bind(control, (const struct sockaddr *)&at, sizeof at) != 0 ||
        fchmodat(dir, NEW_SOCKET_NAME, 0600, 0) != 0 || listen(control, 1) != 0) {
        return errno;
    }
    code = spawn(data_dir, (const int[FDS]){sockets[UDP], sockets[TCP], control, agent});
    return code == 0 && renameat(dir, NEW_SOCKET_NAME, dir, SOCKET_NAME) != 0 ? errno : code;
}

enum err dns_holder_linux_open(struct env *env, const char *data_dir, const char *address,
    uint16_t tcp_port, struct error *error)
{
    AUTO(folder_close) int dir = open(data_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(folder_close) int previous = -1;
    struct sockaddr_in at = {.sin_family = AF_INET}, tcp_at;
    int sockets[SOCKETS] = {-1, -1};
    char host[ENV_HOST_MAX];
    uint16_t port;
    int code;

    if (env_address_split(address, host, &port, NULL) != ERR_OK ||
        inet_pton(AF_INET, host, &at.sin_addr) != 1) {
        return error_set(error, ERR_INVALID, "\"%s\" is not an IPv4 address and port", address);
    }
    at.sin_port = htons(port);
    tcp_at = at;
    tcp_at.sin_port = htons(tcp_port);
    previous = take_over(dir, sockets);
    if (!ensure_bound(&sockets[UDP], SOCK_DGRAM, &at) ||
        !ensure_bound(&sockets[TCP], SOCK_STREAM, &tcp_at)) {
        code = errno;
        folder_close(&sockets[UDP]);
        folder_close(&sockets[TCP]);
        return error_set(error, err_from_errno(code),
            "cannot listen on UDP port %u and TCP port %u of %s: %s", port, tcp_port, host,
            strerrordesc_np(code));
    }
    code = start_holder(data_dir, dir, sockets);
    if (code == 0) {
        dismiss(previous);
    } else {
        trace(TRACE_WARNING, "dns",
            "cannot start the socket holder, so queries will be refused during a restart: %s",
            strerrordesc_np(code));
    }
    env_posix_inherit_add(env, SOCK_DGRAM, sockets[UDP]);
    env_posix_inherit_add(env, SOCK_STREAM, sockets[TCP]);
    return ERR_OK;
}

void dns_holder_linux_stop(const char *data_dir)
{
    AUTO(folder_close) int dir = open(data_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int sockets[SOCKETS] = {-1, -1};
    AUTO(folder_close) int holder = take_over(dir, sockets);

    dismiss(holder);
    folder_close(&sockets[UDP]);
    folder_close(&sockets[TCP]);
    (void)unlinkat(dir, SOCKET_NAME, 0);
}
