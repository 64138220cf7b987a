/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_level.h"

#include "base/text.h"
#include "state/level.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define AUTOSCALERS "/apis/autoscaling/v2/namespaces/one/horizontalpodautoscalers"
#define STATUS(more) "{\"status\":{\"conditions\":[{\"type\":\"A\",\"status\":\"True\"" more "}]}}"

static struct api_rig rig;

static void send(
    const char *method, const char *target, const char *body, unsigned code, const char *expected)
{
    struct api_answer answer;

    api_rig_request(&rig, method, target,
        strcmp(method, "PATCH") == 0 ? "Content-Type: application/merge-patch+json\r\n" : "",
        bytes_of_string(body), &answer);
    assert_int_equal(buffer_append(&answer.text, "", 1), ERR_OK);
    if (answer.code != code || strstr((const char *)answer.text.base, expected) == NULL) {
        fail_msg("%s\n%u %s", body, answer.code, (const char *)answer.text.base);
    }
    api_answer_deinit(&answer);
}

TEST(a_new_field_is_accepted_once_every_server_knows_it)
{
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    api_rig_put_level(&rig, LEVEL_CLUSTER, "0.5.0", LEVEL_0_5);
    api_rig_put_level(&rig, "1", "0.6.0", LEVEL_0_6);
    api_rig_put_level(&rig, "2", "0.5.0", LEVEL_0_5);
    send("POST", AUTOSCALERS,
        "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"maxReplicas\":2,\"scaleTargetRef\":{"
        "\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\",\"name\":\"a\"}}}",
        201, "");
    send("PATCH", AUTOSCALERS "/a/status", STATUS(""), 200, "");
    send("PATCH", AUTOSCALERS "/a/status", STATUS(",\"observedGeneration\":7"), 403,
        "all servers must run reckon 0.6.0 or newer for the field "
        ".status.conditions[*].observedGeneration; server 2 runs 0.5.0\"");
    api_rig_put_level(&rig, LEVEL_CLUSTER, "0.6.0", LEVEL_0_6);
    send("PATCH", AUTOSCALERS "/a/status", STATUS(",\"observedGeneration\":7"), 200, "");
    send("PATCH", AUTOSCALERS "/a", "{\"spec\":{\"maxReplicas\":3}}", 200,
        "\"observedGeneration\":7");
    api_rig_deinit(&rig);
}
