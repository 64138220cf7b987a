/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_limits.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;
static struct tree tree;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, NULL, 0);
    tree_init(&tree, &rig.arena);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void limit(const char *name, const char *items)
{
    char yaml[1024];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: LimitRange, metadata: {name: %s, namespace: default}, spec: "
        "{limits: [%s]}}",
        name, items);
    (void)crew_rig_put(&rig, yaml);
}

static struct doc read_limits(void)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct doc limits;

    assert_int_equal(
        admission_limits_read(view, bytes_of_string("default"), &tree, &limits), ERR_OK);
    return limits;
}

static struct doc decode(const char *yaml)
{
    struct doc doc;

    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &rig.arena, &doc, NULL), ERR_OK);
    return doc;
}

static void assert_told(struct bytes why, const char *expected)
{
    assert_int_equal(tree.err, ERR_OK);
    assert_string_equal(tree_format(&tree, "%.*s", TEXT_OF(why)).text, expected);
}

static void assert_pod(const char *spec, const char *expected)
{
    struct doc limits = read_limits(), pod = doc_object();

    tree_set(&tree, &pod, "spec", decode(spec));
    assert_told(admission_limits_check_pod(&tree, &limits, &pod), expected);
}

TEST_WITH(containers_get_the_defaults_they_lack, setup, teardown)
{
    struct doc limits, pod;

    limit("a", "{type: Container, default: {cpu: 500m, memory: 1Gi}, defaultRequest: {cpu: 100m}}");
    limits = read_limits();
    pod = decode(
        "{metadata: {name: p}, spec: {containers: [{name: c}, {name: d, resources: "
        "{limits: {cpu: '1', memory: '1'}, requests: {cpu: '1', memory: '1'}}}], initContainers: "
        "[{name: i, resources: {requests: {cpu: '1', memory: '1'}, limits: {cpu: '1'}}}]}}");
    admission_limits_fill(&tree, &limits, &pod);
    assert_string_equal(
        crew_rig_text(&rig, &pod, "spec.containers.0.resources.requests.cpu"), "100m");
    assert_string_equal(
        crew_rig_text(&rig, &pod, "spec.containers.0.resources.limits.memory"), "1Gi");
    assert_string_equal(crew_rig_text(&rig, &pod, "spec.containers.1.resources.limits.cpu"), "1");
    assert_told(tree_text(tree_at(&pod, "metadata.annotations"), "kubernetes.io/limit-ranger"),
        "LimitRanger plugin set: cpu, memory request for container c; cpu, memory limit for "
        "container c; memory limit for init container i");
}

TEST_WITH(annotations_and_errors_are_bounded_for_many_containers, setup, teardown)
{
    struct doc limits, pod = doc_object(), spec = doc_object(), containers = doc_array();

    limit("a", "{type: Container, default: {cpu: '1'}, min: {memory: 1Gi}}");
    limits = read_limits();
    for (int i = 0; i < 10000; i++) {
        tree_append(&tree, &containers, decode("{name: c, resources: {requests: {memory: '1'}}}"));
    }
    tree_set(&tree, &spec, "containers", containers);
    tree_set(&tree, &pod, "spec", spec);
    admission_limits_fill(&tree, &limits, &pod);
    assert_int_equal(tree.err, ERR_OK);
    assert_in_range(
        tree_text(tree_at(&pod, "metadata.annotations"), "kubernetes.io/limit-ranger").size,
        60 << 10, 66 << 10);
    assert_in_range(admission_limits_check_pod(&tree, &limits, &pod).size, 60 << 10, 66 << 10);
    assert_int_equal(tree.err, ERR_OK);
}

TEST_WITH(container_limits_are_enforced, setup, teardown)
{
    limit("a",
        "{type: Container, min: {cpu: 100m}, max: {cpu: '2', memory: 1Gi}, maxLimitRequestRatio: "
        "{cpu: '4'}}");
    assert_pod("{containers: [{resources: {limits: {cpu: '2', memory: 1Gi}, requests: {cpu: 500m, "
               "memory: 1Gi}}}]}",
        "");
    assert_pod("{containers: [{resources: {limits: {cpu: '3', memory: 2Gi}, requests: {cpu: '3', "
               "memory: 2Gi}}}]}",
        "[maximum cpu usage per Container is 2, but limit is 3, maximum memory usage per Container "
        "is 1Gi, but limit is 2Gi]");
    assert_pod("{containers: [], initContainers: [{resources: {limits: {cpu: '1', memory: '1'}, "
               "requests: {cpu: 150m}}}]}",
        "cpu max limit to request ratio per Container is 4, but provided ratio is 6.666667");
    assert_pod("{containers: [{resources: {limits: {memory: '1'}, requests: {cpu: 10m}}}]}",
        "[minimum cpu usage per Container is 100m, but request is 10m, maximum cpu usage per "
        "Container is 2.  No limit is specified, cpu max limit to request ratio per Container is "
        "4, but no limit is specified or limit is 0]");
}

