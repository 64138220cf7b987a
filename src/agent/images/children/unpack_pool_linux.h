/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The processes that all archives of one pull or import share: the decompressor, and the zygote of
 * the unpackers (unpack_child_linux.h).
 *
 * Owner    the caller's storage; a zeroed pool is stopped.
 * Thread   one, from unpack_pool_start() to unpack_pool_stop(); these functions block.
 */
#ifndef AGENT_IMAGES_CHILDREN_UNPACK_POOL_LINUX_H
#define AGENT_IMAGES_CHILDREN_UNPACK_POOL_LINUX_H

#include "agent/images/children/image_child_linux.h"

/* A child, and the UNPACK_CHILD_BLOCK_SIZE bytes that it shares with the agent. */
struct unpack_peer {
    struct image_child child;
    uint8_t *block;
};

struct unpack_pool {
    struct unpack_peer decompressor;
    struct unpack_peer zygote; /* Its forks inherit the block, so only one may run at a time. */
};

/* Start the processes, unless they run. The decompressor is then confined. After a failure, stop
 * the pool. */
MUST_USE enum err unpack_pool_start(struct unpack_pool *pool, struct error *error);

/* Kill the processes and wait for them. The pool can be started again. */
void unpack_pool_stop(struct unpack_pool *pool);

#endif
