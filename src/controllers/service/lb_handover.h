/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether the built-in LoadBalancer controller or another one serves a Service.
 *
 * Other controllers replace the addresses and keep our condition, so the condition records a hash
 * of the addresses that we wrote. An uninstalled add-on leaves its addresses behind. Its removal
 * shows only in that no ClusterRole allows writing them any more.
 *
 * Thread   any: pure functions. Failures are recorded in the tree.
 */
#ifndef CONTROLLERS_SERVICE_LB_HANDOVER_H
#define CONTROLLERS_SERVICE_LB_HANDOVER_H

#include "controllers/status/status_condition.h"

#define LB_HANDOVER_CONDITION "reckon.dev/NodeLoadBalancer"

/* Whether this ClusterRole, which may be NULL, is an add-on's that can assign addresses. */
bool lb_handover_is_addon_role(const struct object *role);

bool lb_handover_has_addon(const struct view *view);

/* The condition for a Service to which we assign `ingress`. */
struct status_condition lb_handover_assigned(struct tree *tree, const struct doc *ingress);

/* Whether a Service that has our condition is left to another controller. If that is new,
 * `out_condition` says so; otherwise its type is NULL. */
bool lb_handover_yields(struct tree *tree, const struct doc *service, bool has_addon,
    struct status_condition *out_condition);

#endif
