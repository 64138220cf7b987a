/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the children an archive and its directories. */
#include "agent/images/children/unpack_proxy_linux.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/children/unpack_child_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/try.h"

/* The child gets neither a directory nor a descriptor that it could write to. */
static enum err send_file(const struct image_child *child, int fd, struct error *error)
{
    AUTO(folder_close) int copy = -1;
    struct stat status;

    if (fstat(fd, &status) != 0) {
        return folder_fail(error, "layer: read", "the archive");
    }
    if (S_ISDIR(status.st_mode)) {
        return error_set(error, ERR_MALFORMED, "the archive is a directory");
    }
    if ((fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY) {
        return image_child_send_fd(child, UNPACK_CHILD_FILE, fd, error);
    }
    copy = folder_reopen(fd);
    if (copy < 0 || lseek(copy, lseek(fd, 0, SEEK_CUR), SEEK_SET) < 0) {
        return folder_fail(error, "layer: open", "the archive");
    }
    return image_child_send_fd(child, UNPACK_CHILD_FILE, copy, error);
}

static enum err send_directory(
    const struct image_child *child, const char *path, struct error *error)
{
    char absolute[FOLDER_PATH_MAX];

    if (realpath(path, absolute) == NULL) {
        return folder_fail(error, "open", path);
    }
    return image_child_send(child, UNPACK_CHILD_DIRECTORY, bytes_of_string(absolute), error);
}

static enum err send_directories(
    const struct image_child *child, const struct unpack_job *job, struct error *error)
{
    const uint8_t is_layer[UNPACK_CHILD_NUMBER_SIZE] = {job->diff_id != NULL};

    for (size_t i = 0; job->dir != NULL && i <= job->lower_count; i++) {
        TRY(send_directory(child, i == 0 ? job->dir : job->lower[i - 1], error));
    }
    return image_child_send(child, UNPACK_CHILD_START, bytes_of(is_layer, sizeof is_layer), error);
}

static enum err run_in(struct unpack_pool *pool, struct unpack_job *job, struct error *error)
{
    AUTO(image_child_stop) struct image_child unpacker = {0};

    TRY(unpack_pool_start(pool, error));
    TRY(send_file(&pool->decompressor.child, job->fd, error));
    TRY(image_child_fork(&unpacker, &pool->zygote.child, error));
    TRY(send_directories(&unpacker, job, error));
    TRY(image_child_await_ready(&unpacker, error));
    return unpack_proxy_relay(job, &pool->decompressor,
        &(struct unpack_peer){.child = unpacker, .block = pool->zygote.block}, error);
}

enum err unpack_proxy_run(struct unpack_job *job, struct error *error)
{
    AUTO(unpack_pool_stop) struct unpack_pool own = {0};
    struct unpack_pool *pool = job->pool != NULL ? job->pool : &own;
    const enum err err = run_in(pool, job, error);

    if (err != ERR_OK) {
        unpack_pool_stop(pool); /* The decompressor may be in the middle of the file. */
    }
    return err;
}
