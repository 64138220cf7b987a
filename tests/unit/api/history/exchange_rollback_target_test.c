/* SPDX-License-Identifier: Apache-2.0 */
/* A rollback reaches its target, or says what it leaves. */
#include "api/history/exchange_rollback_impl.h"
#include "base/auto.h"
#include "base/text.h"
#include "schema/history/history_field.h"
#include "state/command.h"
#include "state/level.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define SHOP ROLLBACK_RIG_SHOP
#define GLOBAL(resource, name) "\"objects\":[{\"resource\":\"" resource "\",\"name\":\"" name "\"}]"
#define NODE_PORT(number) "spec: {type: NodePort, ports: [{port: 80, nodePort: " number "}]}"
#define MOVE_TO(number) "{\"spec\":{\"ports\":[{\"port\":80,\"nodePort\":" number "}]}}"
#define JOB(image)                                                                                 \
    "spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: " image "}]}}}"

TEST_WITH(an_edit_of_a_default_binding_is_reverted, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_mark();
    rollback_rig_patch("clusterrolebindings/cluster-admin",
        "{\"subjects\":[{\"kind\":\"User\",\"name\":\"visitor\"}]}");
    rollback_rig_ask("", 200);
    assert_string_equal(rollback_rig_field("clusterrolebindings/cluster-admin", "subjects.0.name"),
        "system:masters");
}

TEST_WITH(a_node_is_kept_unless_it_is_named, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_mark();
    rollback_rig_patch("nodes/n", "{\"metadata\":{\"labels\":{\"disk\":\"slow\"}}}");
    rollback_rig_ask("", 200);
    assert_string_equal(rollback_rig_listed("consequences"), "keep node/n");
    rollback_rig_ask(GLOBAL("nodes", "n"), 200);
    assert_string_equal(rollback_rig_field("nodes/n", "metadata.labels.disk"), "");
}

TEST_WITH(a_named_volume_stays_retained, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("pv/v", "spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], "
                                "hostPath: {path: /v}, persistentVolumeReclaimPolicy: Delete}");
    rollback_rig_mark();
    rollback_rig_patch("pv/v", "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}");
    rollback_rig_delete("pv/v");
    rollback_rig_settle();
    rollback_rig_ask(GLOBAL("persistentvolumes", "v"), 409);
    rollback_rig_ask(GLOBAL("persistentvolumes", "v") ",\"partial\":true", 200);
    assert_string_equal(rollback_rig_listed("consequences"), "keep persistentvolume/v");
    assert_string_equal(rollback_rig_field("pv/v", "spec.persistentVolumeReclaimPolicy"), "Retain");
}

TEST_WITH(only_what_users_changed_gets_a_keep_line, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create_set(1, "");
    rollback_rig_create("configmaps/a", "");
    rollback_rig_mark();
    rollback_rig_patch("statefulsets/db", "{\"spec\":{\"replicas\":2}}");
    rollback_rig_patch("pods/db-0", "{\"metadata\":{\"labels\":{\"debug\":\"on\"}}}");
    rollback_rig_patch(
        "configmaps/a", "{\"metadata\":{\"finalizers\":[\"a.test/b\"]},\"data\":{\"a\":\"b\"}}");
    rollback_rig_settle();
    rollback_rig_ask("", 200);
    assert_string_equal(rollback_rig_listed("consequences"),
        "keep configmap/a, keep pod/db-0, deletePods statefulset/db");
    assert_true(rollback_rig_says("(metadata.labels.debug)"));
}

TEST_WITH(a_service_becomes_headless_by_replacement, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("services/a", "spec: {clusterIP: None, ports: [{port: 80}]}");
    rollback_rig_mark();
    rollback_rig_delete("services/a");
    rollback_rig_create("services/a", "spec: {ports: [{port: 80}]}");
    rollback_rig_ask(SHOP, 409);
    assert_true(rollback_rig_says("add --replace"));
    rollback_rig_ask(SHOP ",\"replace\":true", 200);
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("services/a", "spec.clusterIP"), "None");
}

