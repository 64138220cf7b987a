/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The order in which an apply, a rollback or an import writes objects of different kinds: first
 * what others need, and last what could refuse them. Callers explain where they deviate.
 *
 * Thread   any: a pure function.
 */
#ifndef SCHEMA_APPLY_KIND_ORDER_H
#define SCHEMA_APPLY_KIND_ORDER_H

#include "schema/schema.h"

enum kind_order {
    KIND_ORDER_SCOPES,   /* Namespaces and CustomResourceDefinitions. */
    KIND_ORDER_CLASSES,  /* What built-in admission reads when it admits others. */
    KIND_ORDER_ACCOUNTS, /* Token Secrets and pods need ServiceAccounts. */
    KIND_ORDER_CONFIG,   /* ConfigMaps and Secrets, which may be policy parameters. */
    KIND_ORDER_OTHER,
    KIND_ORDER_WORKLOADS, /* Pods, and what creates them. */
    KIND_ORDER_LIMITS,    /* LimitRanges and ResourceQuotas. */
    KIND_ORDER_POLICIES,  /* And webhooks, whose servers must run first. */
    KIND_ORDER_BINDINGS,  /* Of policies. */
    KIND_ORDERS
};

/* NULL stands for an unknown kind. */
enum kind_order kind_order_of(const struct schema_kind *kind);

#endif
