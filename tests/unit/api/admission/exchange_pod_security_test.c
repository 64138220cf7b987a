/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "base/trace.h"
#include "support/api_rig.h"
#include "support/case_text.h"
#include "unit/unit.h"

#define JSON "Content-Type: application/json\r\n"
#define LABEL "pod-security.kubernetes.io/"

static void request(struct api_rig *rig, const char *method, const char *path, const char *type,
    const char *body, struct api_answer *out_answer)
{
    api_rig_request(rig, method, path, type, bytes_of_string(body), out_answer);
}

static void make_namespace(struct api_rig *rig, const char *name, const char *label)
{
    struct api_answer answer;
    char body[256];

    (void)snprintf(
        body, sizeof body, "{\"metadata\":{\"name\":\"%s\",\"labels\":{%s}}}", name, label);
    request(rig, "POST", "/api/v1/namespaces", JSON, body, &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
}

TEST(pods_that_break_the_standard_are_refused)
{
    struct api_rig rig;
    struct api_answer answer;

    api_rig_init(&rig, NULL);
    make_namespace(&rig, "strict", "\"" LABEL "enforce\":\"baseline\"");
    request(&rig, "POST", "/api/v1/namespaces/strict/pods", JSON,
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"hostPID\":true,\"containers\":[{\"name\":\"c\","
        "\"image\":\"i\"}]}}",
        &answer);
    assert_int_equal(answer.code, 403);
    assert_true(text_is(api_answer_text(&answer, "message"),
        "pods \"p\" is forbidden: violates PodSecurity \"baseline:latest\": host "
        "namespaces "
        "(hostPID=true)"));
    api_answer_deinit(&answer);
    request(&rig, "POST", "/api/v1/namespaces/strict/pods", JSON,
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}"
        "]}}",
        &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    /* An ephemeral container cannot add privileges either. */
    request(&rig, "PATCH", "/api/v1/namespaces/strict/pods/p/ephemeralcontainers",
        "Content-Type: application/strategic-merge-patch+json\r\n",
        "{\"spec\":{\"ephemeralContainers\":[{\"name\":\"d\",\"image\":\"i\",\"securityContext\":{"
        "\"privileged\":true}}]}}",
        &answer);
    assert_int_equal(answer.code, 403);
    api_answer_deinit(&answer);
    api_rig_deinit(&rig);
}

TEST(a_violating_pod_template_gets_a_warning)
{
    struct api_rig rig;
    struct api_answer answer;

    api_rig_init(&rig, NULL);
    make_namespace(&rig, "warned", "\"" LABEL "warn\":\"baseline\"");
    request(&rig, "POST", "/apis/apps/v1/namespaces/warned/deployments", JSON,
        "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"selector\":{\"matchLabels\":{\"a\":\"b\"}},"
        "\"template\":{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":{\"hostNetwork\":true,"
        "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}}}",
        &answer);
    assert_int_equal(answer.code, 201);
    assert_true(
        text_begins(api_answer_header(&answer, "Warning"), "299 - \"would violate PodSecurity"));
    api_answer_deinit(&answer);
    api_rig_deinit(&rig);
}

static void count_violations(void *count, enum trace_level level, const char *line)
{
    (void)level;
    *(int *)count += strstr(line, "would violate") != NULL;
}

TEST(only_violating_pods_and_cronjobs_get_a_warning_and_are_audited)
{
    static const char *const rows[][2] = {
        {"/api/v1/namespaces/one/pods", "containers: [{name: c, image: i}]"},
        {"/api/v1/namespaces/one/pods", "hostPID: true, containers: [{name: c, image: i}]"},
        {"/apis/batch/v1/namespaces/one/cronjobs",
            "schedule: '@daily', jobTemplate: {spec: {template: {spec: {hostPID: true, "
            "restartPolicy: Never, containers: [{name: c, image: i}]}}}}"}};
    struct api_rig rig;

    api_rig_init(&rig, NULL);
    make_namespace(&rig, "one", "\"" LABEL "warn\":\"baseline\",\"" LABEL "audit\":\"baseline\"");
    FOR_ROWS (rows) {
        AUTO(api_answer_deinit) struct api_answer answer = {0};
        int audited = 0;

        trace_set_sink(count_violations, &audited);
        api_rig_request(&rig, "POST", rows[row][0], JSON,
            case_json(yaml_doc("{metadata: {name: a%zu}, spec: {%s}}", row, rows[row][1])),
            &answer);
        trace_set_sink(NULL, NULL);
        ASSERT_ROW(answer.code == 201 && audited == (row > 0));
        ASSERT_ROW((api_answer_header(&answer, "Warning").size > 0) == (row > 0));
    }
    api_rig_deinit(&rig);
}
