/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "base/text.h"
#include "support/api_rig.h"

#define PODS "/api/v1/namespaces/one/pods"
#define DEPLOYMENTS "/apis/apps/v1/namespaces/one/deployments"

static int set_up(void **cmocka_state)
{
    struct api_rig *rig = test_malloc(sizeof *rig);

    api_rig_init(rig, NULL);
    api_rig_make_namespace(rig, "one");
    *cmocka_state = rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    api_rig_deinit(*cmocka_state);
    test_free(*cmocka_state);
    return 0;
}

/* Make a request and check the code; the answer is kept for what else is to be checked. */
static struct api_answer ask(
    void **cmocka_state, const char *method, const char *path, const char *body, unsigned code)
{
    struct api_answer answer;

    api_rig_request(*cmocka_state, method, path, "", bytes_of_string(body), &answer);
    if (answer.code != code) {
        print_error(
            "%s %s: %.*s\n", method, path, (int)answer.text.size, (const char *)answer.text.base);
    }
    assert_int_equal(answer.code, code);
    return answer;
}

static void ask_only(
    void **cmocka_state, const char *method, const char *path, const char *body, unsigned code)
{
    struct api_answer answer = ask(cmocka_state, method, path, body, code);

    api_answer_deinit(&answer);
}

static void assert_text(const struct api_answer *answer, const char *path, const char *expected)
{
    struct bytes text = api_answer_text(answer, path);

    if (!text_is(text, expected)) {
        fail_msg("%s is \"%.*s\", not \"%s\"", path, TEXT_OF(text), expected);
    }
}

#define POD                                                                                        \
    "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}"
#define BINDING "{\"metadata\":{\"name\":\"p\"},\"target\":{\"kind\":\"Node\",\"name\":\"n\"}}"

static void a_pod_is_bound_once(void **cmocka_state)
{
    struct api_answer answer;

    ask_only(cmocka_state, "POST", PODS, POD, 201);
    ask_only(cmocka_state, "POST", PODS "/p/binding",
        "{\"metadata\":{\"name\":\"q\"},\"target\":{\"name\":\"n\"}}", 400);
    ask_only(cmocka_state, "POST", PODS "/p/binding", "{\"metadata\":{\"name\":\"p\"}}", 422);
    answer = ask(cmocka_state, "POST", PODS "/p/binding", BINDING, 201);
    assert_text(&answer, "status", "Success");
    api_answer_deinit(&answer);
    answer = ask(cmocka_state, "GET", PODS "/p", "", 200);
    assert_text(&answer, "spec.nodeName", "n");
    assert_text(&answer, "status.conditions.0.type", "PodScheduled");
    api_answer_deinit(&answer);
    answer = ask(cmocka_state, "POST", "/api/v1/namespaces/one/bindings", BINDING, 409);
    assert_text(&answer, "message",
        "Operation cannot be fulfilled on pods/binding \"p\": pod p is already assigned to node "
        "\"n\"");
    api_answer_deinit(&answer);
}

