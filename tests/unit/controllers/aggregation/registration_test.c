/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static void assert_available(const char *status, const char *reason)
{
    struct doc doc;

    crew_rig_settle(&rig);
    doc = crew_rig_get(&rig, "apiservices", "v1beta1.custom.metrics.k8s.io");
    assert_string_equal(crew_rig_text(&rig, &doc, "status.conditions.0.status"), status);
    assert_string_equal(crew_rig_text(&rig, &doc, "status.conditions.0.reason"), reason);
}

TEST(a_registration_awaits_the_probe_once_a_pod_is_behind_its_service)
{
    static const struct reactor *const reactors[] = {&registration_reactor};

    crew_rig_lead(&rig, reactors, 1);
    crew_rig_put(&rig,
        "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: "
        "v1beta1.custom.metrics.k8s.io}, spec: {group: custom.metrics.k8s.io, version: v1beta1, "
        "groupPriorityMinimum: 100, versionPriority: 100, service: {namespace: default, name: "
        "adapter}}}");
    assert_available("False", "ServiceNotFound");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: adapter}, spec: {ports: "
                       "[{name: a, port: 80}]}}");
    assert_available("False", "ServicePortError");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: adapter}, spec: {ports: "
                       "[{name: https, port: 443}]}}");
    assert_available("False", "MissingEndpoints");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Endpoints, metadata: {name: adapter}, subsets: "
                       "[{addresses: [{ip: 192.0.2.1}], ports: [{name: https, port: 6443}]}]}");
    assert_available("False", "FailedDiscoveryCheck");
    crew_rig_drop(&rig, "endpoints", "adapter");
    assert_available("False", "MissingEndpoints");
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}
