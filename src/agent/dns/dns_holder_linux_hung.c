/* SPDX-License-Identifier: Apache-2.0 */
/* Kills the holder of an earlier agent that does not answer. It would keep the DNS port in use. */
#include "agent/dns/dns_holder_linux_impl.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"

enum { PROC_PATH_SIZE = 64 };

static bool shares_namespace(int pid, const char *kind)
{
    char path[PROC_PATH_SIZE];
    struct stat ours, theirs;

    (void)snprintf(path, sizeof path, "/proc/thread-self/ns/%s", kind);
    if (stat(path, &ours) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof path, "/proc/%d/ns/%s", pid, kind);
    return stat(path, &theirs) == 0 && ours.st_ino == theirs.st_ino;
}

/* Any process can give itself these arguments, so it must also be ours, and outside all pods. */
static bool is_holder(int pid, struct bytes arguments)
{
    char path[PROC_PATH_SIZE], found[sizeof DNS_HOLDER_NAME + PATH_MAX + 1];
    AUTO(folder_close) int fd = -1;
    struct stat status;
    ssize_t size;

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", pid);
    if (!shares_namespace(pid, "pid") || !shares_namespace(pid, "net") ||
        stat(path, &status) != 0 || status.st_uid != geteuid()) {
        return false;
    }
    fd = open(path, O_RDONLY | O_CLOEXEC);
    size = fd < 0 ? -1 : read(fd, found, sizeof found);
    return size > 0 && bytes_are_equal(bytes_of(found, (size_t)size), arguments);
}

static void end_process(int pidfd)
{
    if (syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0) == 0) {
        (void)poll(&(struct pollfd){.fd = pidfd, .events = POLLIN}, 1, EXIT_TIMEOUT_MS);
    }
}

/* The second check shows that the ID was not reused before pidfd_open(). The holder's service is
 * killed too, because it also has the sockets. */
static void on_process_listed(void *data, const char *name)
{
    const struct bytes *arguments = data;
    AUTO(folder_close) int holder = -1;
    AUTO(folder_close) int service = -1;
    uint64_t pid;

    if (!text_read_uint(bytes_of_string(name), &pid) || !is_holder((int)pid, *arguments)) {
        return;
    }
    holder = (int)syscall(SYS_pidfd_open, (int)pid, 0);
    if (holder >= 0 && is_holder((int)pid, *arguments)) {
        trace(TRACE_WARNING, "dns", "killing process %s (" DNS_HOLDER_NAME "): it does not answer",
            name);
        service = (int)syscall(SYS_pidfd_getfd, holder, FIRST_FD + SERVICE, 0);
        end_process(holder);
        end_process(service);
    }
}

void dns_holder_linux_kill_hung(const char *data_dir)
{
    char text[sizeof DNS_HOLDER_NAME + PATH_MAX] = DNS_HOLDER_NAME;
    char *dir = text + sizeof DNS_HOLDER_NAME;

    if (realpath(data_dir, dir) != NULL) {
        struct bytes arguments = bytes_of(text, sizeof DNS_HOLDER_NAME + strlen(dir) + 1);

        /* If this fails, the port stays in use, and that is reported. */
        (void)!folder_list("/proc", on_process_listed, &arguments, NULL);
    }
}
