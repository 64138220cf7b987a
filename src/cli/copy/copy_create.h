/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `reckon copy create`: maps the timelines and gaps of a continuous backup to the parts of a
 * read-only copy, and has each built.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_COPY_COPY_CREATE_H
#define CLI_COPY_COPY_CREATE_H

#include "base/env.h"
#include "cli/arguments.h"

/* ERR_INVALID: bad flags; ERR_CORRUPT: the backup or the copy is damaged; ERR_BUSY. */
MUST_USE enum err copy_create_run(
    struct env *env, const struct arguments *arguments, struct error *error);

#endif