TEST_WITH(node_ports_that_the_plan_frees_can_be_taken, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("services/a", NODE_PORT("30001"));
    rollback_rig_create("services/b", NODE_PORT("30002"));
    rollback_rig_create("services/old", NODE_PORT("30003"));
    rollback_rig_mark();
    rollback_rig_patch("services/a", MOVE_TO("30004"));
    rollback_rig_patch("services/b", MOVE_TO("30001"));
    rollback_rig_patch("services/a", MOVE_TO("30002"));
    rollback_rig_delete("services/old");
    rollback_rig_create("services/new", NODE_PORT("30003"));
    rollback_rig_ask(SHOP ",\"keepNew\":true", 409);
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("services/a", "spec.ports.0.nodePort"), "30001");
    assert_string_equal(rollback_rig_field("services/b", "spec.ports.0.nodePort"), "30002");
    assert_string_equal(rollback_rig_field("services/old", "spec.ports.0.nodePort"), "30003");
}

TEST_WITH(generated_fields_do_not_block_a_namespace, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("jobs/hook", JOB("i"));
    rollback_rig_create("pods/p", ROLLBACK_RIG_POD);
    rollback_rig_mark();
    rollback_rig_delete("jobs/hook");
    rollback_rig_delete("pods/p");
    rollback_rig_settle();
    rollback_rig_create("jobs/hook", JOB("i"));
    rollback_rig_create("pods/p", ROLLBACK_RIG_POD);
    rollback_rig_settle();
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_listed("changes"), "");
    assert_string_equal(rollback_rig_listed("consequences"), "");
}

#define BALANCED "spec: {type: LoadBalancer, loadBalancerClass: a.test/b, ports: [{port: 80}]}"
#define INGRESS(ip) "{\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"" ip "\"}]}}}"
#define ADDRESS "status.loadBalancer.ingress.0.ip"

TEST_WITH(
    a_service_gets_its_last_address_if_that_is_free, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("services/a", BALANCED);
    rollback_rig_create("services/b", BALANCED);
    rollback_rig_patch("services/a/status", INGRESS("192.0.2.1"));
    rollback_rig_mark();
    rollback_rig_patch("services/a/status", INGRESS("192.0.2.2"));
    rollback_rig_delete("services/a");
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("services/a", ADDRESS), "192.0.2.2");
    rollback_rig_delete("services/a");
    rollback_rig_patch("services/b/status", INGRESS("192.0.2.2"));
    rollback_rig_ask(SHOP, 200);
    assert_true(rollback_rig_says("192.0.2.2 is now used by another Service"));
    assert_string_equal(rollback_rig_field("services/a", ADDRESS), "");
}

/* Post a request of a sequence, and return the members of the one that follows. */
static const char *ask_for_next(const char *members)
{
    struct bytes next;

    rollback_rig_ask(members, 200);
    next = text_format(&rollback_rig.arena, "\"ifTooLarge\":\"continue\",\"progress\":\"%.*s\"",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "next.progress")));
    return (const char *)next.base;
}

TEST_WITH(a_policy_that_the_plan_deletes_goes_first, rollback_rig_setup, rollback_rig_teardown)
{
    const char *next;

    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create("configmaps/a", "");
    rollback_rig_mark();
    rollback_rig_delete("configmaps/a");
    rollback_rig_create("validatingadmissionpolicies/never",
        "spec: {matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], "
        "operations: "
        "[CREATE], resources: [configmaps]}]}, validations: [{expression: 'false'}]}");
    rollback_rig_create("validatingadmissionpolicybindings/never",
        "spec: {policyName: never, validationActions: [Deny]}");
    rollback_rig_ask(SHOP ",\"sequence\":true", 422);
    assert_true(rollback_rig_says("reckon admission suspend"));
    rollback_rig_ask("", 422);
    next = ask_for_next(ask_for_next("\"sequence\":true"));
    assert_string_equal(rollback_rig_field("configmaps/a", "metadata.name"), "absent");
    rollback_rig_ask(next, 200);
    assert_string_equal(rollback_rig_listed("changes"), "undelete configmap/a");
}