TEST_WITH(pod_limits_apply_to_the_sum_of_containers, setup, teardown)
{
    static const char spec[] = "{containers: [{resources: {requests: {cpu: '1'}, limits: {cpu: "
                               "'1'}}}, {resources: {requests: {cpu: '1'}, limits: {cpu: '1'}}}]}";

    limit("a", "{type: Pod, max: {cpu: '2'}}");
    assert_pod(spec, "");
    limit("a", "{type: Pod, max: {cpu: 1500m}}");
    assert_pod(spec, "maximum cpu usage per Pod is 1500m, but limit is 2");
    limit("a", "{type: Pod, min: {memory: '1'}}");
    assert_pod(spec, "minimum memory usage per Pod is 1.  No request is specified");
}

TEST_WITH(claim_limits_are_enforced, setup, teardown)
{
    struct doc limits, claim = decode("{spec: {resources: {requests: {storage: 6Gi}}}}");

    limit("a", "{type: PersistentVolumeClaim, min: {storage: 1Gi}, max: {storage: 5Gi}}");
    limits = read_limits();
    assert_told(admission_limits_check_claim(&tree, &limits, &claim),
        "maximum storage usage per PersistentVolumeClaim is 5Gi, but request is 6Gi");
    claim = decode("{spec: {resources: {requests: {storage: 5Gi}}}}");
    assert_told(admission_limits_check_claim(&tree, &limits, &claim), "");
}

TEST_WITH(an_item_applies_only_to_its_type, setup, teardown)
{
    struct doc limits = decode("[{spec: {limits: [{type: Pod, min: {cpu: '1'}, default: {cpu: "
                               "'1'}}, {type: PersistentVolumeClaim, max: {storage: 5Gi}}]}}]");
    struct doc claim =
        decode("{spec: {resources: {requests: {storage: 1Gi}, limits: {storage: 9Gi}}}}");
    struct doc pod = decode("{spec: {containers: [{name: c}]}}");

    assert_told(admission_limits_check_claim(&tree, &limits, &claim), "");
    admission_limits_fill(&tree, &limits, &pod);
    assert_null(tree_at(&pod, "spec.containers.0.resources.limits"));
    assert_null(tree_at(&pod, "metadata.annotations"));
}

TEST_WITH(a_ratio_needs_a_request_and_a_limit_above_zero, setup, teardown)
{
    static const char no_request[] = "memory max limit to request ratio per Container is 2, but no "
                                     "request is specified or request is 0";

    limit("a", "{type: Container, min: {cpu: '1'}, max: {memory: '1'}, maxLimitRequestRatio: "
               "{memory: '2'}}");
    assert_pod(
        "{containers: [{resources: {requests: {cpu: '5'}, limits: {memory: '1'}}}]}", no_request);
    assert_pod(
        "{containers: [{resources: {requests: {cpu: '5', memory: '0'}, limits: {memory: '1'}}}]}",
        no_request);
    assert_pod(
        "{containers: [{resources: {requests: {cpu: '5', memory: x}, limits: {memory: '1'}}}]}",
        no_request);
    assert_pod(
        "{containers: [{resources: {requests: {cpu: '5', memory: '1'}, limits: {memory: '0'}}}]}",
        "memory max limit to request ratio per Container is 2, but no limit is specified or limit "
        "is 0");
}

TEST_WITH(pod_level_resources_replace_the_sum_of_containers, setup, teardown)
{
    limit("a", "{type: Pod, min: {cpu: '2'}, max: {cpu: '3'}}");
    assert_pod("{resources: {requests: {cpu: '2'}, limits: {cpu: '4'}}, containers: [{resources: "
               "{requests: {cpu: '1'}, limits: {cpu: '2'}}}]}",
        "maximum cpu usage per Pod is 3, but limit is 4");
}

TEST_WITH(limits_of_claims_do_not_apply_to_pods, setup, teardown)
{
    limit("a", "{type: PersistentVolumeClaim, min: {storage: 1Gi}}");
    assert_pod("{containers: [{name: c}]}", "");
}
