/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Unpacks an archive with two confined child processes (unpack_child_linux.h).
 *
 * Thread   any; these functions block.
 * Limit    those of unpack_linux.h.
 * Promise  the unpacker reads only bytes that the agent has hashed. An archive with another digest
 *          is therefore refused, even if it has taken over both children. The unpacker has exited
 *          when these functions return.
 */
#ifndef AGENT_IMAGES_CHILDREN_UNPACK_PROXY_LINUX_H
#define AGENT_IMAGES_CHILDREN_UNPACK_PROXY_LINUX_H

#include "agent/images/children/unpack_pool_linux.h"

/* Called when about `bytes` more of the disk are used, and with 0 while nothing is written. An
 * error stops the unpacking. */
struct unpack_progress {
    enum err (*on_writing)(void *data, uint64_t bytes, struct error *error);
    void *data;
};

struct unpack_job {
    int fd;          /* A tar archive, from this position on: plain, gzip or zstd. */
    const char *dir; /* An empty directory. With NULL, only the progress is reported. */
    /* The digest of the uncompressed layer. NULL for an archive that is not a layer. */
    const char *diff_id;
    const char *const *lower; /* The directories of the layers below it, the lowest first. */
    size_t lower_count;
    const struct unpack_progress *progress; /* May be NULL. */
    struct unpack_pool *pool;               /* NULL: the job starts and stops one of its own. */
    bool uses_lower;                        /* Set if the result depends on the lower layers. */
};

/* Fails like unpack_archive() and image_child_linux.h, or with ERR_CORRUPT if the digest differs.
 * After a failure the directory may contain anything. */
MUST_USE enum err unpack_proxy_run(struct unpack_job *job, struct error *error);

/* The part of unpack_proxy_run() that serves the children once they are confined. */
MUST_USE enum err unpack_proxy_relay(struct unpack_job *job, const struct unpack_peer *decompressor,
    const struct unpack_peer *unpacker, struct error *error);

#endif
