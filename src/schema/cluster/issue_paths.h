/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fields whose errors Kubernetes reports under another path than the field's own.
 *
 * Owner    the issues' arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_CLUSTER_ISSUE_PATHS_H
#define SCHEMA_CLUSTER_ISSUE_PATHS_H

#include "schema/issues.h"

/* Give Kubernetes' paths to the issues of a built-in kind, from the place `first` on. */
void issue_paths_rewrite(struct issues *issues, uint32_t first);

#endif
