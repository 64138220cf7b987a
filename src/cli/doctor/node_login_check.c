/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/node_login_check.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "cli/doctor/child_check.h"
#include "cli/doctor/confinement_check.h"
#include "cli/node/node_login.h"
#include "schema/field/field.h"

enum { ARENA_MAX = 16 << 20 };

bool node_login_check_run(const char *dir, doctor_finding_fn on_finding, void *data)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct doctor_finding finding = {
        .name = "node login", .text = "the cluster accepts this node's certificate"};
    struct confinement_check confinement = {0};
    struct child_check children = {0};
    struct doc node = doc_null();
    struct pki_identity identity;
    struct error cause = {0};
    enum err err = env_posix_create(&env);

    if (err == ERR_OK) {
        err = node_login_get_node(env, dir, NULL, &arena, &node, &cause);
    }
    if (err == ERR_UNAUTHORIZED) {
        finding.state = DOCTOR_ERROR;
        (void)snprintf(finding.text, sizeof finding.text,
            "this node is locked out (%.150s); to keep its data, get a token on a server with "
            "reckon token create --node %.64s",
            cause.text,
            node_login_read_identity(env, dir, &identity, NULL) == ERR_OK
                ? node_login_name(&identity)
                : "NAME");
        (void)snprintf(finding.next, sizeof finding.next, "reckon join TOKEN");
    }
    if (err == ERR_OK || err == ERR_NOT_FOUND || err == ERR_UNAUTHORIZED) {
        on_finding(data, &finding);
    }
    if (err == ERR_OK) {
        confinement_check_add(&confinement, GET_TEXT(&node, Node.metadata.name), &node);
        confinement_check_report(&confinement, on_finding, data);
        child_check_add(&children, GET_TEXT(&node, Node.metadata.name), &node);
        child_check_report(&children, on_finding, data);
    }
    return err != ERR_UNAUTHORIZED;
}
