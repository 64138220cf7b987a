/* SPDX-License-Identifier: Apache-2.0 */
/* The process of the health service. */
#include <netinet/in.h>

#include "agent/confinement/child_service_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/network/health/health_service.h"
#include "base/env_posix.h"
#include "base/env_posix_inherit.h"
#include "base/pack.h"
#include "base/trace.h"

const struct confinement health_service_confinement = {.has_network = true};

static int privileged[HEALTH_SERVICE_UNPRIVILEGED_PORT]; /* Listening sockets; none if not > 0. */

static int listen_at(const struct sockaddr *at, socklen_t size)
{
    const int on = 1, off = 0;
    int fd = socket(at->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return -1;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (bind(fd, at, size) != 0 || listen(fd, SOMAXCONN) != 0) {
        folder_close(&fd);
    }
    return fd;
}

/* A port that cannot be bound is reported when it is needed. */
static bool bind_privileged(void)
{
    struct child_message message;
    struct pack_reader reader;

    if (child_receive(CHILD_CHANNEL_FD, -1, &message, NULL) != ERR_OK ||
        message.type != HEALTH_BIND) {
        return false;
    }
    pack_reader_init(&reader, bytes_of(message.content, message.size));
    while (reader.at < message.size) {
        uint16_t port = (uint16_t)pack_read_uint(&reader, HEALTH_SERVICE_UNPRIVILEGED_PORT - 1);
        const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
        const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};

        if (pack_reader_result(&reader) != ERR_OK) {
            return false;
        }
        if (privileged[port] <= 0) {
            privileged[port] = listen_at((const struct sockaddr *)&v6, sizeof v6);
        }
        if (privileged[port] <= 0) {
            privileged[port] = listen_at((const struct sockaddr *)&v4, sizeof v4);
        }
    }
    return true;
}

static void on_port_needed(struct env *env, uint16_t port)
{
    if (port < HEALTH_SERVICE_UNPRIVILEGED_PORT && privileged[port] > 0) {
        env_posix_inherit_add(env, SOCK_STREAM, privileged[port]);
        privileged[port] = 0;
    }
}

/* The agent logs the line in its own format, so the level and the component are cut off. */
static void on_traced(void *data, enum trace_level level, const char *line)
{
    (void)level;
    for (int i = 0; i < 2 && strstr(line, ": ") != NULL; i++) {
        line = strstr(line, ": ") + 2;
    }
    child_link_send(data, HEALTH_WARNING, bytes_of_string(line));
}

int health_service_main(void)
{
    struct health_service *service;
    struct child_link *link;
    struct env *env;

    if (!bind_privileged()) {
        return 1;
    }
    link = child_service_begin(&health_service_confinement, false, &env);
    trace_set_sink(on_traced, link);
    if (health_service_create(env, link, on_port_needed, &service) == ERR_OK) {
        env_posix_run(env);
    }
    return 1;
}
