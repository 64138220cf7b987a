/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of the image store.
 *
 * Owner    image_store_linux.h.
 */
#ifndef AGENT_IMAGES_IMAGE_STORE_LINUX_IMPL_H
#define AGENT_IMAGES_IMAGE_STORE_LINUX_IMPL_H

#include "agent/images/image_store_linux.h"

/* Remove the work directories whose lease has ended, and append the digests that the others hold to
 * `out_held`. The caller has the store's exclusive lock. */
MUST_USE enum err image_lease_sweep(
    struct image_store *store, struct buffer *out_held, struct error *error);

#endif
