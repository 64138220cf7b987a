/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A layer's archive becomes a folder in the form that overlayfs takes as a lower one.
 *
 * OCI image specification v1, "Image Layer Filesystem Changeset": whiteouts become the character
 * device 0:0, opaque folders get the attribute trusted.overlay.opaque. The archive may come from
 * anybody: no name in it leads out of the folder, whatever links it makes first.
 *
 * Owner    nothing is kept between calls.
 * Thread   the only one of a confined child (children/unpack_child_linux.h). It blocks, and changes
 *          the working directory.
 * Limit    UNPACK_SIZE_MAX bytes, UNPACK_ENTRIES_MAX entries of an archive.
 */
#ifndef AGENT_IMAGES_UNPACK_LINUX_H
#define AGENT_IMAGES_UNPACK_LINUX_H

#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"

#define UNPACK_SIZE_MAX (UINT64_C(1) << 40)
#define UNPACK_SIZE_LIMIT "the limit of 1 TiB for a layer"
#define UNPACK_ENTRIES_MAX (UINT64_C(4) << 20)

/* The folders of the layers below one, the lowest first: paths on which the archive says nothing
 * itself are made as they are there. */
struct unpack_below {
    const int *layers; /* O_PATH */
    size_t count;
    bool is_used; /* Set if the result depends on the lower layers. */
};

/* What the unpacking needs from the process that it works for. */
struct unpack_host {
    /* The next bytes of the tar archive, valid until the next call; empty at the end. `entries`
     * have been read so far. */
    enum err (*read)(void *data, uint64_t entries, struct bytes *out_bytes, struct error *error);
    /* Set trusted.overlay.opaque, which needs CAP_SYS_ADMIN. The path is relative to the layer and
     * has no links. Returns 0 or an errno value. */
    int (*mark_opaque)(void *data, const char *path);
    /* Called once, before the lower layers are first read. */
    void (*on_lower_used)(void *data);
    /* Called after each entry, and after setting each directory's times. May be NULL. */
    void (*on_progress)(void *data);
    void *data;
};

/* Unpack the host's archive into the empty folder `dir`, and read it to its end. `below` may be
 * NULL: nothing is known of other layers. ERR_CORRUPT: the archive is damaged. ERR_INVALID: an
 * entry has no place in a layer. ERR_TOO_BIG, ERR_NO_SPACE, ... After a failure the folder holds a
 * part.
 */
MUST_USE enum err unpack_archive(const struct unpack_host *host, const char *dir,
    struct unpack_below *below, struct error *error);

/* Read the archive without writing anything. */
MUST_USE enum err unpack_dry_run(const struct unpack_host *host, struct error *error);

#endif
