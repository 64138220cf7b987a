/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tables behind rbac.h, which rbac_tables.c maintains.
 */
#ifndef SECURITY_RBAC_IMPL_H
#define SECURITY_RBAC_IMPL_H

#include "base/list.h"
#include "base/map.h"
#include "schema/cluster_role.h"
#include "security/rbac.h"

/* It exists while it has a document or a grant. */
struct rbac_role {
    const struct doc *doc;             /* NULL: bindings name it, but it does not exist. */
    struct cluster_role_givers givers; /* Itself, or the roles that it aggregates. */
    struct list link;                  /* In the list of its kind, if it is a ClusterRole. */
    bool is_giver;                     /* An aggregator may point to its document. */
    uint32_t grants_count;
    uint32_t key_size;
    uint8_t key[];
};

/* One binding, seen from one of its subjects. */
struct rbac_grant {
    struct list link;
    struct rbac_role *role;
    uint32_t name_size;
    uint8_t name[]; /* Of the binding. */
};

/* A user or group in one namespace, or in the whole cluster. It exists while it has a grant. */
struct rbac_subject {
    struct list grants; /* Sorted by name, so that the order of rules does not depend on history. */
    uint32_t key_size;
    uint8_t key[];
};

struct rbac {
    struct map roles, subjects; /* By rbac_key(). */
    struct list plain_roles;    /* The ClusterRoles without an aggregation rule, */
    struct list aggregators;    /* and those with one. */
    struct arena givers;        /* Of the aggregators. */
    bool needs_aggregation;     /* Their givers are out of date. */
};

enum rbac_key_kind { RBAC_KEY_ROLE = 'R', RBAC_KEY_USER = 'U', RBAC_KEY_GROUP = 'G' };

/* Build a key in `arena`; empty if it is full. */
struct bytes rbac_key(
    struct arena *arena, enum rbac_key_kind kind, struct bytes namespace, struct bytes name);

#endif