TEST_WITH(a_sidecar_is_not_injected_twice, rollback_rig_setup, rollback_rig_teardown)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create(
        "pods/p", "spec: {containers: [{name: c, image: i}, {name: proxy, image: old}]}");
    rollback_rig_create("mutatingadmissionpolicies/inject",
        "spec: {matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], "
        "operations: "
        "[CREATE], resources: [pods]}]}, reinvocationPolicy: Never, mutations: [{patchType: "
        "JSONPatch, "
        "jsonPatch: {expression: \"[JSONPatch{op: 'add', path: '/spec/containers/-', value: "
        "{'name': 'proxy', 'image': 'new'}}]\"}}]}");
    rollback_rig_create("mutatingadmissionpolicybindings/inject", "spec: {policyName: inject}");
    rollback_rig_mark();
    rollback_rig_delete("pods/p");
    rollback_rig_settle();
    rollback_rig_ask(SHOP, 409);
    rollback_rig_ask(SHOP ",\"partial\":true", 200);
    assert_true(rollback_rig_says("admission changes it (spec.containers[proxy].image"));
    assert_string_equal(rollback_rig_field("pods/p", "spec.containers.1.image"), "new");
    assert_string_equal(rollback_rig_field("pods/p", "spec.containers.2.name"), "");
}

TEST_WITH(an_object_needs_its_namespace_first, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("configmaps/a", "");
    rollback_rig_mark();
    rollback_rig_delete("namespaces/shop");
    rollback_rig_settle();
    rollback_rig_ask("\"objects\":[{\"type\":\"cm\",\"namespace\":\"shop\",\"name\":\"a\"}]", 404);
    assert_true(rollback_rig_says("undelete the namespace first"));
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("configmaps/a", "metadata.name"), "a");
}

TEST_WITH(
    what_built_in_admission_adds_to_a_pod_is_listed, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("pods/p", ROLLBACK_RIG_POD);
    rollback_rig_mark();
    rollback_rig_patch("serviceaccounts/default", "{\"imagePullSecrets\":[{\"name\":\"a\"}]}");
    rollback_rig_delete("pods/p");
    rollback_rig_settle();
    rollback_rig_ask(SHOP, 200);
    assert_true(rollback_rig_says("admission changes it (spec.imagePullSecrets)"));
}

TEST_WITH(a_stateful_set_waits_for_its_postponed_claim, rollback_rig_setup, rollback_rig_teardown)
{
    const char *uid, *next;

    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create_set(1, "");
    rollback_rig_mark();
    uid = rollback_rig_field("pvc/d-db-0", "metadata.uid");
    rollback_rig_patch(
        rollback_rig_volume("d-db-0"), "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}");
    rollback_rig_delete("statefulsets/db");
    rollback_rig_delete("pvc/d-db-0");
    rollback_rig_settle();
    rollback_rig_create("validatingadmissionpolicies/never",
        "spec: {matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], "
        "operations: [CREATE], resources: [persistentvolumeclaims]}]}, "
        "validations: [{expression: 'false'}]}");
    rollback_rig_create("validatingadmissionpolicybindings/never",
        "spec: {policyName: never, validationActions: [Deny]}");
    next = ask_for_next(ask_for_next("\"sequence\":true"));
    rollback_rig_settle();
    assert_string_equal(rollback_rig_field("pvc/d-db-0", "metadata.uid"), "absent");
    rollback_rig_ask(next, 200);
    assert_string_equal(rollback_rig_field("pvc/d-db-0", "metadata.uid"), uid);
    assert_string_equal(rollback_rig_field("statefulsets/db", "spec.replicas"), "1");
}

TEST_WITH(quota_that_the_plan_frees_can_be_used, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("resourcequotas/q", "spec: {hard: {secrets: '1'}}");
    rollback_rig_create("secrets/a", "");
    rollback_rig_create("configmaps/a", "");
    rollback_rig_mark();
    rollback_rig_delete("secrets/a");
    rollback_rig_delete("configmaps/a");
    rollback_rig_create("secrets/b", "");
    rollback_rig_ask(SHOP ",\"keepNew\":true", 403);
    rollback_rig_create("resourcequotas/new", "spec: {hard: {configmaps: '0'}}");
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("secrets/a", "metadata.name"), "a");
    assert_string_equal(rollback_rig_field("configmaps/a", "metadata.name"), "a");
    assert_string_equal(rollback_rig_field("resourcequotas/q", "status.used.secrets"), "1");
}

TEST_WITH(a_node_port_moves_under_a_quota, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("resourcequotas/q", "spec: {hard: {services.nodeports: '5'}}");
    rollback_rig_create("services/a", "spec: {ports: [{port: 80}]}");
    rollback_rig_create("services/b", NODE_PORT("30001"));
    rollback_rig_mark();
    rollback_rig_delete("services/b");
    rollback_rig_patch("services/a",
        "{\"spec\":{\"type\":\"NodePort\",\"ports\":[{\"port\":80,\"nodePort\":30001}]}}");
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("services/a", "spec.type"), "ClusterIP");
    assert_string_equal(rollback_rig_field("services/b", "spec.ports.0.nodePort"), "30001");
}

