/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/daemon/service_manager_linux.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"

void service_manager_tell(const char *message)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = path == NULL ? 0 : strlen(path);
    int file;

    /* A leading "@" denotes an abstract socket, whose address starts with a NUL byte. */
    if (size < 2 || size >= sizeof address.sun_path || (path[0] != '/' && path[0] != '@')) {
        return;
    }
    memcpy(address.sun_path, path, size);
    if (path[0] == '@') {
        address.sun_path[0] = '\0';
    }
    file = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (file < 0 ||
        sendto(file, message, strlen(message), MSG_NOSIGNAL, (const struct sockaddr *)&address,
            (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)) < 0) {
        trace(TRACE_WARNING, "cli", "the service manager is not listening at %s", path);
    }
    if (file >= 0) {
        close(file);
    }
}

static void on_watchdog_due(void *data)
{
    (void)data;
    service_manager_tell("WATCHDOG=1");
}

enum err service_manager_start_watchdog(struct env *env, struct env_timer **out_timer)
{
    enum { MESSAGES_PER_TIMEOUT = 4 };
    const char *text = getenv("WATCHDOG_USEC");
    uint64_t timeout_us;

    if (text == NULL || !text_read_uint(bytes_of_string(text), &timeout_us)) {
        return ERR_OK;
    }
    TRY(env_timer_create(env, on_watchdog_due, NULL, out_timer));
    env_timer_start(*out_timer, 0, timeout_us / 1000 / MESSAGES_PER_TIMEOUT);
    return ERR_OK;
}
