/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_channel_linux.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/beacon.h"
#include "base/try.h"

enum { TRANSFER_MS = 30000, READY_HEADER_SIZE = 2 };

#define NEVER UINT64_MAX

union rights {
    struct cmsghdr header;
    char space[CMSG_SPACE(sizeof(int))];
};

/* How many children have skipped each step. Children are started on several threads. */
static struct beacon skip_counts[CHAR_BIT];

static int poll_timeout_ms(uint64_t until_ms, uint64_t now_ms)
{
    if (until_ms == NEVER) {
        return -1;
    }
    return until_ms > now_ms ? (int)(until_ms - now_ms) : 0;
}

static enum err await_channel(int channel, short events, uint64_t until_ms)
{
    struct pollfd one = {.fd = channel, .events = events};
    int ready;

    do {
        uint64_t now_ms = command_now_ms();

        ready = poll(&one, 1, poll_timeout_ms(until_ms, now_ms));
    } while (ready < 0 && errno == EINTR);
    return ready > 0 ? ERR_OK : ERR_TIMEOUT;
}

static void skip_sent(struct iovec parts[2], size_t sent)
{
    for (size_t i = 0; i < 2 && sent > 0; i++) {
        const size_t size = sent < parts[i].iov_len ? sent : parts[i].iov_len;

        parts[i].iov_base = (char *)parts[i].iov_base + size;
        parts[i].iov_len -= size;
        sent -= size;
    }
}

/* One call sends both parts, so that the receiver wakes once. `fd` goes with the first byte. */
static enum err send_all(int channel, struct iovec header, struct bytes content, int fd)
{
    const uint64_t until_ms = command_now_ms() + TRANSFER_MS;
    union rights rights = {.space = {0}};
    struct iovec parts[2] = {header, {.iov_len = content.size}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};

    memcpy((void *)&parts[1].iov_base, (const void *)&content.base, sizeof parts[1].iov_base);
    if (fd >= 0) {
        rights.header = (struct cmsghdr){
            .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(sizeof fd)};
        memcpy(CMSG_DATA(&rights.header), &fd, sizeof fd);
        message.msg_control = &rights;
        message.msg_controllen = sizeof rights;
    }
    while (parts[0].iov_len + parts[1].iov_len > 0) {
        ssize_t sent = sendmsg(channel, &message, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (sent < 0 && errno != EAGAIN && errno != EINTR) {
            return ERR_CLOSED;
        }
        if (sent < 0) {
            TRY(await_channel(channel, POLLOUT, until_ms));
            continue;
        }
        skip_sent(parts, (size_t)sent);
        message.msg_controllen = 0;
    }
    return ERR_OK;
}

enum err child_send(int channel, uint8_t type, struct bytes content, int fd)
{
    uint8_t header[CHILD_HEADER_SIZE] = {type};

    if (content.size > CHILD_MESSAGE_MAX) {
        return ERR_TOO_BIG;
    }
    bytes_put_u32(header + 1, (uint32_t)content.size);
    return send_all(channel, (struct iovec){header, sizeof header}, content, fd);
}

/* A descriptor is accepted while `*fd` is -1. */
static enum err receive_all(int channel, struct iovec part, int *fd, uint64_t until_ms)
{
    while (part.iov_len > 0) {
        union rights rights = {.space = {0}};
        struct msghdr message = {.msg_iov = &part,
            .msg_iovlen = 1,
            .msg_control = &rights,
            .msg_controllen = fd != NULL && *fd < 0 ? CMSG_LEN(sizeof *fd) : 0};
        ssize_t got = recvmsg(channel, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);

        if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
            return ERR_CLOSED;
        }
        if (got < 0) {
            if (await_channel(channel, POLLIN, until_ms) != ERR_OK) {
                return ERR_PROTOCOL;
            }
            continue;
        }
        if (fd != NULL && rights.header.cmsg_type == SCM_RIGHTS) {
            memcpy(fd, CMSG_DATA(&rights.header), sizeof *fd);
        }
        part.iov_base = (char *)part.iov_base + got;
        part.iov_len -= (size_t)got;
    }
    return ERR_OK;
}

enum err child_receive(int channel, int timeout_ms, struct child_message *out_message, int *out_fd)
{
    AUTO(folder_close) int fd = -1;
    uint8_t header[CHILD_HEADER_SIZE] = {0};
    uint64_t until_ms = timeout_ms < 0 ? NEVER : command_now_ms() + (uint64_t)timeout_ms;
    size_t size;

    TRY(await_channel(channel, POLLIN, until_ms));
    until_ms = command_now_ms() + TRANSFER_MS;
    TRY(receive_all(
        channel, (struct iovec){header, sizeof header}, out_fd != NULL ? &fd : NULL, until_ms));
    size = bytes_get_u32(header + 1);
    if (size > CHILD_MESSAGE_MAX) {
        return ERR_PROTOCOL;
    }
    TRY(receive_all(channel, (struct iovec){out_message->content, size}, NULL, until_ms));
    out_message->type = header[0];
    out_message->size = size;
    if (out_fd != NULL) {
        *out_fd = fd;
        fd = -1;
    }
    return ERR_OK;
}

void child_confine(const struct confinement *confinement)
{
    struct error error = {0};
    unsigned skipped = 0;
    enum err err = confinement_enter(confinement, &skipped, &error);
    uint8_t content[READY_HEADER_SIZE + ERROR_TEXT_MAX] = {(uint8_t)err, (uint8_t)skipped};
    size_t size = strlen(error.text);

    memcpy(content + READY_HEADER_SIZE, error.text, size + 1);
    size += READY_HEADER_SIZE;
    if (child_send(CHILD_CHANNEL_FD, CHILD_READY, bytes_of(content, size), -1) != ERR_OK ||
        err != ERR_OK) {
        _exit(1);
    }
}

enum err child_await_ready(int channel, int timeout_ms, unsigned *out_skipped, struct error *error)
{
    struct child_message message;
    enum err err = child_receive(channel, timeout_ms, &message, NULL);

    if (err != ERR_OK) {
        return error_set(error, err, "the child process did not start: %s", err_text(err));
    }
    return child_read_ready(
        message.type, bytes_of(message.content, message.size), out_skipped, error);
}

enum err child_read_ready(
    uint8_t type, struct bytes content, unsigned *out_skipped, struct error *error)
{
    if (type != CHILD_READY || content.size < READY_HEADER_SIZE || content.base[0] >= ERR_COUNT) {
        return error_set(
            error, ERR_PROTOCOL, "the child process did not start: %s", err_text(ERR_PROTOCOL));
    }
    if (content.base[0] != ERR_OK) {
        return error_set(error, (enum err)content.base[0], "cannot confine the child process: %.*s",
            (int)(content.size - READY_HEADER_SIZE),
            (const char *)content.base + READY_HEADER_SIZE);
    }
    *out_skipped = content.base[1];
    for (unsigned i = 0; i < CHAR_BIT; i++) {
        beacon_add(&skip_counts[i], *out_skipped >> i & 1U);
    }
    return ERR_OK;
}

unsigned child_skipped_steps(void)
{
    unsigned steps = 0;

    for (unsigned i = 0; i < CHAR_BIT; i++) {
        steps |= beacon_see(&skip_counts[i]) > 0 ? 1U << i : 0;
    }
    return steps;
}
