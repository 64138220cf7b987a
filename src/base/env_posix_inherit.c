/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_inherit.h"

#include <unistd.h>

#include "base/env_posix_impl.h"

static struct env_posix_inherited *slot_of(struct env *env, int type)
{
    return &env_posix_of(env)->inherited[type == SOCK_STREAM];
}

static void close_slot(struct env_posix_inherited *slot)
{
    if (slot->is_set) {
        close(slot->fd);
    }
    slot->is_set = false;
}

void env_posix_inherit_add(struct env *env, int type, int fd)
{
    struct env_posix_inherited *slot = slot_of(env, type);

    close_slot(slot);
    *slot = (struct env_posix_inherited){.fd = fd, .is_set = true};
}

int env_posix_inherit_take(struct env *env, int type, const struct sockaddr_storage *at)
{
    struct env_posix_inherited *slot = slot_of(env, type);
    struct sockaddr_storage bound = {0};
    socklen_t size = sizeof bound;

    if (!slot->is_set || getsockname(slot->fd, (struct sockaddr *)&bound, &size) != 0 ||
        memcmp(&bound, at, size) != 0) {
        return -1;
    }
    slot->is_set = false;
    return slot->fd;
}

void env_posix_inherit_clear(struct env *env)
{
    close_slot(slot_of(env, SOCK_DGRAM));
    close_slot(slot_of(env, SOCK_STREAM));
}
