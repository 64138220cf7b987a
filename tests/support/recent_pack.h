/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A table of recent command ids as the bytes that it has in an image
 * (docs/internals/formats/recent.md).
 *
 * Owner    table, image and buffer are the caller's.
 */
#ifndef SUPPORT_RECENT_PACK_H
#define SUPPORT_RECENT_PACK_H

#include "log/recent.h"

/* Append what `image` has left to give. */
static inline enum err recent_pack_rest(struct recent_image *image, struct buffer *out)
{
    size_t before;
    enum err err;

    do {
        before = out->size;
        err = recent_image_next(image, out);
    } while (err == ERR_OK && out->size > before);
    return err;
}

static inline enum err recent_pack(const struct recent *recent, struct buffer *out)
{
    struct recent_image *image = NULL;
    enum err err = recent_image_create(recent, &image);

    if (err == ERR_OK) {
        err = recent_pack_rest(image, out);
    }
    recent_image_destroy(&image);
    return err;
}

#endif
