/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/autoscaler_check.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "unit/unit.h"

#define CONDITION(type, status, reason)                                                            \
    "{\"type\":\"" type "\",\"status\":\"" status "\",\"reason\":\"" reason "\"}"
#define ACTIVE CONDITION("ScalingActive", "True", "ValidMetricFound")
#define FINE "1 checked; none reports a missing metric or a failure to scale"

static void on_finding(void *data, const struct doctor_finding *finding)
{
    struct doctor_finding *last = data;

    assert_null(last->name);
    *last = *finding;
}

TEST(each_state_of_an_autoscaler_has_its_finding)
{
    static const char *const cases[][3] = {{ACTIVE, "External", FINE},
        {CONDITION("ScalingActive", "False", "ScalingDisabled"), "External", FINE},
        {ACTIVE, "", "1 of 1 with a missing metric, such as shop/web (it cannot scale down)"},
        {CONDITION("ScalingActive", "False", "FailedGetPodsMetric"), "",
            "1 of 1 with a missing metric, such as shop/web (FailedGetPodsMetric)"},
        {CONDITION("ScalingActive", "False", "AmbiguousSelector"), "External",
            "1 of 1 unable to scale, such as shop/web (AmbiguousSelector)"},
        {ACTIVE "," CONDITION("AbleToScale", "False", "FailedGetScale"), "External",
            "1 of 1 unable to scale, such as shop/web (FailedGetScale)"},
        {"", "External", "1 of 1 in an unknown state, such as shop/web (not evaluated yet)"}};
    const struct object_key key =
        object_key_of("autoscaling", "horizontalpodautoscalers", "shop", "web");

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
        bool is_fine = strcmp(cases[i][2], FINE) == 0;
        struct autoscaler_check check = {0};
        struct doctor_finding finding = {0};
        struct doc autoscaler;
        char json[512];

        autoscaler_check_report(&check, on_finding, &finding); /* Nothing without autoscalers. */
        (void)snprintf(json, sizeof json,
            "{\"status\":{\"conditions\":[%s],\"currentMetrics\":[{\"type\":\"%s\"}]}}",
            cases[i][0], cases[i][1]);
        assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &autoscaler, NULL), ERR_OK);
        autoscaler_check_add(&check, &key, &autoscaler);
        autoscaler_check_report(&check, on_finding, &finding);
        assert_string_equal(finding.text, cases[i][2]);
        assert_int_equal(finding.state == DOCTOR_WARNING, !is_fine);
        assert_string_equal(finding.next, is_fine ? "" : "kubectl describe hpa web -n shop");
    }
}
