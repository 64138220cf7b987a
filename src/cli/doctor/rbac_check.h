/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds roles and bindings that the servers ignore, and RBAC size limits that are nearly reached.
 *
 * Thread   one; blocks while it reads all roles and bindings.
 */
#ifndef CLI_DOCTOR_RBAC_CHECK_H
#define CLI_DOCTOR_RBAC_CHECK_H

#include "cli/console.h"
#include "cli/doctor/doctor_machine_linux.h"
#include "state/object_map.h"

/* Report each problem of the roles and bindings in `objects`, or that there is none. `budget` is
 * that of writer/rbac/rbac_selection.h. */
void rbac_check_objects(
    const struct object_map *objects, uint64_t budget, doctor_finding_fn on_finding, void *data);

/* The same for the cluster's objects. Fails if they cannot be read. */
MUST_USE enum err rbac_check_cluster(
    struct console *console, doctor_finding_fn on_finding, void *data, struct error *error);

#endif
