/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/system_oom_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { RECORD_MAX = 8192, RECORDS_PER_CALL = 16384 };

int system_oom_open(void)
{
    int log = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (log >= 0) {
        (void)lseek(log, 0, SEEK_END);
    }
    return log;
}

bool system_oom_next(int log, char out_message[SYSTEM_OOM_MESSAGE_SIZE])
{
    char record[RECORD_MAX + 1], pid[11], name[65];

    for (int i = 0; i < RECORDS_PER_CALL; i++) {
        ssize_t size = read(log, record, RECORD_MAX);

        if (size < 0 && errno == EPIPE) {
            continue; /* The kernel has overwritten unread records. */
        }
        if (size <= 0) {
            break;
        }
        record[size] = '\0';
        /* Only the kernel can log with priority 3, and it escapes unprintable bytes. A kill at a
         * cgroup's limit begins with "Memory cgroup out of memory". */
        if (sscanf(record, "3,%*[^;];Out of %*[^:]: Killed process %10[0-9] (%64[^)\n]", pid,
                name) == 2) {
            (void)snprintf(out_message, SYSTEM_OOM_MESSAGE_SIZE,
                "System OOM encountered, victim process: %s, pid: %s", name, pid);
            return true;
        }
    }
    return false;
}
