/* SPDX-License-Identifier: Apache-2.0 */
/* Access to a cluster that stores more RBAC than a server loads. */
#include "base/trace.h"
#include "support/api_rig.h"
#include "support/rbac_objects.h"

#define ROLES "/apis/rbac.authorization.k8s.io/v1/namespaces/"
#define ROLE "{\"metadata\":{\"name\":\"r\"}}"

static struct api_rig rig;
static unsigned warnings; /* Each compilation logs one. */

static void on_line(void *data, enum trace_level level, const char *line)
{
    (void)data;
    (void)level;
    warnings += strstr(line, "3 roles and bindings are malformed or over the size limit") != NULL;
}

static void store(const char *resource, const char *namespace, const char *name, struct bytes body)
{
    AUTO(buffer_deinit)
    struct buffer command = rbac_objects_command(resource, namespace, name, body);

    api_rig_apply(&rig, buffer_bytes(&command));
}

static unsigned request(const char *method, const char *path, const char *headers, const char *body)
{
    AUTO(api_answer_deinit) struct api_answer answer;

    api_rig_request(&rig, method, path, headers, bytes_of_string(body), &answer);
    return answer.code;
}

TEST(one_namespace_with_too_much_takes_nothing_from_the_others)
{
    const struct bytes large = rbac_objects_role(32 << 20);

    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "large");
    api_rig_make_namespace(&rig, "small");
    for (int i = 0; i < 10; i++) {
        store("roles", "large", PRINTED("r%d", i), large);
    }
    store("clusterroles", "", "reader", rbac_objects_body(RBAC_OBJECTS_READER));
    store("rolebindings", "small", "ann", rbac_objects_binding("ann"));
    trace_set_sink(on_line, NULL);
    /* An administrator's access does not depend on the compilation. */
    assert_int_equal(request("GET", "/api/v1/namespaces/large/pods/a", "", ""), 404);
    assert_int_equal(warnings, 0);
    assert_int_equal(
        request("GET", "/api/v1/namespaces/small/pods/a", "Impersonate-User: ann\r\n", ""), 404);
    assert_int_equal(
        request("GET", "/api/v1/namespaces/large/pods/a", "Impersonate-User: ann\r\n", ""), 403);
    assert_int_equal(request("POST", ROLES "small/roles", "", ROLE), 201);
    assert_int_equal(request("POST", ROLES "large/roles", "", ROLE), 403);
    assert_int_equal(request("DELETE", ROLES "large/roles/r0", "", ""), 200);
    assert_int_equal(warnings, 1);
    api_rig_deinit(&rig);
    trace_set_sink(NULL, NULL);
}
