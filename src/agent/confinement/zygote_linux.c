/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/zygote_linux.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"

/* For ps and pgrep. argv[0] cannot grow, so a longer name is cut there. */
static void set_name(const char *name)
{
    (void)prctl(PR_SET_NAME, name);
    (void)snprintf(program_invocation_name, strlen(program_invocation_name) + 1, "%s", name);
}

/* Like child_dispatch(), for a process that was forked. */
static void become_child(const char *name, int channel)
{
    CHECK(dup2(channel, CHILD_CHANNEL_FD) == CHILD_CHANNEL_FD);
    (void)close(channel);
    (void)setsid();
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    set_name(name);
}

void zygote_serve(const char *name)
{
    static struct child_message message;
    int channel = -1;

    set_name(ZYGOTE_NAME);
    while (child_receive(CHILD_CHANNEL_FD, -1, &message, &channel) == ERR_OK) {
        uint8_t reply[ZYGOTE_NUMBER_SIZE];
        long pid = -EMFILE; /* The kernel drops a descriptor that does not fit. */

        CHECK(message.type == ZYGOTE_FORK);
        if (channel >= 0) {
            /* fork() has no flags. This process has one thread, so it holds no lock of libc. */
            pid = syscall(SYS_clone, CLONE_PARENT | SIGCHLD, 0, 0, 0, 0);
            if (pid == 0) {
                become_child(name, channel);
                return;
            }
            pid = pid < 0 ? -errno : pid;
            (void)close(channel);
        }
        bytes_put_u32(reply, (uint32_t)pid);
        if (child_send(CHILD_CHANNEL_FD, ZYGOTE_FORKED, bytes_of(reply, sizeof reply), -1) !=
            ERR_OK) {
            break;
        }
    }
    _exit(0);
}
