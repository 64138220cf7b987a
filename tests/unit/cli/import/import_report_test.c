/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/import/import_report.h"

#include "base/auto.h"
#include "support/case_text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"
#include "writer/import/import_writing.h"

#define OBJECT(version, kind, name, metadata, rest)                                                \
    "{apiVersion: " version ", kind: " kind ", metadata: {name: " name ", uid: " name metadata     \
    "}" rest "},"
#define SHOP ", namespace: shop"
#define OWNER(name) SHOP ", ownerReferences: [{uid: " name "}]"

static const uint8_t seed[SIPHASH_KEY_SIZE];

TEST(differences_and_volumes_are_listed_once)
{
    AUTO(import_plan_deinit) struct import_plan plan = {0};
    const struct doc *objects = yaml_doc("[" OBJECT(
        "apps/v1", "ReplicaSet", "set", SHOP, ", spec: {template: {spec: {schedulerName: mine}}}")
            OBJECT("v1", "Pod", "pod", OWNER("set"), ", spec: {schedulerName: mine}") OBJECT("v1",
                "ConfigMap", "kube-root-ca.crt", SHOP, "") OBJECT("v1", "PersistentVolume", "disk",
                "", ", spec: {capacity: {storage: 1Gi}, csi: {driver: d, volumeHandle: h}}") "]");
    struct import_report report;

    assert_int_equal(
        import_plan_init(&plan, objects, bytes_of(NULL, 0), seed, yaml_doc_arena()), ERR_OK);
    for (uint32_t i = 0; i < plan.count; i++) {
        plan.order[i]->result = *yaml_doc("outcome: created");
    }
    import_report_make(&plan, &report);
    assert_int_equal(report.created, 3);
    yaml_doc_assert(&report.differences,
        "['replicaset/set -n shop: its pods wait until the scheduler mine runs']");
    yaml_doc_assert(
        &report.volumes, "['persistentvolume/disk: no claim, 1Gi, csi h of the driver d']");
    yaml_doc_assert(&report.left_out, "['1: reckon has its own']");
}

TEST(a_field_that_all_nodes_refuse_is_reported)
{
    AUTO(import_plan_deinit) struct import_plan plan = {0};
    const struct doc *objects = yaml_doc("[" OBJECT("v1", "Pod", "pod", SHOP,
        ", spec: {schedulingGroup: {podGroupName: a}, containers: [{name: c}]}") "]");
    struct import_report report;

    assert_int_equal(
        import_plan_init(&plan, objects, bytes_of(NULL, 0), seed, yaml_doc_arena()), ERR_OK);
    plan.order[0]->result = *yaml_doc("outcome: created");
    import_report_make(&plan, &report);
    yaml_doc_assert(&report.differences, "['pod/pod -n shop: nodes refuse schedulingGroup: "
                                         "scheduling groups are not supported']");
}

TEST(only_work_that_would_run_twice_is_listed)
{
#define CLAIM "volumes: [{name: v, persistentVolumeClaim: {claimName: c}}]"
    static const struct {
        const char *version, *kind, *rest;
        uint32_t count;
    } rows[] = {
        {"batch/v1", "CronJob", "spec: {jobTemplate: {spec: {template: {spec: {}}}}}", 1},
        {"batch/v1", "CronJob",
            "spec: {suspend: true, jobTemplate: {spec: {template: {spec: {}}}}}", 0},
        {"batch/v1", "Job", "spec: {template: {spec: {}}}", 1},
        {"batch/v1", "Job", "spec: {suspend: true, template: {spec: {}}}", 0},
        {"batch/v1", "Job",
            "spec: {template: {spec: {}}}, status: {conditions: [{type: Complete, status: "
            "'True'}]}",
            0},
        {"batch/v1", "Job",
            "spec: {template: {spec: {}}}, status: {conditions: [{type: Failed, status: 'True'}]}",
            0},
        {"apps/v1", "Deployment", "spec: {replicas: 2, template: {spec: {}}}", 0},
        {"apps/v1", "Deployment", "spec: {replicas: 2, template: {spec: {" CLAIM "}}}", 1},
        {"apps/v1", "Deployment", "spec: {replicas: 0, template: {spec: {" CLAIM "}}}", 0},
        {"apps/v1", "StatefulSet", "spec: {template: {spec: {}}, volumeClaimTemplates: [{}]}", 1},
        {"apps/v1", "DaemonSet", "spec: {template: {spec: {volumes: [{hostPath: {path: /a}}]}}}",
            1},
        {"v1", "Pod", "spec: {" CLAIM "}", 1},
        {"v1", "Pod", "spec: {" CLAIM "}, status: {phase: Succeeded}", 0},
        {"v1", "Pod", "spec: {" CLAIM "}, status: {phase: Failed}", 0},
    };

    FOR_ROWS (rows) {
        AUTO(import_plan_deinit) struct import_plan plan = {0};
        const struct doc *objects = yaml_doc(
            "[{apiVersion: %s, kind: %s, metadata: {name: a, uid: a, namespace: shop}, %s}]",
            rows[row].version, rows[row].kind, rows[row].rest);
        struct import_report report;

        ASSERT_ROW(
            import_plan_init(&plan, objects, bytes_of(NULL, 0), seed, yaml_doc_arena()) == ERR_OK);
        plan.order[0]->result = *yaml_doc("outcome: created");
        import_report_make(&plan, &report);
        ASSERT_ROW(report.duplicates.count == rows[row].count);
        plan.order[0]->result = *yaml_doc("outcome: %s", IMPORT_EXISTS);
        import_report_make(&plan, &report);
        ASSERT_ROW(report.duplicates.count == 0);
    }
}

static void assert_refusal(const char *result, const char *expected)
{
    AUTO(import_plan_deinit) struct import_plan plan = {0};
    const struct doc *objects = yaml_doc("[" OBJECT("v1", "Service", "orange", SHOP, "") "]");
    struct import_report report;

    assert_int_equal(
        import_plan_init(&plan, objects, bytes_of(NULL, 0), seed, yaml_doc_arena()), ERR_OK);
    plan.order[0]->result = *yaml_doc("%s", result);
    import_report_make(&plan, &report);
    yaml_doc_assert(&report.refused, expected);
}

TEST(only_a_port_or_address_outside_the_range_gets_advice)
{
    assert_refusal("{outcome: refused, message: orange exceeds a quota}",
        "['service/orange -n shop: orange exceeds a quota']");
    assert_refusal("{outcome: refused, message: provided port is not in the valid range}",
        "[\"service/orange -n shop: provided port is not in the valid range (give reckon the "
        "source's Service CIDR and NodePort range)\"]");
    assert_refusal("{outcome: refused, message: it does not match the current range}",
        "[\"service/orange -n shop: it does not match the current range (give reckon the "
        "source's Service CIDR and NodePort range)\"]");
}
