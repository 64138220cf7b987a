/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_priority.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/builtin.h"
#include "support/api_rig.h"
#include "support/case_text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct api_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

/* Send a request. The response must contain `expected`. */
static void ask(
    const char *method, const char *target, const char *body, unsigned code, const char *expected)
{
    const char *type = strcmp(method, "PATCH") == 0
                           ? "Content-Type: application/merge-patch+json\r\n"
                           : "Content-Type: application/json\r\n";
    struct api_answer answer;

    api_rig_request(&rig, method, target, type, bytes_of_string(body), &answer);
    assert_int_equal(buffer_append(&answer.text, "", 1), ERR_OK);
    if (answer.code != code || strstr((const char *)answer.text.base, expected) == NULL) {
        fail_msg(
            "%s %s %s\n%u %s", method, target, body, answer.code, (const char *)answer.text.base);
    }
    api_answer_deinit(&answer);
}

static void post(const char *target, const char *body, unsigned code, const char *expected)
{
    ask("POST", target, body, code, expected);
}

#define CLASSES "/apis/scheduling.k8s.io/v1/priorityclasses"
#define PODS "/api/v1/namespaces/one/pods"
#define CONTAINERS "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]"

TEST_WITH(pods_get_the_priority_of_their_class, setup, teardown)
{
    post(CLASSES,
        "{\"metadata\":{\"name\":\"high\"},\"value\":1000,\"preemptionPolicy\":\"Never\"}", 201,
        "\"value\":1000");
    post(PODS,
        "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"priorityClassName\":\"high\"," CONTAINERS "}}",
        201, "\"priority\":1000,");
    post(PODS,
        "{\"metadata\":{\"name\":\"b\"},\"spec\":{\"priorityClassName\":\"high\"," CONTAINERS "}}",
        201, "\"preemptionPolicy\":\"Never\"");
    post(PODS,
        "{\"metadata\":{\"name\":\"c\"},\"spec\":{\"priorityClassName\":\"system-node-"
        "critical\"," CONTAINERS "}}",
        201, "\"priority\":2000001000,");
    post(PODS, "{\"metadata\":{\"name\":\"d\"},\"spec\":{" CONTAINERS "}}", 201, "\"priority\":0,");
}

TEST_WITH(a_pod_that_contradicts_its_class_is_refused, setup, teardown)
{
    post(CLASSES, "{\"metadata\":{\"name\":\"high\"},\"value\":1000}", 201,
        "\"preemptionPolicy\":\"PreemptLowerPriority\"");
    post(PODS,
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"priorityClassName\":\"nope\"," CONTAINERS "}}",
        403, "pods \\\"p\\\" is forbidden: no PriorityClass with name nope was found");
    post(PODS,
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"priorityClassName\":\"high\",\"priority\":"
        "7," CONTAINERS "}}",
        403,
        "pods \\\"p\\\" is forbidden: the integer value of priority (7) must not be provided in "
        "pod "
        "spec; priority admission controller computed 1000 from the given PriorityClass name");
    post(PODS,
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"priorityClassName\":\"high\","
        "\"preemptionPolicy\":"
        "\"Never\"," CONTAINERS "}}",
        403,
        "the string value of PreemptionPolicy (Never) must not be provided in pod spec; priority "
        "admission controller computed PreemptLowerPriority from the given PriorityClass name");
}

TEST_WITH(the_global_default_applies_to_pods_without_a_class, setup, teardown)
{
    post(CLASSES, "{\"metadata\":{\"name\":\"usual\"},\"value\":5,\"globalDefault\":true}", 201,
        "\"globalDefault\":true");
    post(PODS, "{\"metadata\":{\"name\":\"p\"},\"spec\":{" CONTAINERS "}}", 201,
        "\"priorityClassName\":\"usual\",\"priority\":5,");
    post(CLASSES, "{\"metadata\":{\"name\":\"other\"},\"value\":6,\"globalDefault\":true}", 403,
        "priorityclasses.scheduling.k8s.io \\\"other\\\" is forbidden: PriorityClass usual is "
        "already "
        "marked as default. Only one default can exist");
    post(CLASSES, "{\"metadata\":{\"name\":\"other\"},\"value\":6}", 201, "\"value\":6");
    ask("PATCH", CLASSES "/other", "{\"globalDefault\":true}", 403, "already marked as default");
    ask("PATCH", CLASSES "/usual", "{\"description\":\"d\"}", 200, "\"globalDefault\":true");
}

TEST_WITH(system_classes_cannot_be_deleted, setup, teardown)
{
    api_rig_make_cluster(&rig);
    ask("DELETE", CLASSES "/system-node-critical", "", 403,
        "priorityclasses.scheduling.k8s.io \\\"system-node-critical\\\" is forbidden: this is a "
        "system "
        "priority class and cannot be deleted");
    post(CLASSES, "{\"metadata\":{\"name\":\"mine\"},\"value\":6}", 201, "\"value\":6");
    ask("DELETE", CLASSES, "", 200, "\"name\":\"mine\"");
    ask("GET", CLASSES "/mine", "", 404, "not found");
    ask("GET", CLASSES "/system-node-critical", "", 200, "\"value\":2000001000");
    ask("GET", CLASSES "/system-cluster-critical", "", 200, "\"value\":2000000000");
}

TEST(the_lowest_of_several_defaults_applies)
{
    static const char *const rows[] = {"value: 1, globalDefault: false",
        "value: 3, globalDefault: true", "value: 2, globalDefault: true",
        "value: 4, globalDefault: true"};
    AUTO(crew_rig_deinit) struct crew_rig crew = {0};
    AUTO(view_release) struct view *view = NULL;
    struct doc spec = doc_object();
    struct bytes why;

    crew_rig_init(&crew, NULL, 0);
    FOR_ROWS (rows) {
        crew_rig_put_doc(&crew, builtin_kind(KIND_PRIORITY_CLASS),
            *yaml_doc("{metadata: {name: c%zu}, %s}", row, rows[row]));
    }
    view = state_view(crew.state);
    assert_int_equal(admission_priority_fill(yaml_doc_tree(), view, &spec, &why), ERR_OK);
    assert_int_equal(tree_int(&spec, "priority"), 2);
}
