/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the children that unpack an archive. */
#include "agent/images/children/unpack_proxy_linux.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/children/unpack_child_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/try.h"

static void stop_peer(struct unpack_peer *peer)
{
    image_child_stop(&peer->child);
    if (peer->block != NULL) {
        (void)munmap(peer->block, UNPACK_CHILD_BLOCK_SIZE);
    }
}

/* `file` may be -1. A child that could shrink the shared memory could make the agent crash. */
static enum err start_peer(
    struct unpack_peer *peer, const char *name, int file, struct error *error)
{
    AUTO(folder_close) int memory = memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);
    const int fds[] = {memory, file};
    const struct child_options options = {.name = name, .fds = fds, .fd_count = file < 0 ? 1 : 2};
    void *block;

    if (memory < 0 || ftruncate(memory, UNPACK_CHILD_BLOCK_SIZE) != 0 ||
        fcntl(memory, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0) {
        return folder_fail(error, "create shared memory for", name);
    }
    block = mmap(NULL, UNPACK_CHILD_BLOCK_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0);
    if (block == MAP_FAILED) {
        return folder_fail(error, "map shared memory for", name);
    }
    peer->block = block;
    return image_child_start(&peer->child, &options, error);
}

/* The child gets neither a directory nor a descriptor that it could write to. */
static enum err start_decompressor(struct unpack_peer *peer, int fd, struct error *error)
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
        return start_peer(peer, UNPACK_CHILD_DECOMPRESSOR_NAME, fd, error);
    }
    copy = folder_reopen(fd);
    if (copy < 0 || lseek(copy, lseek(fd, 0, SEEK_CUR), SEEK_SET) < 0) {
        return folder_fail(error, "layer: open", "the archive");
    }
    return start_peer(peer, UNPACK_CHILD_DECOMPRESSOR_NAME, copy, error);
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

static enum err start_unpacker(
    struct unpack_peer *peer, const struct unpack_job *job, struct error *error)
{
    const uint8_t is_layer[UNPACK_CHILD_NUMBER_SIZE] = {job->diff_id != NULL};

    TRY(start_peer(peer, UNPACK_CHILD_NAME, -1, error));
    for (size_t i = 0; job->dir != NULL && i <= job->lower_count; i++) {
        TRY(send_directory(&peer->child, i == 0 ? job->dir : job->lower[i - 1], error));
    }
    return image_child_send(
        &peer->child, UNPACK_CHILD_START, bytes_of(is_layer, sizeof is_layer), error);
}

enum err unpack_proxy_run(struct unpack_job *job, struct error *error)
{
    AUTO(stop_peer) struct unpack_peer decompressor = {0};
    AUTO(stop_peer) struct unpack_peer unpacker = {0};

    TRY(start_decompressor(&decompressor, job->fd, error));
    TRY(start_unpacker(&unpacker, job, error));
    TRY(image_child_await_ready(&decompressor.child, error));
    TRY(image_child_await_ready(&unpacker.child, error));
    return unpack_proxy_relay(job, &decompressor, &unpacker, error);
}
