/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Role based access control, as Kubernetes has it: who may do what, by the rules that it is given.
 *
 * Roles and bindings are added and removed in any order. After that it must be sealed before it
 * answers. A ClusterRole with an aggregation rule has the rules of the roles that it selects, in
 * place of its own (schema/cluster_role.h).
 *
 * Owner    the creator. The document of a role must live until it is removed.
 * Thread   while it is sealed: any.
 * Limit    RBAC_ITEMS_MAX roles, including those that bindings name but that do not exist.
 * Promise  pure: the same rules give the same answers, whatever their order.
 */
#ifndef SECURITY_RBAC_H
#define SECURITY_RBAC_H

#include "base/doc.h"

#define RBAC_ITEMS_MAX (1u << 20)
#define RBAC_SYSTEM_MASTERS "system:masters" /* This group may do everything. */

struct rbac;

/* Who asks. */
struct rbac_user {
    struct bytes name;
    const struct bytes *groups;
    unsigned groups_count;
};

/* What is to be done: with an object, or with a path that is no resource. */
struct rbac_action {
    struct bytes verb;
    struct bytes group;
    struct bytes resource;
    struct bytes subresource; /* Empty: none. */
    struct bytes namespace;   /* Empty: the whole cluster. */
    struct bytes name;        /* Empty: none, or all. */
    struct bytes path;        /* Not empty: this, and nothing of the above but the verb. */
};

/* NULL without memory. */
struct rbac *rbac_create(void);
void rbac_destroy(struct rbac **rbac);

/* Add a Role (`namespace` is its own), ClusterRole, RoleBinding or ClusterRoleBinding
 * (`namespace` is empty). After ERR_TOO_MANY or ERR_NO_MEMORY, `rbac` can only be destroyed. */
MUST_USE enum err rbac_add_role(struct rbac *rbac, struct bytes namespace, const struct doc *role);
MUST_USE enum err rbac_add_binding(
    struct rbac *rbac, struct bytes namespace, const struct doc *binding);

/* Remove what an equal document has added. ERR_NO_MEMORY, as above. */
MUST_USE enum err rbac_remove_role(
    struct rbac *rbac, struct bytes namespace, const struct doc *role);
MUST_USE enum err rbac_remove_binding(
    struct rbac *rbac, struct bytes namespace, const struct doc *binding);

/* Finish a series of changes. This reads all ClusterRoles if one has changed that aggregates or is
 * aggregated, and costs nothing otherwise. ERR_NO_MEMORY, ERR_TOO_BIG, as above. */
MUST_USE enum err rbac_seal(struct rbac *rbac);

/* Whether one PolicyRule allows the action. The namespace is a matter of the binding. */
bool rbac_rule_allows(const struct doc *rule, const struct rbac_action *action);

bool rbac_allows(
    const struct rbac *rbac, const struct rbac_user *user, const struct rbac_action *action);

/* The rules (PolicyRule) of a role: `namespace` empty for a ClusterRole. Appended to the array
 * `rules`. ERR_NOT_FOUND; ERR_NO_MEMORY, ERR_TOO_BIG by the arena. */
MUST_USE enum err rbac_rules_of_role(const struct rbac *rbac, struct bytes namespace,
    struct bytes name, struct arena *arena, struct doc *rules);

/* All rules that `user` has in `namespace`, those of the whole cluster among them; appended.
 * ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err rbac_rules_of_user(const struct rbac *rbac, const struct rbac_user *user,
    struct bytes namespace, struct arena *arena, struct doc *rules);

/* The parts of `wanted` rules that `held` ones do not give, each as a rule with one verb and one
 * resource or path; appended to the array `missing`. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err rbac_missing(
    const struct doc *held, const struct doc *wanted, struct arena *arena, struct doc *missing);

#endif
