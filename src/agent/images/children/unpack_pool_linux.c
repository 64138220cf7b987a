/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/unpack_pool_linux.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/confinement/zygote_linux.h"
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

/* A child that could shrink the shared memory could make the agent crash. */
static enum err start_peer(struct unpack_peer *peer, const char *name, struct error *error)
{
    AUTO(folder_close) int memory = memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);
    const struct child_options options = {.name = name, .fds = &memory, .fd_count = 1};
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

enum err unpack_pool_start(struct unpack_pool *pool, struct error *error)
{
    if (pool->decompressor.block != NULL) {
        return ERR_OK;
    }
    TRY(start_peer(&pool->decompressor, UNPACK_CHILD_DECOMPRESSOR_NAME, error));
    TRY(start_peer(&pool->zygote, UNPACK_CHILD_NAME, error));
    pool->zygote.child.name = ZYGOTE_NAME;
    pool->zygote.child.forks = UNPACK_CHILD_NAME;
    return image_child_await_ready(&pool->decompressor.child, error);
}

void unpack_pool_stop(struct unpack_pool *pool)
{
    stop_peer(&pool->decompressor);
    stop_peer(&pool->zygote);
    *pool = (struct unpack_pool){0};
}
