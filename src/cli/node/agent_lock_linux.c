/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/agent_lock_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"

enum err agent_lock_take(const char *dir, int *out_fd, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    char process[24] = "";
    int fd;

    if (folder_path(path, error, "%s/agent.lock", dir) != ERR_OK) {
        return error->code;
    }
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return folder_fail(error, "open", path);
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        ssize_t size = pread(fd, process, sizeof process - 1, 0);
        process[size > 0 ? size : 0] = '\0';
        folder_close(&fd);
        return error_set(error, ERR_BUSY,
            "process %s is already running an agent in %s: stop it first", process, dir);
    }
    snprintf(process, sizeof process, "%d", getpid());
    /* The process ID is only informative, and a full disk must not keep the agent from starting. */
    if ((ftruncate(fd, 0) != 0 || pwrite(fd, process, strlen(process), 0) < 0) && errno != ENOSPC) {
        int cause = errno;
        folder_close(&fd);
        errno = cause;
        return folder_fail(error, "write", path);
    }
    *out_fd = fd;
    return ERR_OK;
}