TEST_WITH(renumbered_ports_keep_their_node_ports, rollback_rig_setup, rollback_rig_teardown)
{
    const char *assigned;

    rollback_rig_create(
        "services/a", "spec: {type: NodePort, ports: [{name: a, port: 80}, {name: b, port: 81}]}");
    rollback_rig_mark();
    assigned = rollback_rig_field("services/a", "spec.ports.1.nodePort");
    rollback_rig_patch("services/a",
        "{\"spec\":{\"ports\":[{\"name\":\"a\",\"port\":81},{\"name\":\"b\",\"port\":82}]}}");
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("services/a", "spec.ports.1.port"), "81");
    assert_string_equal(rollback_rig_field("services/a", "spec.ports.1.nodePort"), assigned);
}

TEST_WITH(an_out_of_service_taint_is_listed, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_mark();
    rollback_rig_patch("nodes/n", "{\"spec\":{\"taints\":[{\"effect\":\"NoExecute\","
                                  "\"key\":\"node.kubernetes.io/out-of-service\"}]}}");
    rollback_rig_ask(GLOBAL("nodes", "n"), 200);
    assert_string_equal(rollback_rig_listed("consequences"), "keep node/n");
}

TEST_WITH(a_recreated_namespace_enforces_pod_security, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("pods/plain", ROLLBACK_RIG_POD);
    rollback_rig_create("pods/host", "spec: {hostPID: true, containers: [{name: c, image: i}]}");
    rollback_rig_patch("namespaces/shop",
        "{\"metadata\":{\"labels\":{\"pod-security.kubernetes.io/enforce\":\"baseline\"}}}");
    rollback_rig_mark();
    rollback_rig_delete("namespaces/shop");
    rollback_rig_settle();
    rollback_rig_ask("\"objects\":[{\"resource\":\"namespaces\",\"name\":\"shop\"},"
                     "{\"resource\":\"pods\",\"namespace\":\"shop\",\"name\":\"host\"}]",
        403);
    assert_true(rollback_rig_says("violates PodSecurity"));
    rollback_rig_ask(SHOP, 409);
    for (int round = 0; round < 2; round++) { /* As for a plan of two entries. */
        rollback_rig_ask(round == 0 ? SHOP ",\"partial\":true" : SHOP ",\"dryRun\":true", 200);
        assert_string_equal(rollback_rig_listed("consequences"), "keep pod/host");
        assert_true(rollback_rig_says("violates PodSecurity"));
        assert_string_equal(rollback_rig_field("pods/host", "metadata.name"), "absent");
        assert_string_equal(rollback_rig_field("pods/plain", "metadata.name"), "plain");
    }
    rollback_rig_patch("namespaces/shop", "{\"metadata\":{\"labels\":null}}");
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_field("pods/host", "metadata.name"), "host");
}

TEST_WITH(an_address_that_may_move_is_named, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("services/a", BALANCED);
    rollback_rig_create("services/b", BALANCED);
    rollback_rig_create("services/other", BALANCED);
    rollback_rig_patch("services/a/status", INGRESS("192.0.2.1"));
    rollback_rig_patch("services/b/status", INGRESS("192.0.2.2"));
    rollback_rig_mark();
    rollback_rig_delete("services/a");
    rollback_rig_delete("services/b");
    rollback_rig_ask(SHOP ",\"dryRun\":true", 200);
    assert_false(rollback_rig_says("may give"));
    rollback_rig_patch("services/other/status", INGRESS("192.0.2.1"));
    rollback_rig_ask(SHOP, 200);
    assert_true(rollback_rig_says("may give 192.0.2.2 to a Service that returns without"));
}

