/* SPDX-License-Identifier: Apache-2.0 */
#include "server/extension/extension_prober.h"

#include "base/auto.h"
#include "support/case_text.h"
#include "support/kubelet_rig.h"
#include "support/node_paper.h"
#include "unit/unit.h"

#define SERVICES "/apis/apiregistration.k8s.io/v1/apiservices"
#define SERVICE SERVICES "/v1beta1.metrics.k8s.io"
#define RESPONSE(code) "HTTP/1.1 " code " -\r\nContent-Length: 2\r\n\r\n{}"

static struct kubelet_rig rig;
static struct node_paper backend;
static struct extension_prober *prober;

static void run_seconds(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        AUTO(view_release) struct view *view = state_view(rig.api.state);

        extension_prober_tick(prober, view);
        api_rig_run_for(&rig.api, 1100);
    }
}

static const char *condition(const char *field)
{
    return case_field(kubelet_rig_ask(&rig, 200, "GET", SERVICE, "", ""),
        PRINTED("status.conditions.0.%s", field));
}

static void set_reason(const char *reason)
{
    kubelet_rig_ask(&rig, 200, "PATCH", SERVICE "/status",
        "Content-Type: application/merge-patch+json\r\n",
        PRINTED(
            "{status: {conditions: [{type: Available, status: 'False', reason: %s}]}}", reason));
}

/* The group is one that the server also serves itself. */
TEST(an_api_service_is_available_while_its_server_responds)
{
    const char *address;
    unsigned writes;

    api_rig_init_simulated(&rig.api);
    node_paper_init(&backend, rig.api.world.env);
    api_rig_make_namespace(&rig.api, "one");
    kubelet_rig_ask(&rig, 201, "POST", SERVICES, "",
        "{metadata: {name: v1beta1.metrics.k8s.io}, spec: {group: metrics.k8s.io, version: "
        "v1beta1, "
        "groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: one, name: a}}}");
    kubelet_rig_ask(&rig, 201, "POST", "/api/v1/namespaces/one/services", "",
        "{metadata: {name: a}, spec: {clusterIP: None, ports: [{port: 443}]}}");
    node_paper_stand_behind(&rig.api, "a", "", node_paper_port(&backend));
    address = front_address(rig.api.front);
    assert_int_equal(extension_prober_create(&(struct api_client_options){.env = rig.api.world.env,
                                                 .agent = "test",
                                                 .addresses = &address,
                                                 .addresses_count = 1},
                         &prober),
        ERR_OK);
    set_reason("MissingEndpoints");
    run_seconds(2);
    assert_int_equal(backend.connections, 0);

    backend.answer = bytes_of_string(RESPONSE("500"));
    set_reason("FailedDiscoveryCheck");
    run_seconds(1);
    assert_non_null(strstr(condition("message"), "status 500"));
    writes = rig.api.writes;
    run_seconds(5);
    assert_int_equal(rig.api.writes, writes);

    backend.answer = bytes_of_string(RESPONSE("200"));
    run_seconds(1);
    assert_string_equal(condition("reason"), "Passed");

    backend.answer = bytes_of_string(RESPONSE("404"));
    run_seconds(EXTENSION_PROBER_FAILURES_MAX - 1);
    assert_string_equal(condition("status"), "True");
    run_seconds(1);
    assert_string_equal(condition("status"), "False");

    extension_prober_destroy(&prober);
    node_paper_deinit(&backend);
    api_rig_deinit(&rig.api);
}
