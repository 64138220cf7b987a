/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tar archive that unpack_linux.c reads.
 *
 * Owner    unpack_linux.h.
 */
#ifndef AGENT_IMAGES_UNPACK_LINUX_IMPL_H
#define AGENT_IMAGES_UNPACK_LINUX_IMPL_H

#include <archive.h>

#include "agent/images/unpack_linux.h"

struct unpack_input {
    struct archive *tar;
    const struct unpack_host *host;
    uint64_t size, entries; /* Read so far. */
    bool has_ended;
    struct error failure; /* Why the read callback failed. */
};

MUST_USE enum err unpack_input_init(
    struct unpack_input *input, const struct unpack_host *host, struct error *error);
void unpack_input_deinit(struct unpack_input *input);

/* Sets `*out_entry` to NULL after the last entry. */
MUST_USE enum err unpack_input_next(
    struct unpack_input *input, struct archive_entry **out_entry, struct error *error);

/* Report why a call of libarchive failed. */
enum err unpack_input_fail(const struct unpack_input *input, struct error *error);

/* Read what follows the last entry. */
MUST_USE enum err unpack_input_finish(struct unpack_input *input, struct error *error);

#endif
