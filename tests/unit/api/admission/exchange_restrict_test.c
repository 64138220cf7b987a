/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of the NodeRestriction rules. */
#include <stdio.h>

#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define NODE "Impersonate-User: system:node:n\r\nImpersonate-Group: system:nodes\r\n"
#define MERGE "Content-Type: application/merge-patch+json\r\n"

static struct api_rig rig;

/* Send a request as the node, unless `headers` say otherwise. Returns the error message. */
static const char *ask(
    const char *method, const char *path, const char *headers, const char *body, unsigned code)
{
    static char message[512];
    struct api_answer answer;

    api_rig_request(&rig, method, path, headers, bytes_of_string(body), &answer);
    snprintf(message, sizeof message, "%.*s", TEXT_OF(api_answer_text(&answer, "message")));
    if (answer.code != code) {
        print_error("%s: %u, %s\n", body, answer.code, message);
    }
    assert_int_equal(answer.code, code);
    api_answer_deinit(&answer);
    return message;
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    (void)ask("POST", "/api/v1/nodes", "",
        "{\"metadata\":{\"name\":\"n\",\"labels\":{\"node-role.kubernetes.io/edge\":\"\"}}}", 201);
    (void)ask("POST", "/api/v1/nodes", "", "{\"metadata\":{\"name\":\"m\"}}", 201);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

TEST_WITH(a_node_may_set_machine_labels_but_no_role_labels, setup, teardown)
{
    static const struct {
        const char *key;
        unsigned code;
    } labels[] = {
        {"plain", 200},
        {"example.com/rack", 200},
        {"notkubernetes.io/x", 200},
        {"kubernetes.io/hostname", 200},
        {"topology.kubernetes.io/zone", 200},
        {"node.kubernetes.io/anything", 200},
        {"a.kubelet.kubernetes.io/b", 200},
        {"kubernetes.io/other", 403},
        {"node-role.kubernetes.io/worker", 403},
        {"team.k8s.io/x", 403},
        {"node-restriction.kubernetes.io/x", 403},
        {"deep.node-restriction.kubernetes.io/x", 403},
    };

    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        char patch[160];
        const char *message;
        snprintf(patch, sizeof patch, "{\"metadata\":{\"labels\":{\"%s\":\"v\"}}}", labels[i].key);
        message = ask("PATCH", "/api/v1/nodes/n", NODE MERGE, patch, labels[i].code);
        if (labels[i].code == 403) {
            assert_non_null(strstr(message, labels[i].key));
        }
    }
}

/* Removing a label can attract pods, just as adding one can. */
TEST_WITH(a_node_keeps_the_labels_that_others_gave_it, setup, teardown)
{
    static const char drop[] =
        "{\"metadata\":{\"labels\":{\"node-role.kubernetes.io/edge\":null}}}";

    assert_string_equal(ask("PATCH", "/api/v1/nodes/n", NODE MERGE, drop, 403),
        "nodes \"n\" is forbidden: node \"n\" is not allowed to modify labels: "
        "node-role.kubernetes.io/edge");
    (void)ask("PATCH", "/api/v1/nodes/n", MERGE, drop, 200);
}

TEST_WITH(a_status_update_sets_only_the_labels_that_a_node_may_set, setup, teardown)
{
    static const char path[] = "/api/v1/nodes/n/status";
    struct api_answer answer;

    (void)ask("PATCH", path, NODE MERGE, "{\"metadata\":{\"labels\":{\"zone\":\"a\"}}}", 200);
    api_rig_request(&rig, "GET", "/api/v1/nodes/n", "", bytes_of_string(""), &answer);
    assert_true(text_is(api_answer_text(&answer, "metadata.labels.zone"), "a"));
    api_answer_deinit(&answer);
    (void)ask("PATCH", path, NODE MERGE, "{\"metadata\":{\"labels\":{\"k8s.io/a\":\"a\"}}}", 403);
    (void)ask("PATCH", path, NODE MERGE, "{\"metadata\":{\"labels\":null}}", 403);
    (void)ask("PATCH", path, NODE MERGE, "{\"metadata\":{\"labels\":{\"zone\":\"a b\"}}}", 422);
}

TEST_WITH(a_node_writes_no_other_node, setup, teardown)
{
    static const char patch[] = "{\"metadata\":{\"labels\":{\"plain\":\"v\"}}}";

    (void)ask("PATCH", "/api/v1/nodes/m", NODE MERGE, patch, 403);
    (void)ask("PATCH", "/api/v1/nodes/m", MERGE, patch, 200);
}

TEST_WITH(a_node_writes_only_its_own_csinode, setup, teardown)
{
    static const char path[] = "/apis/storage.k8s.io/v1/csinodes";

    (void)ask("POST", path, NODE, "{\"metadata\":{\"name\":\"m\"},\"spec\":{\"drivers\":[]}}", 403);
    (void)ask("POST", path, NODE, "{\"metadata\":{\"name\":\"n\"},\"spec\":{\"drivers\":[]}}", 201);
}

TEST_WITH(a_node_updates_only_the_capacity_of_a_claim, setup, teardown)
{
    static const char path[] = "/api/v1/namespaces/one/persistentvolumeclaims/c/status";

    api_rig_make_namespace(&rig, "one");
    (void)ask("POST", "/api/v1/namespaces/one/persistentvolumeclaims", "",
        "{\"metadata\":{\"name\":\"c\"},\"spec\":{\"accessModes\":[\"ReadWriteOnce\"],"
        "\"resources\":"
        "{\"requests\":{\"storage\":\"1Gi\"}}}}",
        201);
    (void)ask("POST", "/api/v1/namespaces/one/pods", "",
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeName\":\"n\",\"containers\":[{\"name\":"
        "\"c\","
        "\"image\":\"i\"}],\"volumes\":[{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":"
        "\"c\"}}]}}",
        201);
    (void)ask("PATCH", path, NODE MERGE,
        "{\"status\":{\"capacity\":{\"storage\":\"1Gi\"},\"conditions\":null,"
        "\"allocatedResourceStatuses\":null}}",
        200);
    (void)ask("PATCH", path, NODE MERGE, "{\"status\":{\"phase\":\"Lost\"}}", 403);
    (void)ask("PATCH", path, NODE MERGE, "{\"metadata\":{\"annotations\":{\"a\":\"b\"}}}", 403);
}
