/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validation of changes that only API clients are held to. The built-in controllers are exempt: a
 * refused write would stop their work on that object for good.
 *
 * Owner    the issues' arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_CLUSTER_TRANSITION_H
#define SCHEMA_CLUSTER_TRANSITION_H

#include "schema/issues.h"

/* Add to `issues` what is wrong with replacing `old` by `object`. */
void transition_check(const struct schema_kind *kind, const struct doc *object,
    const struct doc *old, struct issues *issues);

#endif
