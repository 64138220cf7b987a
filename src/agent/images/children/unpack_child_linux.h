/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The child processes that unpack archives. unpack_proxy_linux.h is the agent's side.
 *
 *   file ──▶ reckon-inflate ──▶ agent: copies, hashes ──▶ reckon-unpack ──▶ directory
 *
 * Each child shares one block of memory with the agent, as CHILD_FIRST_FD. For each FILE, the
 * decompressor sends BLOCK and waits for NEXT, until it sends a result.
 *
 * Each archive has its own unpacker, a fork of a zygote (zygote_linux.h).
 * It gets DIRECTORY..., then START. Until its result, it sends:
 *
 *   NEXT    and gets a BLOCK, which is empty at the end
 *   OPAQUE  and gets MARKED
 *   LOWER   once, before it first looks at the lower layers
 */
#ifndef AGENT_IMAGES_CHILDREN_UNPACK_CHILD_LINUX_H
#define AGENT_IMAGES_CHILDREN_UNPACK_CHILD_LINUX_H

#include "agent/images/children/image_child_linux.h"
#include "agent/images/content/layer_stream_linux.h"
#include "agent/images/manifest.h"

#define UNPACK_CHILD_NAME "reckon-unpack"
#define UNPACK_CHILD_DECOMPRESSOR_NAME "reckon-inflate"
/* Each block costs four context switches. */
#define UNPACK_CHILD_BLOCK_SIZE (4 * (size_t)LAYER_STREAM_BLOCK_MAX)

/* Numbers have 4 bytes. */
enum unpack_child_message {
    /* An absolute path: first the target, then the lower layers. A dry run gets none. */
    UNPACK_CHILD_DIRECTORY = IMAGE_CHILD_FIRST_TYPE,
    UNPACK_CHILD_START,  /* A number: 1 if the archive is a layer of an image. */
    UNPACK_CHILD_BLOCK,  /* The number of bytes in the shared memory. */
    UNPACK_CHILD_NEXT,   /* The number of entries so far. */
    UNPACK_CHILD_OPAQUE, /* The path of a directory below the target, without links. */
    UNPACK_CHILD_MARKED, /* 0 or an errno value. */
    UNPACK_CHILD_LOWER,
    UNPACK_CHILD_FILE, /* It comes with a read-only descriptor. */
};

enum { UNPACK_CHILD_NUMBER_SIZE = 4 };

struct unpack_child_directories {
    struct confinement_path paths[1 + MANIFEST_LAYERS_MAX];
    size_t count;
};

int unpack_child_run(void);
int unpack_child_run_decompressor(void);

/* Only the first directory is writable. Without any, this is also the decompressor's confinement.
 */
struct confinement unpack_child_confinement(struct unpack_child_directories *directories);

#endif
