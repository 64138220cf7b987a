/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starting inside the replica: the last image, then the entries behind it, then consensus.
 *
 * Owner    the replica; only its files include this.
 * Thread   loop thread.
 */
#ifndef LOG_REPLICA_RESTORE_H
#define LOG_REPLICA_RESTORE_H

#include "log/image_sink.h"
#include "log/store.h"

struct replica;

struct restore {
    struct store_start start; /* What the store has given. */
    uint64_t offset;          /* In the image. */
    struct store_job job;
    struct store_read read;
    struct image_sink sink;
    struct buffer chunk; /* Of the image; at the end its configuration. */
    size_t count;        /* Entries behind the image that consensus has; */
    struct run **runs;   /* these runs hold members among them. */
    size_t runs_count;
    uint64_t last; /* Known to be committed at the start. */
};

/* Begin to restore the machine from the store. */
void replica_restore(struct replica *replica);

/* Read the entries again after an attempt to repair them. */
void replica_restore_resume(struct replica *replica);

/* Free what the start still holds. */
void replica_restore_free(struct replica *replica);

/* The state is now that of an image. */
MUST_USE enum err replica_adopt_image(
    struct replica *replica, const struct archive_image *image, struct bytes configuration);

#endif