static void a_bound_pod_is_deleted_with_grace(void **cmocka_state)
{
    struct api_answer answer;

    ask_only(cmocka_state, "POST", PODS, POD, 201);
    ask_only(cmocka_state, "POST", PODS "/p/binding", BINDING, 201);
    answer = ask(cmocka_state, "DELETE", PODS "/p", "", 200);
    assert_text(&answer, "kind", "Pod");
    assert_int_equal(doc_lookup(&answer.doc, "metadata.deletionGracePeriodSeconds")->integer, 30);
    api_answer_deinit(&answer);
    api_rig_request(*cmocka_state, "PATCH", PODS "/p/status",
        "Content-Type: application/merge-patch+json\r\n",
        bytes_of_string("{\"status\":{\"phase\":\"Running\"}}"), &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
    answer = ask(cmocka_state, "GET", PODS "/p", "", 200);
    assert_text(&answer, "status.phase", "Running");
    api_answer_deinit(&answer);
    ask_only(cmocka_state, "DELETE", PODS "/p", "{\"gracePeriodSeconds\":0}", 200);
    ask_only(cmocka_state, "GET", PODS "/p", "", 404);
}

static void a_pod_without_a_node_goes_at_once(void **cmocka_state)
{
    const struct api_rig *rig = *cmocka_state;
    unsigned writes = rig->writes;

    ask_only(cmocka_state, "POST", PODS, POD, 201);
    ask_only(cmocka_state, "DELETE", PODS "/p", "", 200);
    assert_int_equal(rig->writes, writes + 3); /* It is marked before it is removed. */
    ask_only(cmocka_state, "POST", PODS, POD, 201);
    ask_only(cmocka_state, "DELETE", PODS "/p", "", 200);
    ask_only(cmocka_state, "GET", PODS "/p", "", 404);
}

#define JOBS "/apis/batch/v1/namespaces/one/jobs"
#define JOB                                                                                        \
    "{\"metadata\":{\"name\":\"j\"},\"spec\":{\"template\":{\"spec\":{\"restartPolicy\":"          \
    "\"Never\","                                                                                   \
    "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}}}"

static void who_deletes_a_job_is_told_that_its_pods_stay(void **cmocka_state)
{
    struct api_answer answer;

    ask_only(cmocka_state, "POST", JOBS, JOB, 201);
    answer = ask(cmocka_state, "DELETE", JOBS "/j", "", 200);
    assert_true(text_begins(
        api_answer_header(&answer, "Warning"), "299 - \"child pods are preserved by default"));
    assert_text(&answer, "metadata.finalizers.0", "orphan");
    api_answer_deinit(&answer);
    answer = ask(cmocka_state, "DELETE", JOBS "/j", "{\"propagationPolicy\":\"Background\"}", 200);
    assert_int_equal(api_answer_header(&answer, "Warning").size, 0);
    assert_text(&answer, "kind", "Status");
    api_answer_deinit(&answer);
}

static void an_evicted_pod_ends_with_grace(void **cmocka_state)
{
    struct api_answer answer;

    ask_only(cmocka_state, "POST", PODS, POD, 201);
    ask_only(cmocka_state, "POST", PODS "/p/binding", BINDING, 201);
    ask_only(cmocka_state, "POST", PODS "/p/eviction",
        "{\"metadata\":{\"name\":\"p\"},\"deleteOptions\":{\"dryRun\":[\"All\"]}}", 201);
    answer = ask(cmocka_state, "POST", PODS "/p/eviction",
        "{\"apiVersion\":\"policy/v1beta1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"p\"},"
        "\"deleteOptions\":{\"gracePeriodSeconds\":7}}",
        201);
    assert_text(&answer, "status", "Success");
    api_answer_deinit(&answer);
    answer = ask(cmocka_state, "GET", PODS "/p", "", 200);
    assert_int_equal(doc_lookup(&answer.doc, "metadata.deletionGracePeriodSeconds")->integer, 7);
    assert_text(&answer, "status.conditions.1.type", "DisruptionTarget");
    api_answer_deinit(&answer);
}

static void patch_only(void **cmocka_state, const char *path, const char *body, unsigned code)
{
    struct api_answer answer;

    api_rig_request(*cmocka_state, "PATCH", path,
        "Content-Type: application/strategic-merge-patch+json\r\n", bytes_of_string(body), &answer);
    assert_int_equal(answer.code, code);
    api_answer_deinit(&answer);
}

static void a_deployment_is_scaled(void **cmocka_state)
{
    struct api_answer answer;

    ask_only(cmocka_state, "POST", DEPLOYMENTS,
        "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":3,\"selector\":{\"matchLabels\":"
        "{\"a\":\"b\"}},\"template\":{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":"
        "{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}}}",
        201);
    answer = ask(cmocka_state, "GET", DEPLOYMENTS "/d/scale", "", 200);
    assert_text(&answer, "kind", "Scale");
    assert_text(&answer, "status.selector", "a=b");
    assert_int_equal(doc_lookup(&answer.doc, "spec.replicas")->integer, 3);
    api_answer_deinit(&answer);
    api_rig_request(*cmocka_state, "PATCH", DEPLOYMENTS "/d/scale",
        "Content-Type: application/merge-patch+json\r\n",
        bytes_of_string("{\"spec\":{\"replicas\":0}}"), &answer);
    assert_int_equal(answer.code, 200);
    assert_null(doc_lookup(&answer.doc, "spec.replicas"));
    api_answer_deinit(&answer);
    answer = ask(cmocka_state, "GET", DEPLOYMENTS "/d", "", 200);
    assert_int_equal(doc_lookup(&answer.doc, "spec.replicas")->integer, 0);
    assert_int_equal(doc_lookup(&answer.doc, "metadata.generation")->integer, 2);
    api_answer_deinit(&answer);
    /* As Ansible does it: the patch names the kind that is scaled. */
    patch_only(cmocka_state, DEPLOYMENTS "/d/scale",
        "{\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\",\"metadata\":{\"name\":\"d\"},"
        "\"spec\":{\"replicas\":5}}",
        200);
    answer = ask(cmocka_state, "GET", DEPLOYMENTS "/d/scale", "", 200);
    assert_text(&answer, "kind", "Scale");
    assert_int_equal(doc_lookup(&answer.doc, "spec.replicas")->integer, 5);
    api_answer_deinit(&answer);
    ask_only(cmocka_state, "PUT", DEPLOYMENTS "/d/scale",
        "{\"metadata\":{\"name\":\"d\",\"resourceVersion\":\"1\"},\"spec\":{\"replicas\":2}}", 409);
    ask_only(cmocka_state, "PUT", DEPLOYMENTS "/d/scale",
        "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":-1}}", 422);
}

