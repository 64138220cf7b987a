/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A layer's archive becomes a folder in the form that overlayfs takes as a lower one.
 *
 * OCI image specification v1, "Image Layer Filesystem Changeset": whiteouts become the character
 * device 0:0, opaque folders get the attribute trusted.overlay.opaque. The archive may come from
 * anybody: no name in it leads out of the folder, whatever links it makes first.
 *
 * Owner    nothing is kept between calls.
 * Thread   any; it blocks.
 * Limit    UNPACK_SIZE_MAX bytes, UNPACK_ENTRIES_MAX entries of an archive.
 */
#ifndef AGENT_IMAGES_UNPACK_LINUX_H
#define AGENT_IMAGES_UNPACK_LINUX_H

#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"

#define UNPACK_SIZE_MAX (UINT64_C(64) << 30)
#define UNPACK_ENTRIES_MAX (UINT64_C(4) << 20)

/* The folders of the layers below one, the lowest first: paths on which the archive says nothing
 * itself are made as they are there. */
struct unpack_below {
    const int *layers; /* O_PATH */
    size_t count;
    bool is_used; /* Set if the result depends on the lower layers. */
};

/* Called before about `bytes` more of the disk are used. An error stops the unpacking. */
struct unpack_progress {
    enum err (*on_writing)(void *data, uint64_t bytes, struct error *error);
    void *data;
};

/* Unpack the tar archive that is read from `fd` on, compressed by gzip, zstd or not at all, into
 * the empty folder `dir`. `below` may be NULL: nothing is known of other layers. `diff_id` is the
 * digest ("sha256:...") that the archive must have when it is not compressed; NULL: any.
 * ERR_CORRUPT: the archive is damaged, or another one. ERR_INVALID: an entry has no place in a
 * layer. ERR_TOO_BIG, ERR_NO_SPACE, ... After a failure the folder holds a part.
 * `progress` may be NULL. */
MUST_USE enum err unpack_layer(int fd, const char *dir, struct unpack_below *below,
    const char *diff_id, const struct unpack_progress *progress, struct error *error);

/* Report the progress of unpacking without writing anything. Returns whether the end was reached.
 */
bool unpack_dry_run(int fd, const struct unpack_progress *progress);

#endif
