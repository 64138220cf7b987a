/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of confinement_enter() that have a file of their own. Each returns ERR_UNSUPPORTED if
 * it is forbidden. The process then still sees the confinement's paths, but /proc may be hidden.
 */
#ifndef AGENT_CONFINEMENT_CONFINEMENT_LINUX_IMPL_H
#define AGENT_CONFINEMENT_CONFINEMENT_LINUX_IMPL_H

#include <errno.h>

#include "agent/confinement/confinement_linux.h"

MUST_USE enum err confinement_change_root(
    const struct confinement *confinement, struct error *error);

MUST_USE enum err confinement_load_filter(
    const struct confinement *confinement, struct error *error);

/* Whether the errno value says that a system call is not available to this process. A lack of
 * resources must not weaken the confinement. */
static inline bool confinement_is_forbidden(int code)
{
    return code == EPERM || code == EACCES || code == ENOSYS || code == EINVAL;
}

#endif
