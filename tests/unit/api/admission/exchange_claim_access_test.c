/* SPDX-License-Identifier: Apache-2.0 */
/* The rules are those of Kubernetes 1.36; the peer of the differential tests is older. */
#include "api/admission/exchange_claim_access.h"

#include "support/identity_rig.h"
#include "unit/unit.h"

#define CLAIMS "/apis/resource.k8s.io/v1/namespaces/one/resourceclaims"
#define STATUS CLAIMS "/c/status"
#define DEVICE(driver) "driver: " driver ", pool: p, device: d"
#define ALLOCATION(selector)                                                                       \
    "{status: {allocation: {" selector                                                             \
    "devices: {results: [{request: r, " DEVICE("a.io") "}, {request: r, " DEVICE("b.io") "}]}}}}"
#define ON_NODE(operator)                                                                          \
    "nodeSelector: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: "            \
    operator", values: [n1]}]}]}, "
#define DEVICES(list) "{status: {devices: [" list "]}}"
#define AS(user, node)                                                                             \
    "Impersonate-User: " user "\r\n"                                                               \
    "Impersonate-Extra-authentication.kubernetes.io%2Fnode-name: " node "\r\n"
#define ACCOUNT(node)                                                                              \
    AS("system:serviceaccount:one:driver", node) "Impersonate-Group: system:authenticated\r\n"

static int set_up(void **cmocka_state)
{
    (void)rig_setup(cmocka_state);
    api_rig_put_level(&rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rig_create(CLAIMS, "{metadata: {name: c}, spec: {devices: {requests: [{name: r, exactly: "
                       "{deviceClassName: a, count: 2}}]}}}");
    rig_grant("resources: [resourceclaims/status], verbs: [patch]");
    return 0;
}

TEST_WITH(allocating_and_reserving_need_the_binding_permission, set_up, rig_teardown)
{
    static const char reservation[] =
        "{status: {reservedFor: [{resource: pods, name: p, uid: u}]}}";

    rig_patch(200, STATUS, ACCOUNT("n1"), "{}");
    rig_grant("resources: [resourceclaims/binding], verbs: [update]");
    rig_grant("resources: [resourceclaims/binding], verbs: [patch], resourceNames: [c]");
    rig_patch(422, STATUS, ACCOUNT("n1"), ALLOCATION(""));
    rig_patch(200, STATUS, "", ALLOCATION(""));
    rig_patch(200, STATUS, "", DEVICES("{" DEVICE("a.io") "}"));
    rig_patch(422, STATUS, ACCOUNT("n1"), reservation);
    rig_grant("resources: [resourceclaims/binding], verbs: [patch]");
    rig_patch(200, STATUS, ACCOUNT("n1"), reservation);
    rig_patch(200, STATUS, ACCOUNT("n1"), "{status: null}");
}

TEST_WITH(a_driver_changes_only_its_devices_on_its_node, set_up, rig_teardown)
{
    static const char own[] = DEVICES("{" DEVICE("a.io") "}");

    rig_grant("resources: [resourceclaims/driver], verbs: ['associated-node:patch'], "
              "resourceNames: [a.io]");
    rig_patch(200, STATUS, "", ALLOCATION(ON_NODE("NotIn")));
    rig_patch(422, STATUS, ACCOUNT("n1"), own);
    rig_patch(200, STATUS, "", "{status: null}");
    rig_patch(200, STATUS, "", ALLOCATION(ON_NODE("In")));
    rig_patch(422, STATUS, ACCOUNT("n2"), own);
    rig_patch(422, STATUS, AS("ann", "n1"), own);
    rig_patch(422, STATUS, ACCOUNT("n1"), DEVICES("{" DEVICE("b.io") "}"));
    rig_patch(200, STATUS, ACCOUNT("n1"), own);
    rig_patch(200, STATUS, "", DEVICES("{" DEVICE("a.io") "}, {" DEVICE("b.io") "}"));
    rig_patch(422, STATUS, ACCOUNT("n1"), own);
    rig_grant("resources: [resourceclaims/driver], verbs: ['arbitrary-node:patch'], "
              "resourceNames: [b.io]");
    rig_patch(200, STATUS, ACCOUNT("n2"), own);
}

TEST_WITH(an_allocation_with_admin_access_needs_the_label_of_the_namespace, set_up, rig_teardown)
{
    static const char allocation[] =
        "{status: {allocation: {devices: {results: [{request: r, adminAccess: true, " DEVICE(
            "a.io") "}]}}}}";

    assert_string_equal(
        case_field(rig_patch(422, STATUS, "", allocation), "details.causes.0.field"),
        "status.allocation.devices.results[0].adminAccess");
    rig_patch(200, "/api/v1/namespaces/one", "",
        "{metadata: {labels: {resource.kubernetes.io/admin-access: 'true'}}}");
    rig_patch(200, STATUS, "", allocation);
}
