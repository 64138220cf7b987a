/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks for reckon doctor whether the cluster accepts the credentials of this machine's node.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_DOCTOR_NODE_LOGIN_CHECK_H
#define CLI_DOCTOR_NODE_LOGIN_CHECK_H

#include "cli/doctor/doctor_machine_linux.h"

/* Report on the agent's data directory `dir`, and on its Node as in confinement_check.h, unless no
 * server answers. Returns false if the node is locked out. */
bool node_login_check_run(const char *dir, doctor_finding_fn on_finding, void *data);

#endif