TEST_WITH(only_pods_whose_values_change_are_listed, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("configmaps/a", "data: {k: v}");
    rollback_rig_create("pods/all-keys",
        "spec: {containers: [{name: c, image: i, envFrom: [{configMapRef: {name: a}}]}]}");
    rollback_rig_create("pods/one-file",
        "spec: {containers: [{name: c, image: i, volumeMounts: [{name: v, mountPath: /v, subPath: "
        "f}]}], volumes: [{name: v, configMap: {name: a, items: [{key: k, path: f}]}}]}");
    rollback_rig_create("pods/new-secret",
        "spec: {containers: [{name: c, image: i, envFrom: [{secretRef: {name: b}}]}]}");
    rollback_rig_mark();
    rollback_rig_patch("configmaps/a", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    rollback_rig_ask(SHOP ",\"restart\":false", 200);
    assert_false(rollback_rig_says("keptBy"));
    rollback_rig_patch("configmaps/a", "{\"data\":{\"other\":\"v\"}}");
    rollback_rig_ask(SHOP ",\"restart\":false", 200);
    assert_true(rollback_rig_says("all-keys"));
    assert_false(rollback_rig_says("one-file"));
    rollback_rig_patch("configmaps/a", "{\"data\":{\"k\":\"w\"}}");
    rollback_rig_create("secrets/b", "stringData: {k: v}");
    rollback_rig_ask(SHOP ",\"restart\":false", 200);
    assert_true(rollback_rig_says("one-file"));
    assert_true(rollback_rig_says("new-secret"));
}

TEST_WITH(
    a_target_inside_a_namespace_deletion_blocks_nothing, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("configmaps/a", "data: {k: v}");
    rollback_rig_delete("namespaces/shop");
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_settle();
    rollback_rig_create("clusterroles/new", "");
    rollback_rig_ask("", 200);
    assert_string_equal(rollback_rig_listed("changes"), "delete clusterrole/new");
    assert_string_equal(rollback_rig_listed("consequences"), "keep configmap/a");
}

TEST_WITH(
    a_rollout_that_waits_for_a_failed_node_is_partial, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create_set(1, "");
    rollback_rig_mark();
    rollback_rig_patch("statefulsets/db", "{\"spec\":{\"template\":{\"spec\":{\"containers\":[{"
                                          "\"name\":\"c\",\"image\":\"bad\"}]}}}}");
    rollback_rig_settle();
    rollback_rig_ask(SHOP ",\"dryRun\":true", 200);
    assert_true(rollback_rig_says("\"partial\":false"));
    rollback_rig_patch("nodes/n/status",
        "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"Unknown\"}]}}");
    rollback_rig_ask(SHOP, 409);
    assert_true(rollback_rig_says("would wait for pod db-0, whose node n is not ready"));
}

#define PARTITION(n) "{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":{\"partition\":" #n "}}}}"

TEST_WITH(a_rollout_that_has_passed_the_restored_partition_is_partial, rollback_rig_setup,
    rollback_rig_teardown)
{
    rollback_rig_create_set(2, "");
    rollback_rig_settle();
    rollback_rig_patch("statefulsets/db", PARTITION(1));
    rollback_rig_mark();
    rollback_rig_patch("statefulsets/db", PARTITION(0));
    rollback_rig_delete("pods/db-0");
    rollback_rig_settle();
    rollback_rig_ask(SHOP, 200);

    rollback_rig_patch("statefulsets/db", "{\"spec\":{\"template\":{\"spec\":{\"containers\":[{"
                                          "\"name\":\"c\",\"image\":\"bad\"}]}}}}");
    rollback_rig_mark();
    rollback_rig_patch("statefulsets/db", PARTITION(0));
    rollback_rig_settle();
    rollback_rig_ask(SHOP, 409);
    assert_true(rollback_rig_says("rolled out after the target"));
    rollback_rig_ask(SHOP ",\"partial\":true", 200);
    assert_true(rollback_rig_says("db-0"));
}

TEST_WITH(a_revision_asks_for_all_of_its_changes, rollback_rig_setup, rollback_rig_teardown)
{
    static struct exchange_rollback rollback;
    struct rollback_scope cluster = {0};
    struct tree tree = {.arena = &rollback_rig.arena};
    const struct rollback_consequence line = {
        .effect = ROLLBACK_KEEPS, .keep = ROLLBACK_KEEP_BY_RULE};

    rollback =
        (struct exchange_rollback){.request = doc_object(), .scopes = &cluster, .has_until = true};
    assert_false(exchange_rollback_is_unmet(&rollback, &line));
    SET_FIELD(&tree, &rollback.request, RollbackRequest.revision, doc_uint(7));
    assert_true(exchange_rollback_is_unmet(&rollback, &line));
}
