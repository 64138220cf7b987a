/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/apply/kind_order.h"

#include "schema/builtin.h"

enum kind_order kind_order_of(const struct schema_kind *kind)
{
    if (kind == NULL) {
        return KIND_ORDER_OTHER;
    }
    switch (kind->builtin) {
    case KIND_CUSTOM_RESOURCE_DEFINITION:
    case KIND_NAMESPACE:
        return KIND_ORDER_SCOPES;
    case KIND_CLUSTER_ROLE:
    case KIND_INGRESS_CLASS:
    case KIND_PRIORITY_CLASS:
    case KIND_ROLE:
    case KIND_RUNTIME_CLASS:
    case KIND_SERVICE_CIDR:
    case KIND_STORAGE_CLASS:
        return KIND_ORDER_CLASSES;
    case KIND_SERVICE_ACCOUNT:
        return KIND_ORDER_ACCOUNTS;
    case KIND_CONFIG_MAP:
    case KIND_SECRET:
        return KIND_ORDER_CONFIG;
    case KIND_CRON_JOB:
    case KIND_DAEMON_SET:
    case KIND_DEPLOYMENT:
    case KIND_JOB:
    case KIND_POD:
    case KIND_REPLICA_SET:
    case KIND_REPLICATION_CONTROLLER:
    case KIND_STATEFUL_SET:
        return KIND_ORDER_WORKLOADS;
    case KIND_LIMIT_RANGE:
    case KIND_RESOURCE_QUOTA:
        return KIND_ORDER_LIMITS;
    case KIND_MUTATING_ADMISSION_POLICY_BINDING:
    case KIND_VALIDATING_ADMISSION_POLICY_BINDING:
        return KIND_ORDER_BINDINGS;
    default:
        return strcmp(kind->group, "admissionregistration.k8s.io") == 0 ? KIND_ORDER_POLICIES
                                                                        : KIND_ORDER_OTHER;
    }
}
