/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tar archive that unpack_linux.c reads: decompressed, hashed and accounted for.
 *
 * Owner    unpack_linux.h.
 */
#ifndef AGENT_IMAGES_UNPACK_LINUX_IMPL_H
#define AGENT_IMAGES_UNPACK_LINUX_IMPL_H

#include <archive.h>

#include "agent/images/content/digest_linux.h"
#include "agent/images/content/layer_stream_linux.h"
#include "agent/images/unpack_linux.h"

struct unpack_input {
    struct archive *tar;
    struct layer_stream *stream;
    struct digest digest; /* Of the tar archive. */
    const struct unpack_progress *progress;
    uint64_t entries;
    bool has_ended;
    struct error failure; /* Why the read callback failed. */
};

MUST_USE enum err unpack_input_init(struct unpack_input *input, int fd,
    const struct unpack_progress *progress, struct error *error);
void unpack_input_deinit(struct unpack_input *input);

/* Sets `*out_entry` to NULL after the last entry. */
MUST_USE enum err unpack_input_next(
    struct unpack_input *input, struct archive_entry **out_entry, struct error *error);

/* Report why a call of libarchive failed. */
enum err unpack_input_fail(const struct unpack_input *input, struct error *error);

/* Read the rest of the file, and compare its digest with `diff_id` unless that is NULL. */
MUST_USE enum err unpack_input_verify(
    struct unpack_input *input, const char *diff_id, struct error *error);

#endif
