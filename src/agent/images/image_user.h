/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who a container runs as: an image's "user[:group]" looked up in the image's own passwd and group
 * files (passwd(5), group(5)).
 *
 * As container runtimes do: a number needs no entry, a name does; without a group it is that of the
 * user's entry, or 0; the groups that name the user as a member always come along, as in
 * Kubernetes.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 * Limit    IMAGE_USER_GROUPS_MAX further groups, IMAGE_USER_FILE_MAX bytes of each file.
 */
#ifndef AGENT_IMAGES_IMAGE_USER_H
#define AGENT_IMAGES_IMAGE_USER_H

#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"

#define IMAGE_USER_GROUPS_MAX 1024
#define IMAGE_USER_FILE_MAX (4u << 20)

struct image_user {
    uint32_t uid;
    uint32_t gid;
    uint32_t groups[IMAGE_USER_GROUPS_MAX]; /* Beside gid. */
    size_t groups_count;
};

/* `spec` may be "": root. Files that the image lacks are empty. ERR_NOT_FOUND: no such name;
 * ERR_INVALID: a number beyond 2^31 - 1; ERR_TOO_MANY groups. */
MUST_USE enum err image_user_parse(struct bytes spec, struct bytes passwd, struct bytes group,
    struct image_user *out_user, struct error *error);

/* Whether the user of `spec` is given as a number. */
bool image_user_is_numeric(struct bytes spec);

#endif
