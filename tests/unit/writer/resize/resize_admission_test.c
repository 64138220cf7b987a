/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/resize/resize_admission.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

/* The pod has two containers with these requests. `cause` is NULL if it is admitted. */
static void assert_resize(const char *node, const char *requests, const char *cause)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct bytes yaml = text_format(&rig.arena,
        "{metadata: {name: a-bcdfg, generateName: a-}, spec: {nodeName: '%s', containers: "
        "[{resources: {requests: {%s}}}, "
        "{resources: {requests: {%s}}}]}}",
        node, requests, requests);
    struct writing writing = {.source = {.view = view, .arena = &rig.arena}};
    struct doc pod;
    const struct admission admission = {
        .writing = &writing, .kind = builtin_kind(KIND_POD), .old = &pod, .object = &pod};

    assert_int_equal(doc_yaml_decode(yaml, &rig.arena, &pod, NULL), ERR_OK);
    assert_int_equal(resize_admission_check(&admission), cause != NULL ? ERR_FORBIDDEN : ERR_OK);
    assert_true(cause == NULL || (writing.failure.causes_count == 1 &&
                                     text_is(writing.failure.causes[0].reason, cause)));
    assert_true(cause == NULL || text_begins(writing.failure.message, "pods \"a-bcdfg\" is"));
}

TEST(a_resize_must_be_possible_on_the_node)
{
    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: small}, status: "
                       "{allocatable: {cpu: '1', memory: 1Gi}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: other, labels: "
                       "{kubernetes.io/os: windows}}}");
    assert_resize("small", "cpu: 500m, memory: 512Mi", NULL);
    assert_resize("small", "cpu: 501m", "NodeCapacity");
    assert_resize("small", "memory: 513Mi", "NodeCapacity");
    assert_resize("other", "cpu: 1m", "UnsupportedPlatform");
    assert_resize("", "cpu: 9000m", NULL);
    crew_rig_deinit(&rig);
}