/* It selects by labels alone. */
static void a_replicationcontroller_is_scaled(void **cmocka_state)
{
    static const char *const controllers = "/api/v1/namespaces/one/replicationcontrollers";
    static const char *const scale = "/api/v1/namespaces/one/replicationcontrollers/r/scale";
    struct api_answer answer;

    ask_only(cmocka_state, "POST", controllers,
        "{\"metadata\":{\"name\":\"r\"},\"spec\":{\"template\":{\"metadata\":{\"labels\":{\"a\":"
        "\"b\"}},"
        "\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}}}",
        201);
    patch_only(cmocka_state, scale, "{\"spec\":{\"replicas\":5}}", 200);
    answer = ask(cmocka_state, "GET", scale, "", 200);
    assert_text(&answer, "status.selector", "a=b");
    assert_int_equal(doc_lookup(&answer.doc, "spec.replicas")->integer, 5);
    api_answer_deinit(&answer);
}

static void a_pod_takes_new_resources_where_its_node_can(void **cmocka_state)
{
    static const char *const wanted = "{\"spec\":{\"hostname\":\"h\",\"containers\":[{\"name\":"
                                      "\"c\",\"image\":\"j\",\"resources\":{"
                                      "\"requests\":{\"cpu\":\"2\"}}}]}}";
    struct api_answer answer;

    ask_only(cmocka_state, "POST", PODS,
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\","
        "\"resources\":{\"requests\":{\"cpu\":\"1\"}}}]}}",
        201);
    patch_only(cmocka_state, PODS "/p", wanted, 422);
    patch_only(cmocka_state, PODS "/p/status",
        "{\"status\":{\"containerStatuses\":[{\"name\":\"c\",\"state\":{\"running\":{}}}]}}", 200);
    patch_only(cmocka_state, PODS "/p/resize", wanted, 422);
    patch_only(cmocka_state, PODS "/p/status",
        "{\"status\":{\"containerStatuses\":[{\"name\":\"c\",\"state\":{\"running\":{}},"
        "\"resources\":{}"
        "}]}}",
        200);
    patch_only(cmocka_state, PODS "/p/resize", wanted, 200);
    answer = ask(cmocka_state, "GET", PODS "/p/resize", "", 200);
    assert_text(&answer, "spec.containers.0.resources.requests.cpu", "2");
    assert_text(&answer, "spec.containers.0.image", "i");
    assert_text(&answer, "spec.hostname", "");
    api_answer_deinit(&answer);
}

static void containers_for_looking_at_a_pod_come_and_stay(void **cmocka_state)
{
    static const char *const wanted =
        "{\"spec\":{\"ephemeralContainers\":[{\"name\":\"d\",\"image\":\"i\"}]}}";

    ask_only(cmocka_state, "POST", PODS, POD, 201);
    patch_only(cmocka_state, PODS "/p", wanted, 422);
    patch_only(cmocka_state, PODS "/p/ephemeralcontainers", wanted, 200);
    patch_only(cmocka_state, PODS "/p/ephemeralcontainers",
        "{\"spec\":{\"ephemeralContainers\":[{\"name\":\"d\",\"image\":\"j\"}]}}", 422);
    patch_only(cmocka_state, PODS "/p/ephemeralcontainers",
        "{\"spec\":{\"ephemeralContainers\":[{\"name\":\"e\",\"image\":\"i\"}]}}", 200);
}

static void a_namespace_that_is_let_go_goes(void **cmocka_state)
{
    ask_only(cmocka_state, "PUT", "/api/v1/namespaces/one/finalize",
        "{\"metadata\":{\"name\":\"one\"},\"spec\":{\"finalizers\":[\"kubernetes\"]}}", 200);
    ask_only(cmocka_state, "DELETE", "/api/v1/namespaces/one", "", 200);
    ask_only(cmocka_state, "GET", "/api/v1/namespaces/one", "", 200);
    ask_only(cmocka_state, "PUT", "/api/v1/namespaces/one/finalize",
        "{\"metadata\":{\"name\":\"one\"},\"spec\":{}}", 200);
    ask_only(cmocka_state, "GET", "/api/v1/namespaces/one", "", 404);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_pod_is_bound_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_bound_pod_is_deleted_with_grace, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_pod_without_a_node_goes_at_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            who_deletes_a_job_is_told_that_its_pods_stay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_evicted_pod_ends_with_grace, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_deployment_is_scaled, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_replicationcontroller_is_scaled, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_pod_takes_new_resources_where_its_node_can, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            containers_for_looking_at_a_pod_come_and_stay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_namespace_that_is_let_go_goes, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
